"""ALTER TABLE and TRUNCATE on Iceberg tables, as pyiceberg reads them."""
import concurrent.futures
import contextlib
import json
from decimal import Decimal

import pytest
import requests
from aws_double import REGION as GLUE_REGION
from aws_double import AwsDouble
from lake_fixture import Lake, has_hive_cases, parquet, properties, succeeds
from pyiceberg.transforms import IdentityTransform
from pyiceberg.types import LongType
from quorum_fixture import Quorum
from store_proxy import StoreProxy
from upsert_table import ACCOUNT, BOOK, CENTS, REGION, Upserts

HIVE = pytest.param("hive", marks=pytest.mark.long("variants"))
SERVICES = ["rest", "glue", HIVE]
CATALOGS = [*SERVICES, "folder"]


@pytest.fixture(scope="module")
def lake(request):
    with Lake(java=True, hive=has_hive_cases(request), be=1) as e:
        for statement in ("CREATE DATABASE folder.d", "CREATE DATABASE p", "CREATE USER mia", "CREATE USER tom"):
            e.sql(statement)
        for statement in ("CREATE ROW ACCESS POLICY domestic AS (e STRING) RETURNS BOOLEAN -> is_role_in_session('root') OR e = 'DE'",
                          "CREATE MASKING POLICY no_pay AS (v INT) RETURNS INT -> if(is_role_in_session('root'), v, NULL)"):
            e.sql(statement, database="p")
        e.sql("GRANT ALL ON ALL TABLES IN DATABASE d TO mia", database="rest.d")
        yield e


class Table:
    def __init__(self, lake, catalog, name, definition=None):
        self.lake, self.catalog, self.short, self.name = lake, catalog, name, f"{catalog}.d.{name}"
        if definition:
            lake.sql(f"CREATE TABLE {self.name} {definition}")

    def alter(self, *changes, **who):
        for change in changes:
            self.lake.sql(f"ALTER TABLE {self.name} {change}", **who)

    def refuses(self, change, *words, **who):
        before = self.load().metadata_location
        self.lake.refused(f"ALTER TABLE {self.name} {change}", *words, **who)
        assert self.load().metadata_location == before

    def insert(self, values, how="INTO"):
        self.lake.sql(f"INSERT {how} {self.name} VALUES {values}")

    def load(self):
        return self.lake.iceberg_table(self.catalog, self.short)

    def columns(self):
        return [(f.field_id, f.name, str(f.field_type)) for f in self.load().schema().fields]

    def rows(self):
        """Returns what both readers agree on."""
        theirs = self.load().scan().to_arrow()
        self.lake.same(self.name, theirs)
        return sorted(tuple(row.values()) for row in theirs.to_pylist())

    def seen(self, columns="*"):
        return self.lake.sql(f"SELECT {columns} FROM {self.name}", user="mia")


@pytest.mark.parametrize("catalog", CATALOGS)
def test_columns(lake, catalog):
    t = Table(lake, catalog, "evolved", "(k INT NOT NULL, f FLOAT, m DECIMAL(5, 2), old STRING COMMENT 'kept')")
    t.insert("(1, 0.5, 1.25, 'a')")
    first = t.load().current_snapshot().snapshot_id
    assert t.rows() == [(1, 0.5, Decimal("1.25"), "a")]
    t.alter("MODIFY COLUMN k BIGINT, MODIFY COLUMN F DOUBLE COMMENT 'rate', MODIFY COLUMN m DECIMAL(20, 2), RENAME COLUMN old TO note",
            "ADD COLUMN old INT AFTER k, ADD COLUMN (tags ARRAY<INT>)")
    t.insert("(5000000000, 7, 0.1, 123456789012.5, 'b', [1])")
    assert t.rows() == [(1, None, 0.5, Decimal("1.25"), "a", None), (5000000000, 7, 0.1, Decimal("123456789012.5"), "b", [1])]
    described = [(f.required, f.doc) for f in t.load().schema().fields if f.required or f.doc]
    assert described == [(True, None), (False, "rate"), (False, "kept")]
    t.alter("DROP COLUMN tags, DROP COLUMN f", "ADD COLUMN f INT, MODIFY COLUMN k BIGINT NULL, MODIFY COLUMN note COMMENT ''",
            "RENAME COLUMN m TO n", "RENAME COLUMN n TO m")
    assert t.columns() == [(1, "k", "long"), (5, "old", "int"), (3, "m", "decimal(20, 2)"), (4, "note", "string"), (8, "f", "int")]
    assert [row[-1] for row in t.rows()] == [None, None]
    assert not any(f.required or f.doc for f in t.load().schema().fields)
    assert lake.sql(f"SELECT old, f FROM {t.name} VERSION AS OF {first}") == (("a", 0.5),)
    if catalog == "glue":
        shown = lake.glue.get_table(DatabaseName="d", Name="evolved")["Table"]["StorageDescriptor"]["Columns"]
        assert [f"{c['Name']} {c['Type']}" for c in shown] == ["k bigint", "old int", "m decimal(20,2)", "note string", "f int"]


def test_promoted_partition_columns_and_nested_types(lake):
    t = Table(lake, "rest", "promoted", "(k INT, m DECIMAL(5, 2), a ARRAY<INT>, s STRUCT<x FLOAT>) PARTITION BY k, m, bucket(k, 4)")
    t.insert("(1, -1.5, [1], row(0.5)), (2, 2.5, [2], row(1.5))")
    t.alter("MODIFY COLUMN k BIGINT, MODIFY COLUMN m DECIMAL(30, 2), MODIFY COLUMN a ARRAY<BIGINT>, MODIFY COLUMN s STRUCT<x DOUBLE>")
    t.insert("(1, -1.5, [5000000000], row(0.1))", "OVERWRITE")
    assert t.rows() == [(1, Decimal("-1.5"), [5000000000], {"x": 0.1}), (2, Decimal("2.5"), [2], {"x": 1.5})]
    assert lake.sql(f"SELECT k FROM {t.name} WHERE k = 2 AND m = 2.5") == ((2,),)


def test_refused_changes(lake):
    t = Table(lake, "rest", "refusing",
              "(k BIGINT NOT NULL, day DATE, sorted INT, m DECIMAL(9, 2), s STRUCT<x INT>) PARTITION BY month(day)")
    with t.load().update_schema() as update:
        update.set_identifier_fields("k")
    t.load().update_sort_order().asc("sorted", IdentityTransform()).commit()
    t.load().update_spec().remove_field("day_month").commit()
    for change, words in {
        "DROP COLUMN m, DROP COLUMN day": "partition spec", "DROP COLUMN sorted": "sort order", "DROP COLUMN k": "identifier",
        "MODIFY COLUMN k BIGINT NULL": "identifier", "DROP COLUMN nope": "no column", "ADD COLUMN K INT": "already exists",
        "RENAME COLUMN m TO DAY": "already exists", "ADD COLUMN day_month INT": "partition field", "ADD COLUMN n INT NOT NULL": 1235,
        "ADD COLUMN n INT DEFAULT 1": 1235, "ADD COLUMN n INT AS k + 1": 1235, "ADD COLUMN n DECIMAL(50, 2)": "type",
        "ADD COLUMN n INT AFTER n": "no column",
        "MODIFY COLUMN k INT": 1235, "MODIFY COLUMN sorted DOUBLE": 1235, "MODIFY COLUMN m DECIMAL(12, 3)": 1235,
        "MODIFY COLUMN m DECIMAL(8, 2)": 1235, "MODIFY COLUMN day DATETIME": 1235, "MODIFY COLUMN sorted INT NOT NULL": 1235,
        "MODIFY COLUMN s STRUCT<y INT>": 1235, "MODIFY COLUMN s ADD FIELD y INT": 1235, "SWAP WITH other": 1235,
        "DROP PARTITION p": 1235, "ADD INDEX i (k) USING BITMAP": 1235, "RENAME `a$files`": "cannot contain", "RENAME `ä`": "ASCII",
    }.items():
        t.refuses(change, words)
    Table(lake, "folder", "single", "(k INT)").refuses("DROP COLUMN k", "all its columns")
    lake.put("folder/d/plain/0.parquet", parquet({"k": [1]}))
    for name in "folder.d.plain", "rest.d.`refusing$files`":
        lake.refused(f"ALTER TABLE {name} ADD COLUMN n INT", "requires an Iceberg table")


def test_equality_deletes(lake):
    t = Upserts(lake.put, "upserted")
    t.append([{ACCOUNT: k, BOOK: "b", REGION: 1, CENTS: k} for k in (1, 2)], 1)
    t.commit()
    t.delete_keys([{ACCOUNT: 1}], [ACCOUNT], 1)
    t.commit()
    lake.refused(f"ALTER TABLE {t.name} DROP COLUMN account", "equality deletes")
    lake.sql(f"ALTER TABLE {t.name} DROP COLUMN book, CHANGE account id BIGINT")
    assert lake.sql(f"SELECT id, cents FROM {t.name}") == ((2, 2),)
    lake.sql(f"TRUNCATE TABLE {t.name}")
    lake.sql(f"ALTER TABLE {t.name} DROP COLUMN id")


def test_name_mapping(lake):
    t = Table(lake, "rest", "imported", "(k BIGINT, a BIGINT, gone BIGINT)")
    lake.put("imported/1.parquet", parquet({"k": [1], "a": [10], "gone": [100]}))
    t.load().add_files(["s3://lake/imported/1.parquet"])
    t.alter("RENAME COLUMN a TO b, DROP COLUMN gone, ADD COLUMN c BIGINT")
    lake.put("imported/2.parquet", parquet({"k": [2], "b": [20], "c": [200]}))
    t.load().add_files(["s3://lake/imported/2.parquet"])
    t.alter("ADD COLUMN a BIGINT, ADD COLUMN gone BIGINT")
    assert t.rows() == [(1, 10, None, None, None), (2, 20, 200, None, None)]


@pytest.mark.parametrize("catalog", ["rest", "glue"])
def test_files_without_field_ids_or_a_mapping_keep_their_values(lake, catalog):
    t = Table(lake, catalog, "unmapped",
              "(k BIGINT, net BIGINT, gross BIGINT, fee BIGINT, tax BIGINT, s STRUCT<a BIGINT>, l ARRAY<BIGINT>)")
    lake.put(f"unmapped/{catalog}.parquet",
             parquet({"k": [1], "net": [100], "gross": [119], "fee": [5], "tax": [19], "s": [{"a": 2}], "l": [[3]]}))
    t.load().add_files([f"s3://lake/unmapped/{catalog}.parquet"])
    t.load().update_schema().delete_column("tax").commit()
    t.load().transaction().remove_properties("schema.name-mapping.default").commit_transaction()
    t.alter("ADD COLUMN tax BIGINT", "RENAME COLUMN net TO net_old", "RENAME COLUMN gross TO net", "DROP COLUMN fee, ADD COLUMN fee BIGINT")
    assert t.rows() == [(1, 100, 119, {"a": 2}, [3], None, None)]


@pytest.mark.parametrize("catalog", CATALOGS)
def test_a_failed_create_table_as_leaves_no_table(lake, catalog):
    create = f"CREATE TABLE {catalog}.d.retried AS SELECT n, assert_true(n < {{}}, 'too large') ok FROM TABLE(generate_series(1, 9)) g(n)"
    lake.refused(create.format(5), "too large")
    assert ("retried",) not in lake.sql(f"SHOW TABLES FROM {catalog}.d")
    lake.refused(f"SELECT * FROM {catalog}.d.retried", 1146)
    lake.sql(create.format(10))
    assert len(Table(lake, catalog, "retried").rows()) == 9


def test_a_failed_create_table_as_deletes_no_other_files(lake):
    lake.put("folder/d/occupied/notes.txt", b"These are no Parquet files.")
    lake.refused("CREATE TABLE folder.d.occupied AS SELECT assert_true(n < 5, 'too large') AS ok FROM TABLE(generate_series(1, 9)) g(n)",
                 "too large")
    assert [o["Key"] for o in lake.s3.list_objects_v2(Bucket="lake", Prefix="folder/d/occupied/")["Contents"]] == [
        "folder/d/occupied/notes.txt"]


@pytest.mark.parametrize("catalog", CATALOGS)
def test_properties(lake, catalog):
    t, metrics = Table(lake, catalog, "tuned", "(k INT, a INT, path INT)"), "write.metadata.metrics.column."
    t.alter(f"SET ('gc.enabled' = 'false', 'cost_allocation' = 'x', '{metrics}a' = 'none', '{metrics}path' = 'counts'), COMMENT = 'Books'",
            "RENAME COLUMN a TO b, DROP COLUMN path")
    stored = {key: value for key, value in t.load().properties.items() if "compression" not in key}
    assert stored == {"gc.enabled": "false", "cost_allocation": "x", f"{metrics}b": "none", "comment": "Books"}
    lake.refused(f"ALTER TABLE {t.name} EXECUTE expire_snapshots()", "gc.enabled")


def test_refused_properties(lake):
    t = Table(lake, "folder", "fixed", "(k INT)")
    for key in ("location", " LOCATION", "write.data.path", "Write.Metadata.Path", "write.folder-storage.path", "write.object-storage.path",
                "write.location-provider.impl", "metadata_location", "dataLocation"):
        t.refuses(f"SET ('owner' = 'ann', '{key}' = 's3://lake/elsewhere')", "cannot set locations")
    for key in ("format-version", "UUID", "current-snapshot-id", "table_type", "schema.name-mapping.default", "encryption.key-id",
                "s3.endpoint"):
        t.refuses(f"SET ('{key}' = '3')", "reserved")
    for key in "gc.enabled", "history.expire.max-snapshot-age-ms", "write.merge.mode", "write.metadata.metrics.default":
        t.refuses(f"SET ('{key}' = 'soon')", "invalid value")
    t.refuses("SET ('write.metadata.metrics.column.nope' = 'none')", "no such column")


@pytest.mark.parametrize("catalog", SERVICES)
def test_rename(lake, catalog):
    model, new, backup = (Table(lake, catalog, name, query) for name, query in
                          (("model", "AS SELECT 1 k"), ("model_new", "AS SELECT 2 k, 3 v"), ("model_backup", None)))
    assert (model.rows(), new.rows()) == ([(1,)], [(2, 3)])
    new.refuses("RENAME model", 1050)
    model.alter("RENAME model_backup")
    new.alter("RENAME TO model" if catalog == "rest" else "RENAME TO MODEL")
    lake.refused(f"SELECT * FROM {new.name}", 1146)
    model.insert("(4, 5)")
    assert (model.rows(), backup.rows()) == ([(2, 3), (4, 5)], [(1,)])
    assert not lake.judges[catalog].table_exists("d.model_new")


@pytest.mark.parametrize("catalog", SERVICES)
def test_the_old_name_gets_another_directory(lake, catalog):
    old, kept = Table(lake, catalog, "reused", "AS SELECT 1 k"), Table(lake, catalog, "kept")
    usual = old.load().location()
    lake.sql(f"DROP TABLE {old.name}")
    assert Table(lake, catalog, "reused", "AS SELECT 1 k").load().location() == usual
    old.alter("RENAME kept")
    new = Table(lake, catalog, "reused", "AS SELECT 2 k")
    assert f"{new.load().location()}/".startswith(f"{usual}/") == (catalog == "rest")  # That catalog chooses the location.
    new.insert("(3)", "OVERWRITE")
    new.alter("EXECUTE expire_snapshots(older_than = now() + INTERVAL 1 DAY)")
    lake.sql(f"DROP TABLE {new.name} FORCE")
    assert (kept.load().location(), kept.rows()) == (usual, [(1,)])


@pytest.mark.parametrize("catalog", CATALOGS)
def test_truncate(lake, catalog):
    t = Table(lake, catalog, "emptied", "(k INT, day DATE) PARTITION BY month(day)")
    truncate = f"TRUNCATE TABLE {t.name}"
    lake.sql(truncate)
    t.insert("(1, '2026-01-01'), (2, '2026-01-02'), (3, '2026-02-01')")
    lake.sql(f"DELETE FROM {t.name} WHERE k = 1")
    if catalog == "rest":
        t.load().update_spec().add_identity("k").commit()
    t.insert("(4, '2026-03-01')")
    full = t.load().current_snapshot().snapshot_id
    lake.refused(f"{truncate} PARTITION (p)", 1235)
    assert len(t.rows()) == 3
    lake.sql(truncate)
    table = t.load()
    head = table.current_snapshot()
    assert (t.rows(), head.summary.operation.value, head.summary["total-records"], head.summary["total-delete-files"]) == (
        [], "delete", "0", "0")
    statuses = [entry.status.name for m in head.manifests(table.io) for entry in m.fetch_manifest_entry(table.io, discard_deleted=False)]
    assert (statuses, len(table.scan(snapshot_id=full).to_arrow())) == (["DELETED"] * 3, 3)
    lake.sql(truncate)
    t.insert("(5, NULL)")
    assert t.rows() == [(5, None)]


def test_a_folder_catalog_cannot_rename(lake):
    Table(lake, "folder", "named", "(k INT)").refuses("RENAME other", 1235)


@pytest.mark.parametrize("catalog", ["rest", "folder"])
def test_concurrent_statements(lake, catalog):
    t = Table(lake, catalog, "busy", "(k INT)")
    statements = [s for i in range(3) for s in (f"ALTER TABLE {t.name} ADD COLUMN c{i} INT", f"INSERT INTO {t.name} (k) VALUES ({i})")]
    with concurrent.futures.ThreadPoolExecutor(len(statements)) as pool:
        list(pool.map(lake.sql, statements))
    ids, names, _ = zip(*t.columns(), strict=True)
    assert (ids, sorted(names), t.rows()) == ((1, 2, 3, 4), ["c0", "c1", "c2", "k"], [(k, None, None, None) for k in range(3)])


@contextlib.contextmanager
def disturbed(t, action, other=lambda: None, status=None):
    """Yields the table's name behind a proxy. `other` runs before the first such request, or after it if `status` is its answer."""
    rest = t.catalog == "rest"
    url = f"http://127.0.0.1:{t.lake.rest_port}" if rest else t.lake.moto_url

    def rule(request):
        def lose(body):
            requests.post(url + request.path, data=body, headers=dict(request.headers), timeout=60).raise_for_status()
            other()
            return status, {}, b"{}"
        if action in (request.method, request.headers.get("X-Amz-Target", "").removeprefix("AWSGlue.")):
            proxy.reset()
            request.reply, request.hold = (lose, request.hold) if status else (None, other)

    with StoreProxy(int(url.rpartition(":")[2])) as proxy:
        proxy.reset(rule)
        t.lake.catalog("proxied", {"type": "iceberg", "iceberg.catalog.type": "rest", "iceberg.catalog.uri": proxy.url} if rest
                       else t.lake.glue_keys | {"aws.glue.endpoint": proxy.url})
        try:
            yield f"proxied.d.{t.short}"
            assert proxy.rule is not rule
        finally:
            proxy.shutdown()
            t.lake.sql("DROP CATALOG proxied")


def test_another_writer_is_faster(lake):
    t = Table(lake, "rest", "overtaken", "(k INT, v INT)")

    def add_and_drop():
        t.load().update_schema().add_column("theirs", LongType()).commit()
        t.load().update_schema().delete_column("theirs").commit()
    with disturbed(t, "POST", add_and_drop) as name:
        lake.sql(f"ALTER TABLE {name} ADD COLUMN ours INT")
    assert t.columns()[-1] == (4, "ours", "int")
    with disturbed(t, "POST", lambda: t.load().update_spec().add_identity("v").commit()) as name:
        lake.refused(f"ALTER TABLE {name} DROP COLUMN v", "partition spec")


@pytest.mark.parametrize(("catalog", "action", "status"), [("rest", "POST", 504), ("rest", "POST", 409), ("glue", "UpdateTable", 500)])
def test_a_lost_answer(lake, catalog, action, status):
    t = Table(lake, catalog, f"lost{status}", "AS SELECT 1 a, 2 b")
    with disturbed(t, action, status=status) as name:
        lake.sql(f"ALTER TABLE {name} RENAME COLUMN a TO c, RENAME COLUMN b TO a, RENAME COLUMN c TO b")
    assert [column[:2] for column in t.columns()] == [(1, "b"), (2, "a")]
    with disturbed(t, action, status=status) as name:
        lake.sql(f"ALTER TABLE {name} RENAME found{status}")
    assert Table(lake, catalog, f"found{status}").rows() == [(1, 2)]
    assert not lake.judges[catalog].table_exists(f"d.{t.short}")


def test_an_unknown_outcome_is_not_repeated(lake):
    t = Table(lake, "rest", "unknown", "(k INT)")
    with disturbed(t, "POST", lambda: t.load().update_schema().rename_column("n", "m").commit(), 504) as name:
        lake.refused(f"ALTER TABLE {name} ADD COLUMN n INT", "not known")
    assert [column[1] for column in t.columns()] == ["k", "m"]


def test_truncate_beside_an_insert(lake):
    t = Table(lake, "rest", "raced", "AS SELECT 1 k")
    with disturbed(t, "POST", lambda: t.insert("(2)")) as name:
        lake.sql(f"TRUNCATE TABLE {name}")
    assert t.load().scan().count() == 0
    with disturbed(t, "POST", lambda: t.insert("(3)"), 504) as name:
        lake.sql(f"TRUNCATE TABLE {name}")
    assert t.rows() == [(3,)]


def test_glue_loses_no_commit(lake):
    """Unlike moto, the double checks VersionId, and each request's shape."""
    with AwsDouble(lambda *_: {}) as aws:
        lake.catalog("doubled", lake.glue_keys | {"aws.glue.endpoint": aws.url, "aws.glue.region": GLUE_REGION})
        lake.sql("CREATE TABLE doubled.d.t AS SELECT 1 k")
        answer = aws.rule
        for action, change, name in (("UpdateTable", "ADD COLUMN v INT COMMENT 'new'", "t"), ("CreateTable", "RENAME u", "u")):
            def rule(request, action=action):
                answer(request)
                if request.headers["X-Amz-Target"].endswith(action):
                    aws.reset(answer)
                    lake.sql("INSERT INTO doubled.d.t (k) VALUES (1)")
            before = lake.scalar("SELECT count(*) FROM doubled.d.t")
            aws.reset(rule)
            lake.sql(f"ALTER TABLE doubled.d.t {change}")
            assert lake.sql(f"SELECT count(*), count(v) FROM doubled.d.{name}") == ((before + 1, 0),)
        aws.faults["UpdateTable"].append(("AccessDenied", False))
        lake.refused("ALTER TABLE doubled.d.u RENAME w", "AccessDenied")
        assert (lake.sql("SHOW TABLES FROM doubled.d"), aws.violations) == ((("u",),), [])
        aws.shutdown()


def test_glue_renames_although_a_connection_breaks(lake):
    with AwsDouble(lambda *_: {}) as aws:
        lake.catalog("broken", lake.glue_keys | {"aws.glue.endpoint": aws.url, "aws.glue.region": GLUE_REGION})
        lake.sql("CREATE TABLE broken.d.once AS SELECT 1 k")
        answer = aws.rule

        def lose_copy(*lookup_faults):
            def rule(request):
                def hang_up(body):
                    aws.answer(request, json.loads(body))
                    aws.faults["GetTable"].extend(lookup_faults)
                    raise ConnectionResetError
                answer(request)
                if request.headers["X-Amz-Target"].endswith("CreateTable"):
                    request.reply = hang_up
            aws.reset(rule)
        lose_copy()
        lake.sql("ALTER TABLE broken.d.once RENAME twice")
        assert lake.sql("SHOW TABLES FROM broken.d") == (("twice",),)
        lose_copy(("AccessDenied", False))
        lake.refused("ALTER TABLE broken.d.twice RENAME thrice", "both names")
        assert (lake.sql("SELECT * FROM broken.d.twice"), aws.violations) == (((1,),), [])
        aws.shutdown()


def test_privileges(lake):
    t = Table(lake, "rest", "granted", "AS SELECT 1 k")
    lake.sql("CREATE TABLE rest.d.toms (k INT)")
    lake.sql("GRANT SELECT ON TABLE d.toms TO tom", database="rest.d")
    lake.sql("DROP TABLE rest.d.toms")
    t.refuses("ADD COLUMN v INT", 5203, user="tom")
    lake.sql("GRANT ALTER ON TABLE d.granted TO tom", database="rest.d")
    t.alter("ADD COLUMN v INT", user="tom")
    lake.refused(f"TRUNCATE TABLE {t.name}", 5203, "DELETE", user="tom")
    t.refuses("RENAME toms", 5203, "SELECT", user="tom")
    for statement in "CREATE ROLE reader", "GRANT SELECT ON TABLE d.toms TO ROLE reader", "REVOKE SELECT ON TABLE d.toms FROM tom":
        lake.sql(statement, database="rest.d")
    lake.sql("GRANT reader TO tom")
    t.refuses("RENAME toms", 5203, "SELECT", user="tom", init_command="SET ROLE NONE")
    lake.sql("GRANT EXPORT ON TABLE d.toms TO tom", database="rest.d")
    lake.sql("REVOKE reader FROM tom")
    t.refuses("RENAME toms", 5203, "EXPORT", user="tom")
    t.alter("RENAME regranted", user="tom")
    lake.sql("CREATE TABLE rest.d.granted (k INT)")
    lake.refused("ALTER TABLE rest.d.granted ADD COLUMN w INT", 5203, "ALTER", user="tom")
    lake.sql("ALTER TABLE rest.d.regranted ADD COLUMN w INT", user="tom")


def protected(lake, name):
    t = Table(lake, "rest", name, "(entity STRING, pay INT, other STRING)")
    t.insert("('DE', 1, 'FR'), ('FR', 2, 'DE')")
    t.alter("ADD ROW ACCESS POLICY default_catalog.p.domestic ON (entity), MODIFY COLUMN pay SET MASKING POLICY default_catalog.p.no_pay")
    return t


def test_policies_follow_columns(lake):
    t = protected(lake, "salaries")
    assert t.seen() == (("DE", None, "FR"),)
    for change in "RENAME COLUMN pay TO p", "ADD COLUMN n INT", "SET ('a' = 'b')":
        t.refuses(change, 1142, user="mia")
    lake.refused(f"TRUNCATE TABLE {t.name}", 1142, user="mia")
    for change in "DROP COLUMN pay", "DROP COLUMN entity", "MODIFY COLUMN pay BIGINT", "RENAME COLUMN pay TO p, DROP COLUMN p":
        t.refuses(change, "policy p.")
    t.alter("RENAME COLUMN entity TO country, RENAME COLUMN pay TO salary", "RENAME COLUMN other TO entity")
    assert t.seen("country, salary, entity") == (("DE", None, "FR"),)
    lake.sql(f"DROP TABLE {t.name}")
    lake.sql(f"CREATE TABLE {t.name} AS SELECT 'DE' country, 1 salary, 2 pay, 'FR' entity UNION ALL SELECT 'FR', 3, 4, 'DE'")
    assert t.seen() == (("DE", None, 2, "FR"),)
    t.alter("RENAME COLUMN salary TO x, RENAME COLUMN pay TO salary, RENAME COLUMN x TO pay")
    assert t.seen("pay, salary") == ((None, None),)


def test_policies_follow_a_table_and_stay_with_its_name(lake):
    t, backup = protected(lake, "payroll"), Table(lake, "rest", "payroll_backup")
    new = Table(lake, "rest", "payroll_new", "AS SELECT 'DE' entity, 5 pay UNION ALL SELECT 'FR', 6")
    t.refuses("RENAME payroll_new", 1050)
    assert len(new.seen()) == 2
    t.load().update_schema().rename_column("pay", "salary").commit()
    t.alter("RENAME payroll_backup", user="mia")
    new.refuses("RENAME payroll", 1142, user="mia")  # Its row of FR does not pass her policy.
    new.alter("RENAME payroll")
    assert (backup.seen("entity, salary"), t.seen()) == ((("DE", None),), (("DE", None),))
    assert set(lake.sql("SELECT ref_object_name, ref_object_type, is_inherited FROM information_schema.policy_references "
                        "WHERE ref_object_name LIKE 'payroll%'")) == {("payroll", "TABLE", "YES"), ("payroll_backup", "TABLE", "NO")}


def test_a_grant_does_not_drop_a_table_with_a_dollar_suffix(lake):
    other = lake.judges["rest"].create_table("d.firm$pay", Table(lake, "rest", "firm", "(k INT)").load().schema())
    lake.sql("GRANT DROP ON TABLE d.firm TO tom", database="rest.d")
    lake.refused("DROP TABLE rest.d.`firm$pay`", 1235, user="tom")
    lake.judges["rest"].drop_table(other.name())


@pytest.mark.parametrize("kind", ["TABLE", "VIEW"])
def test_a_drop_of_a_metadata_table_keeps_the_policies(lake, kind):
    t = Table(lake, "glue", f"kept_{kind.lower()}", "(entity STRING)")
    t.alter("ADD ROW ACCESS POLICY p.domestic ON (entity)")
    succeeds(lambda: lake.sql(f"DROP {kind} IF EXISTS glue.d.`{t.short}$snapshots`"))
    assert lake.sql("SELECT ref_object_type, is_inherited FROM information_schema.policy_references "
                    f"WHERE ref_object_name = '{t.short}'") == (("TABLE", "NO"),)


def test_names_that_differ_in_case_share_policies(lake):
    t, plain = protected(lake, "wages"), Table(lake, "rest", "plain", "AS SELECT 'DE' entity, 1 pay")
    t.refuses("RENAME PLAIN", "differs only in case", user="mia")
    plain.refuses("RENAME WAGES", "differs only in case", user="mia")
    t.alter("RENAME COLUMN entity TO country, RENAME COLUMN other TO entity", "RENAME Wages")
    t = Table(lake, "rest", "Wages")
    # The policy must keep the field ID of `country`, whatever happens to another table.
    twin = Table(lake, "rest", "wages", "AS SELECT 'DE' entity, 1 pay")
    assert t.seen() == ()
    twin.refuses("RENAME COLUMN entity TO e", "only by name")
    twin.alter("RENAME apart", user="mia")
    assert t.seen() == ()


def test_a_resource_link_has_the_policies_of_its_target(lake):
    with AwsDouble(lambda *_: {}) as aws:
        lake.catalog("linking", lake.glue_keys | {"aws.glue.endpoint": aws.url, "aws.glue.region": GLUE_REGION})
        aws.register({"Name": "link", "TargetTable": {"DatabaseName": "d", "Name": "target"}})
        for statement in ("CREATE TABLE target AS SELECT 'FR' entity, 'DE' other", "GRANT ALL ON ALL TABLES IN DATABASE d TO mia",
                          "ALTER TABLE target ADD ROW ACCESS POLICY default_catalog.p.domestic ON (entity)"):
            lake.sql(statement, database="linking.d")
        for statement in "TRUNCATE TABLE link", "ALTER TABLE link ADD COLUMN n INT":
            lake.refused(statement, 1142, user="mia", database="linking.d")
        lake.refused("ALTER TABLE linking.d.link DROP COLUMN entity", "policy p.domestic")
        lake.refused("ALTER TABLE linking.d.link RENAME free", "resource link")
        lake.sql("ALTER TABLE linking.d.link RENAME COLUMN entity TO country, RENAME COLUMN other TO entity")
        for name in "link", "target":
            assert lake.sql(f"SELECT country FROM linking.d.{name}", user="mia") == ()
        aws.shutdown()


def test_a_materialized_view_notices_a_replaced_column(lake):
    t = Table(lake, "folder", "summed", "AS SELECT 1 k, CAST(5 AS INT) v")
    query = f"SELECT k, sum(v) total FROM {t.name} GROUP BY k"
    lake.sql(f"CREATE MATERIALIZED VIEW p.sums REFRESH MANUAL AS {query}")
    lake.sql("REFRESH MATERIALIZED VIEW p.sums WITH SYNC MODE")
    assert lake.sql(query) == ((1, 5),)
    t.alter("DROP COLUMN v, ADD COLUMN v INT")
    assert lake.sql(query) == ((1, None),)
    lake.sql("REFRESH MATERIALIZED VIEW p.sums WITH SYNC MODE")
    assert lake.sql("SELECT * FROM p.sums") == ((1, None),)


def test_other_fes_drop_their_caches(lake):
    with Quorum(fes=1, be=1) as q:
        q.add_fe(1, "OBSERVER")
        q.sql(f"CREATE EXTERNAL CATALOG rest PROPERTIES ({properties(lake.keys)}, 'type' = 'iceberg', 'iceberg.catalog.type' = 'rest', "
              f"'iceberg.catalog.uri' = 'http://127.0.0.1:{lake.rest_port}', 'iceberg_table_cache_refresh_interval_sec' = '3600')")
        t, query = Table(lake, "rest", "shared", "AS SELECT 1 k"), "SELECT * FROM rest.d.shared"
        q.wait("the observer reads it", lambda: succeeds(lambda: q.sql(query, fe=1)))
        for statement, rows in ((f"ALTER TABLE {t.name} ADD COLUMN v INT", ((1, None),)), (f"TRUNCATE TABLE {t.name}", ())):
            assert q.sql(query, fe=1) == q.sql(query, fe=1) != rows
            q.sql(statement)
            q.wait("the observer has the change", lambda rows=rows: q.sql(query, fe=1) == rows)
        q.sql(f"ALTER TABLE {t.name} RENAME unshared")
        q.wait("the observer misses the table", lambda: not succeeds(lambda: q.sql(query, fe=1)))
