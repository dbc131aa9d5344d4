"""A worker that starts again with its old name and a new address, as a pod of a StatefulSet does."""

import contextlib
import os
import subprocess
import time
import urllib.error
import urllib.request

import pytest
from engine_fixture import BUILD, Engine, Process

NAME = "be-0.be-search.example"
OLD, NEW, NET = "10.88.7.2", "10.88.7.3", "10.88.7.1/24"


def ip(*words):
    subprocess.run(["ip", *words], check=True)


@pytest.fixture(name="pod_net")
def pod_network():
    """A bridge, as on a node: whoever calls an address that is gone hears nothing for seconds."""
    if os.geteuid() != 0 or os.environ.get("ROOST_ALONE") != "1":
        pytest.skip("addresses of one's own take root and a network of one's own")
    ip("link", "add", "pods", "type", "bridge")
    ip("addr", "add", NET, "dev", "pods")
    ip("link", "set", "pods", "up")
    yield
    ip("link", "del", "pods")
    for address in (OLD, NEW):
        subprocess.run(["ip", "addr", "del", f"{address}/32", "dev", "lo"], check=False, capture_output=True)


class Named(Engine):
    """Processes that read a hosts file of their own."""

    def start(self, name, *argv):
        (self.folder / "hosts").touch()
        hosts = ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"', self.folder / "hosts"]
        self.processes[name] = process = Process(name, [*hosts, *argv], self.folder)
        return process

    def at(self, address):
        """The name's address from now on."""
        (self.folder / "hosts").write_text(f"127.0.0.1 localhost\n{address} {NAME}\n")

    def join(self, role, name):
        self.sql(f'ALTER SYSTEM ADD BACKEND "{NAME}:{self.addresses[name].split(":")[1]}"')

    def leave(self, name, address):
        """As the kubelet ends a pod: the address goes with it."""
        self.processes.pop(name).stop()
        if address != "127.0.0.1":
            ip("addr", "del", f"{address}/32", "dev", "lo")

    def come(self, name, old, new):
        ip("addr", "add", f"{new}/32", "dev", "lo")
        conf = self.folder / f"{name}.conf"
        conf.write_text(conf.read_text().replace(old, new))
        self.at(new)
        self.start(name, BUILD / "roost-be", "--role", "be", "--conf", conf)

    def ready(self, name, address):
        """What the kubelet asks."""
        port = next(line.split()[2] for line in (self.folder / f"{name}.conf").read_text().splitlines() if line.startswith("be_http_port"))
        with contextlib.suppress(urllib.error.URLError, TimeoutError), \
                urllib.request.urlopen(f"http://{address}:{port}/api/health", timeout=1) as answer:
            return answer.status == 200
        return False


def test_a_ready_backend_can_be_asked(pod_net, tmp_path):
    with Named(be=0) as engine:
        engine.at("127.0.0.1")
        engine.want["be"] = 1
        engine.start_worker("be", "be0")
        engine.wait_alive()
        engine.sql("CREATE DATABASE d")
        engine.sql("CREATE TABLE d.t (k INT) DISTRIBUTED BY HASH(k)")
        engine.sql("INSERT INTO d.t VALUES (1), (2)")
        took = []
        # Until the name has its new address the FE calls the old one, longer and longer.
        for old, new, gone_s in (("127.0.0.1", OLD, 0), (OLD, NEW, 0), (NEW, OLD, 0.5), (OLD, NEW, 5)):
            engine.leave("be0", old)
            time.sleep(gone_s)
            began = time.monotonic()
            engine.come("be0", old, new)
            engine.wait("it is ready", lambda address=new: engine.ready("be0", address))
            took.append(time.monotonic() - began)
            # Ready means this, at once.
            assert engine.sql("SELECT sum(k) FROM d.t") == ((3,),)
        print("start to ready:", [f"{t:.2f} s" for t in took])
        # Of a name that was remembered it would be a minute.
        assert max(took) < 45
