"""Very long expressions, as tools generate them, are answered; past a limit the error names it."""

import pymysql
import pytest

from engine_fixture import Engine

pytestmark = pytest.mark.long("limits")


@pytest.fixture(scope="module")
def engine():
    with Engine(be=1, cn=0) as e:
        e.sql("CREATE DATABASE d")
        e.sql("CREATE TABLE d.t AS SELECT * FROM (VALUES (-3, 'v3'), (NULL, NULL), (7, 'other')) t(k, s)")
        yield e


def joined(separator, pattern, n):
    return separator.join(pattern.format(i) for i in range(n))


TOTAL = sum(i if i % 3 else -i for i in range(1000))
CASES = {
    "sum": ("0" + "".join(f"{'+' if i % 3 else '-'}k*{i}" for i in range(1000)), [None, -3 * TOTAL, 7 * TOTAL]),
    "or": (joined(" OR ", "k = {} AND s > ''", 2000), [None, 0, 1]),
    "integers": (f"k IN ({joined(',', '-{}', 100000)})", [None, 1, 0]),
    "strings": ("s NOT IN (" + joined(",", "'v{}'", 100000) + ")", [None, 0, 1]),
    "concat": (f"length(concat({joined(',', 's', 500)}))", [None, 1000, 2500]),
}


@pytest.mark.parametrize("name", CASES)
def test_answer(engine, name):
    expression, expected = CASES[name]
    assert [row[0] for row in engine.sql(f"SELECT {expression} FROM d.t ORDER BY k")] == expected


def test_limits_are_named(engine):
    for expression, limit in ((joined("/", "k", 1000), "160"), (joined("+", "k", 10002), "10000"),
                              (f"k IN ({joined(',', '{}.5', 10001)})", "10000")):
        with pytest.raises(pymysql.MySQLError, match=f"{limit}.*maximum|maximum.*{limit}"):
            engine.sql(f"SELECT {expression} FROM d.t")


def test_long_values_list(engine):
    engine.sql("CREATE TABLE d.v (k INT, n DECIMAL(9, 2), s STRING, l ARRAY<INT>, omitted INT) PRIMARY KEY (k)")
    rows = [(i % 3, i, None if i % 2 else f'é"\\{i}', None) for i in range(5000)]
    with engine.connect() as connection, connection.cursor() as c:
        c.executemany("INSERT INTO d.v (k, n, s, l) VALUES (%s, %s, %s, %s)", rows)
    assert list(engine.sql("SELECT k, n, s, l FROM d.v ORDER BY n")) == rows[-3:]
