"""Runs the engine's pods of a control plane as local processes, from their real templates and with the image's entrypoints.

It follows a pod's command, environment, volumes and readiness probe, and forwards the FE Service. There are no containers: paths are moved
below a directory of the pod, each pod has a loopback address, and names come from a private /etc/hosts. Needs root.
"""

import base64
import contextlib
import itertools
import os
import re
import shutil
import signal
import socket
import threading
import urllib.request

from double_fixture import Poller, now
from engine_fixture import BUILD, Process
from image_layout import lay_out

CONF = "\nroost_bind_address = ${POD_IP}\nmem_limit = 512M\nmin_graceful_exit_time_second = 0\nroost_drain_accept_ms = 0\n"
ADDRESSES = (f"127.78.{n // 250}.{n % 250 + 1}" for n in itertools.count())


class Pod:
    def __init__(self, manifest, folder):
        self.metadata, self.spec, self.ip = manifest["metadata"], manifest["spec"], next(ADDRESSES)
        self.container, self.root = self.spec["containers"][0], folder / self.metadata["uid"]
        self.fqdn = f"{self.metadata['name']}.{self.spec.get('subdomain', 'pod')}.{self.metadata['namespace']}.svc.cluster.local"
        self.process, self.ready = None, None

    def moved(self, text):
        return re.sub(r"/(opt/starrocks|etc/starrocks|etc/roost)", lambda path: f"{self.root}{path[0]}", text)

    def probe(self):
        get = self.container["readinessProbe"]["httpGet"]
        with contextlib.suppress(OSError), urllib.request.urlopen(f"http://{self.ip}:{get['port']}{get['path']}", timeout=5):
            return True
        return False


def pump(source, target):
    with contextlib.suppress(OSError):
        while data := source.recv(65536):
            target.sendall(data)
    with contextlib.suppress(OSError):
        target.shutdown(socket.SHUT_WR)


class ProcessKubelet(Poller):
    def __init__(self, plane, namespace, folder):
        super().__init__(every=0.3)
        self.api, self.namespace, self.folder = plane.client, namespace, folder
        self.pods, self.listeners, self.names = {}, {}, {}
        self.hosts = folder / "hosts"
        self.hosts.write_text("127.0.0.1 localhost\n")
        (folder / "hostname").write_text('#!/bin/sh\necho "$POD_FQDN"\n')
        (folder / "hostname").chmod(0o755)

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *error):
        self.ended.set()
        self.join()
        for pod in self.pods.values():
            pod.process.stop(signal.SIGKILL)
        for listener in self.listeners.values():
            with contextlib.suppress(OSError):
                listener.shutdown(socket.SHUT_RDWR)  # a blocked accept() would keep the address
            listener.close()

    def spawn(self, name, *argv):
        """A process that resolves the cluster's names."""
        script = 'mount --bind "$0" /etc/hosts && exec "$@"'
        return Process(name, ["unshare", "--mount", "sh", "-c", script, self.hosts, *argv], self.folder)

    def call(self, path, **options):
        return self.api.call(f"/api/v1/namespaces/{self.namespace}/{path}", **options)[1]

    def secret(self, name):
        data = self.call(f"secrets/{name}").get("data")
        assert data, f"Secret {name} is missing"
        return {key: base64.b64decode(value).decode() for key, value in data.items()}

    def files(self, pod, volume):
        if "projected" in volume:
            return {name: text for source in volume["projected"]["sources"] for name, text in self.files(pod, source).items()}
        if secret := volume.get("secret"):
            data = self.secret(secret.get("secretName") or secret["name"])
            return {item["path"]: data[item["key"]] for item in secret["items"]} if "items" in secret else data
        if "configMap" in volume:
            return {name: pod.moved(text) + CONF for name, text in self.call(f"configmaps/{volume['configMap']['name']}")["data"].items()}
        return {}

    def value(self, pod, variable):
        source = variable.get("valueFrom", {})
        if ref := source.get("secretKeyRef"):
            return self.secret(ref["name"])[ref["key"]]
        if ref := source.get("fieldRef"):
            return pod.ip if ref["fieldPath"].endswith("IP") else pod.metadata.get(ref["fieldPath"].removeprefix("metadata."), "")
        return pod.moved(variable.get("value", ""))

    def publish(self, names, address):
        if self.names.get(names) != address:
            self.names[names] = address
            with open(self.hosts, "r+") as hosts:  # in place, for the bind mounts; lines never get shorter
                hosts.write("127.0.0.1 localhost\n" + "".join(f"{ip:15} {name}\n" for name, ip in self.names.items()))

    def launch(self, pod):
        shutil.rmtree(pod.root, ignore_errors=True)
        lay_out(pod.root / "opt/starrocks")
        (pod.root / "opt/starrocks/lib").symlink_to(BUILD)
        volumes = {volume["name"]: volume for volume in pod.spec["volumes"]}
        for mount in pod.container["volumeMounts"]:
            path, volume = pod.root / mount["mountPath"][1:], volumes[mount["name"]]
            if claim := volume.get("persistentVolumeClaim"):
                disk = self.folder / self.call(f"persistentvolumeclaims/{claim['claimName']}")["metadata"]["uid"]
                disk.mkdir(exist_ok=True)
                path.symlink_to(disk)
            path.mkdir(parents=True, exist_ok=True)
            for name, text in self.files(pod, volume).items():
                (path / name).write_text(text)
        env = {variable["name"]: self.value(pod, variable) for variable in pod.container["env"]}
        env |= {"STARROCKS_ROOT": pod.moved("/opt/starrocks"), "POD_FQDN": pod.fqdn, "PATH": f"{self.folder}:{os.environ['PATH']}",
                "FOUND_AFTER": "1", "AWS_EC2_METADATA_DISABLED": "true"}
        argv = [re.sub(r"\$\((\w+)\)", lambda name: env[name[1]], pod.moved(a)) for a in pod.container["command"] + pod.container["args"]]
        self.publish(pod.fqdn, pod.ip)
        pod.process = self.spawn(pod.metadata["name"], "env", *(f"{name}={value}" for name, value in env.items()), *argv)
        return pod

    def forward(self, client, port):
        ready = [pod.ip for pod in list(self.pods.values()) if pod.ready and pod.container["name"] == "fe"]
        # Not from 127.0.0.1, which is exempt from TLS.
        with client, contextlib.suppress(OSError, IndexError), socket.create_connection((ready[-1], port), None, ("127.0.0.2", 0)) as fe:
            threading.Thread(target=pump, args=(client, fe), daemon=True).start()
            pump(fe, client)

    def accept(self, listener, port):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self.forward, args=(listener.accept()[0], port), daemon=True).start()

    def serve(self, name, ip):
        self.publish(f"{name} {name}.{self.namespace} {name}.{self.namespace}.svc {name}.{self.namespace}.svc.cluster.local", ip)
        for port in 8030, 9030:
            if (ip, port) not in self.listeners:
                self.listeners[ip, port] = socket.create_server((ip, port))
                threading.Thread(target=self.accept, args=(self.listeners[ip, port], port), daemon=True).start()

    def report(self, pod, ready):
        pod.ready = ready
        self.call(f"pods/{pod.metadata['name']}/status", method="PATCH", body={"metadata": {"uid": pod.metadata["uid"]}, "status": {
            "phase": "Running", "podIP": pod.ip, "podIPs": [{"ip": pod.ip}],
            "conditions": [{"type": "Ready", "status": str(ready), "lastTransitionTime": now()}]}})

    def look(self):
        for service in self.call("services")["items"]:
            if service["metadata"]["name"].endswith("-fe-service"):
                self.serve(service["metadata"]["name"], service["spec"]["clusterIP"])
        wanted = {p["metadata"]["uid"]: p for p in self.call("pods?labelSelector=app.starrocks.ownerreference/name")["items"]}
        for uid in self.pods.keys() - wanted.keys():
            self.pods.pop(uid).process.stop(signal.SIGTERM)
        for uid, manifest in wanted.items():
            if uid not in self.pods:
                self.pods[uid] = self.launch(Pod(manifest, self.folder))
            if (ready := self.pods[uid].probe()) != self.pods[uid].ready:
                self.report(self.pods[uid], ready)
