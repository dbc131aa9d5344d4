"""Statistics of tables: fresh after a load without anybody's asking, right, made once, and told by SHOW and SQL."""

import os
import pathlib
import signal
import time
from concurrent.futures import ThreadPoolExecutor

import pymysql
import pytest
from engine_fixture import Engine
from faults_fixture import Faulty, child_of
from freezing import freeze

ROWS = 5000
LOAD = "INSERT INTO d.t VALUES " + ",".join(
    f"({i}, 'v{i % 10}', '2024-01-{i % 28 + 1:02d}', {'NULL' if i % 4 == 0 else i % 3})" for i in range(ROWS))


@pytest.fixture(scope="module")
def engine():
    with Engine(be=2) as e:
        e.sql("CREATE DATABASE d")
        e.sql("CREATE TABLE d.t (a BIGINT, b VARCHAR(20), c DATE, e INT) DISTRIBUTED BY HASH(a) BUCKETS 4 "
              "PROPERTIES ('replication_num' = '1')")
        e.sql(LOAD)
        yield e


def columns(engine, table="t"):
    rows = engine.rows(f"SELECT * FROM _statistics_.column_statistics WHERE partition_name = '{table}'")
    return {r["column_name"]: r for r in rows}


def known(engine, rows, table="t"):
    """The statistics of a table once they are those of so many rows."""
    return engine.wait(f"statistics of {rows} rows", lambda: (
        lambda c: c if c and all(r["row_count"] == rows for r in c.values()) else None)(columns(engine, table)))


def sidecars(engine):
    return {p: p.stat().st_mtime_ns for p in pathlib.Path(engine.folder).glob("be*/stats/*")}


def test_they_follow_a_load(engine):
    c = known(engine, ROWS)
    assert (c["a"]["min"], c["a"]["max"], c["a"]["null_count"]) == ("0", str(ROWS - 1), 0)
    assert abs(c["a"]["ndv"] - ROWS) < 0.15 * ROWS
    assert (c["b"]["min"], c["b"]["max"], c["b"]["ndv"]) == ("v0", "v9", 10)
    assert (c["c"]["min"], c["c"]["max"], c["c"]["ndv"]) == ("2024-01-01", "2024-01-28", 28)
    assert (c["e"]["null_count"], c["e"]["ndv"]) == (ROWS // 4, 3)
    before = sidecars(engine)
    assert len(before) == 4, "one for each rowset"
    engine.sql("INSERT INTO d.t VALUES (-7, 'w', '2025-01-01', 1)")
    c = known(engine, ROWS + 1)
    assert (c["a"]["min"], c["b"]["max"], c["c"]["max"]) == ("-7", "w", "2025-01-01")
    after = sidecars(engine)
    assert len(after) == 5 and before.items() <= after.items(), "what is there is not made again"


def test_the_sample_is_replaced(engine):
    known(engine, ROWS + 1)
    engine.sql("ANALYZE TABLE d.t")
    samples = list(pathlib.Path(engine.folder).glob("meta/stats/*.rx"))
    assert len(samples) == 1 and samples[0].read_bytes()[:4] == b"RXCH"


def test_analyze_and_show(engine):
    engine.sql("CREATE TABLE d.none (a INT) DISTRIBUTED BY HASH(a) BUCKETS 1")
    assert engine.sql("ANALYZE TABLE d.none") == (("d.none", "analyze", "status", "OK"),)
    assert engine.sql("ANALYZE SAMPLE TABLE d.t (a, b) WITH SYNC MODE "
                      "PROPERTIES ('statistic_sample_collect_rows' = '1000')")[0][3] == "OK"
    assert engine.sql("ANALYZE FULL TABLE d.t WITH ASYNC MODE")[0][3] == "OK"
    status = engine.wait("ANALYZE has ended", lambda: [
        r for r in engine.rows("SHOW ANALYZE STATUS WHERE `Table` = 't'") if r["Status"] == "SUCCESS"])
    assert (status[0]["Database"], status[0]["Schedule"], status[0]["Reason"]) == ("d", "ONCE", None)
    meta = {r["Table"]: r for r in engine.rows("SHOW STATS META")}
    assert (meta["t"]["Type"], meta["t"]["Healthy"]) == ("FULL", "100%")
    assert engine.sql("SHOW HISTOGRAM META") == ()
    for bad, code in (("ANALYZE TABLE d.nope", 1146), ("ANALYZE TABLE d.t (nope)", 1054), ("ANALYZE d.t", 1064),
                      ("ANALYZE TABLE d.t UPDATE HISTOGRAM ON a", 1235)):
        with pytest.raises(pymysql.MySQLError) as error:
            engine.sql(bad)
        assert error.value.args[0] == code, bad


def test_a_damaged_one_is_made_anew(engine):
    known(engine, ROWS + 1)
    for path in sidecars(engine):
        data = bytearray(path.read_bytes())
        data[len(data) // 2] ^= 1
        path.write_bytes(data)
    engine.sql("ANALYZE TABLE d.t")
    assert columns(engine)["a"]["null_count"] == 0
    assert abs(columns(engine)["a"]["ndv"] - ROWS) < 0.15 * ROWS
    assert "wrong checksum: made anew" in "".join(p.log.read_text() for p in engine.processes.values())


def test_a_backend_that_is_gone_is_named(engine):
    """Its rows are estimated from the others'; with none left ANALYZE says so."""
    for name in ("be0", "be1"):
        engine.processes.pop(name).stop()
        engine.sql("SELECT 1")
        engine.wait("it counts as gone", lambda: any(r["Alive"] == "false" for r in engine.nodes("be")))
        if name == "be0":
            engine.sql("ANALYZE TABLE d.t")
            assert columns(engine)["a"]["row_count"] == ROWS + 1
            assert columns(engine)["b"]["ndv"] in (10, 11)
            assert engine.rows("SHOW STATS META WHERE `Table` = 't'")[0]["Type"] == "SAMPLE"
    engine.wait("both count as gone", lambda: all(r["Alive"] == "false" for r in engine.nodes("be")))
    with pytest.raises(pymysql.MySQLError, match="no backend that has its rows is alive"):
        engine.sql("ANALYZE TABLE d.t")
    assert engine.rows("SHOW ANALYZE STATUS WHERE `Table` = 't'")[0]["Status"] == "FAILED"


def test_objects_of_a_bucket():
    """Made where queries read them, and again by whoever comes after that node."""
    with Faulty(be=1, cn=1) as e:
        e.sql("CREATE DATABASE d")
        e.sql("CREATE TABLE d.t (a BIGINT, b VARCHAR(20), c DATE, e INT) DISTRIBUTED BY HASH(a) BUCKETS 2 "
              "PROPERTIES ('storage_volume' = 'builtin_storage_volume')")
        e.sql(LOAD)
        c = known(e, ROWS)
        assert (c["a"]["max"], c["b"]["ndv"], c["e"]["null_count"]) == (str(ROWS - 1), 10, ROWS // 4)
        assert list(pathlib.Path(e.folder).glob("cn0/stats/o*"))
        e.kill("cn0")
        e.wait("it counts as gone", lambda: e.alive("cn") == 0)
        with pytest.raises(pymysql.MySQLError, match="No alive backend or compute node"):
            e.sql("ANALYZE TABLE d.t", init_command="SET query_queue_pending_timeout_second = 1")
        e.start_worker("cn", "cn1")
        e.wait("another is there", lambda: e.alive("cn") == 1)
        e.sql("ANALYZE TABLE d.t")
        assert list(pathlib.Path(e.folder).glob("cn1/stats/o*"))
        e.sql("CREATE TABLE d.numbered (k INT, File_Row_Number INT) PROPERTIES ('storage_volume' = 'builtin_storage_volume')")
        e.sql("INSERT INTO d.numbered VALUES (1, NULL), (2, -1), (3, NULL)")
        e.sql("ANALYZE TABLE d.numbered")
        assert known(e, 3, "numbered")["File_Row_Number"]["null_count"] == 2


def test_analyze_keeps_the_files_that_it_reads():
    with Engine() as e, ThreadPoolExecutor(1) as pool:
        for sql in ("CREATE DATABASE d", "CREATE TABLE d.t (p INT, k INT) PARTITION BY (p) DISTRIBUTED BY HASH(k) BUCKETS 1",
                    "INSERT INTO d.t VALUES (1, 1), (2, 2), (3, 3)", "ANALYZE TABLE d.t"):
            e.sql(sql)
        for path in sidecars(e):
            path.unlink()
        executor = child_of(e.processes["be0"].popen.pid, "roost-duck")
        freeze(executor)
        try:
            analyze = pool.submit(e.sql, "ANALYZE TABLE d.t")
            e.wait("ANALYZE runs", lambda: [r for r in e.rows("SHOW ANALYZE STATUS") if r["Status"].startswith("RUNNING")])
            for partition in ("p1", "p3"):
                e.sql(f"ALTER TABLE d.t DROP PARTITION {partition} FORCE")
            time.sleep(3)  # the leader deletes unused files once a second
        finally:
            os.kill(executor, signal.SIGCONT)
        assert analyze.result()[0][3] == "OK"
