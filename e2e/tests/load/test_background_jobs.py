"""Background jobs while object storage fails, keys rotate and files accumulate."""
import json
import re

import pymysql
import pytest
from engine_fixture import PATIENCE
from faults_fixture import S3_PASSWORD, S3_USER, Faulty, call
from files_fixture import Store, columnar
from store_proxy import StoreProxy

OUTAGE = (507, "InsufficientStorage")  # unlike 500, the S3 client reports it at once


@pytest.fixture(scope="module")
def engine():
    e = Faulty(be=0, cn=1)
    e.direct = re.search(r"aws_s3_endpoint = (.*)", e.fe_conf)[1]
    e.proxy = StoreProxy(int(e.direct.rpartition(":")[2]))
    for name, key in ("access", S3_USER), ("secret", S3_PASSWORD):
        (e.folder / name).write_text(key)
    e.fe_conf = re.sub(r"aws_s3_(\w+)_key = .*", rf"aws_s3_\1_key_file = {e.folder}/\1", e.fe_conf.replace(e.direct, e.proxy.url))
    e.fe_conf += "run_mode = shared_data\n"
    with e:
        yield e
    e.proxy.shutdown()


@pytest.fixture
def store(engine):
    s = Store(engine, engine.direct)
    s.sql("CREATE TABLE t (k INT)")
    yield s
    engine.proxy.reset()
    s.sql("DROP PIPE IF EXISTS p")


def refuse(engine, part, answer):
    engine.proxy.reset(lambda request: part in request.path and setattr(request, "answer", answer))


def runs(engine, name, state, at_least=1):
    """Waits for them, and returns the type of their error."""
    query = f"SELECT error_type FROM information_schema.job_runs WHERE job_name = '{name}' AND state = '{state}' AND runs >= {at_least}"
    return engine.wait(f"{name} is {state}", lambda: engine.sql(query), PATIENCE)[0][0]


def metric(engine, series):
    return float(re.search(re.escape(f"roost_fe_{series}") + r" (\S+)", call(engine.http_port, "GET", "/metrics")[2])[1])


def holds(store, *keys):
    store.engine.wait(f"the table has {keys}", lambda: store.sql("SELECT k FROM t ORDER BY k") == tuple((k,) for k in keys), PATIENCE)


def pipe(store, kind="csv", more=""):
    store.sql(f"CREATE PIPE p PROPERTIES ('POLL_INTERVAL' = '1' {more}) AS INSERT INTO t SELECT * FROM {store.files('*', format=kind)}")


@pytest.mark.parametrize(("kind", "answer"), [("csv", OUTAGE),
                                              pytest.param("parquet", (403, "AccessDenied"), marks=pytest.mark.long("faults")),
                                              pytest.param("orc", OUTAGE, marks=pytest.mark.long("faults"))])
def test_a_pipe_retries_unreadable_files_and_loads_the_others(engine, store, kind, answer):
    refuse(engine, "/bad", answer)
    store.put({f"{'bad' if k < 5 else 'good'}{k}": b"%d\n" % k if kind == "csv" else columnar(kind, k=[k]) for k in range(6)})
    pipe(store, kind)
    holds(store, 5)
    assert runs(engine, f"{store.db}.p", "RETRYING", 4) == "transient"
    assert metric(engine, 'job_retrying_seconds{type="pipe"}') > 0
    assert f'job="{store.db}.p" state=RETRYING' in (engine.folder / "fe.log").read_text()
    engine.proxy.reset()
    holds(store, *range(6))
    engine.wait("the alert ends", lambda: metric(engine, 'job_retrying_seconds{type="pipe"}') == 0)


def test_a_pipe_keeps_its_batch_after_an_unexplained_failure(engine, store):
    def fail_first_run(request):
        if "/part" in request.path and f'job="{store.db}.p" state=RETRYING' not in (engine.folder / "fe.log").read_text():
            request.answer = OUTAGE

    engine.proxy.reset(fail_first_run)
    store.put({f"part{k}": b"%d\n" % k for k in range(3)})
    store.sql("CREATE PIPE p PROPERTIES ('POLL_INTERVAL' = '1') "
              f"AS INSERT INTO t SELECT * FROM {store.files('*', format='csv', schema='k INT')}")
    holds(store, 0, 1, 2)
    assert runs(engine, f"{store.db}.p", "RETRYING") == "transient"
    assert engine.scalar(f"SELECT count(*) FROM information_schema.loads WHERE db_name = '{store.db}' AND state = 'FINISHED'") == 1


def damaged_page():
    """Its footer is intact, so only the scan fails."""
    intact = columnar("parquet", k=list(range(300)))
    return intact[:4] + b"\xff" * 8 + intact[12:]


def test_a_damaged_page_is_a_permanent_error(engine, store):
    store.put({"bad": damaged_page(), "good": columnar("parquet", k=[1])})
    pipe(store, "parquet")
    store.sql(f"SUBMIT TASK damaged AS INSERT INTO t SELECT * FROM {store.files('bad')}")
    holds(store, 1)
    assert runs(engine, f"{store.db}.p: {store.db}/bad", "FAILED") == runs(engine, "damaged", "RETRYING") == "permanent"
    store.sql("DROP TASK damaged")


@pytest.mark.long("faults")
@pytest.mark.parametrize("kind", ["csv", "parquet"])
def test_a_file_that_fails_in_the_scan_does_not_block_its_batch(engine, store, kind):
    """With a schema no file is sampled, so the error looks like a failure of the cluster."""
    refuse(engine, "/bad", OUTAGE)
    store.put({name: b"%d\n" % k if kind == "csv" else columnar(kind, k=[k]) for k, name in enumerate(["bad", "good"])})
    store.sql(f"CREATE PIPE p AS INSERT INTO t SELECT * FROM {store.files('*', format=kind, schema='k INT')}")
    holds(store, 1)
    assert runs(engine, f"{store.db}.p", "RETRYING") == "transient"
    engine.proxy.reset()
    holds(store, 0, 1)


@pytest.mark.long("faults")
def test_permanent_errors_alert_until_they_are_corrected(engine, store):
    def stopped(n):
        engine.wait(f"{n} stopped pipes", lambda: metric(engine, 'jobs_stopped{type="pipe"}') == n)

    store.put({"a": b"not a Parquet file"})
    for statement in "CREATE USER ann", "GRANT INSERT ON t TO ann", "GRANT FILE ON SYSTEM TO ann":
        store.sql(statement)
    store.sql(f"CREATE PIPE p PROPERTIES ('POLL_INTERVAL' = '1') AS INSERT INTO t SELECT * FROM {store.files('*')}", user="ann")
    assert runs(engine, f"{store.db}.p: {store.db}/a", "FAILED") == "permanent"
    assert not engine.sql("SELECT * FROM information_schema.job_runs", user="ann")
    stopped(1)
    store.put({"a": columnar("parquet", k=[1])})
    stopped(0)
    store.sql("REVOKE INSERT ON t FROM ann")
    stopped(1)
    store.sql("ALTER PIPE p SUSPEND")
    stopped(0)


@pytest.mark.long("faults")
def test_tasks_and_broker_loads_outlast_an_outage(engine, store):
    store.put({"bad": b"1\n"})
    refuse(engine, "/bad", OUTAGE)
    store.sql(f"SUBMIT TASK once AS INSERT INTO t SELECT * FROM {store.files('*', format='csv')}")
    store.sql(f"LOAD LABEL once (DATA INFILE ('{store.url}*') INTO TABLE t) WITH BROKER")
    assert runs(engine, "once", "RETRYING", 5) == runs(engine, f"{store.db}.once", "RETRYING", 6) == "transient"
    assert OUTAGE[1] in store.show("SHOW LOAD WHERE Label = 'once'")[0]["ErrorMsg"]
    engine.proxy.reset()
    runs(engine, "once", "SUCCESS")
    runs(engine, f"{store.db}.once", "SUCCESS")
    holds(store, 1, 1)


@pytest.mark.long("faults")
def test_a_failed_run_stays_listed(engine, store):
    def history():
        return engine.sql("SELECT state, error_code FROM information_schema.task_runs WHERE task_name = 'posting'")

    store.sql("SUBMIT TASK posting SCHEDULE EVERY (INTERVAL 10 SECOND) AS INSERT INTO t SELECT * FROM staged")
    assert runs(engine, "posting", "FAILED") == "permanent"
    assert metric(engine, 'job_runs_total{type="task",state="FAILED"}') > 0
    store.sql("CREATE VIEW staged AS SELECT 1 k")
    engine.wait("a run succeeds", lambda: ("SUCCESS", 0) in history(), PATIENCE)
    engine.kill("fe")
    engine.back("fe")
    engine.wait_alive()
    assert history()[-1] == ("FAILED", 1146)
    store.sql("DROP TASK posting")


def test_a_pipe_loads_archived_files_once(engine, store):
    store.put({str(k): b"%d\n" % k for k in range(6)})
    pipe(store, more=", 'HISTORY_FILES' = '1', 'BATCH_FILES' = '2'")
    holds(store, *range(6))
    engine.wait("all are counted", lambda: json.loads(store.show("SHOW PIPES")[0]["LOAD_STATUS"])["loadedFiles"] == 6)
    engine.wait("an idle pipe archives", lambda: len(store.sql("SELECT * FROM information_schema.pipe_files")) == 1, PATIENCE)
    engine.kill("fe")
    engine.back("fe")
    engine.wait_alive()
    store.put({"0": b"6\n", "1": b"1\n", "7": b"7\n"})
    holds(store, *range(6), 7)
    failed = "SELECT file_name FROM information_schema.pipe_files WHERE load_state = 'ERROR'"
    engine.wait("the changed file waits", lambda: store.sql(failed) == ((f"{store.url}0",),), PATIENCE)
    store.sql("ALTER PIPE p RETRY ALL")
    assert store.sql(failed)
    store.sql(f"ALTER PIPE p RETRY FILE '{store.url}0'")
    holds(store, *range(8))
    store.put({"0": b"8\n"})
    engine.wait("it waits again", lambda: store.sql(failed), PATIENCE)
    holds(store, *range(8))


@pytest.mark.long("limits")
def test_a_pipe_lists_in_pages(engine, store):
    """The proxy adds empty objects before the real one; a worker takes 50,000 keys at a time."""
    def rule(request):
        if f"prefix={store.db}" in request.path and "start-after=" not in request.path:
            keys = "".join(f"<Contents><Key>{store.db}/{i:05}</Key><ETag>0</ETag><Size>0</Size></Contents>" for i in range(50000))
            request.reply = lambda _: (200, {}, f"<ListBucketResult><IsTruncated>false</IsTruncated>{keys}</ListBucketResult>".encode())

    store.put({"last": b"1\n"})
    engine.proxy.reset(rule)
    pipe(store, more=", 'AUTO_INGEST' = 'false'")
    holds(store, 1)


def rotate(engine, key):
    def rotations():
        return (engine.folder / "fe.log").read_text().count("read new keys")
    before = rotations()
    (engine.folder / "secret").write_text(key)
    engine.wait("the FE reads the key", lambda: rotations() > before)


def test_key_files_are_read_again(engine, store):
    store.put({"a": b"2\n"})
    (engine.folder / "secret").write_text("")
    runs(engine, "aws_s3 key files", "RETRYING")
    store.sql("INSERT INTO t VALUES (1)")
    rotate(engine, "not yet valid")
    pipe(store)
    assert runs(engine, f"{store.db}.p", "RETRYING") == "transient"
    with pytest.raises(pymysql.MySQLError, match="SignatureDoesNotMatch"):
        store.sql("INSERT INTO t VALUES (3)")
    rotate(engine, S3_PASSWORD)
    holds(store, 1, 2)


def test_a_volume_without_its_own_keys_follows_the_key_files(engine, store):
    def is_refused(table):
        try:
            store.sql(f"INSERT INTO {table} VALUES (1)")
        except pymysql.MySQLError as error:
            assert "SignatureDoesNotMatch" in str(error)
            return True
        return False

    for name, keys in ("borrowing", "'enabled' = 'true'"), ("owning", store.keys):
        store.sql(f"CREATE STORAGE VOLUME {name} TYPE = S3 LOCATIONS = ('{store.url}{name}') PROPERTIES ({keys})")
        store.sql(f"CREATE TABLE {name} (k INT) PROPERTIES ('storage_volume' = '{name}')")
        assert not is_refused(name)
    rotate(engine, "not yet valid")
    engine.wait("the volume has the new key", lambda: is_refused("borrowing"))
    assert not is_refused("owning")
    rotate(engine, S3_PASSWORD)
    engine.wait("the volume has the valid key", lambda: not is_refused("borrowing"))
