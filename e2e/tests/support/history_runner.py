"""Runs a history against a cluster, has it checked, and reduces a failing one to the steps that matter.

A step is issued when the one before has returned or reached its pause point, so a seed gives the same overlaps every time. If the engine
makes a step wait for another client, the history continues after BLOCKED seconds, and the checker sees that the steps overlapped.
"""

import base64
import contextlib
import http.client
import itertools
import json
import math
import os
import re
import select
import threading
import time
import urllib.parse
from concurrent.futures import Future, ThreadPoolExecutor, wait
from typing import NamedTuple

import pymysql
from engine_fixture import PATIENCE
from faults_fixture import call
from history_checker import Checker, Event, Operation, Violation
from history_cluster import WORKER_HOST, Pause, PausingCluster
from history_generator import MAIN, History, Step
from history_model import has_x, ordered
from history_statements import COIN, create_table

BLOCKED = float(os.environ.get("ROOST_HISTORY_BLOCKED", "10"))
LEASE = 45  # a transaction ends within 30 s of losing its owner
LOAD_FAILED = 0  # in place of an error code
HEADERS = {"Authorization": "Basic " + base64.b64encode(b"root:").decode(), "column_separator": ","}
DATABASES = itertools.count()


def rendered(text: str, schema: int) -> str:
    """[[A]] and [[A||B]] give A while the table has x, and otherwise B."""
    return re.sub(r"\[\[(.*?)(?:\|\|(.*?))?\]\]", lambda match: match[1] if has_x(schema) else match[2] or "", text)


class LoadError(Exception):
    pass


class Client:
    """A session, and a thread that runs its steps in order."""

    def __init__(self, run: Run, name: str, number: int) -> None:
        self.run, self.name, self.number = run, name, number
        self.thread = ThreadPoolExecutor(1)
        self.last: Future | None = None
        self.connection: pymysql.Connection | None = None
        self.pause: Pause | None = None
        self.rollback: Operation | None = None  # while it has a transaction or a prepared load

    def busy(self) -> bool:
        return self.last is not None and not self.last.done()

    def fe(self) -> int:
        fes = self.run.cluster.running_fes()
        return fes[self.number % len(fes)]

    def sql(self, text: str):
        if not self.connection:
            self.connection = self.run.cluster.connect(self.fe(), database=self.run.database, autocommit=None, ssl_disabled=True,
                                                       read_timeout=PATIENCE * (10 if self.pause else 1))
        with self.connection.cursor() as cursor:
            count = cursor.execute(text)
            return ordered(tuple(None if v is None else int(v) for v in row) for row in cursor) if cursor.description else count

    def request(self, method: str, path: str, headers: dict[str, str], body: str = "", pause: Pause | None = None) -> None:
        headers = {**HEADERS, **headers}
        status, answer, text = call(self.run.cluster.fe_ports[self.fe()][0], method, path, headers=headers)
        if status == 307:
            port = urllib.parse.urlsplit(answer["Location"]).port
            with contextlib.closing(http.client.HTTPConnection(WORKER_HOST, port, timeout=PATIENCE)) as link:
                link.request(method, path, headers={**headers, "Content-Length": str(len(body))})
                while pause and not pause.released.is_set() and not select.select([link.sock], [], [], 0.005)[0]:
                    if self.name in self.run.open_labels():
                        pause.hold()
                link.send(body.encode())
                text = link.getresponse().read()
        result = json.loads(text)
        if result.get("Status") not in ("OK", "Success"):
            raise LoadError(result.get("Message", result))

    def load(self, operation: Operation, schema: int, pause: Pause | None) -> None:
        headers, body = {key: rendered(value, schema) for key, value in operation.headers.items()}, rendered(operation.text, schema)
        if operation.kind == "write":
            headers |= {"label": self.name} if pause else {}
            return self.request("PUT", f"/api/{self.run.database}/{operation.table}/_stream_load", headers, body, pause)
        headers |= {"db": self.run.database, "table": operation.table, "label": self.name}
        if operation.kind != "prepare":
            return self.request("POST", f"/api/transaction/{operation.kind}", headers)
        try:
            self.request("POST", "/api/transaction/begin", headers)
            self.request("PUT", "/api/transaction/load", headers, body)
            return self.request("POST", "/api/transaction/prepare", headers)
        except LoadError:
            with contextlib.suppress(LoadError):
                self.request("POST", "/api/transaction/rollback", headers)
            raise

    def execute(self, operation: Operation, pause: Pause | None) -> None:
        run, ends = self.run, operation.kind in ("commit", "rollback")
        if ends and not self.rollback:
            return
        event = run.record(self.name, operation)
        if pause:
            notify = pause.on_reached
            pause.on_reached = lambda: (setattr(event, "paused", True), notify())
        try:
            if operation.headers is not None:
                self.load(operation, event.schema, pause)
            else:
                if pause:
                    self.sql(f"SET query_mem_limit = {pause.limit}")
                event.answer = self.sql(rendered(operation.text, event.schema))
            if operation.name == "column":
                run.schemas[operation.table] += 1
            if operation.kind in ("begin", "prepare"):
                self.rollback = Operation("rollback", "rollback", "ROLLBACK", operation.table, headers=operation.headers and {})
        except pymysql.MySQLError as error:
            event.error = error.args[0], str(error.args[-1])
        except (LoadError, OSError, http.client.HTTPException) as error:
            event.error = LOAD_FAILED, str(error)
        self.rollback = None if ends else self.rollback
        event.end = next(run.clock)

    def submit(self, step: Step) -> None:
        """Returns when the step has finished or paused, or seems to wait for another client."""
        queued, stopped = self.busy(), threading.Event()
        pause = Pause(step.pause, stopped.set) if step.pause else None
        if pause:
            self.pause = self.run.cluster.pauses[pause.limit] = pause
        self.last = self.thread.submit(self.execute, step.operation, pause)
        self.run.futures.append(self.last)
        self.last.add_done_callback(lambda _: stopped.set())
        if not queued:
            stopped.wait(self.run.patience(self))

    def release(self) -> None:
        if self.pause:
            self.pause.released.set()
            self.run.cluster.pauses.pop(self.pause.limit, None)

    def close(self) -> None:
        self.thread.shutdown(wait=False, cancel_futures=True)
        if self.connection and self.connection.open and not self.busy():
            self.connection.close()


class Result(NamedTuple):
    history: History
    events: list[Event]
    violation: Violation | None


class Run:
    def __init__(self, cluster: PausingCluster, history: History) -> None:
        self.cluster, self.history = cluster, history
        self.database = f"h{next(DATABASES)}"
        self.clock = itertools.count()
        self.schemas = {d.name: 0 for d in history.definitions}
        self.events: list[Event] = []
        self.futures: list[Future] = []
        self.clients: dict[str, Client] = {}
        self.main = MAIN

    def record(self, client: str, operation: Operation) -> Event:
        event = Event(client, operation, next(self.clock), schema=self.schemas.get(operation.table, 0))
        self.events.append(event)
        return event

    def patience(self, client: Client) -> float:
        return BLOCKED if any(other.rollback or other.busy() for other in self.clients.values() if other is not client) else PATIENCE

    def client(self, name: str) -> Client:
        if name == MAIN:
            if self.main in self.clients and self.clients[self.main].busy():
                self.main = f"{MAIN}{len(self.clients)}"
            name = self.main
        if name not in self.clients:
            self.clients[name] = Client(self, name, len(self.clients))
        return self.clients[name]

    def settle(self, seconds: float) -> None:
        for client in self.clients.values():
            client.release()
        wait(self.futures, seconds)

    def step(self, step: Step) -> None:
        operation = step.operation
        if operation.kind == "resume":
            if client := self.clients.get(step.client):
                client.release()
                wait([client.last], self.patience(client))
        elif operation.kind in ("fault", "wait"):
            event = self.record(step.client if operation.kind == "fault" else "wait", operation)
            if operation.kind == "wait":
                time.sleep(1.5)
            else:
                if self.history.seed % 3 == 0:  # the commits race with the kill
                    self.settle(0.002)
                self.cluster.fault(operation.name, lambda: self.settle(20 if operation.name == "lose majority" else BLOCKED))
                self.main = f"{MAIN}{len(self.clients)}"
            event.end = next(self.clock)
        else:
            if operation.name == "column":  # its text depends on the outcome of the one before
                if any(e.operation.name == "column" and e.end == math.inf for e in self.events):
                    return
            self.client(step.client).submit(step)

    def open_labels(self) -> list[str]:
        rows = self.cluster.sql("SHOW PROC '/transactions'", cursorclass=pymysql.cursors.DictCursor, ssl_disabled=True)
        return [row["Label"] for row in rows if row["DbName"] == self.database]

    def leaked(self) -> Violation | None:
        """Every client has finished, so no transaction may remain."""
        end = time.monotonic() + LEASE
        while running := self.open_labels():
            if time.monotonic() > end:
                event = self.record(MAIN, Operation("read", "open transactions", "SHOW PROC '/transactions'"))
                event.end, event.answer = next(self.clock), running
                return Violation("transaction left open", event)
            time.sleep(0.2)
        return None

    def result(self) -> Result:
        self.cluster.sql(f"CREATE DATABASE {self.database}", ssl_disabled=True)
        try:
            for text in [create_table(d) for d in self.history.definitions] + [COIN] * any(
                    step.operation.name == "update random" for step in self.history.steps):
                self.client(MAIN).sql(text)
            for step in self.history.steps:
                self.step(step)
            self.settle(BLOCKED)
            for client in self.clients.values():
                if client.rollback:
                    client.submit(Step(client.name, client.rollback))
            self.settle(PATIENCE)
            for future in self.futures:
                if future.done():
                    future.result()
        finally:
            self.settle(0)
            for client in self.clients.values():
                client.close()
        violation = Checker(self.history.definitions, self.events).check() or self.leaked()
        if len(self.cluster.running_fes()) < self.cluster.fes:
            self.cluster.start_fes()
        self.cluster.sql(f"DROP DATABASE {self.database} FORCE", ssl_disabled=True)
        return Result(self.history, self.events, violation)


def run(cluster: PausingCluster, history: History) -> Result:
    return Run(cluster, history).result()


def reduced(cluster: PausingCluster, failed: Result, seconds: float) -> Result:
    """Removes ever smaller groups of steps while a violation of the same kind remains."""
    deadline = time.monotonic() + seconds

    def cut(result: Result) -> Result:
        """Without the steps that were issued after the violation."""
        steps, end = result.history.steps, result.violation.event.end
        late = {id(event.operation) for event in result.events if event.call > end}
        count = next((i for i, step in enumerate(steps) if id(step.operation) in late), len(steps))
        return result._replace(history=result.history._replace(steps=steps[:count]))

    def without(unwanted: list[Step]) -> bool:
        nonlocal failed
        gone = {id(step) for step in unwanted if step.operation is not failed.violation.event.operation}
        if not gone or time.monotonic() > deadline:
            return False
        result = run(cluster, failed.history._replace(steps=[step for step in failed.history.steps if id(step) not in gone]))
        same = result.violation and result.violation.kind == failed.violation.kind
        if same and (result.violation.event.error or [0])[0] == (failed.violation.event.error or [0])[0]:
            failed = cut(result)
            return True
        return False

    failed = cut(failed)
    without([step for step in failed.history.steps if step.operation.kind in ("fault", "wait")])
    without([step for step in failed.history.steps if step.operation.kind == "read"])
    for client in dict.fromkeys(step.client for step in failed.history.steps if step.client != MAIN):
        without([step for step in failed.history.steps if step.client == client])
    size = len(failed.history.steps)
    while (size := size // 2) >= 1:
        at = 0
        while at < len(failed.history.steps):
            at += 0 if without(failed.history.steps[at:at + size]) else size
    return failed


def described(event: Event) -> str:
    operation = event.operation
    text = rendered(operation.text, event.schema)
    if operation.headers is not None:
        headers = "".join(f" {key}={rendered(value, event.schema)}" for key, value in operation.headers.items())
        return f"{operation.name} ({operation.table}){headers} {' | '.join(text.split())}".strip()
    return text or operation.name


def shown(answer) -> str:
    rows = isinstance(answer, tuple) and (" ".join(f"({','.join(map(str, row))})" for row in answer) or "no rows")
    return (rows or ("ok" if answer is None else str(answer))).replace("None", "NULL")


def signature(result: Result) -> str:
    """The class of a violation: its kind, and the error or the last write to the table."""
    kind, event, _ = result.violation
    writes = [e for e in result.events if e.end < event.end and e.operation.kind not in ("read", "begin", "prepare")
              and e.operation.table in (event.operation.table or e.operation.table, "")]
    cause = max(writes, key=lambda e: e.end) if kind == "wrong rows" and writes else event
    names = [e.operation.name for e in result.events if e.client == cause.client and e.operation.kind in ("write", "prepare")]
    what = f"commit of {' + '.join(dict.fromkeys(names))}" if cause.operation.kind == "commit" else cause.operation.name
    tables = [d for d in result.history.definitions if d.name == (event.operation.table or d.name)]
    where = "/".join(f"{d.kind.lower()}{d.shared * ' shared'}" for d in tables)
    error = f": {event.error[0]} {re.sub(r'[0-9]+', 'N', event.error[1])[:70]}" if event.error else ""
    return f"{kind}: {cause.paused * 'paused '}{what} [{where}]{error}"


def report(result: Result) -> str:
    kind, failed, allowed = result.violation
    lines = [f"history {result.history.seed}: {signature(result)}", *(f"  {create_table(d)}" for d in result.history.definitions)]
    moments = [(e.call, e) for e in result.events] + [(e.end, e) for e in result.events if e.call + 1 < e.end < math.inf]
    for moment, event in sorted(moments, key=lambda pair: pair[0]):
        if moment > failed.end:
            break
        answer = f"ERROR {event.error[0]} {event.error[1]}" if event.error else shown(event.answer)
        if moment == event.end:
            text = f"… {event.operation.name} returns -> {answer}"
        else:
            text = described(event) + (f" -> {answer}" if event.end == event.call + 1 else " … paused" if event.paused else " … running")
        lines.append(f"{'!' if event is failed else ' '} {event.client:>6}: {text}")
    return "\n".join(lines + [f"  allowed: {shown(answer)}" for answer in allowed[:4]] + [f"  ({kind})"] * (not allowed))
