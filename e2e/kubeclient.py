"""The calls that tests make most, without a kubectl, which costs one or two tenths of a second of processor each time."""

import base64
import http.client
import json
import pathlib
import ssl
import tempfile
import threading
import time
import urllib.parse
from typing import Any

import yaml

JSON = "application/json"
MANAGED = "--show-managed-fields"
DISCOVERY = ",".join(f"application/json;g=apidiscovery.k8s.io;v={v};as=APIGroupDiscoveryList" for v in ("v2", "v2beta1"))


class NotHere(Exception):
    """A call that only kubectl understands."""


class Missing(AssertionError):
    """There is no such object."""


class Client:
    """Calls with the rights of a kubeconfig, over one kept connection a thread."""

    def __init__(self, kubeconfig: str, timeout: float) -> None:
        self.timeout = timeout
        config = yaml.safe_load(pathlib.Path(kubeconfig).read_text(encoding="utf-8"))
        cluster, user = config["clusters"][0]["cluster"], config["users"][0]["user"]
        self.address = urllib.parse.urlsplit(cluster["server"])
        self.tls = ssl.create_default_context(cafile=cluster.get("certificate-authority"), cadata=decoded(
            cluster.get("certificate-authority-data")))
        self.headers = {"Authorization": f"Bearer {user['token']}"} if "token" in user else {}
        if "client-certificate-data" in user:
            with tempfile.NamedTemporaryFile("w") as pair:
                pair.write(f"{decoded(user['client-certificate-data'])}\n{decoded(user['client-key-data'])}")
                pair.flush()
                self.tls.load_cert_chain(pair.name)
        self.kinds: dict[str, dict[str, Any]] = {}
        self.local = threading.local()

    def send(self, method: str, path: str, body: object, headers: dict[str, str], again: bool) -> tuple[int, Any]:
        """(status, object). With `again`, a call whose answer was lost is made a second time."""
        try:
            # The server closes a connection that has rested for long.
            if getattr(self.local, "used", 0) < time.monotonic() - 20:
                self.local.connection = http.client.HTTPSConnection(self.address.netloc, context=self.tls, timeout=self.timeout)
            self.local.connection.request(method, path, None if body is None else json.dumps(body), self.headers | headers)
            answer = self.local.connection.getresponse()
            text = answer.read()
        except (OSError, http.client.HTTPException):
            self.local.used = 0
            if not again:
                raise
            return self.send(method, path, body, headers, again=False)
        self.local.used = time.monotonic()
        return answer.status, json.loads(text)

    def call(self, path: str, accept: str = JSON, method: str = "GET", body: object = None) -> tuple[int, Any]:
        headers = {"Accept": accept, "Content-Type": "application/merge-patch+json" if method == "PATCH" else JSON}
        try:
            return self.send(method, path, body, headers, again=True)
        except (OSError, http.client.HTTPException) as error:
            raise AssertionError(f"{method} {path}: {error!r}") from error

    def kind(self, name: str) -> dict[str, Any]:
        """What a name as kubectl takes it stands for: plural, singular or short; or apiVersion/kind."""
        for root in ("/api", "/apis") if name not in self.kinds else ():
            for group in self.call(root, DISCOVERY)[1]["items"]:
                of = group["metadata"].get("name", "")
                for version in group["versions"]:
                    api = f"{of}/{version['version']}" if of else version["version"]
                    for r in version.get("resources", []):
                        found = {"api": api, "base": f"{root}/{api}", "plural": r["resource"], "kind": r["responseKind"]["kind"],
                                 "namespaced": r["scope"] == "Namespaced"}
                        # The core group and the preferred version come first and keep their names.
                        for word in (r["resource"], r.get("singularResource"), *r.get("shortNames", []), f"{api}/{found['kind']}"):
                            self.kinds.setdefault(word, found)
        if name not in self.kinds:
            raise NotHere(name)
        return self.kinds[name]

    def path(self, kind: str, namespace: str, *below: str) -> str:
        found = self.kind(kind)
        within = f"/namespaces/{namespace}" if found["namespaced"] and namespace else ""
        return "/".join([f"{found['base']}{within}", found["plural"], *below])

    def write(self, method: str, path: str, body: object = None) -> None:
        """What does not succeed is left to kubectl, which says why in its own words."""
        try:
            status = self.call(path, method=method, body=body)[0]
        except AssertionError as error:
            raise NotHere(path) from error
        if status >= 300:
            raise NotHere(path)

    def apply_new(self, o: dict[str, Any], namespace: str | None) -> None:
        """As `kubectl apply` makes an object that is not there yet."""
        kind, meta = f"{o['apiVersion']}/{o['kind']}", {**o["metadata"], "annotations": o["metadata"].get("annotations") or {}}
        if self.kind(kind)["namespaced"]:
            meta.setdefault("namespace", namespace or "default")
        applied = {"kubectl.kubernetes.io/last-applied-configuration": json.dumps({**o, "metadata": meta})}
        path = self.path(kind, namespace or meta.get("namespace", ""))
        self.write("POST", f"{path}?fieldManager=kubectl-client-side-apply&fieldValidation=Strict",
                   {**o, "metadata": {**meta, "annotations": meta["annotations"] | applied}})

    def get(self, *args: str) -> Any:
        """An object or a list of them, as `kubectl get ARGS -o json` prints it; AssertionError where that would fail."""
        namespace, labels, rest = "default", "", [word for word in args if word != MANAGED]
        words: list[str] = []
        while rest:
            word = rest.pop(0)
            if word in ("-n", "--namespace"):
                namespace = rest.pop(0)
            elif word == "-l":
                labels = rest.pop(0)
            elif word in ("-A", "--all-namespaces"):
                namespace = ""
            elif word.startswith("-") or "," in word or "." in word and not words:
                raise NotHere(word)
            else:
                words += word.split("/")
        if len(words) not in (1, 2):
            raise NotHere(" ".join(words))
        kind = self.kind(words[0])
        path = self.path(words[0], namespace, *words[1:])
        status, found = self.call(path + (f"?labelSelector={urllib.parse.quote(labels)}" if labels else ""))
        if status != 200:
            raise (Missing if status == 404 else AssertionError)(f"get {' '.join(args)}: {status} {found.get('message')}")
        if "items" in found:
            found["items"] = [{"apiVersion": kind["api"], "kind": kind["kind"], **o} for o in found["items"] or []]
        for o in found.get("items", [found]) if MANAGED not in args else ():
            o["metadata"].pop("managedFields", None)  # as kubectl leaves them out
        return found


def decoded(data: str | None) -> str | None:
    return base64.b64decode(data).decode() if data else None
