"""A generated AUTO_INCREMENT value replaces no explicit row, whichever step of a load comes between them, and across a failover."""

import pymysql
import pytest
from ha_fixture import Replicated

pytestmark = pytest.mark.long("faults")


@pytest.fixture(scope="module")
def cluster():
    with Replicated(be=1) as c:
        c.sql("CREATE DATABASE d")
        yield c


def begin_load(cluster, table, **headers):
    """It generates the value 1."""
    cluster.sql(f"CREATE TABLE d.{table} (id BIGINT NOT NULL AUTO_INCREMENT, k INT) PRIMARY KEY (id)")
    for step, body in ("begin", ""), ("load", "\\N\t7\n"):
        assert cluster.transaction(step, table, table, body, **headers)["Status"] == "OK"


@pytest.mark.parametrize(("table", "step", "headers"), [("prepared", "prepare", {}), ("conditional", "commit", {"merge_condition": "k"})])
def test_a_load_fails_after_an_explicit_value(cluster, table, step, headers):
    begin_load(cluster, table, **headers)
    cluster.sql(f"INSERT INTO d.{table} VALUES (1, 5)")
    assert "Another write has specified" in cluster.transaction(step, table, table)["Message"]
    assert cluster.sql(f"SELECT * FROM d.{table}") == ((1, 5),)


def test_a_prepared_load_keeps_its_values(cluster):
    begin_load(cluster, "kept")
    assert cluster.transaction("prepare", "kept", "kept")["Status"] == "OK"
    with pytest.raises(pymysql.MySQLError, match="prepared load 'kept' has generated"):
        cluster.sql("INSERT INTO d.kept VALUES (1, 5)")
    cluster.sql("INSERT INTO d.kept VALUES (2, 5)")
    assert cluster.transaction("commit", "kept", "kept")["Status"] == "OK"
    assert cluster.sql("SELECT * FROM d.kept ORDER BY id") == ((1, 7), (2, 5))


def test_the_next_leader_knows_the_explicit_values(cluster):
    for table, value in ("same", 1), ("other", 2):
        begin_load(cluster, table)
        cluster.sql(f"INSERT INTO d.{table} VALUES ({value}, 5)")
    cluster.restart(cluster.name(cluster.leader()))
    assert "Another write has specified" in cluster.transaction("commit", "same", "same")["Message"]
    assert cluster.transaction("commit", "other", "other")["Status"] == "OK"
    assert cluster.sql("SELECT * FROM d.same") == ((1, 5),)
