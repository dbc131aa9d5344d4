"""50,000 partitions and 12,000 columns, on a worker with 512 MB. ROOST_SOAK=1: rows in every partition."""

import pytest
from faults_fixture import Faulty, refused

pytestmark = pytest.mark.long("limits")
N = 50_000
ONE_BUCKET = "DISTRIBUTED BY HASH(k) BUCKETS 1"
RANGES = f"PARTITION BY RANGE(k) (START ('0') END ('{N}') EVERY (1))"


@pytest.fixture(scope="module")
def engine():
    with Faulty(s3=False) as e:
        e.sql("CREATE DATABASE d")
        yield e


@pytest.fixture(autouse=True)
def cleaned(engine):
    yield
    engine.sql("DROP TABLE IF EXISTS d.t FORCE")


def filled(engine):
    return dict(engine.sql("SELECT partition_name, row_count FROM information_schema.partitions_meta "
                           "WHERE table_name = 't' AND row_count > 0"))


def restart(engine):
    engine.kill("fe")
    engine.back("fe")
    engine.wait_alive()


def test_rows_in_some_of_50000_partitions(engine):
    keys = range(0, N, 499)
    engine.sql(f"CREATE TABLE d.t (k INT) {RANGES} {ONE_BUCKET}")
    engine.sql("INSERT INTO d.t VALUES " + ", ".join(f"({k})" for k in keys))
    assert engine.stream_load("d", "t", "7\n", partitions="p6,P7")["Status"] == "Success"
    assert "out of partition ranges" in engine.stream_load("d", "t", "8\n", partitions="p7")["Message"]
    engine.sql("ALTER TABLE d.t DROP PARTITION p0")
    engine.sql("ALTER TABLE d.t RENAME PARTITION p7 seven")
    refused(engine, "ALTER TABLE d.t ADD PARTITION seven VALUES LESS THAN MAXVALUE", 1517)
    engine.sql("ALTER TABLE d.t ADD PARTITION p7 VALUES LESS THAN MAXVALUE")
    restart(engine)
    assert filled(engine) == {"seven": 1} | {f"p{k}": 1 for k in keys[1:]}
    assert f"partitions=1/{N}" in str(engine.sql("EXPLAIN SELECT * FROM d.t WHERE k = 499"))
    assert engine.scalar("SELECT sum(k) FROM d.t") == sum(keys) + 7


@pytest.mark.soak
@pytest.mark.parametrize("model", [f"DUPLICATE KEY(k) {RANGES}", "PRIMARY KEY(k) PARTITION BY (k)"], ids=["ranges", "automatic"])
def test_rows_in_all_of_50000_partitions(engine, model):
    engine.sql(f"CREATE TABLE d.t (k INT NOT NULL, v INT) {model} {ONE_BUCKET}")
    engine.sql(f"INSERT INTO d.t SELECT i, 1 FROM TABLE(generate_series(0, {N - 1})) g(i)")
    engine.sql("UPDATE d.t SET v = 2 WHERE k = 777")
    restart(engine)
    assert engine.sql("SELECT count(*), sum(k), sum(v) FROM d.t") == ((N, sum(range(N)), N + 1),)
    assert engine.scalar("SELECT v FROM d.t WHERE k = 777") == 2
    assert len(filled(engine)) == N


@pytest.mark.parametrize(("kind", "low", "bound", "high"), [
    ("BIGINT", "-9223372036854775808", "-9", "10"),
    ("DATE", "0000-12-31", "0001-01-01", "9999-12-31"),
    ("DATETIME", "2024-01-01 09:59:59", "2024-01-01 10:00:00", "2024-01-01 10:00:01"),
    ("VARCHAR(9)", "", "1:''-", "é"),
])
def test_rows_are_routed_at_the_bounds(engine, kind, low, bound, high):
    for by in (f"RANGE(k) (PARTITION a VALUES LESS THAN ('{bound}'), PARTITION b VALUES LESS THAN MAXVALUE)",
               f"LIST(k) (PARTITION b VALUES IN ('{high}', '{bound}'), PARTITION a VALUES IN (NULL, '{low}'))"):
        engine.sql(f"CREATE TABLE d.t (k {kind}) PARTITION BY {by} {ONE_BUCKET}")
        engine.sql(f"INSERT INTO d.t VALUES (NULL), ('{low}'), ('{bound}'), ('{bound}'), ('{high}')")
        assert filled(engine) == {"a": 2, "b": 3}
        engine.sql("DROP TABLE d.t FORCE")


def test_information_schema_joins(engine):
    for t in range(30):
        engine.sql(f"CREATE TABLE d.wide{t} ({', '.join(f'c{i} INT' for i in range(400))})")
    engine.sql("CREATE TABLE d.t (a INT COMMENT '^N', b INT DEFAULT '1' COMMENT 'it''s^,^', c INT)")
    join = "FROM information_schema.columns c JOIN information_schema.tables t USING (table_schema, table_name)"
    assert engine.scalar(f"SELECT count(*) {join} WHERE table_schema = 'd'") == 12_003
    assert engine.sql(f"SELECT ordinal_position, column_default, column_comment {join} WHERE table_name = 't' ORDER BY 1") == (
        (1, None, "^N"), (2, "1", "it's^,^"), (3, None, ""))
    assert engine.sql(f"SELECT c.* {join} WHERE table_name = 't' ORDER BY column_name") == engine.sql(
        "SELECT * FROM information_schema.columns WHERE table_name = 't'")
    assert engine.sql("SELECT count(*), max(table_name) FROM information_schema.views") == ((0, None),)
