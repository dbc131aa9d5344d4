"""SQL user-defined functions."""
from decimal import Decimal

import pymysql
import pytest

from engine_fixture import Engine

pytestmark = pytest.mark.quick


@pytest.fixture(scope="module")
def sql():
    with Engine() as e:
        e.sql("CREATE DATABASE d")
        e.sql("CREATE TABLE d.t AS SELECT x FROM TABLE(generate_series(1, 3)) g(x)")
        e.sql("CREATE FUNCTION d.twice(n INT) RETURNS n + n;")
        yield lambda statement, **options: e.sql(statement, database="d", **options)


def test_calls(sql):
    sql("CREATE FUNCTION gross(net DECIMAL(9, 2), rate DECIMAL(3, 2)) RETURNS net * (1 + rate) -- with tax")
    sql("CREATE GLOBAL FUNCTION shifted(a ARRAY<INT>, p STRUCT<n INT>) RETURNS array_map(x -> x + d.twice(p.n), a)")
    sql("CREATE FUNCTION size(b BITMAP) RETURNS bitmap_count(b)")
    sql("CREATE FUNCTION seven() RETURNS 7")
    assert sql("SELECT GROSS('10.004', 0.5), 3 * twice(twice(1)), twice(NULL), size(to_bitmap(1))") == ((Decimal(15), 12, None, 1),)
    assert sql("SELECT shifted([10], row(x)) FROM t WHERE twice(x) = 4") == (("[14]",),)
    assert sql("SELECT twice(x % 2), twice(sum(x)) s FROM t GROUP BY twice(x % 2) ORDER BY seven(), s") == ((0, 4), (2, 8))
    assert sql("SELECT twice(1)", cursorclass=pymysql.cursors.DictCursor) == [{"twice(1)": 2}]
    assert sql("SHOW GLOBAL FUNCTIONS") == (("shifted",),)
    assert sql("SHOW FULL FUNCTIONS LIKE 'twice'") == (("twice(n int)", None, "SQL", None, "n + n"),)
    sql("CREATE TABLE u (x INT)")
    sql("INSERT INTO u VALUES " + ", ".join(f"(twice({i}))" for i in range(300)))
    sql("UPDATE u SET x = twice(x) WHERE x > 0")
    assert sql("SELECT sum(x) FROM u") == ((4 * sum(range(300)),),)


def test_life_cycle(sql):
    sql("CREATE DATABASE a")
    for factor in (2, 3):
        sql(f"CREATE OR REPLACE FUNCTION a.f(n INT) RETURNS n * {factor}")
        assert sql("SELECT sum(a.f(x)) FROM t") == ((6 * factor,),)
    sql("CREATE FUNCTION IF NOT EXISTS a.f(n INT) RETURNS 0")
    sql("CREATE FUNCTION a.g(n INT) RETURNS f(n)")
    sql("ALTER DATABASE a RENAME b")
    assert sql("SELECT b.g(1)") == ((3,),)
    sql("CREATE OR REPLACE FUNCTION b.f(n INT) RETURNS g(n)")
    with pytest.raises(pymysql.MySQLError, match="is recursive"):
        sql("SELECT b.f(1)")
    sql("DROP FUNCTION b.f(INT)")
    sql("DROP FUNCTION IF EXISTS b.f(INT)")
    assert sql("SHOW FUNCTIONS FROM b") == (("g",),)
    sql("DROP DATABASE b FORCE")
    sql("CREATE DATABASE b")
    assert sql("SHOW FUNCTIONS FROM b") == ()


def test_privileges(sql):
    sql("CREATE USER ann")
    sql("CREATE VIEW v AS SELECT twice(2) n")
    sql("GRANT SELECT ON VIEW v TO ann")
    sql("GRANT CREATE FUNCTION ON DATABASE d TO ann")
    assert sql("SELECT * FROM v", user="ann") == ((4,),)
    assert sql("SHOW FULL FUNCTIONS", user="ann") == ()
    for statement in ("SELECT twice(2)", "CREATE FUNCTION mine() RETURNS twice(2)", "CREATE OR REPLACE FUNCTION twice(n INT) RETURNS 0"):
        with pytest.raises(pymysql.MySQLError, match="Access denied"):
            sql(statement, user="ann")
    sql("GRANT USAGE ON ALL FUNCTIONS IN DATABASE d TO ann")
    assert sql("SELECT twice(2)", user="ann") == ((4,),)


def test_hiding_a_global_function_needs_the_privilege_to_drop_it(sql):
    sql("CREATE USER bob")
    sql("GRANT CREATE FUNCTION ON DATABASE d TO bob")
    sql("CREATE GLOBAL FUNCTION masked(n INT) RETURNS n % 10")
    with pytest.raises(pymysql.MySQLError, match="Access denied"):
        sql("CREATE FUNCTION masked(n INT) RETURNS n", user="bob")
    sql("GRANT DROP ON ALL GLOBAL FUNCTIONS TO bob")
    sql("CREATE FUNCTION masked(n INT) RETURNS n", user="bob")
    assert sql("SELECT masked(12)") == ((12,),)
    sql("DROP GLOBAL FUNCTION masked(INT)")


def test_an_unused_argument_is_checked(sql):
    sql("CREATE FUNCTION zero(n INT) RETURNS 0")
    assert sql("SELECT zero(sum(x)) FROM t") == ((0,),)
    for argument, message in (("x", "'x'"), ("(SELECT max(x) FROM t)", "subqueries")):
        with pytest.raises(pymysql.MySQLError, match=message):
            sql(f"CREATE FUNCTION hidden() RETURNS zero({argument})")


@pytest.mark.parametrize(("statement", "message"), [
    ("CREATE FUNCTION f(n INT) RETURNS x", "'x'"),
    ("CREATE FUNCTION f(x INT) RETURNS t.x", "Unknown parameter"),
    ("CREATE FUNCTION f(n INT) RETURNS (SELECT max(x) FROM t)", "subqueries"),
    ("CREATE FUNCTION f(n INT) RETURNS array_map(n -> n, [1])", "lambda variable"),
    ("CREATE FUNCTION abs(n INT) RETURNS n", "built in"),
    ("CREATE FUNCTION twice(n DOUBLE) RETURNS n", "already exists"),
    ("DROP FUNCTION twice(DOUBLE)", "does not exist"),
    ("CREATE TABLE g (a INT, b INT AS twice(a))", "user-defined"),
    ("SELECT " + "twice(" * 30 + "1" + ")" * 30, "too large")], ids=range(9))
def test_rejected(sql, statement, message):
    with pytest.raises(pymysql.MySQLError, match=message):
        sql(statement)
