"""Nested subqueries over rows with NULLs, compared with PostgreSQL, which evaluates them row by row.

DuckDB is no oracle for them, because Roost uses its decorrelation. ROOST_SEED picks another sample, and ROOST_SUBQUERIES its size.
"""
import itertools
import os

import pymysql
import pytest

from engine_fixture import Engine
from postgres_oracle import empty_postgres
from faults_fixture import rng, rounds

COUNT = int(os.environ.get("ROOST_SUBQUERIES", rounds(100, 5000)))
ROWS = {"t0": 12, "t1": 9, "t2": 5}
COLUMNS = "k INT NOT NULL, a INT, b INT"


class Generator:
    """A scope lists the visible relations, the innermost last. No scalar subquery has several rows."""

    def __init__(self, random):
        self.random, self.names = random, itertools.count()

    def pick(self, *choices):
        choice = self.random.choice(choices)
        return choice() if callable(choice) else choice

    def column(self, scope):
        return f"{self.pick(*scope)}.{self.pick('a', 'b')}" if scope else self.pick("1", "2", "3")

    def rows(self, scope, depth, key=None):
        """The new relation, and its FROM and WHERE."""
        name, outer = f"r{next(self.names)}", self.pick(scope, scope[-1:], scope[-1:], [])
        conditions = []
        if key:
            conditions.append(f"{name}.{key} = {self.column(outer)}")
        elif outer:
            conditions.append(f"{self.column([name])} {self.pick('=', '=', '=', '<', 'IS NOT DISTINCT FROM')} {self.column(outer)}")
        if depth:
            conditions.append(self.condition([*outer, name], depth - 1))
        conditions.append(self.pick(*["TRUE"] * 8, "random() < 2", f"assert_true({name}.k >= 0)"))
        return name, f"FROM {self.pick(*ROWS, *ROWS, 'looked_up')} {name} WHERE {' AND '.join(conditions)}"

    def scalar(self, scope, depth):
        shape = self.pick("{} {}", "{} {}", "max({}) {}", "count({}) {}", "{} {} ORDER BY k DESC LIMIT 1")
        name, rows = self.rows(self.pick(scope, scope, []), depth, "k" if shape == "{} {}" else None)
        return f"(SELECT {shape.format(self.column([name]), rows)})"

    def members(self, scope, depth):
        name, rows = self.rows(scope, depth)
        value = self.column([name])
        return self.pick(*[f"SELECT {value} {rows}"] * 5, f"SELECT DISTINCT {value} {rows}", f"SELECT {value} {rows} ORDER BY k LIMIT 2",
                         f"SELECT min({value}) {rows} GROUP BY {name}.b",
                         lambda: f"SELECT {value} + {self.pick('(SELECT NULL + 1)', lambda: self.scalar([name], 0))} {rows}",
                         lambda: f"SELECT {value} {rows} UNION ALL SELECT {self.scalar(scope, 0)}",
                         f"WITH c{name} AS (SELECT {value} v {rows}) SELECT v FROM c{name}")

    def condition(self, scope, depth):
        value = self.column(scope[-1:])
        test = self.pick(lambda: f"{value} {self.pick('IN', 'NOT IN')} ({self.members(scope, depth)})",
                         lambda: f"{value} NOT IN ({self.members(scope, depth)})",
                         lambda: f"{value} {self.pick('=', '<>', '<', '>=')} {self.pick('ANY', 'ALL')} ({self.members(scope, depth)})",
                         lambda: f"{self.pick('', 'NOT ')}EXISTS ({self.members(scope, depth)})",
                         lambda: f"{value} {self.pick('=', '<>', '<=')} {self.scalar(scope, depth)}",
                         lambda: f"{scope[-1]}.k <> coalesce({self.scalar(scope, depth)}, 0)")
        return self.pick(test, test, test, f"({test} OR {value} = 1)", f"({test}) IS NOT FALSE")

    def query(self):
        test = self.condition(["o"], self.pick(0, 1, 1, 1, 2))
        truth = f"CAST({test} AS INT)"
        return [self.pick(f"SELECT k FROM t0 o WHERE {test}", f"SELECT k, {truth} FROM t0 o", f"SELECT k, {truth} FROM t0 o",
                          f"SELECT o.k, p.k FROM t0 o JOIN t2 p ON p.a = o.a AND {test}")]

    def write(self):
        test = self.condition(["w"], 1)
        return ["TRUNCATE TABLE w", "INSERT INTO w SELECT * FROM t0",
                self.pick(f"DELETE FROM w WHERE {test}", f"UPDATE w SET b = 9 WHERE {test}",
                          f"UPDATE w SET b = CAST({test} AS INT) WHERE k > 0",
                          f"INSERT INTO w SELECT k + 100, a, b FROM t0 w WHERE {test}"), "SELECT * FROM w"]


def schema():
    random = rng("subquery rows")
    for name, count in ROWS.items():
        # Only some values of one column meet a NULL in the other.
        pairs = [(0, "NULL"), ("NULL", 1)] + [(random.randrange(4), random.randrange(4)) for _ in range(count - 2)]
        yield f"CREATE TABLE {name} ({COLUMNS})"
        yield f"INSERT INTO {name} VALUES " + ", ".join(f"({k}, {a}, {b})" for k, (a, b) in enumerate(pairs))
    yield "CREATE VIEW looked_up AS SELECT * FROM t1 WHERE k <> (SELECT k FROM t2 WHERE k = 4)"


@pytest.fixture(scope="module")
def engine():
    with Engine() as e:
        e.sql("CREATE DATABASE d")
        for sql in *schema(), f"CREATE TABLE w ({COLUMNS}) PRIMARY KEY (k)":
            e.sql(sql, database="d")
        yield e


@pytest.fixture(scope="module")
def oracle(engine):
    with empty_postgres(engine) as psql:
        psql(";".join([*schema(), f"CREATE TABLE w ({COLUMNS})", "CREATE FUNCTION assert_true(ok BOOLEAN) RETURNS BOOLEAN RETURN ok"]))
        yield psql


def result_of(cursor, statements):
    try:
        for sql in statements:
            cursor.execute(sql)
    except pymysql.MySQLError as error:
        return str(error)
    return sorted("\t".join("" if value is None else str(value) for value in row) for row in cursor.fetchall())


@pytest.mark.timeout(3600)
@pytest.mark.parametrize(("kind", "count"), [("query", COUNT), ("write", COUNT // 4)], ids=["queries", "writes"])
def test_generated_subqueries(engine, oracle, kind, count):
    make, faults = Generator(rng(f"subquery {kind}")), []
    cases = [getattr(make, kind)() for _ in range(count)]
    answers = oracle("; SELECT 'next';".join(map(";".join, cases))).split("next\n")
    with engine.connect(database="d", autocommit=True) as link, link.cursor() as cursor:
        for number, (case, answer) in enumerate(zip(cases, answers, strict=True), 1):
            for seed in 0, number:  # one task, and a distributed plan
                got, want = result_of(cursor, [f"SET roost_plan_seed = {seed}", *case]), sorted(answer.splitlines())
                if got != want:
                    faults.append(f"{max(case, key=len)}\n  seed {seed}: {got}\n  instead of {want}")
    assert not faults, f"{len(faults)} differences; the shortest:\n" + "\n".join(sorted(faults, key=len)[:12])


@pytest.mark.parametrize("seed", [0, 1])
def test_a_scalar_subquery_does_not_make_a_correlation_quadratic(engine, seed):
    """There are 10 billion pairs of rows, and one distinct correlated value."""
    rows = "FROM large i WHERE i.a = o.a AND i.a < (SELECT k FROM t2 WHERE k = 4)"
    with engine.connect(database="d", autocommit=True) as link, link.cursor() as cursor:
        cursor.execute("CREATE TABLE IF NOT EXISTS large AS SELECT k, k % 1 a FROM TABLE(generate_series(1, 100000)) g(k)")
        cursor.execute(f"SET roost_plan_seed = {seed}, query_timeout = 30")
        for test in f"k + 1 NOT IN (SELECT k {rows})", f"k = (SELECT max(k) {rows})", f"k >= ALL (SELECT k {rows})":
            assert result_of(cursor, [f"SELECT k FROM large o WHERE {test}"]) == ["100000"], test
