"""MERGE with WHEN NOT MATCHED BY SOURCE, and EXPLAIN of writes, on every kind of table. DuckDB runs the same statements as the model."""
import random

import duckdb
import pytest
from lake_fixture import Lake

COLUMNS = "(k INT NOT NULL, period INT NOT NULL, v INT{})"
BY_PERIOD = "PARTITION BY (period) DISTRIBUTED BY HASH(k) BUCKETS 2"
SHARED = "PROPERTIES ('storage_volume' = 'builtin_storage_volume')"
KINDS = {"own.duplicate_key": f"{COLUMNS.format('')} {BY_PERIOD}",
         "own.primary_key": f"{COLUMNS.format('')} PRIMARY KEY (k, period) {BY_PERIOD}",
         "own.unique_key": f"{COLUMNS.format('')} UNIQUE KEY (k, period) {BY_PERIOD} {SHARED}",
         "own.aggregate_key": f"{COLUMNS.format(' SUM')} AGGREGATE KEY (k, period) {BY_PERIOD}",
         "glue.d.iceberg": f"{COLUMNS.format('')} PARTITION BY (period)"}
FILL = "INSERT INTO {} SELECT n, n % 3, n * 10 FROM generate_series(1, 24) AS g (n)"
BY_SOURCE = ["WHEN NOT MATCHED BY SOURCE AND t.period = 1 AND t.k % 4 = 0 THEN DELETE",
             "WHEN NOT MATCHED BY SOURCE AND t.k % 2 = 0 THEN UPDATE SET v = t.v + 1"]
OTHERS = ["WHEN MATCHED AND s.v < 20 THEN DELETE", "WHEN MATCHED AND s.v < 80 THEN UPDATE SET v = t.v + s.v",
          "WHEN NOT MATCHED AND s.v >= 0 THEN INSERT VALUES (s.k, s.period, s.v)"]


@pytest.fixture(name="lake", scope="module")
def running_lake():
    with Lake(be=2, cn=1, hive=False) as lake:
        lake.sql("CREATE DATABASE own")
        lake.sql("CREATE USER ann")
        yield lake


@pytest.fixture(name="table", params=KINDS)
def filled_table(lake, request):
    lake.sql(f"CREATE TABLE {request.param} {KINDS[request.param]}")
    lake.sql(FILL.format(request.param))
    yield request.param
    lake.sql(f"DROP TABLE {request.param} FORCE")


def rows_of(lake, table):
    return sorted(lake.sql(f"SELECT * FROM {table}"))


def random_merge(rng, round_number):
    """The source has one period, so that pruning by the join would lose the others."""
    period = rng.randrange(3)
    rows = ", ".join(f"({k}, {period}, {rng.randrange(100)})" for k in rng.sample(range(30), 12))
    source = f"(SELECT * FROM (VALUES {rows}) AS r (k, period, v) WHERE {'k < 0' if round_number == 1 else 'true'}) AS s"
    clauses = rng.sample(BY_SOURCE, rng.randint(1, 2)) + rng.sample(OTHERS, round_number % 4)
    rng.shuffle(clauses)
    return f"MERGE INTO {{}} AS t USING {source} ON t.k = s.k AND t.period = s.period AND t.period = {period} " + " ".join(clauses)


@pytest.mark.long("variants", cases="own.(unique|aggregate)")
def test_unmatched_rows_change_as_in_the_model(lake, table):
    model, rng = duckdb.connect(), random.Random(7)
    model.execute(f"CREATE TABLE m {COLUMNS.format('')}; {FILL.format('m')}")
    with lake.connect(autocommit=True) as connection, connection.cursor() as cursor:
        for round_number in range(8):
            merge = random_merge(rng, round_number)
            cursor.execute(f"SET roost_plan_seed = {round_number % 3}")
            assert cursor.execute(merge.format(table)) == model.execute(merge.format("m")).fetchone()[0], merge
            assert rows_of(lake, table) == sorted(model.execute("FROM m").fetchall()), merge


def test_an_empty_source_deletes_all_rows(lake, table):
    lake.sql(f"MERGE INTO {table} t USING (SELECT 1 AS k WHERE false) s ON t.k = s.k WHEN NOT MATCHED BY SOURCE AND k > 0 THEN DELETE")
    assert rows_of(lake, table) == []


def test_explain_shows_the_plan_of_a_write_and_changes_nothing(lake, table):
    before = rows_of(lake, table)
    name = table.rsplit(".", 1)[1]
    for write in (f"UPDATE {table} SET v = v + 1 WHERE period = 1", f"VERBOSE DELETE FROM {table} WHERE v > 10",
                  f"WITH gone AS (SELECT 1 AS k) DELETE FROM {table} WHERE k IN (SELECT k FROM gone)",
                  random_merge(random.Random(1), 3).format(table), f"CREATE TABLE own.copy AS SELECT * FROM {table}"):
        assert name in str(lake.sql(f"EXPLAIN {write}")), write
        lake.refused(f"EXPLAIN {write}", "denied", user="ann")
    assert name in str(lake.sql(f'EXPLAIN DELETE FROM {table} WHERE "v" / 4 = 2', init_command="SET sql_dialect = 'trino'"))
    lake.refused(f"EXPLAIN ANALYZE DELETE FROM {table}", "not supported")
    lake.refused(f"EXPLAIN UPDATE {table} SET absent = 1", "absent")
    assert rows_of(lake, table) == before
    assert ("copy",) not in lake.sql("SHOW TABLES FROM own")
