"""Moments, max_by and arrays in the scan, and outer joins that filters make inner ones, judged by DuckDB."""
import contextlib
import math
import re

import pytest
from faults_fixture import Faulty, rng, rounds
from scan_fixture import LOCAL, USED, Both, number, order

ROWS = 140_000
FACTS = f"""SELECT k::INT AS k, 'c' || hash(k, 1) % 40 AS code, (hash(k, 2) % 9000)::INT AS many, (k // 50000)::INT AS part,
    CASE WHEN k % 7 > 0 THEN (hash(k, 3) % 9973)::INT / 7 END AS x, CASE WHEN k % 5 > 0 AND k < 100000 THEN (hash(k, 4) % 50)::INT END AS y,
    1e12 + k % 3 AS far, (k % 11 * 0.5)::FLOAT AS single, CASE WHEN k % 3 > 0 THEN 'a long note number ' || k END AS note,
    (k * 1e25::HUGEINT) AS wide, (k * 0.01)::DECIMAL(12, 2) AS amount, TIMESTAMP '2024-01-01' + to_seconds(k * 7919 % {ROWS}) AS ts
    FROM range({ROWS}) r(k)"""
ARRAYS = {"numbers": ("INT", "CASE WHEN k % 13 = 0 THEN NULL WHEN k % 4 = 0 THEN [] WHEN k % 4 = 1 THEN [k % 9 - 4, k % 2] "
                             "WHEN k % 4 = 2 THEN [NULL, k % 50000, -3] ELSE [k % 6] END"),
          "words": ("VARCHAR(30)", "CASE WHEN k % 3 = 0 THEN ['', code] WHEN k % 3 = 1 THEN [code, NULL, code, 'a rather long word'] END")}
SOURCES = ["facts", "facts JOIN codes ON id = code", "facts LEFT JOIN twice ON id = code"]
GROUPS = ["", "code", "many", "part, code", "ROLLUP (part, code)", "length(code)", "many, code, y"]
FILTERS = ["k >= 0", "k % 10 > 0", "y > 47", "k < 0", "code > 'c3'"]
MEASURES = ["var_samp(x)", "stddev_pop(x + y)", "var_pop(single)", "covar_samp(x, y)", "covar_pop(amount, far - 1e12)", "corr(x, y)",
            "corr(part, x)", "stddev_samp(x) FILTER (WHERE y > 10)", "max_by(note, ts)", "min_by(wide, ts)", "max_by(single, k)",
            "min_by(code, CASE WHEN y > 0 THEN -amount END)", "max_by(ts, amount) FILTER (WHERE x < 9)", "sum(amount)", "count(*)"]


@pytest.fixture(name="both", scope="module")
def tables():
    with Faulty(be=1, s3=False) as engine:
        both = Both(engine, "measures")
        both.create("facts", FACTS, buckets=2, properties=LOCAL)
        both.create("codes", "SELECT 'c' || n AS id, n::INT % 4 AS kind FROM range(30) r(n)", properties=LOCAL)
        both.create("twice", "SELECT 'c' || n % 20 AS id, n::INT % 3 AS kind FROM range(30) r(n)", properties=LOCAL)
        select = "SELECT k, code, amount, " + ", ".join(f"{value} AS {name}" for name, (_, value) in ARRAYS.items()) + " FROM facts"
        columns = ", ".join(f"{name} ARRAY<{kind}>" for name, (kind, _) in ARRAYS.items())
        both.run(f"CREATE TABLE lists (k INT, code VARCHAR(9), amount DECIMAL(12, 2), {columns}) PROPERTIES ({LOCAL})",
                 f"CREATE TABLE lists AS {select} LIMIT 0")
        both.run(f"INSERT INTO lists {select}")
        both.run("DELETE FROM lists WHERE k % 1000 = 1")
        both.cursor.execute("SET enable_query_cache = false")
        with contextlib.closing(both.cursor.connection):
            yield both


def close(ours, theirs):
    if isinstance(theirs, float):
        return ours is None if math.isnan(theirs) else math.isclose(ours, theirs, rel_tol=1e-9, abs_tol=1e-9)
    return ours == theirs


@pytest.mark.long("variants")
def test_generated_measures(both):
    chance, paths = rng("measures"), []
    for _ in range(rounds(30, 400)):
        group, measures = chance.choice(GROUPS), chance.sample(MEASURES, chance.randint(1, 3))
        keys = group.removeprefix("ROLLUP (").removesuffix(")") if group.startswith("ROLLUP") else group
        sql = (f"SELECT {', '.join(filter(None, [keys, *measures]))} FROM {chance.choice(SOURCES)} WHERE {chance.choice(FILTERS)}"
               + (f" GROUP BY {group}" if group else ""))
        width = len(keys.split(",")) if keys else 0
        duck = sql.replace("max_by", "arg_max_null").replace("min_by", "arg_min_null")
        want = both.duck.execute(duck).fetchall()
        both.cursor.execute(sql)
        got = [tuple(map(number, row)) for row in both.cursor.fetchall()]
        assert len(got) == len(want), sql
        for ours, theirs in zip(*(sorted(rows, key=lambda row, n=width: order(row[:n])) for rows in (got, want)), strict=True):
            assert all(map(close, ours, theirs)), (sql, ours, theirs)
        paths.append(both.path(sql))
    assert paths.count(USED) > len(paths) * 0.6, set(paths)


def test_large_values_with_a_small_spread_do_not_cancel(both):
    sql = f"SELECT var_pop(far) FROM facts WHERE k < {ROWS // 3 * 3}"
    both.cursor.execute(sql)
    assert both.cursor.fetchall()[0][0] == pytest.approx(2 / 3, rel=1e-12)
    assert both.path(sql) == USED


def test_an_outlier_in_the_first_row_does_not_cancel(both):
    both.create("opening", "SELECT k::INT AS k, if(k = 0, 1e9, 0.1 + k % 2 * 1e-3)::DOUBLE AS v FROM range(110000) r(k)", properties=LOCAL)
    sql = "SELECT var_pop(v) FROM opening"
    both.cursor.execute(sql)
    assert both.cursor.fetchall()[0][0] == pytest.approx(9090826444453.736, rel=1e-10)
    assert both.path(sql) == USED


@pytest.mark.parametrize("sql", [
    "SELECT code, sum(amount) FROM lists WHERE array_contains(numbers, -3) GROUP BY 1",
    "SELECT count(*) FROM lists WHERE array_contains(numbers, 0) OR array_contains(words, 'c7')",
    "SELECT code, count(*) FROM lists WHERE array_contains(words, '') AND k > 5 GROUP BY 1",
    "SELECT n, sum(amount), count(*) FROM lists, unnest(numbers) u(n) GROUP BY 1",
    "SELECT count(*), sum(amount) FROM lists, unnest(numbers) u(n) WHERE k > 9",
    "SELECT code, sum(n), count(n), max(amount) FROM lists, unnest(numbers) u(n) WHERE n < 4 GROUP BY 1",
    "SELECT w, count(DISTINCT code), max_by(code, k) FROM lists, unnest(words) u(w) GROUP BY 1",
    "SELECT kind, sum(amount) FROM lists CROSS JOIN unnest(words) u(w) JOIN codes ON id = w GROUP BY 1",
    "SELECT n, code, count(*) FROM lists, unnest(numbers) u(n) GROUP BY 1, 2",
])
def test_arrays(both, sql):
    assert both.check(sql) == USED


@pytest.mark.parametrize("sql", [
    "SELECT n, w, count(*) FROM lists, unnest(numbers) u(n), unnest(words) v(w) WHERE k < 999 GROUP BY 1, 2",
    "SELECT code, count(*) FROM lists WHERE NOT array_contains(words, 'c7') GROUP BY 1",
    "SELECT n, count(*) FROM lists LEFT JOIN unnest(numbers) u(n) ON TRUE WHERE k < 999 GROUP BY 1",
    "SELECT code, k FROM (SELECT code, k, row_number() OVER (PARTITION BY code ORDER BY k) r FROM lists, unnest(numbers) u) x WHERE r <= 3",
])
def test_other_uses_of_arrays(both, sql):
    assert not both.difference(sql)


@pytest.mark.parametrize(("where", "inner"), [
    ("t.kind = 1", True), ("t.id LIKE 'c1%'", True), ("c.kind IN (0, 3) OR c.kind > 2", True), ("c.kind BETWEEN 1 AND 1", True),
    ("t.kind IS NULL", False), ("c.kind = 1 OR y = 3", False), ("coalesce(t.kind, 1) = 1", False), ("y IN (3, t.kind)", False),
    ("NOT (t.kind <=> 1)", False)])
def test_a_filter_gives_an_outer_join_a_runtime_filter(both, where, inner):
    sql = f"SELECT median(k), count(*) FROM facts LEFT JOIN codes c ON c.id = code LEFT JOIN twice t ON t.id = code WHERE {where}"
    assert not both.difference(sql, sql.replace("<=>", "IS NOT DISTINCT FROM"))
    assert bool(re.search(r"\d{5} by runtime filters", both.profile(sql))) == inner
