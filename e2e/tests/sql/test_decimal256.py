"""DECIMAL above 38 digits, compared with Python's decimal module."""

import decimal
import random
from decimal import Decimal

import pytest

from faults_fixture import KINDS, Faulty


@pytest.fixture(scope="module")
def engine():
    with Faulty(be=2, cn=1) as e, decimal.localcontext(prec=400):
        e.sql("CREATE DATABASE d")
        yield e


def numbers(precision, scale):
    rng = random.Random(precision)
    unscaled = [0, 5, 10**precision - 1] + [rng.randrange(10**rng.randint(1, precision)) for _ in range(100)]
    values = [Decimal(sign * n).scaleb(-scale) for n in unscaled for sign in (1, -1)]
    rng.shuffle(values)
    return values


def rounded(value, scale, how=decimal.ROUND_HALF_UP):
    return value.quantize(Decimal(1).scaleb(-scale), how)


@pytest.fixture(scope="module", params=KINDS)
def table(engine, request):
    name = f"t_{request.param}"
    rows = [(k, a, b) for k, (a, b) in enumerate(zip(numbers(76, 20), numbers(45, 3), strict=True))]
    engine.sql(f"CREATE TABLE d.{name} (k INT, a DECIMAL(76, 20), b DECIMAL(45, 3)) {KINDS[request.param]}")
    engine.sql(f"INSERT INTO d.{name} VALUES " + ",".join(f"({k}, {a:f}, {b:f})" for k, a, b in rows[:40]))
    answer = engine.stream_load("d", name, "".join(f"{k}\t{a}\t{b}\n" for k, a, b in rows[40:]))
    assert answer["Status"] == "Success", answer
    return f"d.{name}", rows


def test_order(engine, table):
    name, rows = table
    assert list(engine.sql(f"SELECT * FROM {name} ORDER BY a, k")) == sorted(rows, key=lambda row: row[1])


def test_arithmetic(engine, table):
    name, rows = table
    found = engine.sql("SELECT a + b, a - b, a * b, a / b, a % b, a < b, abs(a), "
                       f"round(a, 19), round(b, -2), floor(a), ceil(a) FROM {name} ORDER BY k")
    assert list(found) == [
        (a + b, a - b, a * b, rounded(a / b, 20) if b else None, a % b if b else None, a < b, abs(a), rounded(a, 19), rounded(b, -2),
         rounded(a, 0, decimal.ROUND_FLOOR), rounded(a, 0, decimal.ROUND_CEILING)) for _, a, b in rows]


def test_aggregates(engine, table):
    name, rows = table
    groups = [[a for _, a, _ in rows[i::3]] for i in range(3)]
    assert list(engine.sql(f"SELECT sum(a), avg(a), min(a), max(a) FROM {name} GROUP BY k % 3 ORDER BY k % 3")) == [
        (sum(g), rounded(sum(g) / len(g), 20), min(g), max(g)) for g in groups]
    distinct = {abs(a) for _, a, _ in rows}
    assert engine.sql(f"SELECT count(DISTINCT abs(a)), sum(DISTINCT abs(a)) FROM {name}") == ((len(distinct), sum(distinct)),)


def test_load_expressions_and_invalid_values(engine):
    engine.sql("CREATE TABLE d.loaded (k INT, a DECIMAL(41, 1), b DECIMAL(50, 2), c DECIMAL(40, 1) DEFAULT '7')")
    big = 10**40 - 1
    answer = engine.stream_load("d", "loaded", f"1\t{big}\n2\t{big + 1}\n3\tx\n4\t\\N\n", strict_mode="true", max_filter_ratio="1",
                                columns="k, a, b = cast(a as decimal(50, 1)) * 2")
    assert answer["NumberFilteredRows"] == 2, answer
    assert engine.sql("SELECT * FROM d.loaded ORDER BY k") == ((1, big, 2 * big, 7), (4, None, None, 7))
