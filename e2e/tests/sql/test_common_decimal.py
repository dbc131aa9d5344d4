"""Decimals stay exact where their common type would need more than 38 digits."""
from decimal import Decimal

import pymysql
import pytest
from faults_fixture import Faulty

AMOUNT, RATE = Decimal("900719925474099.37"), Decimal("0.1001")  # DOUBLE loses the amount's cents
MERGES = ["if(k > 0, {}, {})", "CASE WHEN k > 0 THEN {} ELSE {} END", "coalesce({}, {})", "ifnull({}, {})", "[{}, {}][1]",
          "array_append([{}], {})[1]", "if(k > 0, [{}], [{}])[1]", "map{{1: {}, 2: {}}}[1]", "coalesce(row({}), row({})).col1"]


@pytest.fixture(scope="module")
def e():
    with Faulty(be=2) as engine:
        engine.sql("CREATE DATABASE d")
        engine.sql("CREATE TABLE d.t (k INT, amount DECIMAL(38, 2), rate DECIMAL(18, 4)) DISTRIBUTED BY HASH(k) BUCKETS 4")
        engine.sql(f"INSERT INTO d.t VALUES (1, {AMOUNT}, {RATE}), (2, 0.1, 0.2), (3, 0.2, NULL)")
        engine.sql(f"CREATE TABLE d.huge AS SELECT 1 k, CAST('{'9' * 36}' AS DECIMAL(38, 2)) amount")
        yield engine


@pytest.mark.parametrize("merge", MERGES)
def test_expressions(e, merge):
    calls = [merge.format("sum(amount)", "0.000"), merge.format("sum(rate)", "sum(amount)")]
    assert e.sql(f"SELECT {', '.join(calls)} FROM d.t WHERE k = 1 GROUP BY k") == ((AMOUNT, RATE),)
    with pytest.raises(pymysql.MySQLError, match="out of range"):
        e.sql(f"SELECT {calls[0]} FROM d.huge GROUP BY k")


def test_union(e):
    e.sql("CREATE TABLE d.merged AS SELECT k, sum(amount) v FROM d.t GROUP BY k UNION ALL SELECT k, sum(rate) FROM d.t GROUP BY k")
    assert e.sql("SELECT v FROM d.merged WHERE k = 1 ORDER BY v") == ((RATE,), (AMOUNT,))
    with pytest.raises(pymysql.MySQLError, match="out of range"):
        e.sql("SELECT amount FROM d.huge UNION ALL SELECT 0.000")


@pytest.mark.parametrize("seed", [0, 1, 2])
def test_comparisons(e, seed):
    for rest, keys in [("WHERE amount IN (SELECT rate FROM d.t)", [3]), ("WHERE rate IN (SELECT amount FROM d.t)", [2]),
                       ("WHERE round(amount, 1) IN (SELECT amount + 0.01 FROM d.t)", []),
                       (f"WHERE array_contains([amount], {RATE}) OR array_contains([{RATE}], amount) OR [amount] = [{RATE}]", []),
                       ("GROUP BY k HAVING sum(round(amount * 1.0000, 2)) < sum(amount * 1.0000) + 0.01", [1, 2, 3]),
                       (f"GROUP BY k HAVING sum(amount) IN ({AMOUNT}1, 0.200, 7)", [3])]:
        assert [k for k, in e.sql(f"SELECT /*+ SET_VAR(roost_plan_seed = {seed}) */ k FROM d.t {rest} ORDER BY k")] == keys, rest
    assert e.sql("SELECT k FROM d.huge WHERE amount > 0.001") == ((1,),)
