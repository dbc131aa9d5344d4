"""DNS and kube-proxy for pods that run as processes: names and Services on loopback addresses, without root."""

import contextlib
import os
import re
import socket
import threading

from conftest import REPO, run

# The entrypoints call these, which do not use getaddrinfo() alone.
COMMANDS = {"hostname": 'echo "$POD_FQDN"', "getent": 'readlink "$ROOST_NAMES/$2"'}


def pump(source, target):
    with contextlib.suppress(OSError):
        target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        while data := source.recv(65536):
            target.sendall(data)
    with contextlib.suppress(OSError):
        target.shutdown(socket.SHUT_WR)


class Network:
    def __init__(self, folder):
        self.names, self.listeners, self.endpoints = folder / "names", {}, {}
        self.names.mkdir(parents=True)
        for name, script in COMMANDS.items():
            (folder / name).write_text(f"#!/bin/sh\n{script}\n")
            (folder / name).chmod(0o755)
        run("gcc", "-D_GNU_SOURCE", "-shared", "-fPIC", "-o", folder / "names.so", REPO / "e2e/tools/cluster_names.c")
        self.environment = {"LD_PRELOAD": folder / "names.so", "ROOST_NAMES": self.names, "PATH": f"{folder}:{os.environ['PATH']}"}

    def address(self, name):
        return os.readlink(self.names / name) if (self.names / name).is_symlink() else None

    def publish(self, name, address):
        if self.address(name) != address:
            (self.names / ".new").symlink_to(address)
            (self.names / ".new").replace(self.names / name)

    def resolved(self, text):
        """Puts addresses into URLs. The operator passes the scaler's to KEDA, which is linked statically and ignores LD_PRELOAD."""
        return re.sub(r"(?<=http://)[\w.-]+", lambda host: self.address(host[0]) or host[0], text)

    def serve(self, services, pods):
        """Forwards exactly these Services, each to one of its ready pods."""
        endpoints = {}
        for service in services:
            spec, name, namespace = service["spec"], service["metadata"]["name"], service["metadata"]["namespace"]
            selected = [pod for pod in pods if pod.metadata["namespace"] == namespace and "selector" in spec
                        and spec["selector"].items() <= pod.metadata.get("labels", {}).items()]
            if spec.get("clusterIP", "None") == "None":
                continue
            for suffix in "", f".{namespace}", f".{namespace}.svc", f".{namespace}.svc.cluster.local":
                self.publish(name + suffix, spec["clusterIP"])
            for port in spec["ports"] if selected else ():
                endpoints[spec["clusterIP"], port["port"]] = [(pod, port["targetPort"]) for pod in selected]
        self.endpoints = endpoints
        for address in self.listeners.keys() - endpoints.keys():
            with self.listeners.pop(address) as listener:
                listener.shutdown(socket.SHUT_RDWR)  # a blocked accept() would keep the address
        for address in endpoints.keys() - self.listeners.keys():
            self.listeners[address] = socket.create_server(address, backlog=1024)
            threading.Thread(target=self.accept, args=(self.listeners[address],), daemon=True).start()

    def accept(self, listener):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self.forward, args=(listener.accept()[0],), daemon=True).start()

    def forward(self, client):
        ready = [(pod.ip, pod.port(port)) for pod, port in self.endpoints.get(client.getsockname(), ()) if pod.ready]
        # Not from 127.0.0.1, which is exempt from TLS.
        with client, contextlib.suppress(OSError, IndexError), socket.create_connection(ready[-1], None, ("127.0.0.2", 0)) as server:
            threading.Thread(target=pump, args=(client, server), daemon=True).start()
            pump(server, client)
