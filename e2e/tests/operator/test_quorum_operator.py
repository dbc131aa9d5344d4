"""The operator with real front ends: each pod of the control plane is a roost-fe that the image's entrypoint starts, under the name
that a StatefulSet gives it. Only the kubelet is ours."""

import contextlib
import json
import os
import shutil
import signal
import socket
import subprocess
import threading
import urllib.error
import urllib.request

import pymysql
import pytest

from conftest import privileged, wait_until
from double_fixture import Poller, World, now
from engine_fixture import BUILD
from operator_fixture import operators
from image_layout import lay_out
from mysql_shim import MYSQL

pytestmark = pytest.mark.long("faults")

# Of the control plane, one after the other; less than a majority cannot leave at once.
SIZES = (3, 5, 3, 2, 1) if os.environ.get("ROOST_SOAK") else (3, 2, 1)

HOSTNAME = '#!/bin/bash\necho "$POD_FQDN"\n'
# A pod has its own names; here that is a mount of its own.
ENTER = 'mount --bind "$HOSTS" /etc/hosts && exec "$@"'


class Kubelet(Poller):
    """Runs what the API server has as pods of front ends; a volume goes with its claim."""

    def __init__(self, plane, namespace, folder):
        super().__init__(every=0.2)
        self.api, self.namespace, self.folder = plane.client, namespace, folder
        self.running = {}
        (folder / "token").write_text("0123456789abcdef\n")
        for name, text in (("mysql", MYSQL), ("hostname", HOSTNAME)):
            (folder / name).write_text(text)
            (folder / name).chmod(0o755)
        names = [f"{self.address(n)} {self.fqdn(n)}\n" for n in range(max(SIZES))]
        (folder / "hosts").write_text("127.0.0.1 localhost\n" + "".join(names))

    def address(self, number):
        return f"127.77.0.{10 + number}"

    def fqdn(self, number):
        return f"c-fe-{number}.c-fe-search.{self.namespace}.svc.cluster.local"

    def look(self):
        _, pods = self.api.call(f"/api/v1/namespaces/{self.namespace}/pods")
        here = {p["metadata"]["uid"]: p["metadata"]["name"] for p in pods.get("items", [])}
        for uid in [uid for uid in self.running if uid not in here]:
            self.end(self.running.pop(uid)[1])
        for uid, name in here.items():
            if uid not in self.running:
                self.running[uid] = [name, self.start_pod(name), False]
            pod = self.running[uid]
            if pod[2] != self.healthy(name):
                pod[2] = not pod[2]
                self.report(uid, name, pod[2])

    def start_pod(self, name):
        number = int(name.rsplit("-", 1)[1])
        top = self.folder / name
        if not top.exists():
            lay_out(top)
            (top / "lib").symlink_to(BUILD)
            with open(top / "fe/conf/fe.conf", "a") as conf:
                conf.write(f"roost_bind_address = {self.address(number)}\nroost_token_file = {self.folder}/token\n"
                           "min_graceful_exit_time_second = 1\n")
        env = {**os.environ, "PATH": f"{self.folder}:{os.environ['PATH']}", "STARROCKS_ROOT": str(top), "POD_NAME": name,
               "POD_FQDN": self.fqdn(number), "HOSTS": str(self.folder / "hosts"), "FOUND_AFTER": "1"}
        return subprocess.Popen(["unshare", "--mount", "sh", "-c", ENTER, "sh", top / "fe_entrypoint.sh"], env=env,
                                stdin=subprocess.DEVNULL)

    def end(self, process):
        process.send_signal(signal.SIGUSR1)
        try:
            process.wait(60)
        except subprocess.TimeoutExpired:
            process.kill()
            process.wait()

    def healthy(self, name):
        try:
            with urllib.request.urlopen(f"http://{self.address(int(name.rsplit('-', 1)[1]))}:8030/api/health", timeout=2) as answer:
                return answer.status == 200
        except (OSError, urllib.error.URLError):
            return False

    def report(self, uid, name, ready):
        ip = self.address(int(name.rsplit("-", 1)[1]))
        path = f"/api/v1/namespaces/{self.namespace}/pods/{name}/status"
        self.api.call(path, method="PATCH", body={"metadata": {"uid": uid}, "status": {
            "phase": "Running", "podIP": ip, "podIPs": [{"ip": ip}], "hostIP": "127.0.0.1",
            "conditions": [{"type": t, "status": str(ready), "lastTransitionTime": now()} for t in ("Ready", "ContainersReady")],
            "containerStatuses": [{"name": "fe", "image": "x", "imageID": "", "ready": ready, "started": True, "restartCount": 0,
                                   "state": {"running": {"startedAt": now()}}}]}})

    def stop(self):
        self.ended.set()
        self.join(70)
        for _, process, _ in self.running.values():
            process.terminate()
        for _, process, _ in self.running.values():
            process.wait(60)


class Service(threading.Thread):
    """The Service's address leads to a pod that is ready."""

    def __init__(self, address, kubelet):
        super().__init__(daemon=True)
        self.kubelet = kubelet
        self.socket = socket.create_server((address, 9030))

    def run(self):
        with contextlib.suppress(OSError):
            while True:
                client, _ = self.socket.accept()
                threading.Thread(target=self.serve, args=(client,), daemon=True).start()

    def serve(self, client):
        ready = [name for name, _, up in list(self.kubelet.running.values()) if up]
        with client, contextlib.suppress(OSError, IndexError):
            with socket.create_connection((self.kubelet.address(int(ready[-1].rsplit("-", 1)[1])), 9030)) as server:
                back = threading.Thread(target=self.copy, args=(server, client), daemon=True)
                back.start()
                self.copy(client, server)
                back.join()

    def copy(self, source, to):
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                to.sendall(data)
        with contextlib.suppress(OSError):
            to.shutdown(socket.SHUT_WR)


def hibernate(w, on):
    w.plane.kubectl("-n", w.namespace, "patch", "src", "c", "--type=merge", "-p", json.dumps({"spec": {"hibernate": on}}))


@pytest.mark.skipif(not privileged(), reason="mounts")
def test_from_one_to_three_asleep_and_back(plane, tmp_path):
    namespace = plane.new_namespace()
    kubelet = service = None
    with operators(plane, namespace, tmp_path) as go:
        w = World(plane, namespace, go)
        try:
            plane.apply([w.cr(fe=(1, {}))])
            go()
            address = wait_until("the FE Service's address", lambda: w.get("svc", "c-fe-service")["spec"]["clusterIP"], 60)
            kubelet = Kubelet(plane, namespace, tmp_path)
            kubelet.start()
            service = Service(address, kubelet)
            service.start()

            def sql(statement):
                with pymysql.connect(host=address, port=9030, user="root", autocommit=True) as c, c.cursor() as cursor:
                    cursor.execute(statement)
                    return cursor.fetchall()

            def are(*names):
                try:
                    return sorted(row[1].split(".")[0] for row in sql("SHOW FRONTENDS") if row[9] == "true" and not row[13]) == list(names)
                except pymysql.MySQLError:
                    return False

            w.settle()
            sql("CREATE DATABASE kept")
            w.patch(fe={"replicas": 3})
            wait_until("three are one", lambda: are("c-fe-0", "c-fe-1", "c-fe-2"), 300)
            w.settle()
            # All of them end, so none is there whom the others could ask when they wake up.
            hibernate(w, True)
            wait_until("no front end is left", lambda: not w.pods("fe") and not kubelet.running, 300)
            hibernate(w, False)
            wait_until("three are one again", lambda: are("c-fe-0", "c-fe-1", "c-fe-2"), 300)
            w.settle()
            assert ("kept",) in sql("SHOW DATABASES")
            for n in SIZES[1:]:
                w.patch(fe={"replicas": n})
                wait_until(f"{n} are one", lambda n=n: are(*(f"c-fe-{i}" for i in range(n))) and w.replicas("fe") == n, 300)
                w.settle()
            assert ("kept",) in sql("SHOW DATABASES")
        finally:
            if service:
                service.socket.shutdown(socket.SHUT_RDWR)
                service.socket.close()
            if kubelet:
                kubelet.stop()
    shutil.rmtree(tmp_path, ignore_errors=True)
