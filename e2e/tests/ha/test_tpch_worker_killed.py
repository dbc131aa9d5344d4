"""TPC-H while a worker is killed: in each stage of each query in the soak, in a seeded sample of them otherwise."""
import collections
import contextlib
import os
import pathlib
import random
import signal
import sys
import threading
import time

import pymysql
import pytest

from engine_fixture import BUILD, REPO
from query_compare import SEED

sys.path.insert(0, str(REPO / "e2e/bench"))
import tpc_answers
import tpc_data
import tpc_engine

pytestmark = pytest.mark.long("faults")
SOAK = os.environ.get("ROOST_SOAK") == "1"
SAMPLE = 10


@pytest.fixture(scope="module")
def suite():
    suite = tpc_data.Suite("tpch", "0.01")
    suite.prepare()
    return suite


@pytest.fixture(scope="module")
def engine(suite, tmp_path_factory):
    """Each tablet is on two of the three backends, which write down each task that they begin."""
    level, os.environ["ROOST_LOG"] = os.environ.get("ROOST_LOG"), "debug"
    try:
        with tpc_engine.Loaded(suite, pathlib.Path(tmp_path_factory.mktemp("tpch")), be=3, cn=0, copies=2) as e:
            e.load()
            yield e
    finally:
        os.environ.pop("ROOST_LOG") if level is None else os.environ.update(ROOST_LOG=level)


class Killer(threading.Thread):
    """Kills the first backend that begins a task of the stage."""

    def __init__(self, engine, stage):
        super().__init__()
        self.engine, self.stage, self.victim, self.over = engine, stage, None, threading.Event()
        self.logs = {name: open(p.log, "rb") for name, p in engine.processes.items() if name != "fe"}
        for log in self.logs.values():
            log.seek(0, os.SEEK_END)

    def run(self):
        while not self.victim and not self.over.is_set():
            for name, log in self.logs.items():
                if any(b" begins" in line and int(line.split(b"task=")[1].split(b"/")[1]) == self.stage for line in log):
                    self.engine.processes[name].popen.send_signal(signal.SIGKILL)
                    self.victim = name
                    break
            time.sleep(0.001)

    def end(self):
        self.over.set()
        self.join()
        for log in self.logs.values():
            log.close()
        return self.victim


def bring_back(engine, name):
    engine.processes.pop(name).popen.wait()
    engine.start(name, BUILD / "roost-be", "--role", "be", "--conf", engine.folder / f"{name}.conf")
    engine.wait_alive()


def test_a_worker_killed_in_each_stage(engine, suite):
    """As planned, which for so few rows is often one stage, and with strategies at random, which spreads them."""
    con, queries = tpc_data.oracle(suite), suite.queries()
    places = []
    for seed in (0, SEED):
        with contextlib.closing(engine.connect(database="tpch", init_command=f"set roost_plan_seed = {seed}")) as connection:
            for name, sql in queries.items():
                stages = connection.cursor().execute("explain " + sql)
                places += [(name, seed, stage) for stage in range(stages)]
    if not SOAK:
        places = random.Random(SEED).sample(places, SAMPLE)
    seen, wrong = collections.Counter(), []
    for name, seed, stage in places:
        killer, sql = Killer(engine, stage), queries[name]
        killer.start()
        try:
            with contextlib.closing(engine.connect(database="tpch", init_command=f"set roost_plan_seed = {seed}")) as connection:
                cursor = connection.cursor()
                cursor.execute(sql)
                columns = [d[0] for d in cursor.description]
                complaint = tpc_answers.difference(con, sql, list(cursor.fetchall()), con.execute(sql).fetchall(), columns)
        except pymysql.MySQLError as error:
            complaint = error
        victim = killer.end()
        if victim:
            bring_back(engine, victim)
        if complaint:
            wrong.append(f"{name}, seed {seed}, {victim} killed in stage {stage}: {complaint}")
        seen["killed" if victim else "not begun"] += 1
    log = engine.processes["fe"].log.read_text()
    retried = log.count("event=retry") + log.count("event=replan")
    print(f"{len(places)} queries, {dict(seen)}, {retried} retries")
    assert not wrong, "\n".join(wrong)
    assert seen["killed"] >= len(places) / 2 and retried, (seen, retried)
