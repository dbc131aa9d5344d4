"""The binder computes date arithmetic in a comparison's constant. In a select list DuckDB does, and the two must agree."""
import itertools
import random

from engine_fixture import Engine
from faults_fixture import rng, rounds

STARTS = ["DATE '2024-01-31'", "DATE '2024-02-29'", "DATE '2023-12-01'", "DATE '1969-12-31'", "DATE '9999-12-01'", "DATE '1000-01-31'",
          "TIMESTAMP '2024-03-31 23:59:59'", "TIMESTAMP '1969-05-31 12:00:00'", "TIMESTAMP '2024-03-01 00:00:00.5'"]
UNITS = ["YEAR", "QUARTER", "MONTH", "WEEK", "DAY", "HOUR", "MINUTE", "SECOND"]
STEPS = ["({} + INTERVAL {n} {unit})", "({} - INTERVAL {n} {unit})", "date_trunc('{period}', {})", "last_day({})", "date({})",
         "months_add({}, {n})", "date_sub({}, {n})", "years_sub({}, {n})"]


def expression(chance: random.Random) -> str:
    text = chance.choice(STARTS)
    for _ in range(chance.randint(1, 3)):
        text = chance.choice(STEPS).format(text, n=chance.choice([0, 1, 2, 11, 24, -1, -13, 1.5, 86400]), unit=chance.choice(UNITS),
                                           period=chance.choice(["year", "quarter", "month", "week", "day"]))
    return chance.choice(["{}"] * 5 + ["year({})", "quarter({})", "month({})", "(year({}) - 1)", "(month({}) + 127)"]).format(text)


def test_folded_constants_equal_computed_ones() -> None:
    chance = rng("constants")
    with Engine(be=1) as engine:
        for _ in range(rounds(4, 200)):
            texts = [expression(chance) for _ in range(40)]
            computed = ", ".join(f"{text} AS c{i}" for i, text in enumerate(texts))
            compared = ", ".join(f"c{i} <=> {text} AND coalesce({text} >= c{i} AND c{i} BETWEEN {text} AND {text}, c{i} IS NULL)"
                                 for i, text in enumerate(texts))
            (equal,) = engine.sql(f"SELECT {compared} FROM (SELECT {computed}) v")
            assert [text for text, same in zip(texts, equal, strict=True) if same != 1] == []


def test_folded_bounds_select_the_rows_of_computed_ones() -> None:
    """The binder folds most of these bounds before it types them, but none inside coalesce()."""
    bounds = ["date_trunc('month', DATE '2024-03-31') - INTERVAL 1 MONTH", "last_day(DATE '2024-03-31' - INTERVAL 1 MONTH)",
              "last_day(DATE '2024-01-15', 'quarter')", "date_trunc('year', TIMESTAMP '2024-03-31 10:00:00')",
              "DATE '2024-02-29' + INTERVAL 10 HOUR", "DATE '9999-12-01' + INTERVAL 1 MONTH"]
    tests = ["{c} = {0}", "{c} < {0}", "{c} BETWEEN {0} AND '2024-02-29'", "{c} BETWEEN '2024-02-01 10:00:00' AND {0}",
             "{c} NOT IN ({0}, DATE '2024-01-01')", "{c} BETWEEN {0} AND {0}"]
    with Engine(be=1) as engine:
        engine.sql("CREATE DATABASE d")
        engine.sql("CREATE TABLE d.t AS SELECT date(moment) AS day, moment FROM "
                   "(SELECT hours_add('2023-12-30', 2 * n) AS moment FROM TABLE(generate_series(0, 1200)) g(n)) v")
        for bound, column in itertools.product(bounds, ("day", "moment")):
            folded, computed = (", ".join(f"sum({test.format(text, c=column)})" for test in tests)
                                for text in (bound, f"coalesce({bound}, NULL)"))
            assert engine.sql(f"SELECT {folded} FROM d.t") == engine.sql(f"SELECT {computed} FROM d.t"), (bound, column)


def test_a_constant_key_of_grouping_sets_is_null_in_totals() -> None:
    rows = "(SELECT DATE '2024-03-05' AS d) v"
    with Engine(be=1) as engine:
        for key in "DATE '2024-01-31' + INTERVAL 1 MONTH", "last_day(DATE '2024-02-01')":
            for test in f"max(d) > {key}", f"{key} < max(d)", f"max(d) NOT IN ({key}, DATE '2020-01-01')":
                sql = f"SELECT grouping({key}), {test} FROM {rows} GROUP BY ROLLUP({key}) ORDER BY 1"
                assert engine.sql(sql) == ((0, 1), (1, None)), sql
