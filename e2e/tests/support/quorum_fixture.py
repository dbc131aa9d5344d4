"""Three front ends (or more) as plain processes on loopback, beside the workers of Engine.

    with Quorum(be=1) as q:
        q.sql("SELECT 1", fe=2)
"""

import signal
import socket

import pymysql

from engine_fixture import BUILD, Engine, memory


class Quorum(Engine):
    """Its files lie in memory: when other tests stall the disk for a second, another front end leads, and running loads fail."""

    def __init__(self, fes=3, on_disk=False, **options):
        super().__init__(under=None if on_disk else memory(1 << 30), **options)
        self.fes = fes
        self.fe_ports = {0: (self.http_port, self.rpc_port, self.query_port, self.edit_log_port)}

    def start_fe(self):
        super().start_fe()
        for i in range(1, self.fes):
            self.add_fe(i)

    def name(self, i):
        return f"fe{i}" if i else "fe"

    def add_fe(self, i, kind="FOLLOWER"):
        """As the entrypoint does it: the others are told, then it starts with a helper."""
        self.fe_ports.setdefault(i, self.ports(self.name(i), 4))
        self.sql(f'ALTER SYSTEM ADD {kind} "127.0.0.1:{self.fe_ports[i][3]}"')
        self.run_fe(i, helper=True)
        self.wait(f"front end {i} is one of them", lambda: self.frontend(i)["Alive"] == "true" and not self.frontend(i)["ErrMsg"])
        # It joins the Raft group before it opens its other ports, and the HTTP port is the last.
        self.wait(f"front end {i} listens", lambda: socket.create_connection(("127.0.0.1", self.fe_ports[i][0])).close() or True)

    def run_fe(self, i, helper=False, env=()):
        """env: words as NAME=value."""
        http, rpc, query, edit_log = self.fe_ports[i]
        conf = self.folder / f"{self.name(i)}.conf"
        if i:
            conf.write_text(
                f"http_port = {http}\nrpc_port = {rpc}\nquery_port = {query}\nedit_log_port = {edit_log}\n"
                f"meta_dir = {self.folder}/meta{i}\nroost_bind_address = 127.0.0.1\nroost_fe_host = 127.0.0.1\n"
                f"roost_token_file = {self.folder}/meta/token\n{self.fe_conf}\n")
        helped = ["--helper", f"127.0.0.1:{self.edit_log_port}"] if helper else []
        self.start(self.name(i), "env", *env, BUILD / "roost-fe", "--conf", conf, *helped)

    def kill_fe(self, i, how=signal.SIGKILL):
        process = self.processes.pop(self.name(i))
        process.popen.send_signal(how)
        return process.popen.wait(60)

    def connect(self, fe=None, **options):
        if fe is not None:
            options["port"] = self.fe_ports[fe][2]
        return super().connect(**options)

    def frontends(self, **options):
        rows = self.sql("SHOW FRONTENDS", cursorclass=pymysql.cursors.DictCursor, **options)
        return {next(i for i, ports in self.fe_ports.items() if str(ports[3]) == str(row["EditLogPort"])): row for row in rows}

    def frontend(self, i):
        return self.frontends()[i]

    def leader(self, **options):
        return next((i for i, row in self.frontends(**options).items() if row["Role"] == "LEADER"), None)

    def wait_together(self):
        """Until each of them answers, misses no other and knows the same leader, which is returned. One alone cannot tell: of one that
        was started again it may know the process before."""
        def leaders():
            views = [self.frontends(fe=fe) for fe in self.fe_ports]
            assert all({fe: row["ErrMsg"] for fe, row in view.items()} == dict.fromkeys(self.fe_ports, "") for view in views), views
            named = {tuple(fe for fe, row in view.items() if row["Role"] == "LEADER") for view in views}
            return len(named) == 1 and named.pop()
        return self.wait("all are there", leaders)[0]
