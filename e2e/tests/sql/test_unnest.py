"""unnest on several workers, compared with DuckDB's lateral joins over the same rows."""
import collections
import random

import duckdb
import pymysql
import pytest

from faults_fixture import Faulty

ZIPPED = "(SELECT unnest(a), unnest(s))"  # DuckDB's table function takes one array
QUERIES = [
    "SELECT k, x FROM t, unnest(a) u(x)",
    "SELECT count(*) FROM t, unnest(a) u(x)",
    "SELECT count(*), count(x) FROM t LEFT JOIN unnest(a) u(x) ON true",
    "SELECT k FROM t LEFT JOIN unnest(a) u(x) ON true WHERE x IS NULL",
    "SELECT k, x, y FROM t, unnest(a, s) u(x, y)",
    "SELECT k, y FROM t LEFT JOIN unnest(a, s) u(x, y) ON true",
    "SELECT count(*) FROM t, unnest(a, s) u(x, y)",
    "SELECT y, sum(x), count(DISTINCT k) FROM t, unnest(a) u(x), unnest(s) v(y) GROUP BY y",
    "SELECT g, sum(k) FROM t, unnest(a) u(x) GROUP BY ROLLUP (g) HAVING max(x) > 0",
    "SELECT k, x FROM t JOIN unnest(a) u(x) ON x < k % 7",
    "SELECT k, x FROM t, unnest([a, [k]]) u(b), unnest(b) v(x) ORDER BY x DESC, k LIMIT 20",
    "SELECT o.g, sum(t.k) FROM t CROSS JOIN unnest(t.a) u(x) JOIN t o ON o.k = x GROUP BY o.g",
    "SELECT t.k, o.k, x FROM t LEFT JOIN t o ON o.k = t.k * 2 LEFT JOIN unnest(o.a) u(x) ON true",
    "SELECT o.k, x FROM t JOIN unnest(t.a) u(x) ON x > 4 RIGHT JOIN t o ON o.k = x",
    "SELECT k, x FROM t JOIN unnest([1, 2, 2]) u(x) ON k = x",
    "SELECT k FROM t WHERE k IN (SELECT x FROM t, unnest(a) u(x))",
    "SELECT k, x FROM t, unnest(a) u(x) WHERE EXISTS (SELECT 1 FROM t o WHERE o.k = x AND o.g = t.g)",
    "SELECT k, (SELECT sum(x) FROM unnest(a) u(x)) FROM t",
    "SELECT k, (SELECT count(*) FROM t o, unnest(o.a) u(x) WHERE x = t.k) FROM t",
    "SELECT k, x, rank() OVER (PARTITION BY x ORDER BY k) FROM t, unnest(a) u(x)",
    "SELECT g, x FROM (SELECT g, array_agg(k) b FROM t GROUP BY g) q, unnest(b) u(x)",
    "WITH w AS (SELECT k, x FROM t, unnest(a) u(x)) SELECT l.x, count(*) FROM w l JOIN w r ON l.k = r.x GROUP BY 1",
    "SELECT k, n FROM t, generate_series(1, k % 3) u(n)",
]


@pytest.fixture(scope="module")
def both():
    dice = random.Random(1)

    def array(values):
        return "NULL" if dice.random() < 0.1 else f"[{', '.join(dice.choices([*values, 'NULL'], k=dice.randrange(5)))}]"

    rows = ", ".join(f"({k}, 'g{k % 4}', {array('123456789')}, {array(map(repr, 'abc'))})" for k in range(90))
    with Faulty(be=2, cn=0, s3=False) as e, duckdb.connect() as oracle, e.connect() as connection, connection.cursor() as own:
        oracle.execute(f"CREATE TABLE t (k INT, g TEXT, a INT[], s TEXT[]); INSERT INTO t VALUES {rows}")
        for sql in ("CREATE DATABASE d", "USE d", "CREATE TABLE t (k INT, g STRING, a ARRAY<INT>, s ARRAY<STRING>) "
                    "DISTRIBUTED BY HASH (k) BUCKETS 4 PROPERTIES ('replication_num' = '1')", f"INSERT INTO t VALUES {rows}"):
            own.execute(sql)
        yield own, oracle


@pytest.mark.parametrize("sql", QUERIES)
def test_distributed_results(both, sql):
    own, oracle = both
    wanted = collections.Counter(oracle.execute(sql.replace("unnest(a, s)", ZIPPED)).fetchall())
    for seed in range(4):
        own.execute(f"SET roost_plan_seed = {seed}")
        own.execute(sql)
        assert collections.Counter(own.fetchall()) == wanted, seed
    own.execute("EXPLAIN " + sql)
    assert "gather:" not in str(own.fetchall())


@pytest.mark.parametrize(("source", "message"), [
    ("t, unnest(named_struct('n', k))", "takes arrays"), ("t, unnest(array_agg(k))", "aggregates")])
def test_refusals(both, source, message):
    with pytest.raises(pymysql.MySQLError, match=message):
        both[0].execute(f"SELECT count(*) FROM {source}")
