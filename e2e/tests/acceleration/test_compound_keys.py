"""Lookups on several columns agree with plain DuckDB. ROOST_SOAK runs more schemas and queries."""
import re

import pymysql
import pytest
from faults_fixture import Faulty, rng, rounds
from model_generator import Model, ModelQuery
from scan_fixture import LOCAL, SHARED, USED, Both

TABLES = {"monthly": ("DUPLICATE KEY(k) PARTITION BY date_trunc('month', posted)", 2, LOCAL), "shared": ("PRIMARY KEY(k)", 1, SHARED)}


@pytest.fixture(name="engine", scope="module")
def running_engine():
    with Faulty(be=2, cn=1) as engine:
        yield engine


@pytest.mark.long("variants", cases="monthly")
@pytest.mark.parametrize("schema", range(rounds(1, 3)))
@pytest.mark.parametrize("table", TABLES)
def test_generated_models_agree_with_duckdb(engine, table, schema):
    both, model, n = Both(engine, f"{table}{schema}"), Model(rng(f"{table}{schema}")), rounds(15, 150)
    dimensions = model.small_tables()
    for name, select in dimensions.items():
        both.create(name, select)
    both.create(table, model.fact_rows(45000), *TABLES[table])
    paths = both.compare(model, table, n, ModelQuery)
    print(dict(paths))
    assert paths[USED], paths

    both.cursor.execute("SET roost_scan_summaries = 'force', enable_query_cache = false")
    recurring = [ModelQuery(model, table).sql for _ in range(n // 2)]
    assert not list(filter(None, map(both.difference, recurring)))
    both.load(table, f"SELECT * REPLACE (d0_key || repeat('0', k % 2) AS d0_key) FROM ({model.fact_rows('45000, 47000')})")
    for name in dimensions:
        both.run(f"DELETE FROM {name} WHERE n IN (4, 30, 31)")
    assert not list(filter(None, map(both.difference, recurring)))


@pytest.fixture(name="ledger", scope="module")
def ledger_tables(engine):
    both = Both(engine, "ledger")
    both.create("f", """SELECT k::INT AS k, DATE '2024-11-01' + (k // 200)::INT AS day, day + to_seconds(k * 431 % 86400) AS ts,
        (k % 3)::INT AS chart, 'a' || k % 1499 AS account, 'c' || k % 7 AS currency, (k * 7919 % 1000003 * 0.01)::DECIMAL(18, 2) AS amount
        FROM range(80000) r(k)""")
    both.create("accounts", """SELECT n::INT AS n, (n % 3)::INT AS chart, 'a' || n // 3 AS account, 'l' || n % 10 AS line,
        'c' || n % 4 AS currency, (1 - n % 2 * 2)::INT AS sign FROM range(4400) r(n)""")
    both.create("history", """SELECT n::INT AS n, 'a' || n // 2 AS account, 'l' || n % 10 AS line,
        DATE '2023-06-01' + (n % 2 * (n // 2))::INT AS since, CASE WHEN n % 2 = 0 THEN DATE '2023-06-01' + (n // 2)::INT END AS till,
        since + to_seconds(n // 2) AS since_ts, till + to_seconds(n // 2) AS till_ts FROM range(2900) r(n)""")
    both.create("rates", """SELECT n::INT AS n, DATE '2024-11-03' + (n // 6)::INT AS day, 'c' || n % 6 AS currency,
        (n * 0.000731)::DECIMAL(12, 6) AS rate FROM range(2300) r(n)""")
    for table in "f", "accounts", "history", "rates":
        both.cursor.execute(f"ANALYZE TABLE {table}")
    both.cursor.execute("SET roost_scan_summaries = 'force', enable_query_cache = false")
    return both


ACCOUNTS = "accounts a ON a.chart = f.chart AND a.account = f.account"
HISTORY = "history h ON h.account = f.account AND"
RATES = "rates r ON r.day = f.day AND r.currency ="


def groups_of(profile):
    found = re.search(r"the scan aggregated \d+ rows into (\d+)", profile)
    assert found, profile
    return int(found[1])


@pytest.mark.parametrize(("join", "summarized"), [
    (ACCOUNTS, True),
    (f"{ACCOUNTS} AND f.currency <> 'c1'", True),
    (f"{HISTORY} day BETWEEN since AND till", True),
    (f"{HISTORY} day >= since AND (day < till OR till IS NULL) WHERE day >= '2025-03-01'", True),
    (f"{HISTORY} day >= since_ts AND day < coalesce(till_ts, TIMESTAMP '9999-12-31 00:00:00')", True),
    (f"{HISTORY} day >= since AND day <= coalesce(till, '9999-12-31')", True),
    (f"{HISTORY} CAST(ts AS DATE) BETWEEN since AND till", True),
    (f"{HISTORY} ts >= since AND ts < till", True),
    (f"{HISTORY} ts >= since_ts AND (till_ts IS NULL OR ts < till_ts)", False),
])
@pytest.mark.parametrize("kind", ["JOIN", "LEFT JOIN"])
def test_only_the_groups_of_the_report_leave_the_scan(ledger, kind, join, summarized):
    sql = f"SELECT line, count(*), sum(amount) FROM f {kind} {join} GROUP BY 1"
    assert not ledger.difference(sql)
    profile = ledger.profile(sql)
    assert groups_of(profile) <= 11
    assert ("summaries answered" in profile) == summarized


def test_a_summary_serves_other_literals(ledger):
    reports = [f"SELECT sign, max(amount) FROM f JOIN {ACCOUNTS} WHERE line = 'l{line}' GROUP BY 1" for line in range(6)]
    built = [int(re.search(r"(\d+) summaries built", ledger.profile(sql))[1]) for sql in reports]
    assert 0 < sum(built) <= 2  # one for each replica
    assert not list(filter(None, map(ledger.difference, reports)))


@pytest.mark.parametrize("value", ["round(amount * rate, 2)", "amount / rate", "round(amount / coalesce(rate, 1), 2)"])
@pytest.mark.parametrize("joins", [f"JOIN {RATES} f.currency", f"LEFT JOIN {RATES} f.currency",
                                   f"LEFT JOIN {ACCOUNTS} LEFT JOIN {RATES} a.currency"])
def test_each_line_is_converted_in_the_scan(ledger, joins, value):
    """DuckDB divides decimals in floating point, so the plain join is the oracle."""
    sql, results = f"SELECT f.chart, sum({value}), count({value}) FROM f {joins} GROUP BY 1 ORDER BY 1", []
    for rows in 0, 1:
        ledger.cursor.execute(f"SET roost_scan_aggregation_rows = {rows}")
        ledger.cursor.execute(sql)
        results.append((ledger.cursor.description, ledger.cursor.fetchall()))
    assert results[0] == results[1]
    assert groups_of(ledger.profile(sql)) <= 15


@pytest.mark.parametrize("value", ["amount * sign * coalesce(rate, 1)", "sign * (rate * amount)", "amount * sign * sign * rate"])
def test_several_factors_leave_a_sum(ledger, value):
    sql = f"SELECT line, sum({value}) FROM f JOIN {ACCOUNTS} LEFT JOIN {RATES} f.currency GROUP BY 1"
    assert not ledger.difference(sql)
    assert "summaries answered" in ledger.profile(sql)


def test_lines_that_overflow_do_not_cancel(ledger):
    ledger.create("g", "SELECT k::INT AS k, 'a' AS code, ((1 - k % 2 * 2) * 900000000000000)::DECIMAL(18, 2) AS amount FROM range(90) r(k)")
    ledger.create("d", "SELECT 1 AS n, 'a' AS code, -2000000000 AS units, 900000000000::DECIMAL(18, 6) AS rate")
    for rows in 0, 1:
        ledger.cursor.execute(f"SET roost_scan_aggregation_rows = {rows}")
        with pytest.raises(pymysql.MySQLError, match=r"(?i)overflow|out of range"):
            ledger.cursor.execute("SELECT sum(amount * units * rate) FROM g JOIN d USING (code)")


def test_nested_periods_are_refused_before_they_fill_the_memory(ledger):
    ledger.create("nested", """SELECT n::INT AS n, 'a1' AS account, DATE '2025-11-01' + n::INT AS since, DATE '9999-12-31' AS till
        FROM range(4000) r(n)""")
    sql = "SELECT n % 3, sum(amount) FROM f LEFT JOIN nested h ON h.account = f.account AND day BETWEEN since AND till GROUP BY 1"
    assert ledger.check(sql) == "a value of 'account' joins too many rows"
