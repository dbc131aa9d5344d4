"""A pytest plugin of `make test` (-p spread): which tests stay together when workers share them out, the longest first, and a
line of JSON for each test that has ended.

The tests of a file go to one worker, since they mostly share a fixture that is dear to start. With --share-planes, so do all files
that need the same shared control plane: that takes less CPU time, but they no longer wait side by side.

Files that need a shared control plane (conftest.py) come before those that do not, so that a worker can end its planes early.
KEDA's files start first: they wait for minutes.

ROOST_RECORD_TO names the file of records; ROOST_TIMES one of earlier runs, seconds by test. Both are optional, but without the
first the unit of work is always a file.
"""

import functools
import json
import os
import pathlib
import time

import pytest
from xdist.scheduler import LoadScopeScheduling

from worker_cpu import WorkerCpu

# Without earlier times: tests of these folders mostly wait, and each file starts servers.
UNKNOWN_SECONDS = {"autoscaling": 15.0, "ha": 15.0, "operator": 5.0}
START_SECONDS = 10.0
PLANES = ("kwok_plane", "plane")
LONG = 1 / 20  # of all the time: a group that takes more begins at once, whatever it needs
# By file: the first of PLANES that a test of it needs, or their number.
first_plane: dict[str, int] = {}


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--share-planes", action="store_true", help="start each shared control plane in only one worker")


def pytest_configure(config: pytest.Config) -> None:
    record = os.environ.get("ROOST_RECORD_TO")
    # Workers report to the first process, which writes for all.
    if record and not hasattr(config, "workerinput"):
        config.pluginmanager.register(Recorder(record), "roost-recorder")


def file_of(nodeid: str) -> str:
    return nodeid.split("::")[0]


def group(item: pytest.Item) -> str:
    file = file_of(item.nodeid)
    if "keda" in (params := item.callspec.params if hasattr(item, "callspec") else {}):
        return f"{file}::{params['keda']}"  # each has a control plane of its own
    if item.config.getoption("share_planes") and first_plane[file] < len(PLANES):
        return PLANES[first_plane[file]]
    return file


def groups_file() -> pathlib.Path | None:
    """The first worker writes each test's group here for the scheduler, whose process has not imported the tests."""
    record = os.environ.get("ROOST_RECORD_TO")
    return pathlib.Path(record).with_suffix(".groups") if record else None


class Groups(LoadScopeScheduling):
    @functools.cached_property
    def groups(self) -> dict[str, str]:
        path = groups_file()
        return json.loads(path.read_text()) if path else {}

    def _split_scope(self, nodeid: str) -> str:
        return self.groups.get(nodeid, file_of(nodeid))


def pytest_xdist_make_scheduler(config: pytest.Config, log: object) -> Groups:
    return Groups(config, log)


def known_times() -> dict[str, float]:
    try:
        with open(os.environ.get("ROOST_TIMES", ""), encoding="utf-8") as text:
            return json.load(text)
    except (OSError, ValueError):
        return {}


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """By their planes, then the longest groups first; the order is the same in each worker, as xdist wants it."""
    if not hasattr(config, "workerinput"):
        return
    for item in items:
        needs = [i for i, plane in enumerate(PLANES) if plane in getattr(item, "fixturenames", ())]
        first_plane[file_of(item.nodeid)] = min([first_plane.get(file_of(item.nodeid), len(PLANES)), *needs])
    groups, times = {item.nodeid: group(item) for item in items}, known_times()
    weight: dict[str, float] = {}
    for item in items:
        name = groups[item.nodeid]
        weight[name] = weight.get(name, START_SECONDS) + times.get(item.nodeid, UNKNOWN_SECONDS.get(item.path.parent.name, 1.0))
    long = LONG * sum(weight.values())
    place = {name: (-1 if seconds > long or "keda" in name or name in PLANES else first_plane[file_of(name)], -seconds, name)
             for name, seconds in weight.items()}
    items.sort(key=lambda item: place[groups[item.nodeid]])
    if config.workerinput["workerid"] == "gw0" and (path := groups_file()):
        path.write_text(json.dumps(groups))


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item: pytest.Item) -> None:
    from conftest import end_shared_plane  # pytest has to be the first to import it

    item.user_properties.append(("pid", os.getpid()))
    for plane in PLANES[:first_plane.get(file_of(item.nodeid), 0)]:
        end_shared_plane(plane)


class Recorder:
    """Setup, call and teardown of a test add up to one record. A test whose teardown fails has failed."""

    def __init__(self, path: str) -> None:
        self.out = open(path, "a", encoding="utf-8", buffering=1)  # noqa: SIM115: open as long as pytest runs
        self.running: dict[str, dict[str, object]] = {}
        self.cpu = WorkerCpu()
        self.cpu.start()

    def write(self, record: dict[str, object]) -> None:
        self.out.write(json.dumps(record) + "\n")

    def pytest_collection_finish(self, session: pytest.Session) -> None:
        if session.items:
            self.write({"tests": len(session.items)})

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        name = report.nodeid
        r = self.running.setdefault(name, {"name": name, "outcome": "passed", "seconds": 0.0})
        r[report.when] = round(report.duration, 2)
        r["seconds"] = round(float(r["seconds"]) + report.duration, 2)  # type: ignore[arg-type]
        if report.failed:
            r["outcome"] = "failed"
            r["why"] = str(report.longrepr)[-3000:]
        elif report.skipped and r["outcome"] == "passed":
            r["outcome"] = "skipped"
            r["why"] = report.longrepr[2] if isinstance(report.longrepr, tuple) else str(report.longrepr)
        if report.when == "teardown":
            del self.running[name]
            r["cpu"] = self.cpu.take(int(str(dict(report.user_properties).get("pid", 0))))
            self.write({**r, "worker": getattr(report, "worker_id", "main"), "end": time.time()})

    def pytest_collectreport(self, report: pytest.CollectReport) -> None:
        if report.failed:
            self.write({"name": report.nodeid, "outcome": "failed", "seconds": 0.0, "end": time.time()})

    def pytest_unconfigure(self) -> None:
        # A worker that died leaves a test without an end: it counts.
        for r in self.running.values():
            self.write({**r, "outcome": "failed", "why": "no end"})
        self.out.close()
