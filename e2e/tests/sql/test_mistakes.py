"""Errors point at the mistake, suggest a visible name, and quote a rejected value."""
import re
import socket

import pymysql
import pytest
from cli_fixture import roost
from engine_fixture import Engine

# ^ marks the expected position; without it, none can be proven.
MISTAKES = [
    ("SELECT ^totl FROM bills", 1054, "total"),
    ("SELECT ^nothing", 1054, None),
    ("SELECT 'é茶', /* totl */\r\n\t\"ü\",   ^`TOTL` FROM bills", 1054, "total"),
    ("-- totl\nSELECT 1 + (^totl) FROM bills", 1054, "total"),
    ("SELECT ^grösse FROM (SELECT 1 AS größe) x", 1054, "größe"),
    ("SELECT total FROM bills\nWHERE EXISTS (SELECT 1 FROM vendors WHERE id = ^totals)", 1054, "total"),
    ("WITH a AS (SELECT id FROM bills WHERE total > 0)\nSELECT total FROM bills UNION\nSELECT ^total FROM a", 1054, None),
    ("SELECT ^b.totl FROM bills b", 1054, "b.total"),
    ("SELECT ^v.total FROM bills b JOIN vendors v USING (id)", 1054, "b.total"),
    ("SELECT b.id FROM bills b JOIN vendors v ON b.id = v.id WHERE ^id > 1", 1052, None),
    ("SELECT sum(total) AS spent FROM bills ORDER BY ^spnet", 1054, "spent"),
    ("SELECT id FROM bills GROUP BY id, ^totl", 1054, "total"),
    ("SELECT id FROM bills GROUP BY 1, ^2", 1054, None),
    ("SELECT total FROM bills UNION SELECT 1 ORDER BY ^nothing", 1054, None),
    ("SELECT sum(total) OVER (ORDER BY year(^deu)) FROM bills", 1054, "due"),
    ("SELECT due, sum(total) FROM bills GROUP BY due UNION ALL\nSELECT ^due, sum(total) FROM bills GROUP BY memo", 1064, None),
    ("SELECT year(due), max(due), month(^due) FROM bills GROUP BY year(due)", 1064, None),
    ("SELECT ^memo, due, count(*) FROM bills", 1064, None),
    ("SELECT memo FROM bills GROUP BY 1 ORDER BY ^due", 1064, None),
    ("SELECT memo FROM bills GROUP BY memo HAVING ^total > 1", 1064, None),
    ("SELECT memo, sum(^total) OVER () FROM bills GROUP BY memo", 1064, None),
    ("SELECT ^v.name, sum(total) FROM bills b JOIN vendors v USING (id) GROUP BY b.memo", 1064, None),
    ("WITH a AS (SELECT due AS d, memo, total FROM bills) SELECT ^d, memo, sum(total) FROM a", 1064, None),
    ("SELECT ^d, count(*) FROM (SELECT due AS d FROM bills LIMIT 5) x", 1064, None),
    ("INSERT INTO vendors SELECT count(*), ^memo FROM bills", 1064, None),
    ("SELECT ^x.* FROM bills", 1051, None),
    ("SELECT 1 + ^(SELECT 1, 2) FROM bills", 1241, None),
    ("SELECT abs(^ROUDN(total)) FROM bills", 1064, "round"),
    ("SELECT abs(1), ^abs(1, 2) FROM bills", 1064, None),
    ("SELECT abs(1), ^abs([id]) FROM bills", 1064, None),
    ("SELECT 1 vendor FROM bills\n  JOIN ^vendor ON TRUE", 1146, "vendors"),
    ("SELECT * FROM (SELECT * FROM ^Bills) x", 1146, "bills"),
    ("SELECT * FROM ^boks.bills", 1049, "books"),
    ("SELECT * FROM bills, ^bills", 1066, None),
    ("SELECT 1 AS gone FROM bills, ^broken", 1356, None),
    ("SELECT ^nothing FROM information_schema.tables", 1054, None),
    ("EXPLAIN SELECT ^totl FROM bills", 1054, "total"),
    ("CREATE VIEW v AS\nSELECT ^totl FROM bills", 1054, "total"),
    ("CREATE TABLE c AS\nSELECT ^totl FROM bills", 1054, "total"),
    ("INSERT INTO bills (id, total)\nSELECT id, ^total FROM vendors", 1054, None),
    ("INSERT INTO bills (id, ^totl) VALUES (1, 1)", 1054, "total"),
    ("INSERT INTO bills (id, totl) SELECT 1, 1 AS totl", 1054, "total"),
    ("INSERT INTO ^bils VALUES (1)", 1146, "bills"),
    ("UPDATE bills SET ^totl = 1 WHERE id = 1", 1054, "total"),
    ("UPDATE bills SET total = ^totl + 1 WHERE id = 1", 1054, "total"),
    ("WITH a AS (SELECT ^nme FROM vendors) DELETE FROM bills WHERE id IN (SELECT * FROM a)", 1054, "name"),
    ("DELETE FROM bills\nWHERE ^totl > 1", 1054, "total"),
    ("MERGE INTO bills b USING vendors v ON b.id = v.id WHEN MATCHED THEN UPDATE SET total = ^v.nme", 1054, "v.name"),
    ("DESC ^bils", 1146, "bills"),
    ("USE ^boks", 1049, "books"),
    ("DROP TABLE bils", 1051, None),
]


@pytest.fixture(name="engine", scope="module")
def started():
    with Engine(be=1) as e:
        e.sql("CREATE DATABASE books")
        for sql in ("CREATE TABLE bills (id INT NOT NULL, total DECIMAL(6, 2), due DATE, memo VARCHAR(4)) PRIMARY KEY (id)",
                    "CREATE TABLE vendors (id INT, name STRING)", "INSERT INTO vendors VALUES (1, 'Müller')",
                    "INSERT INTO bills VALUES (1, 1, NULL, 'hush')", "CREATE VIEW base AS SELECT 1 AS gone",
                    "CREATE VIEW broken AS SELECT gone FROM base", "ALTER VIEW base AS SELECT 1 AS gone2",
                    "CREATE DATABASE payroll", "CREATE USER clerk", "GRANT UPDATE ON TABLE bills TO clerk"):
            e.sql(sql, database="books")
        yield e


def failure(engine, sql, **options):
    with pytest.raises(pymysql.MySQLError) as caught:
        engine.sql(sql, database="books", **options)
    return caught.value.args


def check(engine, marked, code, suggestion, **options):
    number, message = failure(engine, marked.replace("^", ""), **options)
    lines = marked.partition("^")[0].split("\n")
    assert number == code, message
    assert re.findall(r" \(line (\d+), column (\d+)\)$", message) == [(str(len(lines)), str(len(lines[-1]) + 1))] * ("^" in marked), message
    assert re.findall(r"Did you mean '?(.*?)'?\?", message) == [suggestion] * bool(suggestion), message


@pytest.mark.parametrize(("marked", "code", "suggestion"), MISTAKES)
def test_position_and_suggestion(engine, marked, code, suggestion):
    check(engine, marked, code, suggestion)


@pytest.mark.parametrize("prefix", ["", "CREATE VIEW v AS ", "CREATE TABLE c AS ", "CREATE MATERIALIZED VIEW m REFRESH MANUAL AS "])
@pytest.mark.parametrize(("marked", "column"), [
    ("SELECT ^* FROM bills GROUP BY id", "total"),
    ("SELECT b.id, ^v.* FROM bills b, vendors v GROUP BY b.id, v.id", "name"),
    ("WITH a AS (SELECT due AS d, memo, total FROM bills LIMIT 5) SELECT ^d, memo, sum(total) FROM a", "d"),
    ("SELECT d, ^m, upper(m) FROM (SELECT id, due AS d, memo AS m FROM bills) x GROUP BY d", "m"),
    ("SELECT ^id, count(*) FROM bills FULL JOIN vendors USING (id)", "id")])
def test_ungrouped_column_has_the_name_in_the_query(engine, prefix, marked, column):
    assert failure(engine, prefix + marked.replace("^", ""))[1] == (
        f"Getting analyzing error. Detail message: '{column}' must be an aggregate expression or appear in GROUP BY clause."
        f" (line 1, column {len(prefix) + marked.index('^') + 1})")


def test_error_of_a_generated_column_has_the_wording_of_a_query(engine):
    message = failure(engine, "CREATE TABLE g (k INT, a ARRAY<INT>, v INT AS (CASE WHEN k > 1 THEN a ELSE k END))")[1]
    assert "END): Getting analyzing error. Detail message: Cannot mix" in message


@pytest.mark.parametrize("setting", ["sql_dialect = 'trino'", "sql_mode = 'STANDARD_SQL'"])
def test_translated_text(engine, setting):
    check(engine, 'SELECT CAST("id" AS DECIMAL), ^"totl" FROM bills', 1054, "total", init_command=f"SET {setting}")


def test_text_of_another_statement_has_no_position(engine):
    with engine.connect(database="books") as connection, connection.cursor() as cursor:
        for sql in ("CREATE VIEW brief AS SELECT 1 a", "PREPARE p FROM 'SELECT a FROM brief'", "DROP VIEW brief"):
            cursor.execute(sql)
        with pytest.raises(pymysql.MySQLError, match="doesn't exist\"\\)$"):
            cursor.execute("EXECUTE p")


@pytest.mark.parametrize(("query", "end"), [
    ("SELECT m, count(*) FROM (SELECT id, memo AS m FROM bills LIMIT 5) x WHERE id = ?",
     "'m' must be an aggregate expression or appear in GROUP BY clause."),
    ("SELECT totl FROM bills WHERE id = ?", "Did you mean 'total'?")])
def test_execute_names_the_mistake_of_its_query(engine, query, end):
    with engine.connect(database="books") as connection, connection.cursor() as cursor:
        cursor.execute("PREPARE p FROM %s", (query,))
        cursor.execute("SET @id = 1")
        with pytest.raises(pymysql.MySQLError) as caught:
            cursor.execute("EXECUTE p USING @id")
    assert caught.value.args[1].endswith(end)


def test_hidden_names_and_values_stay_hidden(engine):
    check(engine, "DESC ^bils", 1146, "bills", user="clerk")
    for sql, hidden in [("DESC vendor", "vendors"), ("SELECT * FROM vendor", "vendors"), ("USE payrol", "payroll"),
                        ("SELECT nme FROM vendors", "name"), ("UPDATE bills SET total = memo WHERE id = 1", "hush")]:
        assert f"'{hidden}'" in failure(engine, sql)[1]
        assert hidden not in failure(engine, sql, user="clerk")[1]


@pytest.mark.parametrize(("rest", "value"), [
    ("total) SELECT id, name FROM vendors", "Müller"), ("memo) SELECT id, name FROM vendors", "Müller"),
    ("total) SELECT id, id * 70000 FROM vendors", "70000"), ("due) SELECT id, repeat('é', 999) FROM vendors", "é" * 64),
    ("due) VALUES (2, '2026-02-30')", "2026-02-30"), ("total) VALUES (2, 1), (3, 'it''s')", "it's"),
    pytest.param("total) VALUES " + "(2, 1), (3, '1'), " * 500 + "(4, 'n/a')", "n/a", id="packed")])
def test_rejected_value_is_quoted(engine, rest, value):
    assert failure(engine, "INSERT INTO bills (id, " + rest)[1].endswith(f": '{value}'")


def test_command_line_marks_the_mistake(engine):
    def run(script):
        return roost(engine, "sql", "-D", "books", stdin=script.encode(), status=1).splitlines()
    assert run("-- report\n\nSELECT id,\n\t'茶', totl\nFROM bills;") == [
        "-:3: ERROR 1054: Unknown column 'totl' in 'field list'. Did you mean 'total'? (line 2, column 7)",
        "  4 |  '茶', totl", "             ^"]
    lines = run("\nINSERT INTO bills\nSELECT 1\nFROM WHERE;")
    assert lines[0].startswith("-:2: ERROR 1064: Getting syntax error at line 3, column 5, near 'WHERE'")
    assert lines[1:] == ["  4 | FROM WHERE", "           ^"]
    assert "hush" not in str(run("CREATE USER u IDENTIFIED BY 'hush' oops"))


def test_command_line_advice(engine):
    for source in ("'a.csv'", "read_csv('a.csv')"):
        assert "roost load" in roost(engine, "sql", "-e", f"SELECT * FROM {source}", status=1)
    assert "which is a view" in roost(engine, "load", "books.base", stdin=b"a,b\n1,2\n", status=1)
    said = roost(engine, "sql", "-psecret", status=2)
    assert "MYSQL_PWD" in said and "Password:" not in said
    assert "use 'roost local --stop DIR'" in roost(engine, "stop", status=2)


def test_status(engine):
    assert "FEs: 1 of 1 alive\nBEs: 1 of 1 alive\n" in roost(engine, "status")
    assert "BEs: not shown" in roost(engine, "status", "-u", "clerk")
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        node = f"127.0.0.1:{closed.getsockname()[1]}"
        engine.sql(f"ALTER SYSTEM ADD COMPUTE NODE '{node}'")
        assert f"{node} is down" in roost(engine, "status", status=1)
        engine.sql(f"ALTER SYSTEM DROP COMPUTE NODE '{node}'")
