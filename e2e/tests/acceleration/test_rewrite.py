"""Queries answered from materialized views, judged by DuckDB. ROOST_SOAK=1: 50,000 steps of the mix."""
import datetime
import os
import random
import time
from concurrent.futures import ThreadPoolExecutor

import duckdb
import pymysql
import pytest

from faults_fixture import Faulty

SEED = int(os.environ.get("ROOST_SEED", "1"))
ROUNDS, STEPS = (25, 500) if os.environ.get("ROOST_SOAK") == "1" else (1, 60)
COLUMNS = "(id INT NOT NULL, day DATE NOT NULL, k INT, s VARCHAR(9), v INT, p DECIMAL(9, 2))"
BUCKET = "PROPERTIES ('storage_volume' = 'builtin_storage_volume')"
KINDS = {"local": ("", ""), "keys": ("PRIMARY KEY (id, day)", ""), "bucket": ("", BUCKET), "both": ("PRIMARY KEY (id, day)", BUCKET)}
VIEWS = {
    "daily": "PARTITION BY date_trunc('month', day) REFRESH MANUAL AS SELECT day, k, sum(v) a, count(v) b, count(*) c, max(p) d, "
             "sum(p) e, count(p) f, count(DISTINCT s) g FROM t GROUP BY day, k",
    "yearly": "PARTITION BY (y) REFRESH MANUAL AS SELECT date_trunc('year', day) y, s, sum(v) a, count(*) c FROM t GROUP BY 1, 2",
    "joined": "REFRESH MANUAL AS SELECT name, s, t.k, sum(v) a, count(*) c, min(v) m FROM t JOIN u ON t.k = u.uk GROUP BY 1, 2, 3",
    "lefts": "REFRESH ASYNC AS SELECT name, s, sum(v) a, count(*) c FROM t LEFT JOIN u ON t.k = u.uk GROUP BY 1, 2",
    "large": f"REFRESH MANUAL {BUCKET} AS SELECT id, k, s, v FROM t WHERE v > 5",
    "total": "AS SELECT count(*) c, min(v) m FROM t"}


@pytest.fixture(scope="module")
def engine():
    with Faulty(be=2, cn=1) as e:
        yield e


class Shop:
    """The same tables here and in DuckDB."""

    def __init__(self, engine, db, kind="local"):
        self.engine, self.db, self.rng, self.oracle, self.ids = engine, db, random.Random(f"{SEED}{db}"), duckdb.connect(), 0
        self.oracle.execute("SET disabled_optimizers = 'grouping_sets'")  # as engine/executor/db/db.c
        engine.sql(f"CREATE DATABASE {db}")
        self.oracle.execute(f"CREATE TABLE t {COLUMNS}")
        self.sql(f"CREATE TABLE t {COLUMNS} {{}} PARTITION BY date_trunc('month', day) DISTRIBUTED BY HASH(id) BUCKETS 2 {{}}"
                 .format(*KINDS[kind]))
        self.both("CREATE TABLE u (uk INT, name VARCHAR(9))")
        self.both("INSERT INTO u VALUES (0, 'a'), (1, 'a'), (1, 'b'), (2, NULL)")
        self.append(200)
        for name, text in VIEWS.items():
            self.sql(f"CREATE MATERIALIZED VIEW {name} {text}")
            self.sql(f"REFRESH MATERIALIZED VIEW {name}")

    def sql(self, text, **options):
        return self.engine.sql(text, database=self.db, **options)

    def both(self, text):
        self.sql(text)
        self.oracle.execute(text)

    def append(self, n):
        pick, self.ids = self.rng.choice, self.ids + n
        rows = [(i, pick(["2023-12-31", "2024-01-01", "2024-01-02", "2024-02-01"]), pick([0, 1, 2, 3, None]), pick(["x", "y", None]),
                 pick([*range(10), None]), pick([1.25, 7.5, None])) for i in range(self.ids - n, self.ids)]
        self.both("INSERT INTO t VALUES " + str(rows)[1:-1].replace("None", "NULL"))

    def check(self, query, theirs=None, **options):
        def plain(rows):
            return sorted([str(v)[:10] if v is None or isinstance(v, str | datetime.date) else f"{float(v):.9g}" for v in r] for r in rows)
        assert plain(self.sql(query, **options)) == plain(self.oracle.execute(theirs or query).fetchall()), query
        return self.sql("EXPLAIN " + query, **options)[-1][-2]

    def query(self):
        pick, some = self.rng.choice, lambda of, least: self.rng.sample(of, self.rng.randint(least, 2))
        join = pick(["", "", "JOIN u ON uk = k", "LEFT JOIN u ON k = uk", "JOIN u ON uk < k"])
        groups = some(["day", "k", "s", "k + 1", "date_trunc('year', day)", *["name", "uk"] * bool(join)], 0)
        calls = some(["sum(v)", "count(*)"] * 3 + ["avg(v)", "max(p)", "min(v)", "count(DISTINCT k)", "count(DISTINCT s)", "sum(k)"], 1)
        where = pick(["", "", "", "v > 5", "v >= 5", "v BETWEEN 7 AND 8", "k = 1", "k = 9", "s IS NULL", "day >= '2024-01-02'", "1 = 0"])
        by = pick(["GROUP BY {}"] * 3 + ["GROUP BY ROLLUP({})", "GROUP BY {} HAVING count(*) > 9"]).format(", ".join(groups))
        return f"SELECT {', '.join(groups + calls)} FROM t {join} {where and 'WHERE ' + where} {by * bool(groups)}"


@pytest.fixture(scope="module")
def shop(engine):
    return Shop(engine, "shop")


@pytest.mark.parametrize(("query", "words"), [
    ("SELECT month(day), avg(v), round(avg(p), 1) > 0, count(DISTINCT k) FROM t WHERE k > 0 GROUP BY 1 ORDER BY 1", "View: daily"),
    ("SELECT k, day, count(DISTINCT s) FROM t GROUP BY 1, 2", "View: daily"),
    ("SELECT k, count(DISTINCT s) FROM t GROUP BY 1", "not from daily: it lacks a column"),
    ("SELECT date_trunc('year', day), sum(v), avg(v) FROM t LEFT JOIN u ON k = uk WHERE day >= '2024-01-02' "
     "GROUP BY ROLLUP(date_trunc('year', day))", "not from daily: it joins"),
    ("SELECT s, sum(v) FROM t WHERE day >= '2024-01-01' GROUP BY 1", "View: yearly"),
    ("SELECT s, sum(v) FROM t WHERE day > '2023-12-31' AND day < DATE '2024-01-01' + INTERVAL 1 YEAR GROUP BY 1", "View: yearly"),
    ("SELECT s, sum(v) FROM t WHERE day BETWEEN '2023-01-01' AND '2023-12-31' GROUP BY 1", "View: yearly"),
    ("SELECT s, sum(v) FROM t WHERE day >= '2024-02-01' GROUP BY 1", "not from yearly: it lacks a column"),
    ("SELECT s, sum(v) FROM t WHERE day <= '2024-01-01' GROUP BY 1", "not from yearly: it lacks a column"),
    ("SELECT sum(k) FROM t", "not from daily: an aggregate cannot"),
    ("SELECT k FROM t", "not from daily: the query needs unaggregated rows"),
    ("SELECT uk, min(v) FROM u, t x WHERE uk = x.k GROUP BY 1", "View: joined"),
    ("SELECT uk, k, min(v) FROM t JOIN u ON uk = k GROUP BY ROLLUP(uk, k)", "not from joined: it lacks a column"),
    ("SELECT name, day, sum(v) FROM t JOIN u ON k = uk GROUP BY 1, 2", "View: daily"),
    ("SELECT name, sum(v) FROM t LEFT JOIN u ON k = uk GROUP BY 1", "View: lefts"),
    ("SELECT k, rank() OVER (ORDER BY sum(v)), (SELECT count(*) FROM u) FROM t GROUP BY 1", "View: daily"),
    ("WITH w AS (SELECT id FROM t WHERE v BETWEEN 6 AND 8) SELECT * FROM w, total", "View: large"),
    ("SELECT id FROM t WHERE v >= 5", "not from large: it has a condition"),
    ("SELECT count(*) FROM t WHERE k = 9", "View: daily"),
    ("SELECT /*+ SET_VAR(materialized_view_rewrite_mode = 'DISABLE') */ count(*) FROM t", None),
    ("SELECT /*+ SET_VAR(enable_materialized_view_rewrite = false) */ count(*) FROM t", None)])
def test_explain_says_which_and_why_not(shop, query, words):
    shop.oracle.execute(f"CREATE OR REPLACE VIEW total {VIEWS['total']}")
    told = shop.check(query)
    assert words in told if words else "total" not in told
    assert shop.sql("EXPLAIN ANALYZE " + query)[-1][-2].count("View:") == told.count("View:")  # no worker refused it


def test_never_staler_than_allowed(engine):
    shop, query = Shop(engine, "stale"), "SELECT count(*), max(p) FROM t"
    shop.check(query)
    shop.append(3)
    assert "daily and 3 newer rows" in shop.check(query) and shop.sql("SELECT c FROM total") == ((203,),)
    for name, value, rows in (("mv_rewrite_staleness_second", 3600, 200), ("mv_rewrite_staleness_second", 0, 203),
                              ("query_rewrite_consistency", "loose", 200)):
        shop.sql(f"ALTER MATERIALIZED VIEW daily SET ('{name}' = '{value}')")
        assert shop.sql(query)[0][0] == rows
    shop.sql("CREATE USER ann")
    shop.sql("GRANT SELECT ON t TO ann")
    assert "daily" not in shop.check(query, user="ann")
    shop.sql("ALTER MATERIALIZED VIEW daily SET ('query_rewrite_consistency' = 'disable')")
    assert "switched off" in shop.check(query)
    shop.both("INSERT INTO u VALUES (3, 'c')")
    assert "joined: it is stale" in shop.check("SELECT name, min(v) FROM t JOIN u ON k = uk GROUP BY 1")


def test_a_view_does_not_round(shop):
    for text in ("CREATE TABLE n AS SELECT '' k, 1 v, CAST('100000000000000000000' AS LARGEINT) l, [1, 2] a",
                 "CREATE MATERIALIZED VIEW items AS SELECT u.* FROM n, unnest(a) u",
                 "CREATE MATERIALIZED VIEW m REFRESH MANUAL AS SELECT sum(v) v, sum(l) l FROM n", "ALTER TABLE n MODIFY COLUMN v DOUBLE",
                 "INSERT INTO n (v) VALUES (0.25)"):
        shop.sql(text)
    with pytest.raises(Exception, match="inactive: column 'v' is bigint"):
        shop.sql("REFRESH MATERIALIZED VIEW m")
    assert shop.sql("SELECT sum(v) FROM n") == ((1.25,),) and int(shop.sql("SELECT l FROM m")[0][0]) == 10**20
    assert len(shop.sql("SELECT * FROM items [_SYNC_MV_]")) == 2


@pytest.mark.long("variants")
def test_a_view_created_during_an_alter_does_not_round(shop):
    def create(name, delay):
        time.sleep(max(delay, 0))
        try:
            shop.sql(f"CREATE MATERIALIZED VIEW {name}_sum REFRESH DEFERRED MANUAL AS SELECT sum(v) v FROM {name}")
        except pymysql.MySQLError as error:
            assert error.args[0] == 1213, error
            return False
        return True

    with ThreadPoolExecutor(1) as pool:
        for i in range(30):
            name, delay = f"raced{i}", shop.rng.uniform(-0.004, 0.004)
            shop.sql(f"CREATE TABLE {name} (k INT, v INT)")
            created = pool.submit(create, name, delay)
            time.sleep(max(-delay, 0))
            shop.sql(f"ALTER TABLE {name} MODIFY COLUMN v DOUBLE")
            if not created.result():
                continue
            shop.sql(f"INSERT INTO {name} VALUES (1, 0.25)")
            try:
                shop.sql(f"REFRESH MATERIALIZED VIEW {name}_sum")
                assert shop.sql(f"SELECT v FROM {name}_sum") == ((0.25,),)
            except pymysql.MySQLError as error:
                assert error.args[0] == 1356, error


@pytest.mark.long("variants", cases=r"\d+-(?!both)")
@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("number", range(ROUNDS))
def test_a_generated_mix(engine, kind, number):
    shop, told = Shop(engine, f"mix_{kind}{number or ''}", kind), []
    rng = shop.rng
    for step in range(STEPS):
        luck, name = rng.random(), rng.choice(list(VIEWS))
        if luck < 0.06:
            shop.append(rng.choice([1, 2, 40]))
        elif luck < 0.08:
            shop.both(rng.choice(["DELETE FROM t WHERE day = '2024-02-01'", f"DELETE FROM t WHERE id % 9 = {step % 9}",
                                  "UPDATE t SET v = 9 - v WHERE k = 1 AND day < '2024-01-01'",
                                  f"UPDATE u SET name = 'n{step}' WHERE uk = 2"]))
        elif luck < 0.082:
            shop.both(f"ALTER TABLE t RENAME COLUMN v TO w{step}")
            shop.both(f"ALTER TABLE t RENAME COLUMN w{step} TO v")
        elif luck < 0.083:
            engine.kill(victim := rng.choice(["fe", "be0"]))
            engine.back(victim)
            engine.wait_alive()
        elif luck < 0.2:
            shop.sql(f"REFRESH MATERIALIZED VIEW {name}")
            shop.check(f"SELECT * FROM {name}", VIEWS[name].split("AS ", 1)[1])
        else:
            told.append(shop.check(shop.query(), init_command=f"SET roost_plan_seed = {rng.choice([0, 0, step])}, "
                                   f"enable_query_cache = {step % 2}, roost_query_cache_rows = 1"))
    used, tails = (sum(words in one for one in told) for words in ("View:", "newer rows"))
    print(f"{len(told)} queries, {used} from views, {tails} with newer rows")
    assert used
    engine.sql(f"DROP DATABASE {shop.db} FORCE")
