"""Three FEs and three BEs that are killed and started again by name: fe, fe1, fe2, be0, be1, be2."""

import base64
import json
import signal
import urllib.parse
from typing import Any

import pymysql

from faults_fixture import Faulty, call
from quorum_fixture import Quorum


class Replicated(Faulty, Quorum):
    def __init__(self, be: int = 3, **options: Any) -> None:
        super().__init__(s3=False, be=be, **options)

    def connect(self, fe: int | None = None, **options: Any) -> pymysql.Connection:
        return super().connect(fe=self.running_fes()[0] if fe is None else fe, **options)

    def running_fes(self) -> list[int]:
        return [i for i in self.fe_ports if self.name(i) in self.processes]

    def back(self, name: str) -> None:
        if name.startswith("fe"):
            self.run_fe(int(name[2:] or 0))
        else:
            super().back(name)

    def restart(self, *names: str, how: signal.Signals = signal.SIGKILL) -> None:
        for name in names:
            self.kill(name, how)
        for name in names:
            self.back(name)
        self.wait_together()
        self.wait_alive()

    def http(self, method: str, path: str, body: str = "", fe: int | None = None, user: str = "root:", **headers: str) -> dict[str, Any]:
        """The JSON answer after all redirects."""
        headers["Authorization"] = "Basic " + base64.b64encode(user.encode()).decode()
        port = self.fe_ports[self.running_fes()[0] if fe is None else fe][0]
        while True:
            status, answer, text = call(port, method, path, body.encode(), headers)
            if status != 307:
                return dict(json.loads(text))
            port = urllib.parse.urlsplit(answer["Location"]).port

    def transaction(self, step: str, table: str, label: str, body: str = "", **more: Any) -> dict[str, Any]:
        """One request of the Stream Load transaction interface, in database d."""
        return self.http("PUT" if body else "POST", f"/api/transaction/{step}", body, db="d", table=table, label=label, **more)

    def prepare(self, table: str, label: str, body: str, **more: Any) -> None:
        for step in ("begin", "load", "prepare"):
            answer = self.transaction(step, table, label, body if step == "load" else "", **more)
            assert answer["Status"] == "OK", answer

    def label_state(self, label: str) -> str:
        return str(self.http("GET", f"/api/d/get_load_state?label={label}")["state"])

    def statistic(self, fe: int | None = None) -> dict[str, int]:
        total = self.sql("SHOW PROC '/statistic'", fe=fe, cursorclass=pymysql.cursors.DictCursor)[-1]
        return {name: int(value) for name, value in total.items() if name.endswith("Num")}

    def wait_healthy(self) -> None:
        self.wait_alive()
        self.wait("complete replicas", lambda: (s := self.statistic())["UnhealthyTabletNum"] + s["CloningTabletNum"] == 0)
