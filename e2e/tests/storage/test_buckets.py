"""Buckets of shared-data tables on several CNs, against a model: mixed and split objects, colocation, conversion and lost nodes."""

import collections
import json
import re

import pytest

from faults_fixture import Faulty, call, rng, rounds
from releases import Switchable, release

CNS, LARGE = 3, 40000
SHARED = "PROPERTIES ('storage_volume' = 'builtin_storage_volume')"
ALL_NODES = "SET query_goal = 'fast', roost_query_cache_rows = 100"


class Cluster(Faulty):
    everywhere_rows = 100

    def ask(self, sql, *settings):
        with self.connect(database="d") as connection, connection.cursor() as cursor:
            for statement in (ALL_NODES, *settings, sql):
                cursor.execute(statement)
            return list(cursor.fetchall())

    def metric(self, node, name):
        text = call(int(self.conf(node)["be_http_port"]), "GET", "/metrics")[2]
        return next(int(float(line.split()[-1])) for line in text.splitlines() if line.startswith(f"{name} "))

    def exchanged(self, groups):
        """The most rows that leave a stage, when the groups of that query are counted."""
        stages = self.ask(f"EXPLAIN ANALYZE SELECT count(*) FROM ({groups} HAVING sum(v) > 5) x", "SET enable_query_cache = false")
        return max(int(stage[7]) for stage in stages if str(stage[0]).isdigit())

    def compaction_backlog(self):
        return "\nroost_fe_compaction_backlog_files 0\n" not in call(self.http_port, "GET", "/metrics")[2]

    def compactions(self, table):
        return self.processes["fe"].log.read_text().count(f"table=d.{table} pieces=")


@pytest.fixture(scope="module")
def engine():
    with Cluster(be=1, cn=CNS) as e:
        e.sql("CREATE DATABASE d")
        yield e


class Model:
    """A table of (k, p, v) and its rows."""

    def __init__(self, engine, name, kind, buckets, partitioned):
        self.engine, self.name, self.kind, self.chance = engine, name, kind, rng(name)
        self.rows = collections.defaultdict(list)
        engine.ask(f"CREATE TABLE {name} (k VARCHAR(12) NOT NULL, p INT NOT NULL, v BIGINT {'SUM' * (kind == 'AGGREGATE')}) "
                   f"{kind} KEY (k, p) {'PARTITION BY (p)' * partitioned} DISTRIBUTED BY HASH (k) "
                   f"{f'BUCKETS {buckets}' if buckets else ''} {SHARED}")

    def put(self, number, p, v):
        values = self.rows[f"k{number}", p]
        values[:] = {"PRIMARY": [v], "AGGREGATE": [sum(values) + v], "DUPLICATE": [*values, v]}[self.kind]

    def insert(self, count, p):
        first, v = self.chance.randrange(LARGE), self.chance.randrange(1000)
        self.engine.ask(f"INSERT INTO {self.name} SELECT concat('k', generate_series), {p}, {v} "
                        f"FROM TABLE(generate_series({first}, {first + count - 1}))")
        for number in range(first, first + count):
            self.put(number, p, v)

    def load(self):
        rows = {(self.chance.randrange(LARGE), self.chance.randrange(2)): self.chance.randrange(1000) for _ in range(300)}
        answer = self.engine.stream_load("d", self.name, "".join(f"k{k}\t{p}\t{v}\n" for (k, p), v in rows.items()))
        assert answer["Status"] == "Success", answer
        for (number, p), v in rows.items():
            self.put(number, p, v)

    def delete(self):
        digits = f"{self.chance.randrange(100):02}"
        self.engine.ask(f"DELETE FROM {self.name} WHERE k LIKE '%{digits}'")
        for key in [key for key in self.rows if key[0].endswith(digits)]:
            del self.rows[key]

    def check(self, *settings):
        totals = collections.defaultdict(lambda: (0, 0))
        for (_, p), values in self.rows.items():
            totals[p] = (totals[p][0] + len(values), totals[p][1] + sum(values))
        assert self.engine.ask(f"SELECT p, count(*), sum(v) FROM {self.name} GROUP BY p ORDER BY p", *settings) == [
            (p, *totals[p]) for p in sorted(totals)]
        assert self.engine.ask(f"SELECT count(*) FROM (SELECT k FROM {self.name} GROUP BY k) x", *settings) == [
            (len({k for k, _ in self.rows}),)]
        k = self.chance.choice(sorted(self.rows))[0]
        assert self.engine.ask(f"SELECT p, v FROM {self.name} WHERE k = '{k}' ORDER BY p, v", *settings) == [
            (p, v) for p in (0, 1) for v in sorted(self.rows.get((k, p), []))]


@pytest.mark.long("variants", cases="(?!PRIMARY-2)")
@pytest.mark.parametrize(("kind", "buckets", "partitioned"), [
    ("PRIMARY", 5, False), ("PRIMARY", 2, True), ("AGGREGATE", 4, True), ("DUPLICATE", 6, False)])
def test_small_and_large_writes_agree_with_the_model(engine, kind, buckets, partitioned):
    model = Model(engine, f"m_{kind}_{buckets}", kind, buckets, partitioned)
    steps = [model.load, model.load, model.load, model.delete, lambda: model.insert(500, 1), lambda: model.insert(LARGE, 0)]
    model.insert(LARGE, 0)
    for step in [*steps, *model.chance.choices(steps, k=rounds(2, 200))]:
        step()
        model.check(model.chance.choice(["SET enable_query_cache = false", "SET roost_split_bytes = 1000", "SET roost_plan_seed = 3",
                                         "SET enable_query_cache = true"]))
    model.check()


def test_one_partition_of_a_primary_key_table_is_read_by_all_nodes(engine):
    model = Model(engine, "month", "PRIMARY", None, True)
    model.insert(LARGE, 1)
    model.insert(LARGE, 1)
    model.load()
    engine.wait("no compaction reads the tables of other tests", lambda: not engine.compaction_backlog())
    before = [engine.metric(f"cn{i}", "starrocks_be_query_scan_rows") for i in range(CNS)]
    model.check("SET enable_query_cache = false")
    read = [engine.metric(f"cn{i}", "starrocks_be_query_scan_rows") - rows for i, rows in enumerate(before)]
    assert min(read) > sum(read) / 5, read


def test_joins_and_groups_on_the_distribution_column_need_no_shuffle(engine):
    left, right = Model(engine, "l", "DUPLICATE", 6, False), Model(engine, "r", "PRIMARY", 6, True)
    for model in (left, right):
        model.insert(LARGE, 0)
        model.load()
        engine.ask(f"ANALYZE TABLE {model.name}")
    sql = ("SELECT count(*), sum(n) FROM (SELECT coalesce(l.k, r.k), count(*) AS n FROM l FULL JOIN r ON l.k = r.k "
           "GROUP BY l.k, r.k) x")
    counts = [collections.Counter(k for (k, _), values in model.rows.items() for _ in values) for model in (left, right)]
    keys = counts[0].keys() | counts[1].keys()
    assert engine.ask(sql) == [(len(keys), sum(max(counts[0][k], 1) * max(counts[1][k], 1) for k in keys))]
    assert engine.exchanged("SELECT k FROM l JOIN (SELECT k FROM r) r USING (k) GROUP BY k") <= CNS


def test_a_subquery_that_is_correlated_by_the_distribution_column_needs_no_shuffle(engine):
    model = Model(engine, "correlated", "DUPLICATE", 6, False)
    for p in range(2):
        model.insert(LARGE, p)
    engine.ask("ANALYZE TABLE correlated")
    sql = ("SELECT count(*) FROM correlated a WHERE k LIKE 'k1%' AND p = 1 "
           "AND v >= (SELECT max(v) FROM correlated b WHERE b.k = a.k AND b.p <= a.p)")
    want = sum(v >= max([v, *model.rows.get((k, 0), [])]) for (k, p), values in model.rows.items() for v in values
               if p == 1 and k.startswith("k1"))
    assert engine.ask(sql) == [(want,)]
    assert [stage[1] for stage in engine.ask(f"EXPLAIN {sql}")][1:] == ["final"]


@pytest.mark.long("variants")
def test_buckets_are_compacted_after_an_update(engine):
    model = Model(engine, "updated", "PRIMARY", 2, False)
    model.insert(LARGE, 0)
    engine.ask("UPDATE updated SET v = v")
    for _ in range(9):
        model.insert(LARGE, 0)
    engine.wait("a compaction of each bucket", lambda: engine.compactions("updated") >= 2)
    model.check()


def test_a_node_without_a_cache_copies_columns_from_its_peer():
    with Cluster(be=1, cn=1) as e:
        e.sql("CREATE DATABASE d")
        e.ask(f"CREATE TABLE warm (k INT, v BIGINT) PRIMARY KEY (k) DISTRIBUTED BY HASH (k) BUCKETS 2 {SHARED}")
        e.ask(f"INSERT INTO warm SELECT x, x * x % 1000003 FROM TABLE(generate_series(1, {3 * LARGE})) g(x)")
        e.ask("ANALYZE TABLE warm")  # in the background it could fetch an object on the new CN
        sql, uncached = "SELECT sum(v + k) FROM warm", "SET enable_query_cache = false"
        want = [(sum(x * x % 1000003 + x for x in range(1, 3 * LARGE + 1)),)]
        assert e.ask(sql, uncached) == want
        e.start_worker("cn", "cn1")
        e.wait("the new CN", lambda: e.alive("cn") == 2)
        assert e.ask(sql, uncached) == want
        copied = sum(path.stat().st_size for path in (e.folder / "cn1/datacache").glob("*.column"))
        metrics = call(int(e.conf("cn1")["be_http_port"]), "GET", "/metrics")[2]
        assert float(re.search(r"^roost_foreign_rowset_bytes_total (\S+)", metrics, re.M)[1]) == copied > 0


def test_small_pieces_are_copied_in_batches():
    with Cluster(be=0, cn=1) as e:
        e.sql("CREATE DATABASE d")
        e.ask(f"CREATE TABLE t (p INT NOT NULL, v BIGINT) PARTITION BY (p) DISTRIBUTED BY HASH (v) BUCKETS 1 {SHARED}")
        e.ask(f"INSERT INTO t SELECT x % 12, x * x * x % 1000000007 FROM TABLE(generate_series(1, {9 * LARGE})) g(x)")
        e.ask("ANALYZE TABLE t")
        sql, uncached = "SELECT sum(v % 7) FROM t", "SET enable_query_cache = false"
        want = e.ask(sql, uncached)
        e.start_worker("cn", "cn1")
        e.wait("the new CN", lambda: e.alive("cn") == 2)
        assert e.ask(sql, uncached) == want
        copies = {path.name: path.read_bytes() for path in (e.folder / "cn1/datacache").glob("*.column")}
        assert len(copies) > 1 and copies == {name: (e.folder / "cn0/datacache" / name).read_bytes() for name in copies}
        metrics = call(int(e.conf("cn1")["be_http_port"]), "GET", "/metrics")[2]
        assert float(re.search(r"^roost_foreign_rowset_bytes_total (\S+)", metrics, re.M)[1]) == sum(map(len, copies.values()))

        def status(batch):
            token = {"Authorization": "Bearer " + (e.folder / "meta/token").read_text().split()[0]}
            return call(int(e.conf("cn0")["brpc_port"]), "POST", "/rpc/v1/segment", json.dumps({"v": 1, "batch": batch}), token)[0]
        batch = [{"piece": name, "bytes": len(content)} for name, content in copies.items()]
        assert status(batch) == 200
        for wrong in ([batch[0] | {"bytes": 1}], [batch[0] | {"piece": "gone.column"}], batch[:1] * 200, [None]):
            assert status(batch + wrong) == 404


def test_one_bucket_with_half_of_the_rows(engine):
    engine.ask(f"CREATE TABLE skewed (k INT, v INT) DISTRIBUTED BY HASH (k) BUCKETS 4 {SHARED}")
    engine.ask(f"INSERT INTO skewed SELECT if(generate_series % 2, NULL, generate_series), 1 FROM TABLE(generate_series(1, {LARGE}))")
    engine.ask("INSERT INTO skewed VALUES (NULL, 1), (2, 1)")
    assert engine.ask("SELECT k, sum(v) AS s FROM skewed GROUP BY k HAVING s > 1 ORDER BY k") == [(None, LARGE // 2 + 1), (2, 2)]


class Upgraded(Cluster, Switchable):
    """0.4.7 is the last release that writes objects without buckets."""

    def __init__(self, **options):
        self.build = release("4680f27a")
        super().__init__(**options)


@pytest.mark.long("variants")
def test_objects_of_the_previous_level_are_split_although_a_node_is_lost():
    with Upgraded(be=1, cn=5, fe_conf="roost_feature_level_hold = 14") as e:
        e.sql("CREATE DATABASE d")
        models = [Model(e, "keyed", "PRIMARY", 2, True), Model(e, "plain", "DUPLICATE", 4, False)]
        for model in models:
            model.insert(LARGE, 0)
            model.insert(LARGE, 1)
            model.delete()
            model.load()
            model.check()
            assert e.exchanged(f"SELECT k FROM {model.name} GROUP BY k") >= LARGE / 2
        before = {model.name: e.compactions(model.name) for model in models}
        e.fe_conf = e.fe_conf.replace("roost_feature_level_hold = 14", "")
        e.upgrade_stopped()
        e.kill("cn1")
        for model in models:
            model.check()
            e.wait("the conversion", lambda model=model: e.compactions(model.name) > before[model.name])
            model.load()
            model.check()
        assert e.exchanged("SELECT k FROM plain GROUP BY k") <= 4
        e.kill("fe")
        e.back("fe")
        e.wait("the CNs", lambda: e.alive("cn") == 4)
        for model in models:
            model.check()
