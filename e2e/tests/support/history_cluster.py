"""A cluster whose statements can be paused between their snapshot and their commit, without hooks in the engine.

The workers listen on a second loopback address, and a relay forwards the address that the FEs know. Every task carries its session's
query_mem_limit, so a session with a limit of its own can have its tasks held in the relay.
"""

import contextlib
import itertools
import json
import socket
import threading
from collections.abc import Callable

from ha_fixture import Replicated

WORKER_HOST = "127.0.0.2"


class Pause:
    """Holds a session's tasks, or only those that write, until it is released."""

    limits = itertools.count(300_000_001)

    def __init__(self, where: str, on_reached: Callable[[], None]) -> None:
        self.where, self.on_reached = where, on_reached
        self.limit = next(self.limits)
        self.released = threading.Event()

    def hold(self) -> None:
        if not self.released.is_set():
            self.on_reached()
            self.released.wait()


class Relay:
    def __init__(self, port: int, pauses: dict[int, Pause]) -> None:
        self.port, self.pauses = port, pauses
        self.listener = socket.create_server(("127.0.0.1", port), backlog=256)
        threading.Thread(target=self.accept, daemon=True).start()

    def close(self) -> None:
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()

    def accept(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self.serve, args=(self.listener.accept()[0],), daemon=True).start()

    def serve(self, caller: socket.socket) -> None:
        with caller, contextlib.suppress(OSError), socket.create_connection((WORKER_HOST, self.port)) as worker:
            answers = threading.Thread(target=self.copy, args=(worker, caller), daemon=True)
            answers.start()
            self.copy(caller, worker)
            answers.join()

    def hold(self, request: bytes) -> None:
        with contextlib.suppress(ValueError):  # the rest is still to come
            task = json.loads(request.partition(b"\r\n\r\n")[2])
            pause = self.pauses.get(task.get("mem_limit"))
            if pause and (pause.where == "first" or task["output"]["kind"] in ("tablets", "objects")):
                pause.hold()

    def copy(self, source: socket.socket, sink: socket.socket) -> None:
        task = b""
        with contextlib.suppress(OSError):
            sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := source.recv(1 << 16):
                if data.startswith((b"POST ", b"GET ", b"PUT ", b"DELETE ")):
                    task = data if data.startswith(b"POST /rpc/v1/tasks") else b""
                elif task:
                    task += data
                if task and self.pauses:
                    self.hold(task)
                sink.sendall(data)
        with contextlib.suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)


class PausingCluster(Replicated):
    def __init__(self, replicated: bool) -> None:
        super().__init__(fes=3 if replicated else 1, be=2 if replicated else 1, cn=1)
        self.pauses: dict[int, Pause] = {}
        self.relays: list[Relay] = []
        (self.folder / "buckets/roost").mkdir(parents=True)
        buckets = f"roost_bucket_path = {self.folder}/buckets\n"
        self.fe_conf = buckets + "aws_s3_path = roost\nmin_graceful_exit_time_second = 0\nroost_delete_vector_rows = 0\n"
        self.worker_conf = buckets + f"roost_bind_address = {WORKER_HOST}\nroost_slots = 32\nmem_limit = 2G\nroost_drain_accept_ms = 0\n"

    def join(self, role: str, name: str) -> None:
        conf = self.conf(name)
        self.relays += [Relay(int(conf[key]), self.pauses) for key in ("heartbeat_service_port", "brpc_port", "be_http_port")]
        super().join(role, name)

    def end(self) -> list[str]:
        problems = super().end()
        for relay in self.relays:
            relay.close()
        return problems

    def start_fes(self) -> None:
        for i in set(self.fe_ports) - set(self.running_fes()):
            self.back(self.name(i))
        self.wait_together()

    def fault(self, name: str, settle: Callable[[], None]) -> None:
        """Kills processes, lets settle() release the paused statements, and returns when the cluster accepts writes again."""
        leader = self.wait("a leader", lambda: [fe] if (fe := self.leader()) is not None else None)[0]
        followers = [self.name(i) for i in self.running_fes() if i != leader]
        victims = {"restart FE": [self.name(leader)], "kill leader": [self.name(leader)], "kill follower": followers[:1],
                   "lose majority": followers, "restart BE": ["be0"], "start FEs": []}[name]
        for victim in victims:
            self.kill(victim)
        if name == "restart BE":
            self.back("be0")
        settle()
        if name in ("restart FE", "lose majority", "start FEs"):
            self.start_fes()
        for fe in self.running_fes():
            self.wait("a write", lambda fe=fe: self.probe(fe))
        self.wait_healthy()

    def probe(self, fe: int) -> bool:
        self.sql("CREATE DATABASE IF NOT EXISTS probe", fe=fe)
        self.sql("CREATE TABLE IF NOT EXISTS probe.t (k INT)", fe=fe)
        self.sql("INSERT INTO probe.t VALUES (1)", fe=fe)
        return True
