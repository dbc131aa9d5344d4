"""Beside a decimal that overflows, each column has the type and the values that it has alone. ROOST_SEED picks another sample."""
import contextlib
import itertools
import re

import pytest

from engine_fixture import BUILD
from faults_fixture import rng
from interfaces import Interfaces, Release
from money_generator import ROWS, Generator, ledger

EUROS = "if(currency = 'EUR', amount, round(amount * rate, 2))"
TAXED = "amount * rate * (1 + round(percent, 2) / 100)"
FINE = "coalesce(round(amount, 0), CAST(0.5 AS DECIMAL(22, 22)))"
HUGE = f"{FINE} * 10000000 * 10000000"  # one factor of 15 digits would give it the full precision at once
OVERFLOWS = [HUGE, f"round({HUGE} / 100000000000000, 2)", f"{TAXED} * 1000000000000000", f"CAST({HUGE} AS STRING)"]
SHAPES = {
    "rows": "SELECT id, {items} FROM ledger",
    "derived": "SELECT id, {names} FROM (SELECT id, {all} FROM ledger) s",
    "cte": "WITH a AS (SELECT id, {all} FROM ledger), b AS (SELECT * FROM a) SELECT id, {names} FROM b JOIN ledger USING (id)",
    "union": "SELECT id, {items} FROM ledger UNION ALL SELECT id + 100, {items} FROM ledger",
    "groups": "SELECT g AS id, {sums} FROM (SELECT g, {all} FROM ledger) s GROUP BY g",
}


@pytest.fixture(scope="module")
def reader():
    with Release(BUILD, s3=True) as e, contextlib.ExitStack() as stack:
        interfaces = Interfaces(stack, e, e.conf("fe")["aws_s3_endpoint"], browser=False)
        interfaces.cursor.execute(ledger(ROWS))
        yield interfaces


def columns(reader, sql):
    """The type and the exact text of all columns but the first."""
    reader.cursor.execute(f"{sql} ORDER BY 1")
    rows = reader.cursor.fetchall()
    return [(d[1:6], [str(row[i]) for row in rows]) for i, d in enumerate(reader.cursor.description)][1:]


def select(shape, formulas, chosen):
    items = [f"{formula} AS v{i}" for i, formula in enumerate(formulas)]
    return SHAPES[shape].format(all=", ".join(items), items=", ".join(items[i] for i in chosen),
                                names=", ".join(f"v{i}" for i in chosen), sums=", ".join(f"sum(v{i})" for i in chosen))


def retries(reader, items, clauses=""):
    reader.cursor.execute(f"SELECT /*+ SET_VAR(enable_profile = true) */ {items} FROM ledger {clauses}")
    reader.cursor.execute("SELECT get_query_profile(last_query_id())")
    return {cause: int(n) for cause, n in re.findall(r"(decimal_\w+): (\d+)", reader.cursor.fetchone()[0])}


@pytest.mark.parametrize("formula", OVERFLOWS, ids=range(len(OVERFLOWS)))
def test_the_formulas_overflow(reader, formula):
    assert retries(reader, formula) == {"decimal_overflow": 1}


@pytest.mark.parametrize("clauses", [f"WHERE {HUGE} > id GROUP BY g", f"GROUP BY g HAVING sum({HUGE}) > 0"], ids=["where", "having"])
def test_an_overflow_in_a_clause_takes_one_trial(reader, clauses):
    months = ", ".join(f"sum(if(id = {month}, {TAXED}, 0))" for month in range(1, 13))
    assert retries(reader, months, clauses) == {"decimal_overflow": 1, "decimal_trial": 1}


def test_trials_are_repeated_only_when_the_data_has_changed(reader):
    reader.cursor.execute("CREATE TABLE factors AS SELECT CAST(0 AS INT) AS factor")
    sql = (f"SELECT /*+ SET_VAR(enable_profile = true) */ id, {HUGE}, {EUROS}, {FINE} * factor * 10000000 * 10000000 "
           "FROM ledger CROSS JOIN factors")
    scopes = itertools.count(10**6)

    def run(text):
        reader.cursor.execute(f"SET roost_scan_aggregation_rows = {next(scopes)}")  # no cached plan, as for another user
        result = columns(reader, text)
        reader.cursor.execute("SELECT get_query_profile(last_query_id())")
        return result, "decimal_trial" in reader.cursor.fetchone()[0]

    types = []
    for factor in 0, 1, 0:
        reader.cursor.execute(f"INSERT OVERWRITE factors VALUES ({factor})")
        first, tried = run(sql)
        assert tried and run(sql) == (first, False)
        types.append(first[-1][0])
    assert types[0] == types[2] != types[1]
    assert [run(f"{sql} WHERE rand() < 2") for _ in range(2)] == [(first, True)] * 2
    reader.cursor.execute("SET roost_scan_aggregation_rows = DEFAULT")


@pytest.mark.parametrize("shape", SHAPES)
def test_generated_select_lists(reader, shape):
    random = rng(f"independence {shape}")
    for count in 1, 2:
        formulas = [EUROS, TAXED, *random.sample(OVERFLOWS, count), *(Generator(random).amount(2).sql for _ in range(3))]
        random.shuffle(formulas)
        sql = select(shape, formulas, range(len(formulas)))
        for i, column in enumerate(columns(reader, sql)):
            assert [column] == columns(reader, select(shape, formulas, [i])), f"v{i} of {sql}"


@pytest.mark.parametrize(("sql", "items"), [
    (f"SELECT id, {{}} FROM (SELECT id, {FINE} AS x FROM ledger) s", ["x", "x * 10000000 * 10000000", "x + 1"]),
    (f"SELECT min(id), {{}} FROM ledger GROUP BY {FINE}", [FINE, HUGE, f"sum({TAXED})"]),
    (f"SELECT id, {{}} FROM ledger WHERE {HUGE} > 0", [EUROS, TAXED]),
    ("SELECT DISTINCT id, {} FROM ledger", [f"sum({TAXED}) OVER ()", f"(SELECT max({HUGE}) FROM ledger)", f"[{EUROS}]", EUROS]),
    ("SELECT id, {} FROM ledger", [HUGE, "floor(xx_hash3_64(currency)) * 31", EUROS, "parse_json('1')", "map{1: 2}", "NULL"]),
], ids=["shared", "key", "filter", "subquery", "integers"])
def test_shared_inputs_and_clauses(reader, sql, items):
    assert columns(reader, sql.format(", ".join(items))) == [columns(reader, sql.format(item))[0] for item in items]


@pytest.mark.parametrize("interface", Interfaces.NAMES)
def test_interfaces(reader, interface):
    read, formulas = getattr(reader, interface), [f"sum({TAXED}) OVER ()", HUGE, EUROS]
    assert read(select("rows", formulas, range(3))) == [read(select("rows", formulas, [i]))[0] for i in range(3)]
