"""Queries of many stages, and retries of stages that give other rows each time."""
from concurrent.futures import ThreadPoolExecutor

import pytest
from faults_fixture import Faulty
from stage_faults import losing_outputs, unfinished_tasks

pytestmark = pytest.mark.quick
ROWS = 100_000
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
        with losing_outputs(e):
            fill(e, 0)
        assert query.result()[0][:2] == (rows, sum(range(rows)))
    assert restarts(e) == before + 1


def test_a_query_of_a_hundred_stages(e):
    fill(e, 0)
    sql = "SELECT sum(n) FROM ({}) x".format(" UNION ALL ".join(f"SELECT count(*) n FROM d.t WHERE k >= {i}" for i in range(99)))
    assert len(e.sql(f"EXPLAIN {sql}")) == 100
    assert e.scalar(sql) == sum(ROWS - i for i in range(99))
