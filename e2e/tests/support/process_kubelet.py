"""Runs a control plane's pods as local processes, from their real templates: the engine with its image's entrypoints, the operator,
the scaler and MinIO.

It follows the init containers, and the first container's command, environment, volumes and readiness probe. Paths are moved below a
directory of the pod, and each pod has a loopback address. It needs no root, and enforces no limit or security context.
"""

import base64
import contextlib
import http.client
import itertools
import os
import re
import shutil
import signal
import sys
import time

from conftest import run
from double_fixture import Poller, now
from engine_fixture import BUILD, Process
from image_layout import SCRIPTS, lay_out
from plane_fixture import BIN, with_variables
from process_network import Network

# The pid separates the clusters of one machine.
ADDRESSES = (f"127.{100 + os.getpid() % 150}.{n // 250}.{n % 250 + 1}" for n in itertools.count())
RESTART_SECONDS = 5


class Pod:
    def __init__(self, manifest, folder):
        self.metadata, self.spec, self.ip = manifest["metadata"], manifest["spec"], next(ADDRESSES)
        self.container, self.root = self.spec["containers"][0], folder / self.metadata["uid"]
        self.name, self.namespace = self.metadata["name"], self.metadata["namespace"]
        self.fqdn = f"{self.name}.{self.spec.get('subdomain', 'pod')}.{self.namespace}.svc.cluster.local"
        self.process, self.ready, self.reported, self.kill_at = None, False, None, None
        self.restarts, self.start_at = 0, 0

    def moved(self, text):
        paths = ["/opt/starrocks", "/etc/starrocks", "/etc/roost", *(m["mountPath"] for m in self.container.get("volumeMounts", []))]
        return re.sub(rf"(?<![\w/}}])({'|'.join(map(re.escape, paths))})\b", lambda path: f"{self.root}{path[0]}", text)

    def port(self, port):
        return next((p["containerPort"] for p in self.container.get("ports", []) if p.get("name") == port), port)

    def alive(self):
        return bool(self.process and self.process.alive())

    def probe(self):
        get = self.container.get("readinessProbe", {}).get("httpGet")
        if not get:
            return True
        connection = http.client.HTTPConnection(self.ip, self.port(get["port"]), timeout=5)
        with contextlib.suppress(OSError, http.client.HTTPException), contextlib.closing(connection):
            connection.request("GET", get["path"])
            return connection.getresponse().status < 400
        return False

    def kill(self):
        if self.alive():
            os.killpg(self.process.popen.pid, signal.SIGKILL)
            self.process.popen.wait()


class ProcessKubelet(Poller):
    """Runs the engine's pods of one namespace, or with `every_pod` all pods of the control plane."""

    conf = "mem_limit = 512M\nmin_graceful_exit_time_second = 0\nroost_drain_accept_ms = 0\n"

    def __init__(self, plane, namespace, folder, every_pod=False):
        super().__init__(every=0.3)
        self.plane, self.namespace, self.folder, self.every_pod = plane, namespace, folder, every_pod
        self.pods, self.network = {}, Network(folder / "network")

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *error):
        self.ended.set()
        self.join()
        for pod in self.pods.values():
            pod.kill()
        self.network.serve([], [])

    def spawn(self, name, *argv):
        """A process that resolves the cluster's names. It inherits neither the user's credentials nor proxies."""
        env = {key: value for key, value in os.environ.items() if key.startswith("ROOST_")} | self.network.environment
        return Process(name, ["env", "-i", *(f"{key}={value}" for key, value in env.items()), *argv], self.folder)

    def call(self, path, namespace=None, **options):
        return self.plane.client.call(f"/api/v1/namespaces/{namespace or self.namespace}/{path}", **options)[1]

    def items(self, kind, query=""):
        found = self.plane.client.call(f"/api/v1/{kind}")[1] if self.every_pod else self.call(kind + query)
        assert "items" in found, found
        return found["items"]

    def needed(self, pod, kind, name):
        found = self.call(f"{kind}/{name}", pod.namespace)
        assert found["kind"] != "Status", f"{kind}/{name} is missing"
        return found

    def secret(self, pod, name):
        data = self.needed(pod, "secrets", name).get("data")
        assert data, f"Secret {name} is empty"
        return {key: base64.b64decode(value).decode() for key, value in data.items()}

    def files(self, pod, volume):
        if "projected" in volume:
            return {name: text for source in volume["projected"]["sources"] for name, text in self.files(pod, source).items()}
        for field, kind in ("secret", "secrets"), ("configMap", "configmaps"):
            source = volume.get(field, {})
            name = source.get("secretName") or source.get("name")
            if source.get("optional") and self.call(f"{kind}/{name}", pod.namespace).get("code") == 404:
                return {}
        if secret := volume.get("secret"):
            data = self.secret(pod, secret.get("secretName") or secret["name"])
            return {item["path"]: data[item["key"]] for item in secret["items"]} if "items" in secret else data
        if "configMap" in volume:
            return {name: pod.moved(text) for name, text in self.needed(pod, "configmaps", volume["configMap"]["name"])["data"].items()}
        return {}

    def value(self, pod, variable):
        source = variable.get("valueFrom", {})
        if ref := source.get("secretKeyRef"):
            return self.secret(pod, ref["name"])[ref["key"]]
        if ref := source.get("fieldRef"):
            return pod.ip if ref["fieldPath"].endswith("IP") else pod.metadata.get(ref["fieldPath"].removeprefix("metadata."), "")
        return pod.moved(variable.get("value", ""))

    def program(self, _pod, name):
        return BUILD / name

    def scripts(self, _pod):
        return SCRIPTS

    def ask_to_stop(self, pod):
        pod.process.popen.terminate()

    def make_root(self, pod):
        shutil.rmtree(pod.root, ignore_errors=True)
        lay_out(pod.root / "opt/starrocks", self.scripts(pod))
        if pod.container["name"] in ("fe", "be", "cn"):
            (pod.root / "opt/starrocks/lib").symlink_to(self.program(pod, "roost-fe").parent)
        volumes = {volume["name"]: volume for volume in pod.spec.get("volumes", [])}
        for mount in pod.container.get("volumeMounts", []):
            path, volume = pod.root / mount["mountPath"][1:], volumes[mount["name"]]
            if claim := volume.get("persistentVolumeClaim"):
                disk = self.folder / self.needed(pod, "persistentvolumeclaims", claim["claimName"])["metadata"]["uid"]
                disk.mkdir(exist_ok=True)
                path.symlink_to(disk)
            path.mkdir(parents=True, exist_ok=True)
            for name, text in self.files(pod, volume).items():
                (path / name).write_text(text)
        for conf in pod.root.rglob("??.conf"):
            conf.write_text(f"{conf.read_text()}\nroost_bind_address = {pod.ip}\n{self.conf}")

    def command(self, pod, container):
        assert "command" in container or "/minio:" in container["image"], f"the image {container['image']} cannot run as a process"
        env = {variable["name"]: self.value(pod, variable) for variable in container.get("env", [])}
        env |= {"STARROCKS_ROOT": pod.moved("/opt/starrocks"), "POD_FQDN": pod.fqdn, "FOUND_AFTER": "1",
                "AWS_EC2_METADATA_DISABLED": "true"}

        def local(argument):
            argument = re.sub(r"\$\((\w+)\)", lambda name: env.get(name[1], name[0]), pod.moved(argument))
            return re.sub(r"(^|=)(\[::\])?(?=:\d+$)", rf"\g<1>{pod.ip}", self.network.resolved(argument))

        argv = [local(argument) for argument in container.get("command", []) + container.get("args", [])]
        if "command" not in container:
            argv.insert(0, BIN / "minio")
        elif argv[0].startswith("/usr/bin/roost-"):
            argv[0] = self.program(pod, os.path.basename(argv[0]))
            token = self.plane.token_of(pod.namespace, pod.spec["serviceAccountName"])
            env["KUBECONFIG"] = self.plane.write_kubeconfig(pod.root / "kubeconfig", token)
        return with_variables(env, *argv)

    def launch(self, pod):
        if pod.process:
            pod.restarts += 1
        else:
            self.make_root(pod)
            self.network.publish(pod.fqdn, pod.ip)
            for container in pod.spec.get("initContainers", []):
                run(*self.command(pod, container))
        pod.process = self.spawn(pod.name, "setpriv", "--pdeathsig", "KILL", *self.command(pod, pod.container))

    def report(self, pod, phase):
        if pod.reported == (phase, pod.ready, pod.restarts):
            return
        container = {"name": pod.container["name"], "image": pod.container["image"], "ready": pod.ready, "restartCount": pod.restarts,
                     "state": {"running": {}} if phase == "Running" else None}
        status = {"phase": phase, "podIP": pod.ip, "podIPs": [{"ip": pod.ip}], "containerStatuses": [container],
                  "conditions": [{"type": "Ready", "status": str(pod.ready), "lastTransitionTime": now()}]}
        self.call(f"pods/{pod.name}/status", pod.namespace, method="PATCH",
                  body={"metadata": {"uid": pod.metadata["uid"]}, "status": status})
        pod.reported = phase, pod.ready, pod.restarts

    def keep_running(self, pod):
        done = pod.process and pod.process.popen.poll() == 0 and pod.spec["restartPolicy"] != "Always"
        # A predecessor that is still terminating uses the same volumes.
        if not done and time.monotonic() > pod.start_at and not any(p.fqdn == pod.fqdn and p.alive() for p in self.pods.values()):
            pod.start_at = time.monotonic() + RESTART_SECONDS
            self.launch(pod)
        if pod.process:
            pod.ready = pod.alive() and pod.probe()
            self.report(pod, "Succeeded" if done else "Running")

    def terminate(self, pod):
        pod.ready = False
        if not pod.alive():
            self.call(f"pods/{pod.name}", pod.namespace, method="DELETE",
                      body={"gracePeriodSeconds": 0, "preconditions": {"uid": pod.metadata["uid"]}})
            shutil.rmtree(self.pods.pop(pod.metadata["uid"]).root, ignore_errors=True)
        elif not pod.kill_at:
            pod.kill_at = time.monotonic() + pod.spec["terminationGracePeriodSeconds"]
            self.ask_to_stop(pod)
        elif time.monotonic() > pod.kill_at:
            pod.kill()

    def look(self):
        wanted = {pod["metadata"]["uid"]: pod for pod in self.items("pods", "?labelSelector=app.starrocks.ownerreference/name")
                  if "deletionTimestamp" not in pod["metadata"]}
        for uid, manifest in wanted.items():
            if uid not in self.pods:
                self.pods[uid] = Pod(manifest, self.folder)
            self.pods[uid].metadata = manifest["metadata"]
        self.network.serve(self.items("services"), self.pods.values())
        for uid, pod in list(self.pods.items()):
            try:
                (self.keep_running if uid in wanted else self.terminate)(pod)
            except (AssertionError, OSError, KeyError) as error:
                print(f"pod {pod.name} is waiting: {error!r}", file=sys.stderr)
