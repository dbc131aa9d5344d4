"""What was dropped comes back with all that it had, until its time is over."""

import pymysql
import pytest

from engine_fixture import Engine
from faults_fixture import Faulty

ONE = "DISTRIBUTED BY HASH(k) BUCKETS 2 PROPERTIES ('replication_num' = '1')"
KEPT_S = 3


def refused(engine, statement, code):
    with pytest.raises(pymysql.MySQLError) as error:
        engine.sql(statement)
    assert error.value.args[0] == code, error.value.args


def trash(engine):
    return [row[:2] for row in engine.sql("SELECT type, name FROM information_schema.recyclebin_catalogs")]


@pytest.fixture(scope="module")
def engine():
    with Faulty(be=2) as e:
        yield e


@pytest.fixture
def shop(engine):
    engine.sql("CREATE DATABASE shop")
    engine.sql(f"CREATE TABLE shop.t (k INT, v VARCHAR(9)) {ONE}")
    engine.sql("INSERT INTO shop.t VALUES (1, 'a'), (2, 'b')")
    yield "shop"
    engine.sql("DROP DATABASE IF EXISTS shop FORCE")


def test_a_table(engine, shop):
    engine.sql("CREATE USER reader")
    engine.sql("GRANT SELECT ON TABLE shop.t TO reader")
    engine.sql("DROP TABLE shop.t")
    refused(engine, "SELECT * FROM shop.t", 1146)
    assert engine.sql("SHOW TABLES FROM shop") == () and trash(engine) == [("Table", "t")]
    assert not any("shop.t" in row[-1] for row in engine.sql("SHOW GRANTS FOR reader"))
    # A new one of that name takes the name, not the rows.
    engine.sql(f"CREATE TABLE shop.t (k INT) {ONE}")
    refused(engine, "RECOVER TABLE shop.t", 1050)
    engine.sql("ALTER TABLE shop.t RENAME newer")
    engine.kill("fe")
    engine.back("fe")
    engine.wait_alive()
    engine.sql("RECOVER TABLE shop.t")
    assert engine.sql("SELECT * FROM shop.t ORDER BY k") == ((1, "a"), (2, "b"))
    engine.sql("INSERT INTO shop.t VALUES (3, 'c')")
    assert engine.sql("SELECT count(*) FROM shop.t", user="reader") == ((3,),)
    assert trash(engine) == []
    engine.sql("DROP TABLE shop.t FORCE")
    refused(engine, "RECOVER TABLE shop.t", 1051)


def test_a_database(engine, shop):
    engine.sql("CREATE VIEW shop.v AS SELECT sum(k) AS s FROM shop.t")
    engine.sql("DROP DATABASE shop")
    assert trash(engine) == [("Database", "shop"), ("Table", "t"), ("Table", "v")]
    refused(engine, "RECOVER TABLE shop.t", 1049)
    engine.sql("RECOVER DATABASE shop")
    assert engine.sql("SELECT s FROM shop.v") == ((3,),)
    refused(engine, "RECOVER DATABASE shop", 1007)
    refused(engine, "RECOVER DATABASE never", 1049)


def test_who_may(engine, shop):
    engine.sql("CREATE USER nobody")
    engine.sql("DROP TABLE shop.t")
    with pytest.raises(pymysql.MySQLError, match="Access denied"):
        engine.sql("RECOVER TABLE shop.t", user="nobody")
    assert engine.sql("SELECT name FROM information_schema.recyclebin_catalogs", user="nobody") == ()


def test_its_time_is_over():
    with Engine(be=1, fe_conf=f"catalog_trash_expire_second = {KEPT_S}") as e:
        e.sql("CREATE DATABASE d")
        e.sql(f"CREATE TABLE d.t (k INT) {ONE}")
        e.sql("DROP TABLE d.t")
        e.wait("it is gone for good", lambda: trash(e) == [], 120)
        refused(e, "RECOVER TABLE d.t", 1051)
