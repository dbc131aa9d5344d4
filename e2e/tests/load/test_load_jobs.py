"""Broker Load, pipes and EXPORT."""
import gzip
import json
import signal

import pyarrow
import pymysql
import pytest
from engine_fixture import PATIENCE
from faults_fixture import Faulty
from files_fixture import Store, columnar
from freezing import freeze


@pytest.fixture(scope="module")
def engine():
    with Faulty(be=1) as e:
        yield e


@pytest.fixture
def store(engine):
    s = Store(engine)
    s.sql("CREATE TABLE t (k INT NOT NULL, v STRING)")
    return s


def reaches(store, show, *states):
    store.engine.wait(f"{show} is {states}", lambda: store.show(show)[-1]["State"] in states, PATIENCE)
    return store.show(show)[-1]


def load(store, label, data, rest=""):
    store.sql(f"LOAD LABEL {label} ({data}) WITH BROKER ({store.keys}) {rest}")
    return reaches(store, f"SHOW LOAD WHERE Label = '{label}'", "FINISHED", "CANCELLED")


def test_broker_load_is_atomic(store):
    store.sql("CREATE TABLE u (k INT NOT NULL, p STRING) PRIMARY KEY (k)")
    store.put({"p=x/a.csv.gz": gzip.compress(b'h\n1,"a,b"\n'), "p=y/b.csv": b"h\n2,c\nno,d\n9,e\n", "p=z/c.orc": columnar("orc", k=[7, 8]),
               "gone.parquet": columnar("parquet", k=[8])})
    data = f"""DATA INFILE ('{store.url}*/*.orc') INTO TABLE u COLUMNS FROM PATH AS (p),
        DATA INFILE ('{store.url}p=x/*', '{store.url}p=y/*') INTO TABLE t COLUMNS TERMINATED BY ',' FORMAT AS 'CSV'
        (skip_header = 1 enclose = '"') (k, x) COLUMNS FROM PATH AS (p) SET (v = concat(x, p)) WHERE k < 9"""
    failure = load(store, "one", data, "PROPERTIES ('max_filter_ratio' = '0.5')")["ErrorMsg"]
    assert "p=y/b.csv: column k: a value does not fit" in failure and "(row 2)" in failure
    failure = load(store, "one", data, "PROPERTIES ('strict_mode' = 'false')")["ErrorMsg"]
    assert "p=y/b.csv: column k has no value and is not nullable (row 2)" in failure
    assert store.sql("SELECT * FROM t UNION ALL SELECT * FROM u") == ()
    job = load(store, "one", data, "PROPERTIES ('max_filter_ratio' = '0.5', 'strict_mode' = 'true')")
    assert (job["State"], job["SinkRows"], job["FilteredRows"], job["UnselectedRows"]) == ("FINISHED", 4, 1, 1), job
    load(store, "two", f"DATA INFILE ('{store.url}gone.parquet') INTO TABLE u (k) SET (__op = 'delete')")
    assert store.sql("SELECT * FROM t UNION ALL SELECT * FROM u ORDER BY 1") == ((1, "a,bx"), (2, "cy"), (7, "z"))
    assert store.sql(f"SELECT type FROM information_schema.loads WHERE database_name = '{store.db}' AND label = 'two'") == (("BROKER",),)
    with pytest.raises(pymysql.MySQLError, match="already been used"):
        load(store, "one", data)


@pytest.mark.parametrize("kind", ["parquet", "orc"])
def test_broker_load_names_the_bad_file(engine, store, kind):
    good = columnar(kind, k=[1, 2], v=["a", "b"])
    for label, bad in {"cut": good[:-9], "page": good[:4] + b"\xff" * 150 + good[154:], "lacks": columnar(kind, v=["a"]),
                       "nulls": columnar(kind, k=[3, None], v=["c", "d"])}.items():
        store.put({"a": good, "b": bad, "c": good})
        message = load(store, label, f"DATA INFILE ('{store.url}*') INTO TABLE t FORMAT AS '{kind}'")["ErrorMsg"]
        assert f"{store.url}b" in message, label
        assert str(engine.folder) not in message
    assert "(row 2)" in message
    assert store.sql("SELECT * FROM t") == ()


@pytest.mark.parametrize("kind", ["parquet", "orc"])
def test_broker_load_converts_each_file_from_its_own_types(store, kind):
    store.sql("CREATE TABLE u (k BIGINT, v STRING, n INT DEFAULT '7')")
    none = pyarrow.array([], pyarrow.int32())
    store.put({"a": columnar(kind, k=[2**60 + 1], v=[5]), "b": columnar(kind, k=none, v=none), "c": columnar(kind, k=[3.0], v=[0.5])})
    load(store, "mixed", f"DATA INFILE ('{store.url}*') INTO TABLE u FORMAT AS '{kind}' (k, v)")
    assert store.sql("SELECT * FROM u ORDER BY k") == ((3, "0.5", 7), (2**60 + 1, "5", 7))


def test_an_exponent_makes_a_double_in_loads_and_tasks(engine, store):
    store.sql("CREATE TABLE u (k INT, v DOUBLE)")
    store.put({"1": columnar("parquet", k=[1])})
    store.sql(f"CREATE PIPE p PROPERTIES ('AUTO_INGEST' = 'false') AS INSERT INTO u SELECT k, k / 1e9 FROM {store.files('*')}")
    store.sql("SUBMIT TASK AS INSERT INTO u SELECT 2, 2 / 1e9")
    store.sql("SUBMIT TASK AS INSERT INTO u VALUES (3, 3 / 1e9)")
    engine.stream_load(store.db, "u", b"4\n", columns="k, v = cast(k AS INT) / 1e9")  # planned like a Routine Load
    engine.wait("all rows arrive", lambda: len(store.sql("SELECT k FROM u")) == 4, PATIENCE)
    assert store.sql("SELECT v FROM u ORDER BY k") == ((1e-9,), (2e-9,), (3e-9,), (4e-9,))
    store.sql("DROP PIPE p")


def test_a_pipe_reports_rounded_values(engine, store):
    store.put({"1": columnar("parquet", k=[1.5, 2.0, 2.5]), "2": columnar("parquet", k=[3.0])})
    store.sql(f"CREATE PIPE p PROPERTIES ('AUTO_INGEST' = 'false', 'BATCH_FILES' = '1') AS INSERT INTO t (k) "
              f"SELECT k FROM {store.files('*')}")
    engine.wait("the pipe ends", lambda: store.show("SHOW PIPES")[0]["STATE"] == "FINISHED", PATIENCE)
    status = json.loads(store.show("SHOW PIPES")[0]["LOAD_STATUS"])
    assert (status["batchesWithWarnings"], status["lastWarnings"]) == (1, ["Rounded or truncated values in column 'k': 2"])
    store.sql("DROP PIPE p")


def test_a_pipe_follows_its_table(engine, store):
    store.sql(f"CREATE PIPE p PROPERTIES ('POLL_INTERVAL' = '1') AS INSERT INTO {store.db}.`t`(k) SELECT k FROM {store.files('*')}")
    for statement in "ALTER TABLE t RENAME u", "CREATE TABLE t LIKE u", "ALTER TABLE u DISTRIBUTED BY HASH (k) BUCKETS 2":
        store.sql(statement)
    store.put({"1": columnar("parquet", k=[1])})
    engine.wait("the file is loaded", lambda: store.sql("SELECT k FROM u") == ((1,),), PATIENCE)
    store.sql("DROP PIPE p")


def test_broker_load_is_cancelled_or_survives_a_restart(engine, store):
    store.put({"a": b"1\ta\n"})
    freeze(engine.processes["s3"].popen.pid)
    try:
        for label in "kept", "dropped":
            store.sql(f"LOAD LABEL {label} (DATA INFILE ('{store.url}a') INTO TABLE t) WITH BROKER")
            reaches(store, "SHOW LOAD", "LOADING")
        store.sql("CANCEL LOAD WHERE LABEL = 'dropped'")
        engine.kill("fe")
    finally:
        engine.processes["s3"].popen.send_signal(signal.SIGCONT)
    engine.back("fe")
    reaches(store, "SHOW LOAD WHERE Label = 'kept'", "FINISHED")
    assert [job["State"] for job in store.show("SHOW LOAD")] == ["FINISHED", "CANCELLED"]
    assert store.sql("SELECT * FROM t") == ((1, "a"),)


def test_a_pipe_goes_on_after_a_damaged_file(engine, store):
    def has(loaded, failed):
        engine.wait("the files are loaded", lambda: json.loads(
            store.show("SHOW PIPES")[0]["LOAD_STATUS"]).items() >= {"loadedFiles": loaded, "failedFiles": failed}.items(), PATIENCE)

    store.put({"1": columnar("parquet", k=[1]), "2": b"not a Parquet file", "3": columnar("parquet", k=[3])})
    store.sql(f"CREATE PIPE p PROPERTIES ('POLL_INTERVAL' = '1') AS INSERT INTO t (k) SELECT k FROM {store.files('*')}")
    has(2, 1)
    assert store.sql("SELECT file_name FROM information_schema.pipe_files WHERE load_state = 'ERROR'") == ((f"{store.url}2",),)
    store.sql("ALTER PIPE p SUSPEND")
    store.put({"2": columnar("parquet", k=[2]), "4": columnar("parquet", k=[4])})
    engine.kill("fe")
    engine.back("fe")
    engine.wait_alive()
    assert store.sql("SELECT k FROM t ORDER BY k") == ((1,), (3,))
    store.sql("ALTER PIPE p RETRY ALL")
    store.sql("ALTER PIPE p RESUME")
    has(4, 0)
    store.sql("DROP PIPE p")
    assert store.sql("SELECT k FROM t ORDER BY k") == ((1,), (2,), (3,), (4,))


def test_export(store):
    store.sql("INSERT INTO t VALUES (1, NULL)")
    store.sql("CREATE USER bob")
    store.sql("GRANT INSERT ON t TO bob")
    export = f"EXPORT TABLE t (v, k) TO '{store.url}out/part_' PROPERTIES ('column_separator' = ',') WITH BROKER ({store.keys})"
    with pytest.raises(pymysql.MySQLError, match="EXPORT privilege"):
        store.sql(export, user="bob")
    store.sql("GRANT EXPORT ON t TO bob")
    store.sql(export, user="bob")
    assert reaches(store, "SHOW EXPORT", "FINISHED", "CANCELLED")["ErrorMsg"] == ""
    assert list(store.read("out/part_").values()) == [b"\\N,1\n"]
