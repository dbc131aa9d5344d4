"""The same tables in Roost and in DuckDB, to compare results and to see whether a scan aggregated."""
import collections
import decimal
import math
import re

import duckdb
import pymysql
from faults_fixture import SEED
from star_generator import Query

LOCAL, COPIED, SHARED = "'replication_num' = '1'", "'replication_num' = '2'", "'storage_volume' = 'builtin_storage_volume'"
USED, NOT_ONE_SCAN = "aggregated", "many of its rows need a conversion or another reader"


def number(value):
    """LARGEINT arrives as text."""
    return int(value) if isinstance(value, str) and re.fullmatch(r"-?\d+", value) else value


def order(row):
    return [(v is not None, f"{decimal.Decimal(v or 0):.6f}" if isinstance(v, int | float | decimal.Decimal) else str(v)) for v in row]


def same(ours, theirs):
    if isinstance(ours, float) and theirs is not None:
        return math.isclose(ours, theirs, rel_tol=1e-12)
    return ours == theirs


class Both:
    """One database in Roost and in DuckDB."""

    def __init__(self, engine, name):
        self.engine, self.name, self.duck = engine, name, duckdb.connect(config={"threads": 1})
        # With it, DuckDB 2.0.0 wraps a sum at 64 bits above an outer join whose other side is empty.
        self.duck.execute("SET disabled_optimizers = 'statistics_propagation'")
        engine.sql(f"CREATE DATABASE {name}")
        self.cursor = engine.connect(database=name, autocommit=True).cursor()
        self.cursor.execute("SET roost_scan_aggregation_rows = 1, roost_enable_result_cache = false")

    def run(self, sql, duck=None):
        self.cursor.execute(sql)
        self.duck.execute(duck or sql)

    def create(self, table, select, keys="", buckets=1, properties=COPIED):
        self.duck.execute(f"CREATE TABLE {table} AS {select} LIMIT 0")
        names = {"VARCHAR": "VARCHAR(60)", "HUGEINT": "LARGEINT", "TIMESTAMP": "DATETIME"}
        columns = [f"`{name}` {names.get(kind, kind)}" for name, kind, *_ in self.duck.execute(f"DESCRIBE {table}").fetchall()]
        self.cursor.execute(f"CREATE TABLE {table} ({columns[0]} NOT NULL, {', '.join(columns[1:])}) {keys} "
                            f"DISTRIBUTED BY HASH({columns[0].split()[0]}) BUCKETS {buckets} PROPERTIES ({properties})")
        self.load(table, select)

    def load(self, table, select, replace=False):
        path = self.engine.folder / "rows.csv"
        self.duck.execute(f"CREATE OR REPLACE TABLE batch AS {select}; "
                          f"COPY batch TO '{path}' (HEADER false, NULLSTR '\\N', QUOTE '', ESCAPE '')")
        if replace:
            self.duck.execute(f"DELETE FROM {table} WHERE k IN (SELECT k FROM batch)")
        self.duck.execute(f"INSERT INTO {table} BY NAME FROM batch")
        columns = ",".join(f"`{row[0]}`" for row in self.duck.execute("DESCRIBE batch").fetchall())
        answer = self.engine.stream_load(self.name, table, path.read_bytes(), column_separator=",", strict_mode="true", columns=columns)
        assert answer["Status"] == "Success", answer

    def difference(self, sql, duck=None):
        want = sorted(self.duck.execute(duck or sql).fetchall(), key=order)
        try:
            self.cursor.execute(sql)
        except pymysql.MySQLError as error:
            return f"{sql}: {error}"
        got = sorted((tuple(map(number, row)) for row in self.cursor.fetchall()), key=order)
        if len(got) != len(want):
            return f"{sql}: {len(got)} rows, not {len(want)}"
        return next((f"{sql}: {a}, not {b}" for a, b in zip(got, want, strict=True) if not all(map(same, a, b))), None)

    def profile(self, sql):
        self.cursor.execute("EXPLAIN ANALYZE " + sql)
        return "\n".join(str(cell) for row in self.cursor.fetchall() for cell in row)

    def path(self, sql):
        """USED, or why not."""
        profile = self.profile(sql)
        why = re.search(r"not aggregated in the scan: ([^;\n]*)", profile)
        return why[1] if why else USED if "the scan aggregated" in profile else "not planned"

    def check(self, sql, duck=None):
        assert not self.difference(sql, duck)
        return self.path(sql)

    def compare(self, star, table, n, query=Query):
        """Returns how often each path was taken. Every third query has a random plan, which may shuffle the facts, and is not counted."""
        wrong, paths = [], collections.Counter()
        for i in range(n):
            sql = query(star, table).sql
            self.cursor.execute(f"SET roost_plan_seed = {len(sql) if i % 3 == 2 else 0}")
            difference = self.difference(sql)
            wrong += [difference] if difference else []
            if not difference and i % 3 < 2:
                paths[re.sub(r"'\w+'|\d+ ", "", self.path(sql))] += 1
        self.cursor.execute("SET roost_plan_seed = 0")
        assert not wrong, "\n".join([f"seed {SEED}: {len(wrong)} differ", *sorted(wrong, key=len)[:8]])
        return paths
