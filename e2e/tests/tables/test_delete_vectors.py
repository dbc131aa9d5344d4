"""Stored delete vectors: a change writes what it changes, and no reader returns a deleted row."""

import pathlib

import pymysql
import pytest
from faults_fixture import Faulty, rng

SHARED = "PROPERTIES ('storage_volume' = 'builtin_storage_volume')"
KINDS = {"local": "DISTRIBUTED BY HASH(k) BUCKETS 2", "shared": SHARED, "buckets": f"DISTRIBUTED BY HASH(k) BUCKETS 4 {SHARED}"}
ROWS = 20000


@pytest.fixture(scope="module")
def engine():
    with Faulty(be=1, cn=2) as e:
        e.sql("CREATE DATABASE d")
        yield e


def create(engine, name, kind, rows=ROWS):
    engine.sql(f"CREATE TABLE d.{name} (k INT, v INT, s VARCHAR(20)) DUPLICATE KEY(k) {KINDS[kind]}")
    engine.sql(f"INSERT INTO d.{name} SELECT r.range, r.range % 100, r.range FROM range({rows}) r")
    return f"d.{name}"


def affected(engine, statement):
    with engine.connect(autocommit=True) as c, c.cursor() as cursor:
        return cursor.execute(statement)


def rows_written(engine):
    loads = [row for row in engine.rows("SELECT * FROM information_schema.loads") if row["LABEL"].startswith(("update", "delete", "merge"))]
    return int(max(loads, key=lambda row: int(row["ID"]))["SINK_ROWS"])


@pytest.mark.long("variants", cases="(?!buckets)")
@pytest.mark.parametrize("kind", KINDS)
def test_a_change_writes_only_its_rows(engine, kind):
    t = create(engine, f"small_{kind}", kind)
    model = {k: k % 100 for k in range(ROWS)}
    steps = [(f"DELETE FROM {t} WHERE k IN (0, {ROWS - 1}, 16384)", 3, 0, {0: None, ROWS - 1: None, 16384: None}),
             (f"UPDATE {t} SET v = -1 WHERE k < 3", 2, 2, {1: -1, 2: -1}),
             (f"UPDATE {t} a SET v = -2 FROM (SELECT 2 AS k UNION ALL SELECT 2 UNION ALL SELECT 5) b WHERE a.k = b.k", 2, 2,
              {2: -2, 5: -2}),
             (f"DELETE FROM {t} a USING (SELECT 6 AS k UNION ALL SELECT 6) b WHERE a.k = b.k", 1, 0, {6: None}),
             (f"MERGE INTO {t} a USING (SELECT 7 AS k UNION ALL SELECT 8 UNION ALL SELECT 0) b ON a.k = b.k "
              "WHEN MATCHED AND b.k = 7 THEN DELETE WHEN MATCHED THEN UPDATE SET v = 500 "
              "WHEN NOT MATCHED THEN INSERT VALUES (b.k, 1, 'new')", 3, 2, {7: None, 8: 500, 0: 1})]
    for statement, changed, written, change in steps:
        assert (affected(engine, statement), rows_written(engine)) == (changed, written), statement
        model = {k: v for k, v in (model | change).items() if v is not None}
        for _ in range(2):  # the second run may come from a cache
            totals = engine.sql(f"SELECT count(*), min(k), max(k), sum(v) FROM {t}")
            assert totals == ((len(model), min(model), max(model), sum(model.values())),)
    assert dict(engine.sql(f"SELECT k, v FROM {t}")) == model
    assert affected(engine, f"DELETE FROM {t} WHERE k = 7") == 0
    engine.sql(f"ALTER TABLE {t} COMPACT")
    assert dict(engine.sql(f"SELECT k, v FROM {t}")) == model


@pytest.mark.parametrize("kind", ["local", "shared"])
def test_a_transaction_changes_its_own_rows(engine, kind):
    t = create(engine, f"own_{kind}", kind, 10)
    with engine.connect() as c, c.cursor() as cursor:
        for statement in ["BEGIN", f"INSERT INTO {t} VALUES (10, 0, ''), (11, 0, ''), (12, 0, '')", f"DELETE FROM {t} WHERE k IN (0, 10)",
                          f"UPDATE {t} SET k = k + 100 WHERE k IN (0, 1, 11)", "SAVEPOINT s", f"DELETE FROM {t}", "ROLLBACK TO s",
                          f"DELETE FROM {t} WHERE k BETWEEN 2 AND 8 OR k = 111", f"SELECT k FROM {t} ORDER BY k"]:
            cursor.execute(statement)
        assert cursor.fetchall() == ((9,), (12,), (101,))
        assert engine.scalar(f"SELECT count(*) FROM {t}") == 10
        cursor.execute("COMMIT")
    assert engine.sql(f"SELECT k FROM {t} ORDER BY k") == ((9,), (12,), (101,))


@pytest.mark.parametrize("kind", ["local", "shared"])
def test_a_row_is_not_changed_twice(engine, kind):
    t = create(engine, f"twice_{kind}", kind, 10)
    with engine.connect() as c, c.cursor() as cursor:
        cursor.execute("BEGIN")
        cursor.execute(f"UPDATE {t} SET v = 50 WHERE k = 1")
        engine.sql(f"DELETE FROM {t} WHERE k = 1")
        with pytest.raises(pymysql.MySQLError, match="1213"):
            cursor.execute("COMMIT")
    assert engine.sql(f"SELECT count(*), max(v) FROM {t}") == ((9, 9),)


@pytest.mark.parametrize("kind", ["local", "shared"])
def test_one_writer_and_a_distributed_merge_reject_the_same_matches(engine, kind):
    chance, outcomes = rng(kind), set()
    tables = [create(engine, f"matched_{kind}_{seed}", kind, 10) for seed in (0, 1)]
    clauses = ("WHEN MATCHED AND s.n < 2 THEN DELETE", "WHEN MATCHED AND s.n > 2 THEN UPDATE SET v = s.n",
               "WHEN NOT MATCHED THEN INSERT (k, v) VALUES (s.k, s.n)")
    for _ in range(16):
        source = " UNION ALL ".join(f"SELECT {chance.randrange(4, 14)} AS k, {chance.randrange(5)} AS n" for _ in range(5))
        merge = f"MERGE INTO {{}} t USING ({source}) s ON s.k = t.k " + " ".join(chance.sample(clauses, chance.randint(1, 3)))
        seen = []
        for seed, t in enumerate(tables):
            with engine.connect(init_command=f"SET roost_plan_seed = {seed}") as c, c.cursor() as cursor:
                try:
                    outcome = cursor.execute(merge.format(t))
                except pymysql.MySQLError as error:
                    outcome = error.args
            seen.append((outcome, engine.sql(f"SELECT k, v FROM {t} ORDER BY k, v")))
        assert seen[0] == seen[1], merge
        outcomes.add(type(outcome))
    assert int in outcomes
    with pytest.raises(pymysql.MySQLError, match="several source rows match"):
        engine.sql(f"MERGE INTO {tables[0]} t USING (SELECT 1 AS k UNION ALL SELECT 1) s ON s.k = t.k WHEN MATCHED THEN DELETE")


@pytest.mark.parametrize("kind", ["local", "shared"])
def test_a_deleted_row_need_not_fit_a_new_type(engine, kind):
    t = f"d.retyped_{kind}"
    engine.sql(f"CREATE TABLE {t} (k INT, s VARCHAR(9)) DUPLICATE KEY(k) {KINDS[kind]}")
    engine.sql(f"INSERT INTO {t} SELECT r.range, if(r.range = 3, 'three', r.range) FROM range(10) r")
    engine.sql(f"DELETE FROM {t} WHERE k = 3")
    engine.sql(f"ALTER TABLE {t} MODIFY COLUMN s INT")
    assert affected(engine, f"DELETE FROM {t} WHERE s > 8") == 1
    assert engine.sql(f"SELECT count(*), sum(s) FROM {t} WHERE s > 1") == ((6, 32),)


@pytest.mark.long("variants")
@pytest.mark.parametrize("place", [KINDS["local"], SHARED.replace(")", ", 'datacache.enable' = 'false')")], ids=["local", "uncached"])
@pytest.mark.parametrize("change", ["DROP COLUMN {}", "RENAME COLUMN {} TO x"])
@pytest.mark.parametrize("name", ["__roost_row", "file_index", "File_Row_Number"])
def test_a_former_column_is_not_taken_for_a_position(engine, place, change, name):
    t = "d.reserved"
    engine.sql(f"DROP TABLE IF EXISTS {t} FORCE")
    engine.sql(f"CREATE TABLE {t} (k INT, v INT, {name} BIGINT) DUPLICATE KEY(k) {place}")
    for first in (0, 4):
        engine.sql(f"INSERT INTO {t} SELECT r.range + {first}, 0, 77 FROM range(4) r")
    engine.sql(f"ALTER TABLE {t} {change.format(name)}")
    assert affected(engine, f"DELETE FROM {t} WHERE k IN (1, 6)") == 2
    assert affected(engine, f"UPDATE {t} SET v = 1 WHERE k = 2") == 1
    rest = (77,) if "RENAME" in change else ()
    assert engine.sql(f"SELECT * FROM {t} ORDER BY k") == tuple((k, k == 2, *rest) for k in (0, 2, 3, 4, 5, 7))
    assert affected(engine, f"DELETE FROM {t}") == 6


def test_rows_of_an_object_and_of_its_segment_have_the_same_positions(engine):
    rows = 300000  # several row groups of Parquet
    t = create(engine, "positions", "shared", rows)
    gone = set()
    for step in range(4):  # the columns become hot, and are cached as a segment
        assert affected(engine, f"DELETE FROM {t} WHERE k % 1000 = {step} AND v >= 0") == rows // 1000
        gone |= set(range(step, rows, 1000))
        assert engine.sql(f"SELECT count(*), sum(k) FROM {t} WHERE v >= 0") == ((rows - len(gone), sum(range(rows)) - sum(gone)),)
    engine.wait("a cached segment", lambda: "delete vectors" in str(engine.sql(f"EXPLAIN ANALYZE SELECT sum(k * v * rand()) FROM {t}")))
    assert engine.scalar(f"SELECT count(*) FROM {t} WHERE k % 1000 < 4 AND v >= 0") == 0


def vector_files(engine, table):
    """Of a local table."""
    folders = [engine.folder / "be0/data" / str(row["TabletId"]) for row in engine.rows(f"SHOW TABLET FROM {table}")]
    return [path for folder in folders for path in folder.glob("*.segment") if path.read_bytes()[4:8] == b"\xd1\xd3\x39\x64"]


def damage(path):
    data = bytearray(path.read_bytes())
    data[-5] ^= 1
    path.write_bytes(data)


@pytest.mark.parametrize("fault", [damage, pathlib.Path.unlink], ids=["damaged", "missing"])
def test_a_lost_vector_fails_the_query(engine, fault):
    t = create(engine, f"lost_{fault.__name__}", "local", 100)
    engine.sql(f"DELETE FROM {t} WHERE k = 5")
    (path,) = vector_files(engine, t)
    fault(path)
    with pytest.raises(pymysql.MySQLError, match="rowset|delete vector"):
        engine.sql(f"SELECT sum(k) FROM {t}")
    engine.sql(f"DROP TABLE {t} FORCE")


def test_compact_repairs_a_vector_of_an_altered_key_table():
    with Faulty(be=1, s3=False, fe_conf="roost_delete_vector_rows = 0") as e:
        e.sql("CREATE DATABASE d")
        e.sql("CREATE TABLE d.t (k INT NOT NULL, v INT) PRIMARY KEY(k) DISTRIBUTED BY HASH(k) BUCKETS 1")
        e.sql("INSERT INTO d.t VALUES (1, 1), (2, 2)")
        e.sql("INSERT INTO d.t VALUES (2, 20)")
        e.wait("a stored vector", lambda: compactions(e, "t", "stored delete vectors"))
        e.sql("ALTER TABLE d.t MODIFY COLUMN v BIGINT")
        (path,) = vector_files(e, "d.t")
        damage(path)
        e.sql("ALTER TABLE d.t COMPACT")
        assert e.sql("SELECT k, v FROM d.t ORDER BY k") == ((1, 1), (2, 20))


def test_an_overwrite_does_not_conflict_with_stored_vectors():
    with Faulty(be=1, s3=False, fe_conf="roost_delete_vector_rows = 1") as e, e.connect() as c, c.cursor() as cursor:
        e.sql("CREATE DATABASE d")
        e.sql("CREATE TABLE d.t (k INT NOT NULL, v INT) PRIMARY KEY(k) PARTITION BY RANGE(k) "
              "(PARTITION a VALUES LESS THAN ('10'), PARTITION b VALUES LESS THAN ('20')) DISTRIBUTED BY HASH(k) BUCKETS 1")
        e.sql("INSERT INTO d.t VALUES (1, 1), (2, 2)")
        e.sql("INSERT INTO d.t VALUES (2, 20)")
        cursor.execute("START TRANSACTION WITH CONSISTENT SNAPSHOT")
        e.sql("INSERT INTO d.t VALUES (10, 0)")  # the snapshot now has its own list of files
        e.wait("a stored vector", lambda: compactions(e, "t", "stored delete vectors"))
        cursor.execute("INSERT OVERWRITE d.t PARTITION (a) VALUES (3, 3)")
        cursor.execute("COMMIT")
        assert e.sql("SELECT k, v FROM d.t ORDER BY k") == ((3, 3), (10, 0))


def compactions(engine, name, what):
    return sum(f"table=d.{name} " in line and what in line for line in engine.processes["fe"].tail(100000).splitlines())


def test_background_jobs(engine):
    """One test, so that they are awaited together."""
    for kind in ("local", "buckets"):
        t = create(engine, f"wasted_{kind}", kind)
        engine.sql(f"DELETE FROM {t} WHERE v < 30")
        t = create(engine, f"many_{kind}", kind, 100)
        for k in range(24):
            engine.sql(f"DELETE FROM {t} WHERE k = {k}")
        engine.sql(f"CREATE TABLE d.keyed_{kind} (k INT NOT NULL, v INT) PRIMARY KEY(k) {KINDS[kind]}")
        engine.sql(f"INSERT INTO d.keyed_{kind} SELECT r.range, 1 FROM range(270000) r")
        engine.sql(f"UPDATE d.keyed_{kind} SET v = 2 WHERE k < 100")
        engine.sql(f"DELETE FROM d.keyed_{kind} WHERE k BETWEEN 90 AND 109")
        engine.sql(f"INSERT INTO d.keyed_{kind} VALUES (95, 7)")
    for kind in ("local", "buckets"):
        for name, what in [("wasted", " compacted"), ("many", "stored delete vectors"), ("keyed", "stored delete vectors")]:
            engine.wait(f"{name}_{kind}", lambda name=f"{name}_{kind}", what=what: compactions(engine, name, what), timeout=90)
        assert engine.sql(f"SELECT count(*), min(v) FROM d.wasted_{kind}") == ((ROWS * 7 // 10, 30),)
        assert engine.sql(f"SELECT count(*), min(k) FROM d.many_{kind}") == ((76, 24),)
        assert engine.sql(f"SELECT count(*), sum(v) FROM d.keyed_{kind}") == ((269981, 270077),)
        engine.sql(f"INSERT INTO d.keyed_{kind} VALUES (0, 10), (200, 10)")
        assert engine.sql(f"SELECT count(*), sum(v) FROM d.keyed_{kind}") == ((269981, 270094),)


@pytest.mark.long("variants")
@pytest.mark.parametrize("kind", ["local", "buckets"])
@pytest.mark.parametrize("key", ["PRIMARY", "UNIQUE"])
def test_a_delete_by_key_does_not_read_nullable_values(engine, key, kind):
    t = f"d.narrow_{key}_{kind}"
    engine.sql(f"CREATE TABLE {t} (k INT NOT NULL, required INT NOT NULL, v INT, memo STRING, tags ARRAY<INT>) {key} KEY(k) {KINDS[kind]}")
    engine.sql(f"INSERT INTO {t} SELECT r.range, 1, r.range % 2, 'x', [1] FROM range(100) r")
    with engine.connect(autocommit=True) as c, c.cursor() as cursor:
        cursor.execute("SET enable_profile = true")
        assert cursor.execute(f"DELETE FROM {t} WHERE v = 1") == 50
        cursor.execute("SELECT get_query_profile(last_query_id())")
        inputs = next(line for line in cursor.fetchone()[0].splitlines() if "Inputs:" in line)
    assert "required" in inputs and "memo" not in inputs and "tags" not in inputs
    for _ in range(2):
        assert engine.sql(f"SELECT count(*), count(memo), sum(k), max(v) FROM {t}") == ((50, 50, sum(range(0, 100, 2)), 0),)
        engine.sql(f"ALTER TABLE {t} COMPACT")
