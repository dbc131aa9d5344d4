"""Tags, rollbacks, orphan files and lost commits of Iceberg tables. PyIceberg reads what Roost has written."""
import concurrent.futures
import datetime
import re
import urllib.parse
import uuid

import pytest
from iceberg_checks import change, keys_of
from lake_fixture import Lake, has_hive_cases, parquet
from store_proxy import StoreProxy

HIVE = pytest.param("hive", marks=pytest.mark.long("variants"))
CATALOGS = ["rest", "glue", HIVE, "folder"]
DAY_MS = 86_400_000


@pytest.fixture(name="lake", scope="module")
def running_lake(request):
    """The catalog `aged` has the tables of `glue`. It lists their files as uploaded in 2020, except those named young."""
    def age(listing):
        return re.sub(rb"(<Key>(?![^<]*young)[^<]*</Key><LastModified>)\d{4}-\d\d-\d\d", rb"\g<1>2020-01-01", listing)

    def rule(request):
        if "list-type" in request.path:
            request.body = age

    lake = Lake(java=True, hive=has_hive_cases(request), be=1)
    with lake, StoreProxy(urllib.parse.urlsplit(lake.endpoint).port) as proxy:
        proxy.reset(rule)
        lake.catalog("aged", lake.glue_keys | {"aws.s3.endpoint": proxy.url})
        lake.sql("CREATE DATABASE folder.d")
        yield lake
        proxy.shutdown()


class Table:
    """Snapshot n has the rows 0 to n."""

    def __init__(self, lake, catalog="glue", inserts=3, more=""):
        self.lake, self.catalog, self.short = lake, catalog, f"t{uuid.uuid4().hex[:8]}"
        self.name = f"{catalog}.d.{self.short}"
        lake.sql(f"CREATE TABLE {self.name} (k BIGINT) {more}")
        for k in range(inserts):
            lake.sql(f"INSERT INTO {self.name} VALUES ({k})")
        self.snapshots = sorted(self.load().snapshots(), key=lambda s: s.sequence_number)
        self.ids = [s.snapshot_id for s in self.snapshots]
        self.directory = key(self.load().location()) + "/"

    def load(self):
        return self.lake.iceberg_table(self.catalog, self.short)

    def alter(self, clause, **who):
        return self.lake.sql(f"ALTER TABLE {self.name} {clause}", **who)

    def refused(self, clause, *words, **who):
        before = self.load().metadata_location
        self.lake.refused(f"ALTER TABLE {self.name} {clause}", *words, **who)
        assert self.load().metadata_location == before

    def rows(self, tag=None):
        table = self.load()
        theirs = sorted(table.scan(snapshot_id=tag and table.refs()[tag].snapshot_id).to_arrow()["k"].to_pylist())
        version = f"VERSION AS OF '{tag}'" if tag else ""
        assert [k for k, in self.lake.sql(f"SELECT k FROM {self.name} {version} ORDER BY k")] == theirs
        return theirs

    def stored(self):
        return keys_of(self.lake, self.directory)

    def needed(self):
        table = self.load()
        manifests = {m.manifest_path: m for s in table.snapshots() for m in s.manifests(table.io)}
        files = [e.data_file.file_path for m in manifests.values() for e in m.fetch_manifest_entry(table.io)]
        versions = [table.metadata_location, *(entry.metadata_file for entry in table.metadata.metadata_log)]
        return set(map(key, [*manifests, *files, *versions, *(s.manifest_list for s in table.snapshots())]))

    def removal(self, arguments=""):
        return f"ALTER TABLE aged.d.{self.short} EXECUTE remove_orphan_files({arguments})"


def key(path):
    return path.removeprefix("s3://lake/")


@pytest.mark.parametrize("catalog", CATALOGS)
def test_tags_outlive_an_expiry(lake, catalog):
    t = Table(lake, catalog)
    t.alter(f"CREATE TAG closed AS OF VERSION {t.ids[0]} RETAIN 3650 DAYS")
    t.alter("CREATE TAG IF NOT EXISTS closed")
    t.alter("CREATE TAG `2026-03`")
    t.alter(f"CREATE OR REPLACE TAG `2026-03` AS OF VERSION {t.ids[1]}")
    assert {name: (ref.snapshot_id, ref.max_ref_age_ms) for name, ref in t.load().refs().items()} == {
        "main": (t.ids[2], None), "closed": (t.ids[0], 3650 * DAY_MS), "2026-03": (t.ids[1], None)}
    lake.sql(f"INSERT OVERWRITE {t.name} VALUES (9)")
    t.alter("EXECUTE expire_snapshots(now(6))")
    assert (t.rows(), t.rows("closed"), t.rows("2026-03")) == ([9], [0], [0, 1])
    t.alter("DROP TAG `2026-03`")
    t.alter("DROP TAG IF EXISTS `2026-03`")
    t.alter("EXECUTE expire_snapshots(now(6))")
    assert len(t.load().snapshots()) == 2
    t.alter("EXECUTE rollback_to_snapshot('closed')")
    assert t.rows() == [0]


@pytest.mark.parametrize("catalog", CATALOGS)
def test_rollbacks(lake, catalog):
    t = Table(lake, catalog)
    t.alter(f"EXECUTE rollback_to_snapshot({t.ids[1]})")
    assert t.rows() == [0, 1]
    t.refused(f"EXECUTE rollback_to_snapshot({t.ids[2]})", "not an ancestor")
    t.alter(f"EXECUTE set_current_snapshot({t.ids[2]})")
    assert t.rows() == [0, 1, 2]
    time = datetime.datetime(1970, 1, 1) + datetime.timedelta(milliseconds=t.snapshots[0].timestamp_ms)
    t.alter(f"EXECUTE rollback_to_timestamp('{time + datetime.timedelta(hours=8)}')", init_command="SET time_zone = '+08:00'")
    lake.sql(f"INSERT INTO {t.name} VALUES (7)")
    t.alter("EXECUTE expire_snapshots(now(6))")
    assert t.rows() == [0, 7]


def test_bad_input_changes_nothing(lake):
    t = Table(lake, inserts=2)
    t.alter("CREATE TAG closed")
    t.load().manage_snapshots().create_branch(t.ids[0], "side").commit()
    for clause, words in {
        "CREATE TAG closed": "already exists",
        "CREATE OR REPLACE TAG main": "is a branch",
        "CREATE OR REPLACE TAG side": "is a branch",
        "CREATE TAG x AS OF VERSION 5": "no snapshot 5",
        "CREATE TAG x RETAIN 0 DAYS": "retention",
        f"CREATE TAG `{t.ids[0]}`": "ID of a snapshot",
        "DROP TAG x": "no tag 'x'",
        "DROP TAG IF EXISTS side": "is a branch",
        "EXECUTE rollback()": "rollback_to_snapshot",
        "EXECUTE rollback_to_snapshot()": "requires one",
        "EXECUTE rollback_to_snapshot(5)": "no snapshot",
        "EXECUTE rollback_to_snapshot(NULL)": "NULL",
        f"EXECUTE rollback_to_snapshot(id => {t.ids[0]})": "snapshot_id",
        "EXECUTE rollback_to_timestamp('2001-01-01')": "no snapshot of that time",
        "EXECUTE remove_orphan_files(now())": "24 hours",
        "EXECUTE remove_orphan_files(dry_run => 'maybe')": "true or false",
        "EXECUTE remove_orphan_files(location => 's3://lake/glue')": "inside",
    }.items():
        t.refused(clause, words)
    Table(lake, inserts=0).refused("CREATE TAG x", "no snapshot to tag")


def test_create_rejects_invalid_property_values(lake):
    for name in "roost.maintenance.enabled", "gc.enabled", "history.expire.max-snapshot-age-ms":
        for statement in "(k INT) PROPERTIES ('{}' = 'yes')", "PROPERTIES ('{}' = 'yes') AS SELECT 1 AS k":
            lake.refused("CREATE TABLE glue.d.misspelled " + statement.format(name), "invalid value", name)
    lake.sql("CREATE TABLE glue.d.misspelled (k INT) PROPERTIES ('gc.enabled' = 'FALSE', 'team' = 'yes')")


def test_a_tag_that_would_expire_at_once_is_refused(lake):
    t = Table(lake, inserts=1, more="PROPERTIES ('history.expire.max-ref-age-ms' = '1')")
    t.refused("CREATE TAG closed", "longer RETAIN")
    t.alter("CREATE TAG closed RETAIN 1 DAY")
    t.alter("CREATE TAG IF NOT EXISTS closed")
    t.refused("CREATE OR REPLACE TAG closed", "longer RETAIN")


def test_privileges(lake):
    t = Table(lake, inserts=2)
    rollback = f"EXECUTE rollback_to_snapshot({t.ids[0]})"
    upkeep = ["CREATE TAG x", "DROP TAG x", "EXECUTE remove_orphan_files()"]
    lake.sql("CREATE USER keeper")
    lake.sql("GRANT USAGE ON CATALOG glue TO keeper")
    lake.sql(f"GRANT SELECT ON TABLE {t.name} TO keeper")
    for clause in *upkeep, rollback:
        t.refused(clause, "ALTER", user="keeper")
    lake.sql(f"GRANT ALTER ON TABLE {t.name} TO keeper")
    for clause in upkeep:
        t.alter(clause, user="keeper")
    t.refused(rollback, "DELETE", user="keeper")
    lake.sql(f"GRANT DELETE ON TABLE {t.name} TO keeper")
    t.alter(rollback, user="keeper")
    assert t.rows() == [0]
    lake.sql("CREATE DATABASE rules")
    lake.sql("CREATE ROW ACCESS POLICY rules.positive AS (k BIGINT) RETURNS BOOLEAN -> k > 0")
    t.alter("ADD ROW ACCESS POLICY default_catalog.rules.positive")
    for clause in *upkeep, rollback:
        t.refused(clause, 1142, user="keeper")


def test_only_old_orphans_are_removed(lake):
    t = Table(lake)
    t.load().manage_snapshots().create_branch(t.ids[0], "side").commit()
    lake.sql(f"INSERT INTO {t.name} VALUES (3), (4)")
    lake.sql(f"DELETE FROM {t.name} WHERE k = 3")
    t.alter("CREATE TAG closed")
    lake.sql(f"INSERT OVERWRITE {t.name} VALUES (9)")
    t.alter("EXECUTE expire_snapshots(now(6))")
    lake.put(t.directory + "data/a b+ü%3D.parquet", parquet({"k": [7]}))
    t.load().add_files([f"s3://lake/{t.directory}data/a b+ü%3D.parquet"])
    orphans = {t.directory + name for name in ("data/p=1/lost.parquet", "metadata/lost.avro")}
    others = {t.directory + name for name in ("data/young.parquet", "exports/a.csv", "data/_SUCCESS")}
    for name in orphans | others:
        lake.put(name, b"x")
    assert {key(path) for path, in lake.sql(t.removal("dry_run => true"))} == orphans <= t.stored()
    assert change(lake, t.removal()) == 2
    assert t.stored() == t.needed() | others
    assert (t.rows(), t.rows("closed"), t.rows("side")) == ([7, 9], [0, 1, 2, 4], [0])
    assert change(lake, t.removal(f"location => 's3://lake/{t.directory}exports'")) == 1


@pytest.mark.parametrize(("log", "commits"), [(100, 1), (1, 1), (1, 2)])
def test_a_twin_in_another_catalog_keeps_its_files(lake, log, commits):
    """Its head looks like a lost commit or, once the fork has left the log, like an earlier version."""
    t = Table(lake, inserts=2, more=f"PROPERTIES ('write.metadata.previous-versions-max' = '{log}')")
    lake.judges["rest"].register_table(f"d.{t.short}", t.load().metadata_location)
    for _ in range(commits):
        lake.sql(f"INSERT INTO rest.d.{t.short} VALUES (7)")
    before = t.needed()
    for k in 2, 3, 4:
        lake.sql(f"INSERT INTO {t.name} VALUES ({k})")
    lake.put(t.directory + "data/lost.parquet", b"x")
    lake.sql(t.removal())
    assert sorted(lake.iceberg_table("rest", t.short).scan().to_arrow()["k"].to_pylist()) == [0, 1] + [7] * commits
    assert t.rows() == [0, 1, 2, 3, 4]
    assert t.stored() & (before | {t.directory + "data/lost.parquet"}) <= t.needed()


def test_earlier_metadata_files_are_removed(lake):
    t = Table(lake, inserts=4, more="PROPERTIES ('write.metadata.previous-versions-max' = '1')")
    assert change(lake, t.removal()) == 3
    assert t.stored() == t.needed()


def forbid_gc(t):
    t.alter("SET ('gc.enabled' = 'false')")


def add_neighbor(t):
    t.lake.judges["glue"].create_table(f"d.{t.short}_2", t.load().schema(), f"s3://lake/{t.directory}data/inner")


def add_dropped_neighbor(t):
    add_neighbor(t)
    t.lake.judges["glue"].drop_table(f"d.{t.short}_2")


def share_data_directory(t):
    t.lake.sql(f"CREATE TABLE {t.name}_2 PROPERTIES ('write.data.path' = 's3://lake/{t.directory}data') AS SELECT 1 AS k")


def register_again(t):
    t.lake.judges["glue"].register_table(f"d.{t.short}_2", t.load().metadata_location)


def add_other_scheme(t):
    t.lake.put(t.directory + "data/a.parquet", parquet({"k": [7]}))
    t.load().add_files([f"s3a://lake/{t.directory}data/a.parquet"])


def lose_manifest_list(t):
    t.lake.s3.delete_object(Bucket="lake", Key=key(t.snapshots[0].manifest_list))


@pytest.mark.parametrize(("doubt", "words"), [
    (forbid_gc, "gc.enabled"), (add_neighbor, "another table"), (add_dropped_neighbor, "another table"),
    (share_data_directory, "another table"),
    (register_again, "also registered"), (add_other_scheme, "s3a"), (lose_manifest_list, "snap-")])
def test_no_file_is_removed_in_doubt(lake, doubt, words):
    t = Table(lake, inserts=2)
    lake.put(t.directory + "data/lost.parquet", b"x")
    doubt(t)
    before = t.stored()
    lake.refused(t.removal(), words)
    assert t.stored() == before


@pytest.mark.parametrize("catalog", ["rest", HIVE, "folder"])
def test_lost_races_leave_no_files(lake, catalog):
    """moto's Glue ignores VersionId, so it cannot decide a race."""
    t = Table(lake, catalog, 0, "PROPERTIES ('commit.manifest.min-count-to-merge' = '2')")
    with concurrent.futures.ThreadPoolExecutor(6) as pool:
        list(pool.map(lambda k: lake.sql(f"INSERT INTO {t.name} VALUES ({k})"), range(12)))
    ours = (".avro", ".parquet") if catalog == "rest" else (".avro", ".parquet", ".json")
    assert {name for name in t.stored() ^ t.needed() if name.endswith(ours)} == set()
    assert t.rows() == list(range(12))


def test_alter_keeps_the_descriptions_in_glue(lake):
    lake.sql("CREATE TABLE glue.d.described (a INT, b INT, c INT COMMENT 'first', d INT)")
    record = lake.glue.get_table(DatabaseName="d", Name="described")["Table"]
    for column in record["StorageDescriptor"]["Columns"]:
        column |= {"Comment": f"about {column['Name']}", "Parameters": {"pii": column["Name"]}}
    lake.glue.update_table(DatabaseName="d", TableInput={k: record[k] for k in ("Name", "TableType", "Parameters", "StorageDescriptor")})
    lake.sql("ALTER TABLE glue.d.described RENAME COLUMN b TO e, MODIFY COLUMN c BIGINT COMMENT 'second', DROP COLUMN d, ADD COLUMN d INT")
    lake.sql("ALTER TABLE glue.d.described SET ('team' = 'close')")
    lake.sql("ALTER TABLE glue.d.described RENAME renamed")
    columns = lake.glue.get_table(DatabaseName="d", Name="renamed")["Table"]["StorageDescriptor"]["Columns"]
    assert [(c["Name"], c.get("Comment"), c.get("Parameters")) for c in columns] == [
        ("a", "about a", {"pii": "a"}), ("e", "about b", {"pii": "b"}), ("c", "second", {"pii": "c"}), ("d", None, None)]
