"""Background compaction, and the deletion of the files that it and other statements replace."""

import re
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from faults_fixture import KINDS, Faulty, call, rng, rounds
from history_cluster import PausingCluster, Relay

ONE_TABLET = "DISTRIBUTED BY HASH(k) BUCKETS 1 PROPERTIES ('replication_num' = '1')"


@pytest.fixture(scope="module")
def engine():
    with Faulty(be=2, cn=1) as e:
        e.sql("CREATE DATABASE d")
        yield e


def metric(engine, name):
    return float(re.search(rf"^roost_fe_compaction_{name} (\S+)", call(engine.http_port, "GET", "/metrics")[2], re.MULTILINE)[1])


def compacted(engine, table):
    """The rows that each job wrote."""
    return [int(n) for n in re.findall(rf"table=d\.{table} pieces.* rows=(\d+)", (engine.folder / "fe.log").read_text())]


def insert_at_once(engine, table, rows):
    """One file for each row, in one commit."""
    with engine.connect() as c, c.cursor() as cursor:
        cursor.execute("BEGIN")
        for row in rows:
            cursor.execute(f"INSERT INTO d.{table} VALUES ({row})")
        cursor.execute("COMMIT")


@pytest.mark.parametrize("kind", KINDS)
def test_only_the_newer_files_of_a_due_partition_are_rewritten(engine, kind):
    name = f"due_{kind}"
    engine.sql(f"CREATE TABLE d.{name} (k INT, p INT, s STRING) PRIMARY KEY(k, p) PARTITION BY (p) {KINDS[kind].replace('2', '1')}")
    engine.sql(f"INSERT INTO d.{name} SELECT r.range, r.range % 2, md5(r.range) FROM range(40000) r")
    engine.sql(f"DELETE FROM d.{name} WHERE k IN (2, 3)")
    insert_at_once(engine, name, [f"0, 0, 'v{i}'" for i in range(10)])
    assert engine.wait("a job", lambda: compacted(engine, name)) == [2]
    assert engine.sql(f"SELECT count(*), max(s) FROM d.{name}") == ((39998, "v9"),)


def test_loads_slow_down_until_compaction_has_caught_up(engine):
    engine.sql(f"CREATE TABLE d.behind (k INT) {KINDS['bucket']}")
    engine.kill("cn0")
    engine.wait("the CN is lost", lambda: not engine.alive("cn"))
    insert_at_once(engine, "behind", range(150))
    engine.wait("the slowdown", lambda: metric(engine, "slowed_tables") == 1)
    began = time.monotonic()
    engine.sql("INSERT INTO d.behind VALUES (150)")
    assert time.monotonic() - began >= metric(engine, "slowdown_seconds_total") >= 0.4
    engine.back("cn0")
    engine.wait("its end", lambda: metric(engine, "slowed_tables") == 0)
    assert engine.scalar("SELECT count(*) FROM d.behind") == 151


def test_each_due_partition_of_many_is_compacted(engine):
    engine.sql(f"CREATE TABLE d.many (k INT, p INT NOT NULL) PARTITION BY (p) {ONE_TABLET}")
    engine.sql("INSERT INTO d.many SELECT 0, r.range FROM range(20) r")
    for jobs, p in enumerate((3, 17, 3), 1):
        insert_at_once(engine, "many", [f"1, {p}"] * 10)
        engine.wait("a job", lambda jobs=jobs: len(compacted(engine, "many")) == jobs)
    assert engine.sql("SELECT p, sum(k), count(*) FROM d.many WHERE p IN (3, 17) GROUP BY 1 ORDER BY 1") == ((3, 20, 21), (17, 10, 11))


def test_a_failing_table_delays_no_other(engine):
    for name in ("lost", "healthy"):
        engine.sql(f"CREATE TABLE d.{name} (k INT) {ONE_TABLET}")
    with engine.connect() as c, c.cursor() as cursor:
        cursor.execute("BEGIN")
        for i in range(20):
            cursor.execute(f"INSERT INTO d.lost VALUES ({i})")
        tablet = engine.rows("SHOW TABLET FROM d.lost")[0]["TabletId"]
        holder = next(engine.folder.glob(f"be?/data/{tablet}")).parts[-3]
        engine.kill(holder)
        cursor.execute("COMMIT")
    engine.wait("a failure", lambda: metric(engine, "failed_total") and metric(engine, "backlog_files") == 20)
    insert_at_once(engine, "healthy", range(11))
    assert engine.wait("the other table", lambda: compacted(engine, "healthy")) == [11]
    engine.back(holder)
    assert engine.wait("the retry", lambda: compacted(engine, "lost")) == [20]
    engine.wait("no backlog", lambda: metric(engine, "backlog_files") == 0)


def follow_model(engine, keys, kind):
    name, random, rows = f"{keys}_{kind}", rng(keys + kind), []
    engine.sql(f"CREATE TABLE d.{name} (k INT NOT NULL, p INT NOT NULL, v BIGINT {'SUM' * (keys == 'AGGREGATE')}) {keys} KEY(k, p) "
               f"PARTITION BY (p) {KINDS[kind]}")
    with engine.connect(autocommit=True) as c, c.cursor() as cursor:
        step = 0
        while len(compacted(engine, name)) < rounds(1, 30):
            step += 1
            if step % 14:
                new = {(random.randrange(20), random.randrange(2)): step for _ in range(8)}
                cursor.execute(f"INSERT INTO d.{name} VALUES " + ", ".join(str((*key, v)) for key, v in new.items()))
                for row in [row for row in rows if keys != "DUPLICATE" and row[:2] in new]:
                    rows.remove(row)
                    new[row[:2]] += row[2] * (keys == "AGGREGATE")
                rows += [(*key, v) for key, v in new.items()]
                continue
            k = random.randrange(20)
            assert cursor.execute(f"DELETE FROM d.{name} WHERE k = {k} AND p = 0") == sum(row[:2] == (k, 0) for row in rows)
            cursor.execute(f"UPDATE d.{name} SET v = -v WHERE k = {k + 1} AND p = 0")
            rows = [(*row[:2], -row[2] if row[:2] == (k + 1, 0) else row[2]) for row in rows if row[:2] != (k, 0)]
            assert sorted(engine.sql(f"SELECT * FROM d.{name}")) == sorted(rows)
    assert sorted(engine.sql(f"SELECT * FROM d.{name}")) == sorted(rows)


def test_tables_of_all_types_follow_a_model_while_they_are_compacted(engine):
    with ThreadPoolExecutor(8) as pool:
        runs = [pool.submit(follow_model, engine, keys, kind) for keys in ("DUPLICATE", "PRIMARY", "UNIQUE", "AGGREGATE") for kind in KINDS]
    for run in runs:
        run.result()


@pytest.mark.long("variants")
def test_the_fe_stops_during_the_check_of_an_altered_column(monkeypatch):
    reached, released = threading.Event(), threading.Event()

    def hold(_relay, task):
        if b"concat_ws" in task:
            reached.set()
            released.wait()

    monkeypatch.setattr(Relay, "hold", hold)
    with PausingCluster(replicated=False) as e:
        e.pauses[0] = None  # a relay reads tasks only while there is a pause
        try:
            e.sql("CREATE DATABASE d")
            e.sql(f"CREATE TABLE d.altered (k INT, v INT) DUPLICATE KEY(k) {ONE_TABLET}")
            e.sql("INSERT INTO d.altered VALUES (0, 0)")
            e.sql("ALTER TABLE d.altered MODIFY COLUMN v BIGINT")
            insert_at_once(e, "altered", [f"{k}, 1" for k in range(12)])
            e.wait("the check runs", reached.is_set)
            assert e.processes.pop(e.name(0)).stop() == 0
        finally:
            released.set()
