"""Front ends in network namespaces of their own on one bridge, so that what one sends to another can be lost without either knowing.

    with CutQuorum() as q:
        q.cut(0, 1)     # what 0 sends to 1 is lost, silently
        q.heal()

Clients reach each of them at any time. Needs root; all that is made is gone after it.
"""

import itertools
import os
import subprocess

from conftest import need_privileges
from engine_fixture import BUILD
from quorum_fixture import Quorum

NUMBERS = itertools.count()


def ip(*words, check=True, stdin=None):
    return subprocess.run(["ip", *map(str, words)], input=stdin, check=check, capture_output=True, text=True)


class CutQuorum(Quorum):
    def __init__(self, fes=3, **options):
        need_privileges()
        super().__init__(fes, be=0, **options)
        number = (os.getpid() + 7 * next(NUMBERS)) % 4096
        self.bridge = f"rq{number}"
        self.net = f"198.{18 + number // 2048}.{number // 8 % 256}"
        self.first = number % 8 * 32  # of 32 addresses: so tests side by side have their own
        self.token = self.folder / "token"
        self.spaces = fes

    def host(self, i):
        return f"{self.net}.{self.first + 2 + i}"

    def space(self, i):
        return f"{self.bridge}-{i}"

    def __enter__(self):
        self.token.write_text("of this test\n")
        try:
            ip("link", "add", self.bridge, "type", "bridge")
            ip("addr", "add", f"{self.net}.{self.first + 1}/27", "dev", self.bridge)
            ip("link", "set", self.bridge, "up")
            for i in range(self.spaces):
                ip("netns", "add", self.space(i))
                ip("link", "add", f"{self.bridge}v{i}", "type", "veth", "peer", "name", "eth0", "netns", self.space(i))
                ip("link", "set", f"{self.bridge}v{i}", "master", self.bridge, "up")
                ip("-n", self.space(i), "addr", "add", f"{self.host(i)}/27", "dev", "eth0")
                ip("-n", self.space(i), "link", "set", "eth0", "up")
                ip("-n", self.space(i), "link", "set", "lo", "up")
        except BaseException:
            self.take_down()
            raise
        return super().__enter__()

    def __exit__(self, kind, value, trace):
        try:
            super().__exit__(kind, value, trace)
        finally:
            self.take_down()

    def take_down(self):
        for i in range(self.spaces):
            ip("netns", "del", self.space(i), check=False)
        ip("link", "del", self.bridge, check=False)

    def start_fe(self):
        self.run_fe(0)
        self.wait("FE answers", lambda: self.sql("SELECT 1"))
        for i in range(1, self.fes):
            self.add_fe(i)

    def add_fe(self, i, kind="FOLLOWER"):
        self.fe_ports.setdefault(i, self.ports(self.name(i), 4))
        self.sql(f'ALTER SYSTEM ADD {kind} "{self.host(i)}:{self.fe_ports[i][3]}"')
        self.run_fe(i, helper=True)
        self.wait(f"front end {i} is one of them", lambda: self.frontend(i)["Alive"] == "true" and not self.frontend(i)["ErrMsg"])

    def run_fe(self, i, helper=False):
        http, rpc, query, edit_log = self.fe_ports[i]
        conf = self.folder / f"{self.name(i)}.conf"
        conf.write_text(
            f"http_port = {http}\nrpc_port = {rpc}\nquery_port = {query}\nedit_log_port = {edit_log}\n"
            f"meta_dir = {self.folder}/meta{i}\nroost_bind_address = {self.host(i)}\nroost_fe_host = {self.host(i)}\n"
            f"roost_token_file = {self.token}\n{self.fe_conf}\n")
        helped = ["--helper", f"{self.host(0)}:{self.edit_log_port}"] if helper else []
        as_in_a_pod = "env", "ROOST_OPEN_ROOT=true"  # the tests log in as root from another namespace
        self.start(self.name(i), "ip", "netns", "exec", self.space(i), *as_in_a_pod, BUILD / "roost-fe", "--conf", conf, *helped)

    def connect(self, fe=0, **options):
        return super().connect(fe=fe, **{"host": self.host(fe), **options})

    def cut(self, sender, *receivers):
        """Frames for the receivers go to an address that nobody has. One process cuts all links, so that they fail together."""
        lines = (f"neigh replace {self.host(receiver)} lladdr 02:00:00:00:00:01 dev eth0 nud permanent\n" for receiver in receivers)
        ip("-n", self.space(sender), "-batch", "-", stdin="".join(lines))

    def heal(self):
        for i, other in itertools.permutations(range(self.spaces), 2):
            ip("-n", self.space(i), "neigh", "del", self.host(other), "dev", "eth0", check=False)
