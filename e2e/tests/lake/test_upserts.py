"""Seeded histories of upserts into Iceberg agree with a model, through every cache, and between releases."""
import collections
import re
import signal

import pyarrow as pa
import pytest
from faults_fixture import rng, rounds
from lake_fixture import Lake
from lake_tables import EQUALITIES
from releases import release
from upsert_table import ACCOUNT, BOOK, CENTS, REGION, Upserts

from tools.tiers import PREVIOUS_LEVEL, PREVIOUS_RELEASE

DESK = 5
SETTINGS = ["roost_scan_summaries = 'force', enable_query_cache = false", "roost_scan_summaries = 'off', enable_query_cache = true"]


@pytest.fixture(name="lake", scope="module")
def running_lake():
    with Lake(be=1, cn=2) as lake:
        yield lake


class Mixed(Lake):
    """The processes named in `old` start from the previous release."""

    def __init__(self, old, **options):
        self.old = old
        super().__init__(fe_conf=f"roost_feature_level_hold = {PREVIOUS_LEVEL}", **options)

    def start(self, name, *argv):
        return super().start(name, release(PREVIOUS_RELEASE) / argv[0].name if name in self.old else argv[0], *argv[1:])


class History:
    def __init__(self, lake, name, settings=SETTINGS):
        self.table, self.chance, self.states, self.settings = Upserts(lake.put, name), rng(name), {}, settings
        self.cursor = lake.connect(autocommit=True).cursor()
        self.cursor.execute("SET roost_scan_aggregation_rows = 1")
        self.changes = [(ACCOUNT, ("account", "long")), (BOOK, ("ledger", "string")), (DESK, ("desk", "string")), (BOOK, None)]
        for partition in None, 0, 1, 2:
            self.table.append(self.rows(300, partition), partition)
        self.commit()

    def rows(self, n, partition):
        pick = self.chance.choice
        rows = [{ACCOUNT: pick([None, *range(60)]), BOOK: pick([None, "", "ä"]), DESK: pick([None, "x"]), CENTS: pick(range(10**9)),
                 REGION: pick(range(3)) if partition is None else partition} for _ in range(n)]
        return [{i: row[i] for i in self.table.fields} for row in rows]

    def upsert(self):
        batches = {partition: self.rows(6, partition) for partition in self.chance.sample([None, 0, 1, 2], 2)}
        for partition, rows in batches.items():
            key = self.chance.choice([[ACCOUNT], [ACCOUNT, BOOK], [DESK, ACCOUNT, REGION]])
            for some in rows[:3], rows[3:]:
                self.table.delete_keys(some, [i for i in key if i in self.table.fields], partition)
        for partition, rows in batches.items():
            places = self.table.append(rows, partition)
            if self.chance.random() < 0.5:  # a key that changed twice in this commit
                self.table.delete_places(places[:1] + self.table.append(rows[:2], partition)[:self.chance.randrange(2)])

    def places(self, n):
        t = self.table
        partition = t.partitions[self.chance.choice(list(t.live))[0]]
        return sorted(set(self.chance.choices([place for place in t.live if t.partitions[place[0]] == partition], k=n)))

    def delete(self):
        self.table.delete_places(self.places(self.chance.choice([1, 20])))

    def compact(self):
        self.table.compact([uri for uri, _ in self.places(9)])
        self.upsert()

    def evolve(self):
        self.table.fields = {i: field for i, field in (self.table.fields | dict(self.changes[:1])).items() if field}
        del self.changes[:1]

    def roll_back(self):
        live, self.table.manifests = self.chance.choice(list(self.states.values())[-4:])
        self.table.live = dict(live)

    def commit(self):
        snapshot = self.table.commit()
        self.states[snapshot] = dict(self.table.live), self.table.manifests

    def query(self, sql):
        self.cursor.execute(sql)
        return self.cursor.fetchall()

    def check(self, source, live):
        least = self.chance.randrange(3)
        for settings in self.settings:
            self.query(f"SET {settings}")
            want = collections.Counter()
            for row in live.values():
                want[row[REGION]] += row[CENTS] * (row[REGION] >= least)
            assert dict(self.query(f"SELECT region, sum(cents) FROM {source} WHERE region >= {least} GROUP BY 1")) == +want
            least = int(not least)
        assert self.query(f"SELECT count(*) FROM {source}") == ((len(live),),)
        assert collections.Counter(self.query(f"SELECT account, cents FROM {source}")) == collections.Counter(
            (row[ACCOUNT], row[CENTS]) for row in live.values())

    def run(self, decks):
        steps = ([self.upsert] * 5 + [self.delete, self.evolve] * 2 + [self.compact, self.roll_back]) * decks
        self.chance.shuffle(steps)
        for step in steps:
            step()
            self.commit()
            if self.chance.random() < 0.3:
                continue
            self.query(f"REFRESH EXTERNAL TABLE {self.table.name}")
            self.check(self.table.name, self.table.live)
            if self.chance.random() < 0.3:
                snapshot = self.chance.choice(list(self.states))
                self.check(f"{self.table.name} FOR VERSION AS OF {snapshot}", self.states[snapshot][0])


@pytest.mark.parametrize("seed", range(1, rounds(2, 60)))
def test_a_history_agrees_with_the_model(lake, seed):
    History(lake, f"history{seed}").run(rounds(2, 6))


def test_a_delete_alone_outdates_a_view_and_a_dimension(lake):
    t = Upserts(lake.put, "accounts")
    t.append([{ACCOUNT: k, CENTS: 1 << k} for k in range(4)], None)
    t.commit()
    live, manifests = t.live, t.manifests
    lake.sql("CREATE DATABASE own")
    lake.sql("CREATE TABLE own.facts AS SELECT range % 4 AS account FROM range(4000)")
    lake.sql(f"CREATE MATERIALIZED VIEW own.total REFRESH DEFERRED MANUAL AS SELECT region, sum(cents) c FROM {t.name} GROUP BY 1")
    for k in range(3):  # each snapshot has as many delete files
        t.live, t.manifests = live, manifests
        t.delete_keys([{ACCOUNT: k}], [ACCOUNT], None)
        t.commit()
        lake.sql(f"REFRESH EXTERNAL TABLE {t.name}")
        for settings in SETTINGS:
            assert lake.sql(f"SELECT /*+ SET_VAR({settings}, roost_scan_aggregation_rows = 1) */ cents, count(*) FROM own.facts "
                            f"JOIN {t.name} USING (account) GROUP BY 1 ORDER BY 1") == tuple((1 << i, 1000) for i in range(4) if i != k)
        lake.sql("REFRESH MATERIALIZED VIEW own.total WITH SYNC MODE")
        assert lake.scalar("SELECT c FROM own.total") == 15 - (1 << k)


@pytest.mark.parametrize("kind", ["keys", "places"])
def test_a_damaged_delete_file_is_named(lake, kind):
    t = Upserts(lake.put, kind)
    places = t.append([{ACCOUNT: 1}], None)
    t.commit()
    if kind == "keys":
        t.delete_keys([{ACCOUNT: 1}], [ACCOUNT], None)
    else:
        t.delete_places(places)
    uri, size = map(t.pending[-1][2].get, (100, 104))
    t.commit()
    lake.put(uri.removeprefix("s3://lake/"), bytes(size))
    lake.refused(f"SELECT count(*) FROM {t.name}", uri)


def test_one_missing_file_among_many_delete_files_is_named(lake):
    t = Upserts(lake.put, "many_places")
    places = t.append([{ACCOUNT: n} for n in range(20)], None)
    t.commit()
    for place in places[:12]:
        t.delete_places([place])
    key = t.pending[5][2][100].removeprefix("s3://lake/")
    t.commit()
    body = lake.s3.get_object(Bucket="lake", Key=key)["Body"].read()
    lake.s3.delete_object(Bucket="lake", Key=key)
    lake.refused(f"SELECT sum(account) FROM {t.name}", key)
    lake.put(key, body)
    assert lake.sql(f"SELECT sum(account) FROM {t.name}") == ((sum(range(12, 20)),),)


def test_an_equality_delete_file_without_field_ids_is_refused(lake):
    t = Upserts(lake.put, "unnumbered")
    t.append([{ACCOUNT: 1}, {CENTS: 2}], None)
    t.commit()
    uri = t.add_file(pa.table({"account": [1]}), None, {134: EQUALITIES, 135: [ACCOUNT]})
    t.commit()
    lake.refused(f"SELECT cents FROM {t.name}", uri, "field IDs")


@pytest.mark.long("limits")
def test_over_a_million_pairs_of_data_and_delete_files(lake):
    t = Upserts(lake.put, "busy")
    for commit in range(1500):
        rows = [{ACCOUNT: commit % 700, CENTS: commit}]
        t.write_keys(rows, [ACCOUNT], None)
        t.append(rows, None)
        t.sequence += 1
    t.commit()
    assert lake.sql(f"SELECT count(*), min(cents) FROM {t.name}") == ((700, 800),)


@pytest.mark.long("faults")
@pytest.mark.parametrize("old", ["fe", "cn0"])
def test_no_delete_is_ignored_during_an_upgrade(old):
    with Mixed({old}, be=0, cn=1) as lake:
        History(lake, "mixed", ["enable_query_cache = true"]).run(1)


@pytest.mark.long("faults")
def test_materialized_views_stay_fresh_after_an_upgrade():
    with Mixed({"fe"}, be=1, cn=0) as lake:
        history = History(lake, "viewed")
        t = history.table
        for step in [history.upsert, history.delete] * 6:
            step()
            t.delete_places([next(place for place in t.live if t.partitions[place[0]] == 1)])
            t.commit()
        lake.sql("CREATE DATABASE own")
        lake.sql("CREATE TABLE own.facts AS SELECT range % 60 AS k FROM range(4000)")
        lake.sql("CREATE TABLE glue.d.bills (k INT, s STRUCT<n INT>)")
        for n in 1, 2:
            bills = lake.judges["glue"].load_table("d.bills")
            bills.append(pa.Table.from_pylist([{"k": 1, "s": {"n": n}}] * 9, bills.schema().as_arrow()))
        lake.sql("REFRESH EXTERNAL TABLE glue.d.bills")
        views = {"fact": f"SELECT region, sum(cents) c FROM {t.name} GROUP BY 1",
                 "dimension": f"SELECT book, count(*) c FROM own.facts JOIN {t.name} ON k = account GROUP BY 1",
                 "members": "SELECT k, count(*) c FROM glue.d.bills WHERE s.n = 1 GROUP BY 1"}

        def used():
            lake.sql(f"REFRESH EXTERNAL TABLE {t.name}")
            for query in views.values():
                assert set(lake.sql(query)) == set(lake.sql(query, init_command="SET enable_materialized_view_rewrite = false"))
            return re.findall(r"MaterializedView: ([\w ]+)", "".join(map(lake.explain, views.values())))

        def refresh():
            for name, query in views.items():
                lake.sql(f"CREATE MATERIALIZED VIEW IF NOT EXISTS own.{name} REFRESH DEFERRED MANUAL AS {query}")
                lake.sql(f"REFRESH MATERIALIZED VIEW own.{name} WITH SYNC MODE")
            assert used() == list(views)

        refresh()
        lake.old = set()
        lake.kill("fe", signal.SIGINT)
        lake.back("fe")
        lake.wait_alive()
        assert used() == list(views)
        t.append(history.rows(1, 0), 0)
        t.commit()
        assert used() == ["fact and 1 newer rows", "members"]
        live, manifests = t.live, t.manifests
        t.delete_keys([{ACCOUNT: 1}], [ACCOUNT], None)
        t.commit()
        assert used() == ["members"]
        t.live, t.manifests = live, manifests  # so that the refresh extends the earlier release's state
        t.commit()
        assert used() == ["fact and 1 newer rows", "members"]
        refresh()
