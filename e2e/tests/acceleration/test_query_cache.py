"""The query cache: what shares entries, what a change costs, and a generated mix in which it must answer as DuckDB does."""

import collections
import json
import os
import re
import signal
from concurrent.futures import ThreadPoolExecutor

import duckdb
import pymysql
import pytest

from faults_fixture import KINDS, Faulty, call, rng, rounds

ON = "SET enable_query_cache = true, roost_enable_result_cache = false, roost_query_cache_rows = 1"
COLUMNS = "k BIGINT NOT NULL, d DATE {null}, ts DATETIME, g VARCHAR(9), dim INT, v INT, m DECIMAL(10, 2)"
MONTHS = "PARTITION BY date_trunc('month', d)"
RANGES = ("PARTITION BY RANGE(d) (PARTITION a VALUES LESS THAN ('2024-02-01'), PARTITION b VALUES LESS THAN ('2024-03-16'), "
          "PARTITION c VALUES LESS THAN ('2024-05-01'), PARTITION z VALUES LESS THAN MAXVALUE)")
TABLES = {"months": f"{MONTHS} {KINDS['local']}", "ranges": f"{RANGES} {KINDS['local']}", "plain": KINDS["local"],
          "times": f"PARTITION BY date_trunc('month', ts) {KINDS['bucket']}", "keyed": f"PRIMARY KEY(k, d) {MONTHS} {KINDS['local']}",
          "keyed_lake": f"PRIMARY KEY(k, d) {MONTHS} DISTRIBUTED BY HASH(k) {KINDS['bucket']}"}
DAYS = [f"2024-{day}" for day in ("01-01", "01-31", "02-01", "02-15", "02-29", "03-01", "03-15", "03-16", "03-31", "04-30", "05-01")]


def values(keys, chance, nulls=False):
    def row(k):
        day = DAYS[k % len(DAYS)]
        time = chance.choice(("00:00:00", "12:00:00", "23:59:59.5"))
        d, v = ("NULL" if nulls and chance.random() < 0.1 else x for x in (f"'{day}'", chance.randrange(9)))
        return f"({k}, {d}, '{day} {time}', '{'abc'[k % 3]}', {k % 5}, {v}, {chance.randrange(999)}.25)"
    return "VALUES " + ", ".join(map(row, keys))


@pytest.fixture(scope="module")
def e():
    with Faulty(be=2, cn=2) as engine:
        engine.sql("CREATE DATABASE c")
        for name in ("months", "keyed", "keyed_lake"):
            engine.sql(f"CREATE TABLE c.{name} ({COLUMNS.format(null='NOT NULL')}) {TABLES[name]}")
            engine.sql(f"INSERT INTO c.{name} {values(range(220), rng(name))}")
        engine.sql("CREATE TABLE c.dim DISTRIBUTED BY HASH(id) BUCKETS 1 AS SELECT range AS id, range % 2 AS odd FROM range(4)")
        yield engine


def stat(e):
    return json.loads(call(e.http_port, "GET", "/api/query_cache/stat")[2])


def pieces(e, sql, setting=ON):
    """How many were kept, of how many; its rows are those without the cache."""
    before = stat(e)
    assert sorted(e.sql(sql, database="c", init_command=setting), key=repr) == sorted(e.sql(sql, database="c"), key=repr)
    after = stat(e)
    return after["hit_count"] - before["hit_count"], after["lookup_count"] - before["lookup_count"]


def told(e, sql, setting=ON):
    return e.sql(f"EXPLAIN {sql}", database="c", init_command=setting)[-1][-2]


def test_equal_in_meaning_is_equal(e):
    assert pieces(e, "SELECT g, dim, sum(v), max(m) FROM months WHERE v > 1 AND k < 200 GROUP BY g, dim") == (0, 10)
    for sql in ("SELECT max(x.m) AS top, sum(v) s, dim, g FROM months x WHERE k < 200 AND v > 1 GROUP BY 3, 4 HAVING s > 50",
                "SELECT count(*) FROM (SELECT sum(v) + max(m) AS n FROM months WHERE v > 1 AND k < 200 GROUP BY dim, g) t WHERE n > 0",
                "WITH t AS (SELECT sum(v) s, max(m) FROM months WHERE v > 1 AND k < 200 GROUP BY ROLLUP(g, dim)) SELECT s FROM t",
                "SELECT g, count(DISTINCT dim), max(m), rank() OVER (ORDER BY sum(v)) FROM months WHERE v > 1 AND k < 200 GROUP BY g"):
        assert "query cache: 10 of 10 scan ranges" in told(e, sql)
        assert pieces(e, sql) == (10, 10)
    assert pieces(e, "SELECT g, dim, sum(v), max(m) FROM months WHERE v > 2 AND k < 200 GROUP BY g, dim") == (0, 10)


def test_a_view_shares_the_entries_of_its_table(e):
    e.sql("CREATE VIEW c.staged AS WITH s AS (SELECT * FROM c.months) SELECT g AS kind, v, m, k FROM s WHERE v > 3")
    assert pieces(e, "SELECT g, min(m) FROM months WHERE v > 3 AND k < 190 GROUP BY g") == (0, 10)
    assert pieces(e, "SELECT kind, min(m) FROM staged WHERE k < 190 GROUP BY kind") == (10, 10)


def test_ranges_share_the_partitions_that_they_cover(e):
    for condition, want in (("d BETWEEN '2024-01-01' AND '2024-02-29'", (0, 4)), ("d >= '2024-02-01' AND d < '2024-04-01'", (2, 4)),
                            ("d BETWEEN '2024-02-15' AND '2024-03-31'", (2, 4)), ("d >= '2024-02-15'", (4, 8)),
                            ("date_trunc('month', d) IN ('2024-01-01', '2024-05-01')", (4, 4)),
                            ("date_trunc('quarter', d) = '2024-01-01'", (6, 6))):
        assert pieces(e, f"SELECT avg(m) FROM months WHERE {condition}") == want, condition


def partial_tasks(e, sql, **options):
    return int(e.sql(f"EXPLAIN {sql}", **{"database": "c", "init_command": ON} | options)[0][3])


PARTITIONS = {  # of the values NULL and 0 to 11, and whether their bounds tell the rows apart
    "ranges": ("RANGE(p) (PARTITION a VALUES LESS THAN ('3'), PARTITION b VALUES LESS THAN ('6'), PARTITION c VALUES LESS THAN ('10'), "
               "PARTITION z VALUES LESS THAN MAXVALUE)", True),
    "adjacent": ("LIST(p) (PARTITION z VALUES IN ('10', '11'), PARTITION a VALUES IN ('0', '1', '2'), "
                 "PARTITION b VALUES IN ('3', '4', '5'), PARTITION c VALUES IN ('6', '7', '8', '9'))", True),
    "interleaved": ("LIST(p) (PARTITION z VALUES IN ('10', '2'), PARTITION a VALUES IN ('0', '1', '11'), "
                    "PARTITION b VALUES IN ('3', '4', '5'), PARTITION c VALUES IN ('6', '7', '8', '9'))", False),
}


@pytest.mark.parametrize("name", PARTITIONS)
def test_one_task_computes_the_entries_of_many_partitions(e, name):
    partitions, is_ordered = PARTITIONS[name]
    e.sql(f"CREATE TABLE c.{name}_of (p INT, v INT) PARTITION BY {partitions} DISTRIBUTED BY HASH(v) BUCKETS 1")
    null = "if(range % 7 = 0, NULL, range % 12)" if name == "ranges" else "range % 12"
    e.sql(f"INSERT INTO c.{name}_of SELECT {null}, range FROM range(240)")
    reports = [f"SELECT v % 3, count(*), sum(v), count(p) FROM {name}_of {{}} GROUP BY 1",
               f"SELECT count(*), avg(v), max(p) FROM {name}_of {{}}"]
    for report in reports:
        assert partial_tasks(e, report.format("")) == (1 if is_ordered else 4)
        assert [pieces(e, report.format("")) for _ in range(2)] == [(0, 4), (4, 4)]
        assert pieces(e, report.format("WHERE p >= 3 AND p < 10"))[0] == 2
    e.sql(f"ALTER TABLE c.{name}_of DROP PARTITION b FORCE")
    assert [pieces(e, report.format("")) for report in reports] == [(3, 3)] * 2


def test_a_restricted_user_sees_no_bounds_of_partitions(e):
    e.sql("CREATE TABLE c.clients (client INT NOT NULL, owner VARCHAR(9)) PARTITION BY (client) DISTRIBUTED BY HASH(owner) BUCKETS 1")
    e.sql("INSERT INTO c.clients VALUES (1, 'ann'), (4711, 'bob'), (9000, 'ann')")
    report = "SELECT sum(client) FROM clients"
    assert "4711" in str(e.sql(f"EXPLAIN {report}", database="c", init_command=ON))
    for sql in ("CREATE USER ann", "GRANT SELECT ON c.clients TO ann",
                "CREATE ROW ACCESS POLICY own AS (owner VARCHAR(9)) RETURNS BOOLEAN -> owner = 'ann'",
                "ALTER TABLE clients ADD ROW ACCESS POLICY own ON (owner)"):
        e.sql(sql, database="c")
    plan = str(e.sql(f"EXPLAIN {report}", database="c", init_command=ON, user="ann"))
    assert "query cache: 0 of 3" in plan and "4711" not in plan


def test_the_reader_of_a_view_sees_no_bounds_of_partitions(e):
    for sql in ("CREATE TABLE accounts (id INT NOT NULL, owner VARCHAR(9)) PARTITION BY (id) DISTRIBUTED BY HASH(owner) BUCKETS 1",
                "INSERT INTO accounts VALUES (1, 'eva'), (4711, 'bob'), (9000, 'eva')",
                "CREATE VIEW own_accounts AS SELECT * FROM accounts WHERE owner = 'eva'",
                "CREATE USER eva", "GRANT SELECT ON VIEW c.own_accounts TO eva"):
        e.sql(sql, database="c")

    def plan(**options):
        return str(e.sql("EXPLAIN SELECT sum(id) FROM own_accounts", database="c", init_command=ON, **options))
    assert "4711" in plan()
    assert "query cache: 0 of 3" in plan(user="eva") and "4711" not in plan(user="eva")
    e.sql("GRANT SELECT ON c.accounts TO eva")
    assert "4711" in plan(user="eva")


def test_small_files_stay_with_their_partition(e):
    e.sql(f"CREATE TABLE c.uneven (d DATE NOT NULL, v INT) {MONTHS} DISTRIBUTED BY HASH(v) BUCKETS 1")
    for rows in (1200, 12):
        e.sql(f"INSERT INTO c.uneven SELECT date_add('2024-01-01', INTERVAL range % 12 MONTH), range FROM range({rows})")
    setting = f"{ON}, roost_query_cache_rows = 50"
    assert pieces(e, "SELECT sum(v) FROM uneven WHERE d >= '2024-01-01'", setting) == (0, 24)
    assert pieces(e, "SELECT sum(v) FROM uneven WHERE d >= '2024-07-01'", setting) == (12, 12)


@pytest.mark.parametrize("table", ["keyed", "keyed_lake"])
def test_a_change_costs_what_it_touches(e, table):
    sql = f"SELECT odd, count(*), sum(v) FROM {table} JOIN dim ON dim = id GROUP BY 1"
    assert pieces(e, sql)[0] == 0
    for change in (f"INSERT INTO {table} {values([1000], rng(table))}", f"DELETE FROM {table} WHERE k = 2"):
        e.sql(change, database="c")
        hits, of = pieces(e, sql)
        assert 0 < hits < of, (change, told(e, sql))
    e.sql("UPDATE c.dim SET odd = odd + 1")
    assert pieces(e, sql)[0] == 0


@pytest.mark.long("limits", cases="(?!PRIMARY)")
@pytest.mark.parametrize("form", [f"{keys} DISTRIBUTED BY HASH(k) BUCKETS 1 {place}"
                                  for keys in ("", "PRIMARY KEY(k)") for place in ("", KINDS["bucket"])])
def test_entries_survive_compaction(e, form):
    def compactions():
        return len(re.findall(r"table=c.merged .* compacted$", e.processes["fe"].log.read_text(), re.MULTILINE))

    before, queries = compactions(), ("SELECT sum(k) FROM merged", "SELECT count(*) FROM months JOIN merged USING (k)")
    e.sql(f"CREATE TABLE c.merged (k BIGINT NOT NULL) {form}")
    with e.connect(database="c") as connection, connection.cursor() as cursor:
        cursor.execute("BEGIN")
        for i in range(10):
            if i == 5:
                cursor.execute("INSERT OVERWRITE merged VALUES (99)")  # compaction leaves the files so far alone
            e.sql(f"INSERT INTO c.merged VALUES ({i}), ({i + 1})")
            for sql in queries:
                pieces(e, sql)
        assert compactions() == before
    e.wait("the table is compacted", lambda: compactions() > before)
    for sql in queries:
        hits, of = pieces(e, sql)
        assert hits == of > 0, told(e, sql)
    e.sql("DELETE FROM c.merged WHERE k = 3")
    assert [pieces(e, sql)[0] for sql in queries] == [0, 0]
    e.sql("DROP TABLE c.merged FORCE")


@pytest.mark.long("limits")
def test_on_request_a_first_run_has_one_task_and_later_ranges_share(e):
    """With two partition columns, each entry needs a task of its own."""
    e.sql("CREATE TABLE c.days (p INT NOT NULL, v TINYINT NOT NULL) PARTITION BY (p, v) DISTRIBUTED BY HASH(p) BUCKETS 1")
    e.sql("INSERT INTO c.days SELECT range >> 22, 1 FROM range(7 << 22)")
    asked = "SET enable_query_cache = true, roost_enable_result_cache = false"

    def run(first):
        sql = f"SELECT sum(v) FROM c.days WHERE p >= {first}"
        tasks = [int(stage[3]) for stage in e.sql(f"EXPLAIN {sql}", init_command=asked)]
        assert e.scalar(sql, init_command=asked) == 7 - first << 22
        return tasks
    assert [run(first) for first in (0, 0)] == [[1, 1], [1]]
    narrower = "SELECT sum(v) FROM c.days WHERE p >= 1"
    assert "in the background" in told(e, narrower, asked) and run(1) == [1]
    e.wait("entries by partition", lambda: "6 of 6 scan ranges" in told(e, narrower, asked))
    assert "5 of 5 scan ranges" in told(e, "SELECT sum(v) FROM c.days WHERE p >= 2", asked) and run(2) == [1]
    assert run(2) == [1]  # from the plan cache
    e.sql("INSERT INTO c.days VALUES (2, 1)")
    assert e.scalar("SELECT sum(v) FROM c.days WHERE p >= 2", init_command=asked) == (5 << 22) + 1


def test_by_default_only_a_costly_query_that_recurs_is_cached(e):
    e.sql("CREATE TABLE c.many DISTRIBUTED BY HASH(k) BUCKETS 1 AS SELECT range AS k FROM range(21000000)")
    costly = "SELECT max(sin(k) + ln(k + 1)) > 16 FROM c.many"
    for use in ("has not run often enough", "query cache: 0 of 1", "query cache: 1 of 1"):
        assert use in told(e, costly, None) and e.scalar(costly) == 1
    before = stat(e)
    with ThreadPoolExecutor(12) as pool:  # most wait in the queue, with the plan of a first run
        assert set(pool.map(e.scalar, [costly.replace("max", "min")] * 12)) == {0}
    assert stat(e)["hit_count"] > before["hit_count"]
    cheap = "SELECT count(*) FROM c.many WHERE k < {}"
    assert any(e.scalar(cheap.format(n), database="c") == n and "as fast without the cache" in told(e, cheap.format(n), None)
               for n in range(1, 200))
    assert "query cache: 0 of 1" in told(e, cheap.format(200), "SET enable_query_cache = true")
    e.sql("DROP TABLE c.many FORCE")


@pytest.mark.long("variants", cases="2")
@pytest.mark.parametrize("buckets", [1, 2])  # a parameterized plan of one task, and a cached distributed plan
def test_a_costly_report_is_cached_among_cheap_ones_of_the_same_statement(e, buckets):
    table = f"c.uneven{buckets}"
    e.sql(f"CREATE TABLE {table} DISTRIBUTED BY HASH(k) BUCKETS {buckets} PROPERTIES ('replication_num' = '1') "
          "AS SELECT range AS k FROM range(21000000)")
    report = f"SELECT max(sin(k) + ln(k + 1)) > 16 FROM {table} WHERE k < "
    before = stat(e)["hit_count"]
    for turn in range(5):
        for n in range(10):
            assert e.scalar(f"{report}{10 * turn + n + 1}") == 0
        assert e.scalar(f"{report}20999999") == 1
    assert stat(e)["hit_count"] > before
    e.sql(f"DROP TABLE {table} FORCE")


@pytest.mark.long("variants")
def test_the_first_burst_of_a_report_shares_its_entries(e):
    e.sql("CREATE TABLE c.burst (p INT NOT NULL, k BIGINT) PARTITION BY (p) DISTRIBUTED BY HASH(k) BUCKETS 1")
    e.sql("INSERT INTO c.burst SELECT range % 8, range FROM range(6000000)")
    report = "SELECT count(*), max(sin(k) + ln(k + 1) + tan(k)) > 0 FROM c.burst WHERE p >= {}"
    with ThreadPoolExecutor(6) as pool:
        assert set(pool.map(e.sql, [report.format(0)] * 6)) == {((6000000, 1),)}
    assert "query cache: 7 of 7" in told(e, report.format(1), None)
    assert e.sql(report.format(1)) == ((5250000, 1),)
    e.sql("DROP TABLE c.burst FORCE")


def test_equal_misses_compute_once(e):
    before = stat(e)
    with ThreadPoolExecutor(8) as pool:
        assert len(set(pool.map(lambda _: e.sql("SELECT sum(k * v) FROM c.months", init_command=ON), range(8)))) == 1
    assert stat(e)["hit_count"] - before["hit_count"] == 7 * 10


def test_what_is_not_cached_says_why(e):
    for sql, why in (("SELECT sum(v) FROM months WHERE rand() < 2", "non-deterministic function"), ("SELECT k FROM months", "no aggregate"),
                     ("SELECT stddev(v) FROM months", "two-phase"), ("SELECT (SELECT max(id) FROM dim), sum(v) FROM months", "one FROM")):
        assert re.search(f"not cached: .*{why}", told(e, sql)), sql
    large, tight = "SELECT k + 1, sum(v) FROM months GROUP BY 1", f"{ON}, query_cache_entry_max_rows = 3"
    assert [pieces(e, large, tight) for _ in range(2)] == [(0, 10), (0, 0)]
    assert "query_cache_entry_max_rows" in told(e, large, tight)
    e.sql("CREATE USER stranger")
    assert pieces(e, "SELECT min(v) FROM months") == (0, 10)
    with pytest.raises(pymysql.MySQLError, match="Access denied"):
        e.sql("SELECT min(v) FROM c.months", user="stranger", init_command=ON)


def test_a_restart_begins_warm_and_damage_is_a_miss(e):
    sql, path = "SELECT sum(v + 1) FROM months", "/api/query_cache/invalidate_all"
    assert call(e.http_port, "PUT", path)[0] == 401
    assert call(e.http_port, "PUT", path, headers={"Authorization": "Basic cm9vdDo="})[0] == 200
    assert stat(e)["usage"] == 0 and pieces(e, sql) == (0, 10)
    e.kill("fe")
    e.back("fe")
    e.wait_alive()
    assert pieces(e, sql) == (10, 10)
    entry = next((e.folder / "meta/query_cache").iterdir())
    entry.write_bytes(entry.read_bytes()[:-1] + b"\xa5")
    assert 0 < pieces(e, sql)[0] < 10
    assert pieces(e, sql, f"{ON}, roost_query_cache_verify = 1") == (0, 10)
    assert stat(e)["compared_count"] > 0 == stat(e)["differed_count"]


def test_a_materialized_view_that_cannot_be_merged_reads_what_is_new(e):
    e.sql(f"CREATE TABLE c.large {KINDS['local']} AS SELECT range AS k FROM range(600000)")
    e.sql("CREATE MATERIALIZED VIEW c.sums REFRESH MANUAL AS SELECT k % 2 AS odd, count(*) AS n FROM c.large GROUP BY 1 HAVING n > 0")
    e.sql("REFRESH MATERIALIZED VIEW c.sums WITH SYNC MODE")
    e.sql("INSERT INTO c.large VALUES (1)")
    before = stat(e)
    e.sql("REFRESH MATERIALIZED VIEW c.sums WITH SYNC MODE")
    assert e.sql("SELECT n FROM c.sums ORDER BY odd") == ((300000,), (300001,))
    assert stat(e)["hit_count"] == before["hit_count"] + 2


class Mix:
    """The same tables in the engine and in DuckDB."""

    def __init__(self, e):
        self.e, self.duck, self.chance = e, duckdb.connect(config={"threads": 1}), rng("mix")
        e.sql("CREATE DATABASE mix")
        self.connect()
        self.both("CREATE TABLE dim AS SELECT range AS id, range % 2 AS odd FROM range(4)")
        for name, rest in TABLES.items():
            columns = COLUMNS.format(null="NOT NULL" if "keyed" in name else "")
            self.cursor.execute(f"CREATE TABLE {name} ({columns}) {rest}")
            self.duck.execute(f"CREATE TABLE {name} ({columns})")
            self.append(name, 150)

    def connect(self):
        small = f"{ON}, roost_query_cache_rows = 20, roost_query_cache_verify = 20"
        self.cursor = self.e.connect(database="mix", init_command=small).cursor()

    def both(self, sql):
        self.cursor.execute(sql)
        self.duck.execute(sql)

    def append(self, table, n):
        keys = self.chance.sample(range(300), n)
        if "keyed" in table:
            self.duck.execute(f"DELETE FROM {table} WHERE k IN {tuple(keys)}")
        self.both(f"INSERT INTO {table} {values(keys, self.chance, nulls='keyed' not in table)}")

    def change(self, table):
        n, kind = self.chance.randrange(40), self.chance.random()
        if kind < 0.5:
            self.append(table, 4)
        elif kind < 0.85:
            self.both(self.chance.choice((f"DELETE FROM {table} WHERE k % 40 = {n}", f"UPDATE {table} SET v = 3 WHERE k = {n}",
                                          f"UPDATE dim SET odd = {n % 3} WHERE id = {n % 4}")))
        elif kind < 0.97:
            self.both(f"ALTER TABLE {table} DROP COLUMN m")
            self.both(f"ALTER TABLE {table} ADD COLUMN m DECIMAL(10, 2) DEFAULT '{n}'")
        else:
            assert stat(self.e)["differed_count"] == 0
            name = self.chance.choice(("fe", "cn0", "be1"))
            self.e.kill(name, signal.SIGKILL)
            self.e.back(name)
            self.e.wait_alive()
            self.connect()

    def condition(self, column):
        pick = self.chance.choice
        a, b = sorted(f"'{pick(DAYS)}{pick(('', ' 23:59:59')) if column == 'ts' else ''}'" for _ in range(2))
        what = pick((column, column, f"date_trunc('{pick(('day', 'week', 'month', 'quarter'))}', {column})"))
        op = pick(("<", "<=", "=", ">", ">=", "<>"))
        return pick((f"{what} {op} {a}", f"{b} {op} {what}", f"{what} BETWEEN {a} AND {b}", f"{what} {pick(('', 'NOT'))} IN ({a}, {b})",
                     f"{what} NOT BETWEEN {a} AND {b}", f"{what} {op} CAST({a} AS DATE)", f"{what} >= {a} AND v > 4",
                     "k IN (7, 8)", "v > 99"))

    def query(self, table):
        pick = self.chance.choice
        where = self.condition("ts" if table == "times" else "d")
        sql = pick((f"SELECT count(*), sum(v), min(m) FROM {table} WHERE {where}",
                    f"SELECT g, count(v), count(DISTINCT dim), sum(m) FROM {table} WHERE {where} GROUP BY {pick(('g', 'ROLLUP(g)'))}",
                    f"SELECT odd, max(ts), round(avg(v) * count(v)) FROM {table} {pick(('', 'LEFT'))} JOIN dim ON dim = id "
                    f"WHERE {where} GROUP BY 1"))
        self.both(sql)
        assert collections.Counter(self.cursor.fetchall()) == collections.Counter(self.duck.fetchall()), sql


@pytest.mark.timeout(4 * 3600)
def test_a_generated_mix(e):
    mix = Mix(e)
    for _ in range(int(os.environ.get("ROOST_CACHE_STEPS", rounds(150, 50000)))):
        (mix.change if mix.chance.random() < 0.06 else mix.query)(mix.chance.choice(list(TABLES)))
    print(stat(e))
    assert stat(e)["differed_count"] == 0
    assert "event=whole" not in e.processes["fe"].log.read_text(), "a statement of the cache's was refused"
