"""Replaced and dropped files are deleted within seconds, but not while a query on any FE, or the catalog's copy, needs them."""

import shutil
import signal
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from faults_fixture import KINDS, Faulty
from ha_fixture import Replicated

SOON = 120  # seconds; a sweep would take ten minutes


def files(engine):
    return {*engine.folder.glob("be?/data/*/*"), *engine.folder.glob("s3/roost/tables/*/*/*/*")}


def wait_deleted(engine, paths):
    began = time.monotonic()
    assert paths
    engine.wait("the files are deleted", lambda: not any(path.exists() for path in paths))
    assert time.monotonic() - began < SOON


def create(engine, name, kind="local"):
    before = files(engine)
    engine.sql(f"CREATE TABLE d.{name} (k INT, p INT NOT NULL) PARTITION BY (p) {KINDS[kind]}")
    engine.sql(f"INSERT INTO d.{name} SELECT r.range, 1 FROM range(100) r")
    return files(engine) - before


def restore_catalog(engine):
    engine.kill("fe")
    token = (engine.folder / "meta/token").read_text()
    shutil.rmtree(engine.folder / "meta")
    (engine.folder / "meta").mkdir()
    (engine.folder / "meta/token").write_text(token)
    engine.fe_conf += "roost_catalog_restore = true\n"
    engine.back("fe")
    engine.wait_alive()


@pytest.fixture
def engine():
    with Faulty(be=1, cn=1) as e:
        e.sql("CREATE DATABASE d")
        yield e


def test_statements_free_their_files_and_the_catalog_copy_stays_whole(engine):
    statements = ["DROP TABLE {} FORCE", "TRUNCATE TABLE {}", "ALTER TABLE {} DROP PARTITION p1 FORCE", "ALTER TABLE {} COMPACT"]
    replaced = set()
    for kind in KINDS:
        create(engine, f"recoverable_{kind}", kind)
        engine.sql(f"DROP TABLE d.recoverable_{kind}")
        for i, statement in enumerate(statements):
            replaced |= create(engine, f"{kind}{i}", kind)
            engine.sql(statement.format(f"d.{kind}{i}"))
    wait_deleted(engine, replaced)
    restore_catalog(engine)
    for kind in KINDS:
        engine.sql(f"RECOVER TABLE d.recoverable_{kind}")
        assert engine.scalar(f"SELECT sum(k) FROM d.recoverable_{kind}") == engine.scalar(f"SELECT sum(k) FROM d.{kind}3") == 4950


@pytest.mark.long("limits")
def test_a_large_catalog_is_copied_in_increments(engine):
    def copies():
        return sorted(engine.folder.glob("s3/roost/catalog/*/*"))

    def replace_rows():
        """Its old files are deleted only after the next copy."""
        replaced = files(engine)
        engine.sql("INSERT OVERWRITE d.t SELECT k + 1, p FROM d.t")
        totals.append(totals[-1] + 100)
        wait_deleted(engine, replaced)
        return [path.suffix for path in copies()[-2:]] == [".log", ".log"]

    for i in range(30):
        engine.sql(f"CREATE TABLE d.wide{i} (k INT) DISTRIBUTED BY HASH(k) BUCKETS 1000")
    create(engine, "t")
    totals = [4950]
    engine.wait("two increments", replace_rows)
    restore_catalog(engine)
    assert engine.scalar("SELECT sum(k) FROM d.t") == totals[-1]


@pytest.mark.parametrize("kind", KINDS)
def test_a_merge_without_matches_replaces_no_file(engine, kind):
    create(engine, "t", kind)
    engine.sql("MERGE INTO d.t USING (SELECT 100 AS k) s ON s.k = t.k WHEN MATCHED THEN UPDATE SET k = 0 "
               "WHEN NOT MATCHED THEN INSERT VALUES (s.k, 1)")
    assert engine.sql("SELECT sink_rows FROM information_schema.loads WHERE label LIKE 'merge%'") == ((1,),)
    assert engine.sql("SELECT count(*), sum(k) FROM d.t") == ((101, 5050),)


def test_compacted_and_dropped_objects_leave_the_data_cache(engine):
    def create_and_read(name):
        before = set(engine.folder.glob("cn0/datacache/*.parquet"))  # statistics may read the object before the query does
        create(engine, name, "bucket")
        assert engine.scalar(f"SELECT sum(k) FROM d.{name} WHERE k % 2 = 0") == 2450
        return set(engine.folder.glob("cn0/datacache/*.parquet")) - before

    cached = {name: create_and_read(name) for name in ("kept", "dropped", "compacted")}
    assert all(cached.values()), cached
    engine.sql("DROP TABLE d.dropped FORCE")
    engine.sql("ALTER TABLE d.compacted COMPACT")
    wait_deleted(engine, cached["dropped"] | cached["compacted"])
    assert all(path.exists() for path in cached["kept"])


def test_a_query_on_a_follower_keeps_the_files_of_its_table():
    with Replicated(be=2) as e, ThreadPoolExecutor(1) as pool:
        leader = e.wait_together()
        follower = (leader + 1) % 3
        e.sql("CREATE DATABASE d")
        read, other = create(e, "being_read"), create(e, "other")
        with e.connect(fe=follower) as c:
            query = pool.submit(c.query, "SELECT sum(k) FROM d.being_read WHERE sleep(250 + k)")
            e.wait("it runs", lambda: query.done() or "RUNNING" in str(e.sql("SHOW RUNNING QUERIES", fe=follower)))
            for name in ("being_read", "other"):
                e.sql(f"TRUNCATE TABLE d.{name}")
            wait_deleted(e, other)
            assert files(e) == read  # also the replicas that no task has pinned
            process = e.processes[e.name(follower)].popen
            process.send_signal(signal.SIGSTOP)
            time.sleep(3)
            kept = files(e)
            process.send_signal(signal.SIGCONT)
            assert kept == read
            e.sql(f"KILL QUERY {c.thread_id()}", fe=follower)
            assert query.exception()
        wait_deleted(e, read)
