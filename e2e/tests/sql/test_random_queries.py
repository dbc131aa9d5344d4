"""Generated queries (query_generator.py) on one to four workers, compared with DuckDB over the same rows.

ROOST_SEED picks another sample. ROOST_SOAK=1 runs 100,000, goes on where it was ended, and writes what differs into
build/soak/random-queries/. The planner chooses its strategies at random, by the number of the query.
"""
import collections
import concurrent.futures
import contextlib
import json
import os
import random
import re
import subprocess
import threading

import duckdb
import pymysql
import pytest

from query_generator import COLUMNS, TABLES, Generator, value
from faults_fixture import Faulty
from query_compare import REPO, SEED, compare, literal

# Backends and compute nodes; without compute nodes all tables are local.
SHAPES = {"1 worker": (1, 0), "2 workers": (2, 0), "3 workers": (1, 2), "4 workers": (3, 1)}
SOAK = os.environ.get("ROOST_SOAK") == "1"
QUERIES = 25000 if SOAK else 120
BATCH, CLIENTS = 250, 3
# What depends on the rows that an expression happens to see: which engine fails there is nobody's promise.
UNDEFINED = (duckdb.OutOfRangeException, duckdb.ConversionException, duckdb.InvalidInputException)


def new_oracle():
    db = duckdb.connect(config={"default_null_order": "nulls_first_on_asc_last_on_desc"})
    # Two of its optimisers give wrong answers to some of these queries.
    db.execute("set disabled_optimizers = 'projection_pullup,statistics_propagation'")
    rng = random.Random(SEED)
    for name, (_, _, rows) in TABLES.items():
        db.execute(f"create table {name} ({', '.join(f'{c} {kind}' for c, kind in COLUMNS.items())})")
        values = ["(" + ", ".join(literal(value(rng, name, c, i)) for c in COLUMNS) + ")" for i in range(rows)]
        if values:
            db.execute(f"insert into {name} values {', '.join(values)}")
    return db


@contextlib.contextmanager
def new_engine(oracle, be, cn):
    with Faulty(be=be, cn=cn, s3=cn > 0) as e:
        e.sql("create database q")
        columns = ", ".join(f"{c} {kind.replace('TIMESTAMP', 'DATETIME').replace('HUGEINT', 'LARGEINT')}" for c, kind in COLUMNS.items())
        for name, (storage, buckets, _) in TABLES.items():
            where = "'storage_volume' = 'builtin_storage_volume'" if cn and storage == "bucket" else "'replication_num' = '1'"
            e.sql(f"create table {name} ({columns}) distributed by hash(k) buckets {buckets} properties ({where})", database="q")
            plain = (int, float, type(None))
            rows = ["(" + ", ".join(literal(v if isinstance(v, plain) else str(v).replace("'", "''")) for v in row) + ")"
                    for row in oracle.execute(f"from {name} order by k").fetchall()]
            for part in filter(None, (rows[i::3] for i in range(3))):
                e.sql(f"insert into {name} values {', '.join(part)}", database="q")
        yield e


@pytest.fixture(scope="module")
def oracle():
    return new_oracle()


@pytest.fixture(scope="module", params=SHAPES)
def engine(oracle, request):
    with new_engine(oracle, *SHAPES[request.param]) as e:
        e.name = request.param.replace(" ", "-")
        yield e


def in_order(sql, rows):
    """Whether the rows are as ORDER BY's positions say, by the engine's own values: NULL is below all."""
    spec = [(int(i) - 1, bool(desc)) for i, desc in re.findall(r"(\d+)( desc)?(?:, |$| limit)", sql.rsplit(" order by ", 1)[1])]
    def before(x, y):
        for i, desc in spec:
            a, b = ((row[i] is not None, row[i] if row[i] is not None else 0) for row in (x, y))
            if a != b:
                return (a > b) == desc
        return True
    return all(map(before, rows, rows[1:]))


def near(sql, got, want):
    """Averages that are equal but for their last bit are ties for one engine and none for the other: what follows them in ORDER BY
    then comes in another order. Such rows must be the same, and in the order of the values that they show."""
    try:
        compare(sql, got, want)
    except AssertionError:
        if " order by " not in sql or not any(isinstance(v, float) for row in got for v in row):
            raise
        assert in_order(sql, got), sql
        compare("", got, want)


class Client(threading.local):
    """A thread's connections. The planner's strategies are seeded when it has them to choose from."""

    def __init__(self, engine, oracle):
        self.cursor, self.oracle = engine.connect(database="q").cursor(), oracle.cursor()
        self.seeded = bool(engine.sql("show variables like 'roost_plan_seed'"))

    def differs_from_one_task(self, i, sql):
        """Whether a scalar subquery fails depends on the rows that reach it. If both plans avoid its error, they must agree."""
        answers = []
        for seed in (i + 1, 0):
            self.cursor.execute(f"set roost_plan_seed = {seed}")
            try:
                self.cursor.execute(sql)
                answers.append(self.cursor.fetchall())
            except pymysql.MySQLError as error:
                if "More than one row" not in str(error):
                    return f"{sql};\n-- {i}: {error}"
        try:
            if len(answers) == 2:
                near(sql, *answers)
        except AssertionError as error:
            return f"{sql};\n-- {i}: {error}"[:4000]
        return True

    def differs(self, i):
        """None, or how the answer to query i differs; True when DuckDB has none either."""
        sql = Generator(random.Random(f"{SEED}-{i}")).query()
        if self.seeded:
            self.cursor.execute(f"set roost_plan_seed = {i + 1}")
        try:
            want = self.oracle.execute(sql).fetchall()
        except UNDEFINED as error:
            return self.differs_from_one_task(i, sql) if "More than one row" in str(error) else True
        except duckdb.Error as error:  # generated nonsense: the engine must refuse it as well
            try:
                self.cursor.execute(sql)
            except pymysql.MySQLError:
                return True
            return f"{sql};\n-- {i}: DuckDB refuses it: {error}"
        try:
            self.cursor.execute(sql)
            near(sql, self.cursor.fetchall(), want)
        except (pymysql.MySQLError, AssertionError) as error:
            return f"{sql};\n-- {i}: {error}"[:4000]
        return None


@pytest.mark.long("variants", cases="[124]")
def test_correlated_membership(engine, oracle):
    with engine.connect(database="q") as connection, connection.cursor() as cursor:
        cursor.execute("set roost_scan_aggregation_rows = 1")
        for i in range(QUERIES // 10):
            sql, reference = Generator(random.Random(f"{SEED}-{engine.name}-{i}")).membership()
            cursor.execute(f"set roost_plan_seed = {i % 2 * i}")
            cursor.execute(sql)
            assert collections.Counter(cursor.fetchall()) == collections.Counter(oracle.execute(reference).fetchall()), sql


@pytest.mark.long("variants", cases="[124]")
def test_generated_queries(engine, oracle):
    """In the soak a batch that is done is not run again with the same tree."""
    head = subprocess.run(["git", "rev-parse", "HEAD"], cwd=REPO, capture_output=True, text=True).stdout.strip()
    state = REPO / f"build/soak/random-queries/{head}-{SEED}-{engine.name}.json"
    seen = json.loads(state.read_text()) if SOAK and state.exists() else {"next": 0, "empty": 0, "different": []}
    client = Client(engine, oracle)
    with concurrent.futures.ThreadPoolExecutor(CLIENTS) as pool:
        while seen["next"] < QUERIES:
            numbers = range(seen["next"], min(seen["next"] + BATCH, QUERIES))
            found = list(pool.map(lambda i: client.differs(i), numbers))
            seen["next"] = numbers.stop
            seen["empty"] += sum(f is True for f in found)
            seen["different"] += [f for f in found if f and f is not True]
            if SOAK:
                state.parent.mkdir(parents=True, exist_ok=True)
                state.write_text(json.dumps(seen, indent=1))
    print(f"{engine.name}: {seen['next']} queries, {seen['empty']} without an answer, {len(seen['different'])} different")
    assert not seen["different"], "\n".join(seen["different"][:20])
    assert seen["empty"] < QUERIES * 0.1, seen["empty"]
