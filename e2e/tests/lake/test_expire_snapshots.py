"""expire_snapshots leaves exactly the files that pyiceberg reaches from the remaining snapshots."""
import concurrent.futures
import datetime
import json

import pyarrow as pa
import pytest
from pyiceberg.table import StaticTable

from faults_fixture import rng, rounds
from lake_fixture import Lake, parquet, properties
from store_proxy import StoreProxy

pytestmark = pytest.mark.long("limits")
ALL = "older_than = now(6)"


@pytest.fixture(scope="module")
def lake():
    with Lake(java=True, be=1) as e:
        e.sql("CREATE DATABASE folder.d")
        yield e


class Table:
    def __init__(self, lake, catalog, name, inserts=0, options=None):
        self.lake, self.catalog, self.short, self.name = lake, catalog, name, f"{catalog}.d.{name}"
        options = {"commit.manifest.min-count-to-merge": 3} | (options or {})
        lake.sql(f"CREATE TABLE {self.name} (k BIGINT) PROPERTIES ({properties(options)})")
        for k in range(inserts):
            self.write(k)

    def write(self, k, how="INTO"):
        self.lake.sql(f"INSERT {how} {self.name} VALUES ({k})")

    def load(self):
        return self.lake.iceberg_table(self.catalog, self.short)

    def expire(self, arguments=ALL):
        with self.lake.connect() as link:
            return link.query(f"ALTER TABLE {self.name} EXECUTE expire_snapshots({arguments})"), link.show_warnings()

    def rows(self, clause=""):
        return [k for k, in self.lake.sql(f"SELECT k FROM {self.name} {clause} ORDER BY k")]

    def stored(self):
        listed = self.lake.s3.list_objects_v2(Bucket="lake", Prefix=key(self.load().location()) + "/")["Contents"]
        return {o["Key"] for o in listed if o["Key"].endswith((".avro", ".parquet"))}

    def needed(self):
        table = self.load()
        manifests = {m.manifest_path: m for s in table.snapshots() for m in s.manifests(table.io)}
        files = [e.data_file.file_path for m in manifests.values() for e in m.fetch_manifest_entry(table.io)]
        return set(map(key, [*manifests, *files, *(s.manifest_list for s in table.snapshots())]))


def key(path):
    return path.removeprefix("s3://lake/")


@pytest.mark.parametrize("catalog", ["rest", "glue", "hive", "folder"])
def test_histories(lake, catalog):
    t, chance = Table(lake, catalog, "history"), rng(catalog)
    assert t.expire() == (0, ())
    rows, history, pinned = [], {}, set()
    for k in range(rounds(12, 60)):
        overwrites = k == 3 or chance.random() < 0.25
        t.write(k, "OVERWRITE" if overwrites else "INTO")
        rows = [k] if overwrites else [*rows, k]
        head = t.load().current_snapshot().snapshot_id
        history[head] = rows
        if k == 1 and catalog != "folder":
            t.load().manage_snapshots().create_tag(head, "closed").commit()
            pinned.add(head)
        if k % 6 < 5:
            continue
        assert t.expire("") == (0, ())  # none is five days old
        count = chance.randint(1, 3)
        remaining = pinned | set(list(history)[-count:])
        assert t.expire(f"'retain_last' => {count}, {ALL}") == (len(history) - len(remaining), ())
        history = {snapshot: then for snapshot, then in history.items() if snapshot in remaining}
        assert {s.snapshot_id for s in t.load().snapshots()} == remaining
        assert t.stored() == t.needed()
        for snapshot, then in history.items():
            assert sorted(t.load().scan(snapshot_id=snapshot).to_arrow()["k"].to_pylist()) == t.rows(f"VERSION AS OF {snapshot}") == then


@pytest.mark.parametrize("catalog", ["rest", "glue"])
def test_branches_tags_and_time_travel(lake, catalog):
    t = Table(lake, catalog, "refs", 6)
    snapshots = sorted(t.load().snapshots(), key=lambda s: s.sequence_number)
    ids = [s.snapshot_id for s in snapshots]
    times = [datetime.datetime(1970, 1, 1) + datetime.timedelta(milliseconds=s.timestamp_ms) for s in snapshots]
    t.load().manage_snapshots().create_branch(ids[1], "side", min_snapshots_to_keep=2).commit()
    t.load().manage_snapshots().create_tag(ids[2], "brief", max_ref_age_ms=1).commit()
    lake.sql(f"ALTER TABLE {t.name} EXECUTE expire_snapshots('{times[4] + datetime.timedelta(hours=8)}', 1)",
             init_command="SET time_zone = '+08:00'")
    assert {s.snapshot_id for s in t.load().snapshots()} == {*ids[:2], *ids[4:]}
    assert set(t.load().refs()) == {"main", "side"}
    assert t.stored() == t.needed()
    lake.refused(f"SELECT * FROM {t.name} FOR TIMESTAMP AS OF '{times[3]}'", "no snapshot of that time")


def test_imported_files_stay(lake):
    t = Table(lake, "glue", "imported")
    lake.put("elsewhere/a.parquet", parquet({"k": [7]}))
    t.load().add_files(["s3://lake/elsewhere/a.parquet"])
    t.write(1, "OVERWRITE")
    assert t.expire() == (1, ())
    assert lake.s3.head_object(Bucket="lake", Key="elsewhere/a.parquet")


def test_nothing_is_deleted_if_a_remaining_snapshot_is_unreadable(lake):
    t = Table(lake, "glue", "damaged", 3)
    before = t.stored()
    lake.put(key(t.load().current_snapshot().manifest_list), b"damaged")
    assert "could not be deleted" in str(t.expire())
    assert t.stored() == before
    assert lake.sql("SELECT state FROM information_schema.audit_log WHERE stmt LIKE 'DELETE EXPIRED%damaged%'") == (("ERR",),)


def test_a_copied_directory_leaves_the_originals_files(lake):
    t = Table(lake, "folder", "original", 1)
    for o in lake.s3.list_objects_v2(Bucket="lake", Prefix="folder/d/original/")["Contents"]:
        lake.put(o["Key"].replace("/original/", "/copy/"), lake.s3.get_object(Bucket="lake", Key=o["Key"])["Body"].read())
    lake.sql("INSERT OVERWRITE folder.d.copy VALUES (7)")
    with lake.connect() as link:
        link.query(f"ALTER TABLE folder.d.copy EXECUTE expire_snapshots({ALL})")
        assert "copied" in str(link.show_warnings())
    assert t.stored() >= t.needed() and t.rows() == [0]


@pytest.mark.parametrize(("catalog", "commits", "deletes", "removed"), [
    ("glue", 1, False, False), ("glue", 6, True, False), ("glue", 5, True, True), ("rest", 6, False, False)])
def test_a_registered_copy_leaves_the_originals_files(lake, catalog, commits, deletes, removed):
    t = Table(lake, catalog, f"source{commits}", 1,
              {"write.metadata.previous-versions-max": 2, "write.metadata.delete-after-commit.enabled": deletes})
    path = key(t.load().metadata_location)
    copied, needed = path.replace("/source", "/backup"), t.needed()
    lake.put(copied, lake.s3.get_object(Bucket="lake", Key=path)["Body"].read())
    lake.judges[catalog].register_table(f"d.backup{commits}", f"s3://lake/{copied}")
    for k in range(commits):
        lake.sql(f"INSERT OVERWRITE {catalog}.d.backup{commits} VALUES ({k})")
        if removed:
            lake.s3.delete_object(Bucket="lake", Key=copied)
    expire = f"ALTER TABLE {catalog}.d.backup{commits} EXECUTE expire_snapshots({ALL})"
    if catalog == "rest":  # The original's registration is found first.
        lake.refused(expire, "also registered")
        lake.sql(f"DROP TABLE {t.name}")
    with lake.connect() as link:
        link.query(expire)
        assert "copied" in str(link.show_warnings())
    assert all(lake.s3.head_object(Bucket="lake", Key=file) for file in needed)


@pytest.mark.parametrize("catalog", ["rest", "glue", "hive"])
def test_a_table_that_is_registered_twice_is_not_expired(lake, catalog):
    t = Table(lake, catalog, "twin", 1)
    lake.sql(f"CREATE DATABASE {catalog}.archive PROPERTIES ('location' = 's3://lake/{catalog}/archive')")
    lake.judges[catalog].register_table("archive.closed", t.load().metadata_location)
    t.write(5, "OVERWRITE")
    lake.refused(f"ALTER TABLE {t.name} EXECUTE expire_snapshots({ALL})", "also registered as archive.closed")
    assert lake.sql(f"SELECT k FROM {catalog}.archive.closed") == ((0,),)
    lake.sql(f"DROP TABLE {catalog}.archive.closed")
    assert t.expire() == (1, ())


@pytest.mark.parametrize("deletes", [False, True])
def test_a_short_metadata_log_is_no_sign_of_a_copy(lake, deletes):
    t = Table(lake, "glue", f"short{deletes:d}", 4,
              {"write.metadata.previous-versions-max": 1, "write.metadata.delete-after-commit.enabled": deletes})
    assert t.expire() == (3, ())
    assert t.stored() == t.needed() and len(t.load().metadata.metadata_log) == 1


def test_commits_to_a_registered_copy_leave_the_originals_metadata(lake):
    t = Table(lake, "glue", "trimmed", 3, {"write.metadata.delete-after-commit.enabled": "true", "write.metadata.previous-versions-max": 2})
    path = key(t.load().metadata_location)
    copied = path.replace("/trimmed/", "/spare/")
    lake.put(copied, lake.s3.get_object(Bucket="lake", Key=path)["Body"].read())
    lake.judges["glue"].register_table("d.spare", f"s3://lake/{copied}")
    for k in range(4):
        lake.sql(f"INSERT INTO glue.d.spare VALUES ({k})")
    assert len([lake.s3.head_object(Bucket="lake", Key=key(entry.metadata_file)) for entry in t.load().metadata.metadata_log]) == 2


def overtaken(t, statement, other, endpoint=None):
    """Calls `other` just before the statement's first commit reaches the REST catalog. Returns the warnings."""
    with StoreProxy(t.lake.rest_port) as proxy, t.lake.connect() as link:
        proxy.reset(lambda r: r.method == "POST" and (proxy.reset(), other()))
        t.lake.catalog(t.short, {"type": "iceberg", "iceberg.catalog.type": "rest", "iceberg.catalog.uri": proxy.url,
                                 "aws.s3.endpoint": endpoint or t.lake.endpoint})
        try:
            link.query(statement.format(f"{t.short}.d.{t.short}"))
        finally:
            proxy.shutdown()
        return str(link.show_warnings())


def test_an_insert_beside_a_commit_to_a_branch(lake):
    t = Table(lake, "rest", "branched", 1)
    t.load().manage_snapshots().create_branch(t.load().current_snapshot().snapshot_id, "audit").commit()
    overtaken(t, "INSERT INTO {} VALUES (1)", lambda: t.load().append(pa.table({"k": [9]}), branch="audit"))
    assert (t.rows(), t.rows("VERSION AS OF 'audit'")) == ([0, 1], [0, 9])


def test_a_tag_that_is_created_during_the_expiry_keeps_its_files(lake):
    t = Table(lake, "rest", "tagged", 1)
    first = t.load().current_snapshot().snapshot_id
    t.write(1, "OVERWRITE")
    warnings = overtaken(t, f"ALTER TABLE {{}} EXECUTE expire_snapshots({ALL})",
                         lambda: t.load().manage_snapshots().create_tag(first, "year_end").commit())
    previous = t.load().metadata.metadata_log[-1].metadata_file
    assert "year_end" in warnings and previous in warnings
    assert StaticTable.from_metadata(previous, lake.file_io).scan(snapshot_id=first).to_arrow()["k"].to_pylist() == [0]


def test_an_unreadable_commit_during_the_expiry_keeps_the_files(lake):
    t = Table(lake, "rest", "unseen", 1)
    first = t.load().current_snapshot().snapshot_id
    t.write(1, "OVERWRITE")
    before = t.stored()

    def tag():
        t.load().manage_snapshots().create_tag(first, "year_end").commit()
        tagged = t.load().metadata_location
        store.reset(lambda r: r.path.endswith(key(tagged)) and setattr(r, "answer", (403, "AccessDenied")))
    with StoreProxy(int(lake.endpoint.rsplit(":", 1)[1])) as store:
        warnings = overtaken(t, f"ALTER TABLE {{}} EXECUTE expire_snapshots({ALL})", tag, store.url)
        store.shutdown()
    assert t.stored() == before and "AccessDenied" in warnings


def test_a_long_history_with_rollbacks(lake):
    t = Table(lake, "folder", "long_history", 1)
    path = key(t.load().metadata_location)
    metadata = json.load(lake.s3.get_object(Bucket="lake", Key=path)["Body"])
    head, = metadata["snapshots"]
    snapshots = [head | {"snapshot-id": i, "parent-snapshot-id": i - 2} for i in range(1, 2001)] + [head | {"parent-snapshot-id": 2000}]
    log = [{"snapshot-id": s["snapshot-id"], "timestamp-ms": s["timestamp-ms"]} for s in snapshots]
    lake.put(path, json.dumps(metadata | {"snapshots": snapshots, "snapshot-log": log}))
    assert lake.sql(f"SELECT snapshot_id, parent_id, is_current_ancestor FROM {t.name}$history ORDER BY 1 LIMIT 2000") == tuple(
        (i, i - 2, i % 2 == 0) for i in range(1, 2001))


def test_metadata_that_was_moved_is_no_copy(lake):
    t = Table(lake, "glue", "moved", 1)
    for place in "first", "second":
        t.load().transaction().set_properties({"write.metadata.path": f"s3://lake/{place}"}).commit_transaction()
        lake.sql(f"REFRESH EXTERNAL TABLE {t.name}")
        t.write(1, "OVERWRITE")
    assert t.expire() == (2, ())
    assert len(t.stored()) == 1


def test_gc_enabled_as_a_json_boolean_stops_the_expiry(lake):
    t = Table(lake, "glue", "boolean", 2)
    path = key(t.load().metadata_location)
    metadata = json.load(lake.s3.get_object(Bucket="lake", Key=path)["Body"])
    lake.put(path, json.dumps(metadata | {"properties": {"gc.enabled": False}}).encode())
    lake.refused(f"ALTER TABLE {t.name} EXECUTE expire_snapshots({ALL})", "gc.enabled")


@pytest.mark.parametrize(("name", "value", "arguments"), [
    ("history.expire.max-snapshot-age-ms", "2555d", ""), ("history.expire.min-snapshots-to-keep", "all", ALL), ("gc.enabled", "no", ALL)])
def test_a_retention_that_cannot_be_read_stops_the_expiry(lake, name, value, arguments):
    t = Table(lake, "glue", f"retains_{value}", 2)
    t.load().transaction().set_properties({name: value}).commit_transaction()
    lake.refused(f"ALTER TABLE {t.name} EXECUTE expire_snapshots({arguments})", name, value)
    assert len(t.load().snapshots()) == 2


def test_a_task_expires_beside_inserts(lake):
    t = Table(lake, "folder", "busy", 2)
    lake.sql(f"SUBMIT TASK tidy SCHEDULE EVERY (INTERVAL 1 DAY) AS ALTER TABLE {t.name} EXECUTE expire_snapshots({ALL})")
    lake.wait("it has run", lambda: lake.sql("SELECT 1 FROM information_schema.task_runs WHERE task_name = 'tidy' AND state = 'SUCCESS'"))
    assert len(t.load().snapshots()) == 1
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        for write in [pool.submit(t.write, k) for k in range(2, 10)]:
            t.expire()
            write.result()
    assert t.rows() == list(range(10))
    assert t.stored() >= t.needed()


def test_a_doubtful_time_is_not_silent(lake):
    t = Table(lake, "folder", "doubtful", 3)
    for time in "'68.12.26'", "681226", "concat('68/12/', 26)", "'15.03.26'", "150326":
        lake.refused(f"ALTER TABLE {t.name} EXECUTE expire_snapshots({time})", "two-digit year")
    for time in "' 2015-03-26'", "20150326", "DATE '2015-03-26'":
        assert t.expire(time) == (0, ())
    expired, (warning,) = t.expire("now() + INTERVAL 1 DAY")
    assert expired == 2
    assert "in the future" in warning[2]


def test_refusals(lake):
    t = Table(lake, "glue", "shared", 2, {"gc.enabled": "false"})
    for arguments, reason in ((ALL, "gc.enabled"), ("'soon'", "DATETIME"), ("NULL", "DATETIME"), ("retain_last = 0", "positive"),
                              ("days = 3", "older_than"), ("now(), 1, 2", "older_than"), (f"{ALL}, {ALL}", "once")):
        lake.refused(f"ALTER TABLE {t.name} EXECUTE expire_snapshots({arguments})", reason)
    lake.refused(f"ALTER TABLE {t.name} EXECUTE add_files()", 1235)
    lake.refused(f"ALTER TABLE {t.name} EXECUTE expire()", 1064, "expire_snapshots")
    lake.sql("CREATE USER clerk")
    lake.refused(f"ALTER TABLE {t.name} EXECUTE expire_snapshots()", 5203, user="clerk")
    assert len(t.load().snapshots()) == 2


def test_metadata_that_would_be_too_large_is_not_committed(lake):
    t = Table(lake, "folder", "large", 2)
    path = key(t.load().metadata_location)
    body = lake.s3.get_object(Bucket="lake", Key=path)["Body"].read()
    metadata = json.loads(body)
    metadata["snapshots"][0]["summary"]["padding"] = "x" * (64 * 2**20 - len(body) - 100)
    lake.put(path, json.dumps(metadata, separators=(",", ":")))
    lake.refused(f"INSERT INTO {t.name} VALUES (9)", "expire_snapshots")
    assert t.expire() == (1, ())
    t.write(2)
    assert t.rows() == [0, 1, 2]
