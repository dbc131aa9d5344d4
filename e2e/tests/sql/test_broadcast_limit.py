"""A side of a join that was to go to every node and turns out large: the query begins again and hashes it."""

import duckdb
import pytest

from engine_fixture import Engine

pytestmark = pytest.mark.long("limits")

# Of few's rows 1,200 share one key, which no statistics tell: joined with itself it has 1.4 million rows, not some 20,000.
TABLES = {"many": "SELECT range k, range * 7 % 1500000 v FROM range(200000)",
          "few": "SELECT CASE WHEN range < 1200 THEN 0 ELSE range END k, range v FROM range(20000)"}
JOIN = ("SELECT count(*), sum(many.k), sum(pairs.low) FROM many JOIN "
        "(SELECT a.v * 1200 + b.v AS v, a.v AS low FROM few a JOIN few b ON a.k = b.k WHERE a.k >= {least}) pairs ON many.v = pairs.v")


@pytest.fixture(scope="module")
def engine():
    with Engine(be=5, fe_conf="roost_everywhere_rows = 10") as e:
        e.sql("CREATE DATABASE d")
        for table, rows in TABLES.items():
            e.sql(f"CREATE TABLE d.{table} (k BIGINT, v BIGINT) DISTRIBUTED BY HASH(k) BUCKETS 5 PROPERTIES ('replication_num' = '1')")
            e.sql(f"INSERT INTO d.{table} {rows}")
            e.sql(f"ANALYZE TABLE d.{table}")
        yield e


def right(query):
    with duckdb.connect() as db:
        for table, rows in TABLES.items():
            db.execute(f"CREATE TABLE {table} AS {rows}")
        return tuple(db.execute(query).fetchall())


def reasons(engine, statement):
    return "\n".join(row[-2] for row in engine.sql(statement, database="d"))


def test_a_large_side_is_hashed(engine):
    query = JOIN.format(least=0)
    assert "reads few, few; broadcast" in reasons(engine, f"EXPLAIN {query}")
    ran = reasons(engine, f"EXPLAIN ANALYZE {query}")
    assert "reads few, few; shuffle to 5 nodes by" in ran or "reads many; broadcast" in ran, ran
    assert "reads few, few; broadcast" not in ran and "exceeded the broadcast row limit" in ran
    assert engine.sql(query, database="d") == right(query)
    engine.sql(f"CREATE TABLE made AS SELECT * FROM ({query}) q(n, k, low)", database="d")
    assert engine.sql("SELECT * FROM d.made") == right(query)


def test_a_small_side_goes_to_all(engine):
    query = JOIN.format(least=1)
    ran = reasons(engine, f"EXPLAIN ANALYZE {query}")
    assert "reads few, few; broadcast" in ran and "replanned" not in ran
    assert engine.sql(query, database="d") == right(query)
