"""Strings beside BOOLEANs and dates, and the rows that a new name would leave unchecked."""
import datetime

import duckdb
import pymysql
import pytest
from cli_fixture import roost
from engine_fixture import Engine

PERIODS = "WITH p (n, z) AS (VALUES (1, '{}'), (2, '{}')) "
DAYS = "SELECT count(*) FROM d.t WHERE "


@pytest.fixture(scope="module")
def engine():
    with Engine(be=1, cn=0) as e:
        for statement in ("CREATE DATABASE d", "CREATE TABLE d.t (k INT, b BOOLEAN, s STRING, day DATE)",
                          """INSERT INTO d.t VALUES (1, true, 'true', '2026-03-01'), (2, false, ' FALSE', '2026-04-01'),
                             (3, true, '1', NULL), (4, true, 'false', NULL), (5, false, NULL, NULL)"""):
            e.sql(statement)
        yield e


@pytest.mark.parametrize(("condition", "keys"), [
    ("b = s", [1, 2, 3]), ("s <> b", [4]), ("b > s", [4]), ("b IN (s, NULL)", [1, 2, 3]), ("s IN (b, 'false')", [1, 2, 3, 4]),
    ("'true' IN (b)", [1, 3, 4]), ("s BETWEEN b AND b", [1, 2, 3]), ("s = true", [1, 3]), ("CASE b WHEN s THEN true END", [1, 2, 3]),
    ("b = (WITH p AS (SELECT 'false' AS z) SELECT z FROM p)", [2, 5]), ("b IN (SELECT 'false')", [2, 5]),
    ("b IN (SELECT max(s) FROM d.t)", [1, 3, 4]), ("(k, s) IN (SELECT k, b FROM d.t)", [1, 2, 3]),
    ("(k, b) IN (SELECT k, s FROM d.t)", [1, 2, 3]), ("k = 1 AND 'true' IN (SELECT b FROM d.t)", [1]),
    ("array_contains([b], 'true')", [1, 3, 4])])
def test_a_string_beside_a_boolean(engine, condition, keys):
    assert [k for k, in engine.sql(f"SELECT k FROM d.t WHERE {condition} ORDER BY k")] == keys


@pytest.mark.parametrize(("value", "equal", "other"), [
    ("true", "'true'", "'0'"), ("0.00", "'0'", "''"), ("5", "'5.0'", "'5.4'"), ("1e0", "'1.0'", "'x'"), ("'0.00'", "0", "1"),
    ("'true'", "true", "false"), ("DATE '2026-01-02'", "'2026-1-2'", "'0000-00-00'"),
    ("CAST('1900-01-01' AS DATETIME)", "'1900-01-01'", "'1900-01-01 00:00:01'"), ("'2026-1-2'", "DATE '2026-01-02'", "DATE '2026-01-03'"),
    ("9007199254740993", "'09007199254740993'", "'9007199254740992'"),
    ("CAST(1.5 AS DECIMAL(50, 2))", "'1.5'", "'1.501'")])
@pytest.mark.parametrize("form", ["{}", "(SELECT max({}) FROM d.t)"])
def test_nullif_compares_a_string_as_equality_does(engine, value, equal, other, form):
    value, equal, other = (form.format(operand) for operand in (value, equal, other))
    assert engine.sql(f"SELECT nullif({value}, {equal}), nullif({value}, {other}), typeof(nullif({value}, {other}))") == (
        engine.sql(f"SELECT NULL, {value}, typeof({value})"))


def test_nullif_of_a_string_in_writes_groups_and_nests(engine):
    engine.sql("CREATE TABLE d.kept AS SELECT k, s FROM d.t WHERE false")
    engine.sql("INSERT INTO d.kept SELECT nullif(k, ''), nullif(s, 1.0) FROM d.t WHERE k IN (1, 3)")
    assert engine.sql("SELECT * FROM d.kept ORDER BY k") == ((1, "true"), (3, None))
    assert engine.sql("SELECT nullif(k % 2, '0.0'), nullif(sum(k), '06') FROM d.t GROUP BY nullif(k % 2, '0.0') ORDER BY 1") == (
        (None, None), (1, 9))
    nest = "nullif(" * 30 + "k" + "".join(f", '0{n}')" for n in range(32, 2, -1))
    assert engine.sql(f"SELECT sum({nest}) FROM d.t") == ((3,),)
    assert engine.sql("SELECT DISTINCT nullif(floor(rand() * 2), '0') FROM TABLE(generate_series(1, 200)) ORDER BY 1") == ((None,), (1,))


@pytest.mark.parametrize(("query", "form"), [
    (DAYS + "day <= (SELECT CAST(z AS DATE) FROM p WHERE n = 2)", "2026-{month}-{day}"),
    (DAYS + "day <= (SELECT max(str_to_date(z, '%d.%m.%Y')) FROM p)", "{day}.{month}.2026"),
    (", q AS (SELECT n, CAST(z AS DATE) AS y FROM p) SELECT count(*) FROM d.t, q WHERE day <= y AND n = 2", "2026-{month}-{day}")])
def test_an_invalid_date_among_converted_strings(engine, query, form):
    march, valid, invalid = (form.format(month=month, day=day) for month, day in (("03", 31), ("04", 30), ("04", 31)))
    assert engine.sql(PERIODS.format(march, valid) + query) == ((2,),)
    with pytest.raises(pymysql.MySQLError, match=f"1525.*{invalid}"):
        engine.sql(PERIODS.format(march, invalid) + query)


@pytest.mark.parametrize(("other", "cast"), [("1000", "CAST"), ("40010000", "CAST"), ("2026-04-31", "TRY_CAST")])
def test_other_strings_may_stand_beside_a_date(engine, other, cast):
    assert engine.sql(PERIODS.format(other, "2026-04-30") + DAYS + f"day <= (SELECT {cast}(z AS DATE) FROM p WHERE n = 2)") == ((2,),)


@pytest.mark.parametrize(("other", "date", "converted"), [
    ("0000-00-00", "2026-04-30", "max(CAST(z AS DATE)) FROM p WHERE z <> '0000-00-00'"),
    ("9999-99-99", "2026-04-30", "min(CAST(z AS DATE)) FROM p WHERE z <> '9999-99-99'"),
    ("2026-04-31", "2026-04-30", "max(CAST(nullif(z, '2026-04-31') AS DATE)) FROM p"),
    ("40010000", "20260430", "CAST(z AS DATE) FROM p WHERE n = 2"), ("1000000.00", "2026-04-30", "CAST(z AS DATE) FROM p WHERE n = 2"),
    ("2026-03-31", "30.04.2026", "str_to_date(z, '%d.%m.%Y') FROM p WHERE n = 2")])
def test_a_string_that_is_not_converted_does_not_fail(engine, other, date, converted):
    assert engine.sql(PERIODS.format(other, date) + DAYS + f"day <= (SELECT {converted})") == ((2,),)


@pytest.mark.parametrize("text", ["2026-03-01", "2026-03-01T10:00:00", "20260301", "2026-03-01 10:00:01", "2026/02/28", "2026/03/01 09:00"])
@pytest.mark.parametrize("kinds", [("DATETIME", "DATETIME"), ("DATE", "DATETIME"), ("DATE", "DATE")], ids="-".join)
def test_a_literal_between_times_is_a_time(engine, text, kinds):
    period = f"SELECT CAST('2026-03-01' AS {kinds[0]}) AS since, CAST('2026-03-01 10:00:00' AS {kinds[1]}) AS until"
    since = datetime.datetime.fromisoformat("2026-03-01")
    until = since.replace(hour=10 if kinds[1] == "DATETIME" else 0)
    time = datetime.datetime.fromisoformat(text.replace("/", "-"))
    expected = {"BETWEEN since AND until": since <= time <= until, "NOT BETWEEN since AND '9999-12-31'": time < since,
                "IN (since, until)": time in (since, until), "IN (since, NULL)": time == since or None}
    conditions = ", ".join(f"'{text}' {condition}" for condition in expected)
    assert engine.sql(f"SELECT {conditions} FROM ({period}) p") == (tuple(expected.values()),)


def test_temporary_partitions_cannot_take_a_protected_name(engine):
    for statement in ("CREATE USER owner", "GRANT ALL ON DATABASE d TO owner", "GRANT ALL ON ALL TABLES IN DATABASE d TO owner",
                      "CREATE ROW ACCESS POLICY d.german AS (e STRING) RETURNS BOOLEAN -> e = 'DE' OR is_role_in_session('root')",
                      "CREATE TABLE d.ledger (id INT, entity STRING)", "ALTER TABLE d.ledger ADD ROW ACCESS POLICY d.german ON (entity)",
                      "CREATE TABLE d.own (id INT, entity STRING) PARTITION BY RANGE (id) (PARTITION p VALUES LESS THAN ('9'))",
                      "ALTER TABLE d.own ADD TEMPORARY PARTITION tp VALUES LESS THAN ('9')",
                      "INSERT INTO d.own TEMPORARY PARTITION (tp) VALUES (1, 'FR')"):
        engine.sql(statement)
    for swap in "ALTER TABLE d.own SWAP WITH ledger", "ALTER TABLE d.ledger SWAP WITH own":
        with pytest.raises(pymysql.MySQLError, match=r"1142.*cannot move temporary partitions"):
            engine.sql(swap, user="owner")
    engine.sql("ALTER TABLE d.own DROP TEMPORARY PARTITION tp", user="owner")
    engine.sql("ALTER TABLE d.own SWAP WITH ledger", user="owner")


def test_the_lines_of_a_parquet_journal_are_not_called_totals(engine, tmp_path):
    duckdb.execute(f"""COPY (SELECT 'J' || i AS entry, account, text, (i * i * i * 104729 % 1000003 / 100)::DECIMAL(9, 2) AS net
                       FROM range(3, 12) t (i), (VALUES ('Costs', 'Invoice'), ('Bank', NULL)) v (account, text)
                       ORDER BY i, account DESC) TO '{tmp_path}/a.parquet'""")
    output = roost(engine, "load", "--dry-run", tmp_path / "a.parquet", "d.journal", status=1)
    assert "9 rows may be subtotals or journal lines: rows 2, 4," in output and "--totals keep loads every row" in output
