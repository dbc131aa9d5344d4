"""Pruning by binary search, and reading only the remaining partitions' files, compared with DuckDB."""
import datetime
import random

import duckdb
import pytest
from engine_fixture import Engine

PARTITIONS = 130  # enough for deferred file lists
LISTS = ", ".join(f"PARTITION p{i} VALUES IN ('{i}'{f', {chr(39)}{-i}{chr(39)}' if i % 10 == 1 else ''})" for i in range(PARTITIONS))
TABLES = {
    "ranges": f"PRIMARY KEY(n) PARTITION BY RANGE(n) (START ('0') END ('{PARTITIONS}') EVERY (1))",
    "lists": f"PARTITION BY LIST(n) ({LISTS})",
    "pairs": "PARTITION BY (s, n)",
    "hours": "PARTITION BY date_trunc('hour', ts)",
}


def values(n):
    return {"n": str(n), "s": f"'s{n % 17}'" if n % 17 else "NULL",
            "ts": f"'{datetime.datetime.fromisoformat('2024-02-27') + datetime.timedelta(minutes=70 * n)}'"}


def condition(chance, depth=2):
    if depth and chance.random() < 0.4:
        return f"({condition(chance, depth - 1)} {chance.choice(['AND', 'OR'])} {condition(chance, depth - 1)})"
    column, n = chance.choice(["n", "n", "ts", "s"]), chance.randrange(-3, PARTITIONS + 3)
    low, high = values(n)[column], values(n + 4)[column]
    return f"{column} " + chance.choice([f"BETWEEN {low} AND {high}", f"IN ({low}, {high})", f"= {low}",
                                         f"{chance.choice(['<', '<=', '>', '>=', '<>'])} {low}"])


@pytest.fixture(name="sql", scope="module")
def backend():
    with Engine(be=1) as engine:
        engine.sql("CREATE DATABASE d")
        yield lambda statement: engine.sql(statement, database="d")


@pytest.mark.long("variants", cases="(?!ranges)")
@pytest.mark.parametrize("table", TABLES)
def test_pruned_queries_follow_every_change(sql, table):
    chance, oracle = random.Random(table), duckdb.connect()
    create = f"CREATE TABLE {table} (n INT NOT NULL, s STRING, ts DATETIME, v INT)"
    sql(f"{create} {TABLES[table]} DISTRIBUTED BY HASH(n) BUCKETS 2")
    oracle.execute(create)
    rows = [f"({', '.join(values(n).values())}, {n})" for n in chance.sample(range(PARTITIONS), PARTITIONS)]
    for change in (f"INSERT INTO {table} VALUES {', '.join(rows[2:])}", f"INSERT INTO {table} VALUES {', '.join(rows[:2])}",
                   f"DELETE FROM {table} WHERE n % 9 = 0", f"UPDATE {table} SET v = -v WHERE n % 7 = 0"):
        sql(change)
        oracle.execute(change)
        for _ in range(8):
            query = " UNION ALL ".join(f"SELECT n, v FROM {table} WHERE {condition(chance)}" for _ in range(chance.choice([1, 2])))
            assert sorted(sql(query)) == sorted(oracle.execute(query).fetchall()), query
    for n in range(6):  # a cached plan must not keep one partition's files
        query = f"SELECT v FROM {table} WHERE n = {n} AND ts = {values(n)['ts']}"
        assert list(sql(query)) == oracle.execute(query).fetchall()
    assert f"partitions=1/{PARTITIONS}" in str(sql("EXPLAIN " + query))


@pytest.mark.parametrize("constant", ["get_json_int(json_object('a', 2), 'a')", "json_length(json_set(json_array(1), '$[1]', 2))"])
def test_a_constant_that_needs_lowering_prunes(sql, constant):
    sql("CREATE TABLE IF NOT EXISTS folded (n INT NOT NULL) PRIMARY KEY (n) PARTITION BY (n)")
    sql("INSERT INTO folded VALUES (1), (2), (3)")
    query = f"SELECT n FROM folded WHERE n = {constant}"
    assert sql(query) == ((2,),)
    assert "partitions=1/3" in str(sql("EXPLAIN " + query))
