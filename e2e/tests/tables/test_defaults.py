"""DEFAULT in the place of a value, and INSERT that leaves out what does not fit."""
import decimal

import pymysql
import pytest
from engine_fixture import Engine

pytestmark = pytest.mark.quick


@pytest.fixture(scope="module")
def sql():
    with Engine() as e:
        e.sql("CREATE DATABASE d")
        yield lambda statement, **options: e.sql(statement, database="d", **options)


@pytest.mark.parametrize("keys", ["PRIMARY", "DUPLICATE"])
def test_default_is_the_columns(sql, keys):
    sql(rf"""CREATE TABLE t_{keys} (k INT NOT NULL, s STRING DEFAULT 'a"\\', m DECIMAL(5, 2) DEFAULT '1.5', n INT,
             t DATETIME DEFAULT CURRENT_TIMESTAMP) {keys} KEY (k)""")
    sql(f"INSERT INTO t_{keys} VALUES (1, DEFAULT, default, DEFAULT, DEFAULT), (2, 'DEFAULT', 2, IF(TRUE, 3, NULL), NULL)")
    sql(f"UPDATE t_{keys} SET m = DEFAULT WHERE k = 2")
    half = decimal.Decimal("1.50")
    assert sql(f"SELECT s, m, n, t IS NULL FROM t_{keys} ORDER BY k") == (('a"\\', half, None, 0), ("DEFAULT", half, 3, 1))
    with pytest.raises(pymysql.MySQLError, match="'k' doesn't have a default"):
        sql(f"INSERT INTO t_{keys} (n, k) VALUES (1, DEFAULT)")


def test_default_and_null_get_a_number(sql):
    sql("CREATE TABLE counted (id BIGINT AUTO_INCREMENT, v INT DEFAULT '4') PRIMARY KEY (id)")
    sql("INSERT INTO counted VALUES (DEFAULT, 1), (NULL, DEFAULT), (-7, NULL)")
    sql("INSERT INTO counted (v) VALUES (DEFAULT)")
    assert sql("SELECT count(*), min(id), sum(v) FROM counted") == ((4, -7, 9),)


def test_an_insert_that_is_not_strict_leaves_rows_out(sql):
    insert = "INSERT INTO narrow VALUES (1, 'long'), (NULL, 'a'), (3, 'ok'), (4, NULL)"
    sql("CREATE TABLE narrow (k INT NOT NULL, s VARCHAR(2))")
    with pytest.raises(pymysql.MySQLError):
        sql(insert)
    sql(insert, init_command="SET enable_insert_strict = false, cbo_cte_reuse = false")
    assert sql("SELECT k FROM narrow ORDER BY k") == ((3,), (4,))
    assert [row[3:] for row in sql("SHOW DATA FROM narrow")] == [("1", "2"), ("1", "")]


def test_a_number_that_is_too_large_is_not_stored_as_null(sql):
    sql("CREATE TABLE money (k INT, m DECIMAL(4, 2)) PRIMARY KEY (k)")
    sql("INSERT INTO money VALUES (1, 99.994), (2, NULL)")
    for change in ("INSERT INTO money VALUES (3, 99.996)", "INSERT INTO money SELECT 3, k * 1e2 FROM money", "UPDATE money SET m = m + 1"):
        with pytest.raises(pymysql.MySQLError, match="Out of range value for column m"):
            sql(change)
    sql("INSERT INTO money PROPERTIES ('strict_mode' = 'false') VALUES (3, 100), (4, 1)")
    assert sql("SELECT k, CAST(m AS STRING) FROM money ORDER BY k") == ((1, "99.99"), (2, None), (4, "1.00"))


def test_nor_by_an_update_of_a_table_without_a_key(sql):
    sql("CREATE TABLE cash (k INT, `it's` DECIMAL(4, 2)) DUPLICATE KEY (k)")
    sql("INSERT INTO cash VALUES (1, 99.99), (2, NULL), (3, 1)")
    for value in ("`it's` + 1", "100", "1e2"):
        with pytest.raises(pymysql.MySQLError, match="Out of range value for column it's"):
            sql(f"UPDATE cash SET `it's` = {value}")
    sql("UPDATE cash SET `it's` = 100 WHERE k = 9")
    sql("UPDATE cash SET `it's` = `it's` + 1 WHERE k > 1")
    assert sql("SELECT k, CAST(`it's` AS STRING) FROM cash ORDER BY k") == ((1, "99.99"), (2, None), (3, "2.00"))
