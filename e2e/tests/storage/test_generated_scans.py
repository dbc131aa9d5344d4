"""Generated tables and queries agree with plain DuckDB. ROOST_SOAK runs 23,000 queries."""
import json
import os
import random

import duckdb
import pymysql
import pytest
from faults_fixture import SEED
from lake_fixture import Lake
from lake_tables import Hive, Iceberg
from scan_generator import NESTED, SCALARS, Queries

COLUMNS = SCALARS + NESTED
ROWS = 60000
LOCAL, SHARED = "'replication_num' = '1'", "'storage_volume' = 'builtin_storage_volume'"
TABLES = {
    "plain": ("DUPLICATE KEY(k)", 1, LOCAL + ", 'bloom_filter_columns' = 'i4,i16,many,uniq'"),
    "monthly": ("DUPLICATE KEY(k) PARTITION BY date_trunc('month', d)", 2, LOCAL),
    "upserted": ("PRIMARY KEY(k)", 2, LOCAL + ", 'bloom_filter_columns' = 'i2,few'"),
    "uniques": ("UNIQUE KEY(k)", 1, LOCAL),
    "shared": ("PRIMARY KEY(k)", 1, SHARED),
}
QUERIES = 1000 if os.environ.get("ROOST_SOAK") else 12  # for each state of a table


class Both:
    def __init__(self, engine):
        self.engine, self.duck = engine, duckdb.connect(config={"threads": 1})
        self.chance = random.Random(SEED)
        engine.sql("CREATE DATABASE d")
        self.cursor = engine.connect(database="d", autocommit=True).cursor()

    def run(self, sql, duck=None):
        self.cursor.execute(sql)
        self.duck.execute(duck or sql)

    def create(self, table, keys, buckets, properties):
        self.run(f"CREATE TABLE {table} (k INT NOT NULL, {', '.join(f'{c.name} {c.type}' for c in COLUMNS)}) {keys} "
                 f"DISTRIBUTED BY HASH(k) BUCKETS {buckets} PROPERTIES ({properties})",
                 f"CREATE TABLE {table} (k INT, {', '.join(f'{c.name} {c.duck}' for c in COLUMNS)})")

    def load(self, table, keys):
        salt, path = self.chance.randrange(1000), self.engine.folder / "rows.json"
        values = ", ".join(f"{c.value(salt)} AS {c.name}" for c in COLUMNS)
        self.duck.execute(f"CREATE OR REPLACE TABLE batch AS SELECT k, {values} FROM range({keys}) r(k); "
                          f"COPY (SELECT * REPLACE (i16::VARCHAR AS i16, n16::VARCHAR AS n16) FROM batch) TO '{path}'; "
                          f"DELETE FROM {table} WHERE k IN (SELECT k FROM batch); INSERT INTO {table} BY NAME FROM batch")
        answer = self.engine.stream_load("d", table, path.read_bytes(), format="json", strict_mode="true")
        assert answer["Status"] == "Success", answer

    def lake_rows(self, keys):
        """Lakes have no LARGEINT."""
        salt = self.chance.randrange(1000)
        values = ", ".join(f"{c.value(salt)} AS {c.name}" for c in COLUMNS)
        return f"SELECT * REPLACE (TRY_CAST(i16 AS BIGINT) AS i16) FROM (SELECT k::INT AS k, {values} FROM range({keys}) r(k))"

    def compare_lake(self, table, skipped_by):
        table.commit()
        self.compare(table.name)
        self.cursor.execute(f"EXPLAIN ANALYZE SELECT k, i1, i2, few FROM {table.name} WHERE k % 1000 = 1 AND k > 30000")
        assert skipped_by in str(self.cursor.fetchall())

    def queries(self, table):
        sample = "SELECT {0}::VARCHAR FROM (FROM {1} UNION ALL BY NAME FROM dim) WHERE {0} IS NOT NULL ORDER BY hash(k), 1 LIMIT 50"
        return Queries(self.chance, {c.name: [v for v, in self.duck.execute(sample.format(c.name, table)).fetchall()] for c in SCALARS})

    def difference(self, sql):
        """As one task, and through the distributed planner, whose conditions the scan reads itself."""
        want = self.duck.execute(sql).fetchall()
        return self.differs(sql, want, 0) or self.differs(sql, want, len(sql))

    def differs(self, sql, want, seed):
        self.cursor.execute(f"SET roost_plan_seed = {seed}")
        try:
            self.cursor.execute(sql)
        except pymysql.MySQLError as error:
            return f"{sql}: {error}"
        got = self.cursor.fetchall()
        if len(got) != len(want):
            return f"{sql}: {len(got)} rows, not {len(want)}"
        for ours, theirs in zip(got, want, strict=True):
            # LARGEINT and nested values arrive as text.
            if tuple(json.loads(a) if isinstance(a, str) and isinstance(b, int | list | dict) else a
                     for a, b in zip(ours, theirs, strict=True)) != theirs:
                return f"{sql}: {ours}, not {theirs}"
        return None

    def compare(self, table):
        queries = self.queries(table)
        wrong = list(filter(None, (self.difference(queries.query(table)) for _ in range(QUERIES))))
        self.cursor.execute("SET roost_plan_seed = 0")
        assert not wrong, "\n".join([f"seed {SEED}: {len(wrong)} differ", *sorted(wrong, key=len)[:10]])


@pytest.fixture(name="both", scope="module")
def both_engines():
    with Lake(be=2, cn=1) as engine:
        both = Both(engine)
        both.create("dim", "DUPLICATE KEY(k)", 1, LOCAL)
        both.load("dim", f"0, {2 * ROWS}, 97")
        yield both
        both.cursor.connection.close()


@pytest.mark.long("variants", cases="(?!upserted)")
@pytest.mark.parametrize("table", TABLES)
def test_scans_agree_with_duckdb(both, table):
    keyed = "DUPLICATE" not in TABLES[table][0]
    both.chance.seed(f"{SEED}/{table}")
    both.create(table, *TABLES[table])
    both.load(table, ROWS)
    both.compare(table)

    for n in (1, 2):
        both.load(table, f"{n}, {ROWS + 900}, {11 + n}" if keyed else f"{ROWS + n}, {ROWS + 5000}, 3")
    both.compare(table)

    both.run(f"DELETE FROM {table} WHERE i1 = 3")
    both.run(f"DELETE FROM {table} WHERE k >= 16000 AND k < 17000")
    if "PRIMARY" in TABLES[table][0]:
        both.run(f"UPDATE {table} SET few = 'updated', i4 = NULL WHERE i2 < 0")
    both.compare(table)

    both.run(f"ALTER TABLE {table} MODIFY COLUMN i2 BIGINT", f"ALTER TABLE {table} ALTER i2 TYPE BIGINT")
    both.run(f"ALTER TABLE {table} DROP COLUMN i1")
    both.run(f"ALTER TABLE {table} ADD COLUMN i1 TINYINT DEFAULT '4'")
    both.load(table, f"0, {ROWS}, 17" if keyed else f"{ROWS}, {ROWS + 5000}, 3")
    both.compare(table)


def test_scans_of_iceberg_agree_with_duckdb(both):
    both.chance.seed(f"{SEED}/iceberg")
    table = Iceberg(both.engine, both.duck, both.chance, "scanned", both.lake_rows(0))
    table.append(both.lake_rows(ROWS))
    table.append(both.lake_rows(f"{ROWS}, {ROWS + 10}"))
    table.delete_by_position("i1 = 3 OR k BETWEEN 16000 AND 17000")
    table.delete_by_equality(["k"], "k % 17 = 0")
    both.compare_lake(table, "by delete vectors")

    table.alter("ALTER i2 TYPE BIGINT")
    table.alter("ALTER n4 TYPE DECIMAL(20, 2)")
    table.alter("ALTER f4 TYPE DOUBLE")
    table.swap("many", "uniq")
    table.add_again("i1", 4)
    table.append(both.lake_rows(f"0, {ROWS}, 17"), binary="many")
    table.delete_by_vector("k % 29 = 0")
    both.compare_lake(table, "by delete vectors")


@pytest.mark.long("variants")
def test_scans_of_hive_agree_with_duckdb(both):
    both.chance.seed(f"{SEED}/hive")
    table = Hive(both.engine, both.duck, both.chance, "scanned", both.lake_rows(0), by=["few", "i1"])
    table.append(both.lake_rows(ROWS // 2), ["ab", 4], without=["b", "arr"])
    table.alter("ALTER i2 TYPE BIGINT")
    table.alter("ALTER n4 TYPE DECIMAL(20, 4)")
    table.append(both.lake_rows(f"{ROWS // 2}, {ROWS}"), [None, -5])
    table.append(both.lake_rows(f"{ROWS}, {ROWS + 10}"), ["a long enough string", None])
    both.compare_lake(table, "by zone maps")
