"""Queries of many stages, and retries of stages that give other rows each time."""
import os
import shutil
import signal
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest
import requests
from faults_fixture import Faulty

ROWS = 100_000
WORKERS = ("be0", "be1")
RANKED = ("SELECT count(*), sum(k), max(sleep(pause * n)) FROM (SELECT k, pause, row_number() OVER (PARTITION BY id ORDER BY k) n "
          "FROM (SELECT *, {} id FROM t) u) x")
JOINED = "SELECT count(*), sum(t.k), max(sleep(t.pause + t.k - a.k)) FROM t JOIN [broadcast] ({}) a ON a.k + 1 = t.k + 1"


@pytest.fixture(scope="module")
def e():
    with Faulty(be=2, s3=False, fe_conf="roost_everywhere_rows = 1\n") as engine:
        engine.sql("CREATE DATABASE d")
        engine.sql("CREATE TABLE d.t (k BIGINT, pause INT) DISTRIBUTED BY HASH(k) BUCKETS 4 PROPERTIES ('replication_num' = '1')")
        yield engine


def fill(e, pause):
    e.sql(f"INSERT OVERWRITE d.t SELECT range, if(range = 0, {pause}, 0) FROM range({ROWS})")


def unfinished_tasks(e):
    """Of the one running query, as its coordinator counts them."""
    for query, _, _, state, sql in e.sql("SHOW PROFILELIST"):
        if state == "Running" and "sleep" in sql:
            url = f"http://127.0.0.1:{e.http_port}/api/roost/profile?query_id={query}"
            stages = requests.get(url, auth=("root", ""), timeout=60).json()["stages"]
            return sum(stage["tasks"] - stage.get("done", 0) for stage in stages)
    return None


def restarts(e):
    return e.processes["fe"].log.read_text().count("event=replan")


@pytest.mark.parametrize(("sql", "rows"), [
    (RANKED.format("uuid()"), ROWS),
    (RANKED.format("rand()"), ROWS),
    (JOINED.format("SELECT min(k) k FROM (SELECT k, uuid() id FROM t WHERE k < 9000) u GROUP BY id"), 9000),
    (JOINED.format("SELECT k FROM t WHERE k < 9000 LIMIT 9000"), 9000),
], ids=["uuid", "rand", "two stages above", "limit"])
def test_readers_never_mix_two_attempts(e, sql, rows):
    """One reader has ended when the other crashes and finds its input lost. Only a restarted query sees that the pause is over."""
    fill(e, 3600)
    before = restarts(e)
    with ThreadPoolExecutor() as pool:
        query = pool.submit(e.sql, sql, database="d")
        e.wait("only the sleeping reader and the final task are left", lambda: unfinished_tasks(e) == 2)
        outputs = [path for name in WORKERS for path in (e.folder / name / "spill/exchange").iterdir()]
        fill(e, 0)
        for path in outputs:
            shutil.rmtree(path, ignore_errors=True)
        for name in WORKERS:
            for pid in subprocess.check_output(["pgrep", "-P", str(e.processes[name].popen.pid)]).split():
                os.kill(int(pid), signal.SIGKILL)
        assert query.result()[0][:2] == (rows, sum(range(rows)))
    assert restarts(e) == before + 1


def test_a_query_of_a_hundred_stages(e):
    fill(e, 0)
    sql = "SELECT sum(n) FROM ({}) x".format(" UNION ALL ".join(f"SELECT count(*) n FROM d.t WHERE k >= {i}" for i in range(99)))
    assert len(e.sql(f"EXPLAIN {sql}")) == 100
    assert e.scalar(sql) == sum(ROWS - i for i in range(99))
