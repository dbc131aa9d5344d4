"""Cluster snapshots: incremental, complete, and safe to delete."""

import time

import pymysql
import pytest

from faults_fixture import KINDS, Faulty

STATE = ["SHOW DATABASES", "SHOW GRANTS FOR ann", "SHOW GRANTS FOR ROLE readers", "SHOW CREATE MATERIALIZED VIEW d.m", "SHOW CATALOGS",
         "SHOW RESOURCE GROUPS ALL", "SELECT @@global.query_timeout", "SELECT * FROM d.m", "SELECT * FROM other.v",
         *(f"SELECT count(*), sum(k), max(s) FROM d.{name}" for name in KINDS), *(f"SHOW CREATE TABLE d.{name}" for name in KINDS),
         "SELECT * FROM d.keyed ORDER BY k", "SHOW LOCKED USERS", "SHOW CREATE SECURITY INTEGRATION sso"]
INTEGRATION = ("CREATE SECURITY INTEGRATION {} PROPERTIES ('type' = 'authentication_jwt', 'jwks_url' = 'keys.json', "
               "'required_issuer' = 'local', 'required_audience' = 'roost')")
REPOSITORY = "CREATE REPOSITORY r WITH BROKER ON LOCATION 's3://roost/saved'"


def cluster(buckets):
    conf = f"roost_bucket_path = {buckets}\n"
    return Faulty(cn=1, s3=False, fe_conf=conf + "aws_s3_path = roost", worker_conf=conf)


def load(e, first, last):
    for name in KINDS:
        e.sql(f"INSERT INTO d.{name} SELECT g, md5(g) FROM TABLE(generate_series({first}, {last})) AS t(g)")


def stored(e):
    return {f: f.stat().st_size for f in (e.buckets / "roost/saved").rglob("*") if f.is_file()}


@pytest.fixture(scope="module")
def engine(tmp_path_factory):
    buckets = tmp_path_factory.mktemp("buckets")
    (buckets / "roost").mkdir()
    with cluster(buckets) as e:
        e.buckets = buckets
        for statement in (
                "CREATE DATABASE d", "CREATE DATABASE other", "CREATE DATABASE unused", REPOSITORY, "SET GLOBAL query_timeout = 777",
                *(f"CREATE TABLE d.{name} (k INT, s STRING) {place}" for name, place in KINDS.items()),
                "CREATE TABLE d.keyed (k INT, n INT) PRIMARY KEY (k) PARTITION BY (k) DISTRIBUTED BY HASH(k)",
                "INSERT INTO d.keyed WITH LABEL once VALUES (1, 1), (2, 2), (3, 3)", "DELETE FROM d.keyed WHERE k = 2",
                "UPDATE d.keyed SET n = 9 WHERE k = 3", "CREATE VIEW other.v AS SELECT max(k) FROM d.local", "CREATE ROLE readers",
                "CREATE USER ann IDENTIFIED BY 'plum'", "GRANT SELECT ON d.keyed TO ROLE readers", "GRANT readers TO ann",
                "GRANT CREATE MATERIALIZED VIEW ON DATABASE d TO ann", "GRANT REPOSITORY ON SYSTEM TO ann",
                INTEGRATION.format("sso"), INTEGRATION.format("in_both"), "CREATE USER gone", "ALTER USER gone ACCOUNT LOCK",
                "CREATE RESOURCE GROUP g TO (user = 'bob') WITH ('cpu_weight' = '1', 'mem_limit' = '50%')",
                "CREATE EXTERNAL CATALOG l PROPERTIES ('type' = 'iceberg', 'iceberg.catalog.type' = 'hadoop', "
                "'warehouse' = 's3://roost/l')"):
            e.sql(statement)
        e.sql("CREATE MATERIALIZED VIEW d.m REFRESH MANUAL AS SELECT sum(n) n FROM d.keyed", user="ann", password="plum")
        load(e, 1, 300000)
        e.sql("BACKUP CLUSTER SNAPSHOT first TO r")
        yield e


def test_a_second_snapshot_is_small_and_restores_everything(engine):
    first = sum(stored(engine).values())
    load(engine, 300001, 303000)
    (_, _, uploaded), = engine.sql("BACKUP CLUSTER SNAPSHOT second TO r")
    assert 0 < uploaded < sum(stored(engine).values()) - first < 0.05 * first
    engine.sql("DROP SNAPSHOT first ON r")
    with cluster(engine.buckets) as new:
        new.sql(INTEGRATION.format("in_both"))
        for statement in REPOSITORY, "CREATE USER carl", *["RESTORE CLUSTER SNAPSHOT second FROM r"] * 2, "DROP REPOSITORY r":
            new.sql(statement)
        for _ in range(2):
            assert [new.sql(s) for s in STATE] == [engine.sql(s) for s in STATE]
            new.kill("fe")
            new.back("fe")
            new.wait_alive()
        assert new.scalar("SELECT count(*) FROM d.keyed", user="ann", password="plum") == new.scalar("SELECT 2", user="carl")
        with pytest.raises(pymysql.MySQLError, match="once"):
            new.sql("INSERT INTO d.keyed WITH LABEL once VALUES (5, 5)")
        new.sql("INSERT INTO d.keyed VALUES (4, 4)")
        new.sql("REFRESH MATERIALIZED VIEW d.m WITH SYNC MODE")
        assert new.scalar("SELECT n FROM d.m") == 14
        new.sql(REPOSITORY)
        with pytest.raises(pymysql.MySQLError, match="has changed since"):
            new.sql("RESTORE CLUSTER SNAPSHOT second FROM r")


@pytest.mark.parametrize("damage", [lambda data: data[:10], lambda data: bytes(len(data))], ids=["truncated", "overwritten"])
def test_damaged_files_are_found_and_uploaded_again(engine, damage):
    engine.sql("BACKUP CLUSTER SNAPSHOT good TO r")
    (_, files, size), = engine.sql("VERIFY SNAPSHOT good ON r")
    assert files > 2 and size > 0
    for path in engine.buckets.glob("roost/saved/files/*/*"):
        path.write_bytes(damage(path.read_bytes()))
    with pytest.raises(pymysql.MySQLError, match=f"verify {files} of the {files} files"):
        engine.sql("VERIFY SNAPSHOT good ON r")
    engine.sql("BACKUP CLUSTER SNAPSHOT mended TO r")
    engine.sql("VERIFY SNAPSHOT mended ON r")
    manifest, = engine.buckets.glob("roost/saved/snapshots/mended@*")
    text = manifest.read_text()
    manifest.write_text(text.replace('"readers"', '"writers"'))
    with pytest.raises(pymysql.MySQLError, match="checksum"):
        engine.sql("VERIFY SNAPSHOT mended ON r")
    manifest.write_text(text)
    for name in ("good", "mended"):
        engine.sql(f"DROP SNAPSHOT {name} ON r")


def test_verify_waits_for_a_worker_only_once(engine):
    engine.sql("CREATE TABLE d.wide DISTRIBUTED BY HASH(k) BUCKETS 160 AS SELECT r.range k FROM range(5000) r")
    engine.sql("BACKUP SNAPSHOT d.wide TO r ON (wide)")
    engine.sql("DROP TABLE d.wide FORCE")
    with Faulty(be=0, s3=False, fe_conf=f"roost_bucket_path = {engine.buckets}\naws_s3_path = roost") as alone:
        alone.sql(REPOSITORY)
        alone.sql("SET GLOBAL query_queue_pending_timeout_second = 3")
        began = time.monotonic()
        with pytest.raises(pymysql.MySQLError, match="No alive backend"):
            alone.sql("VERIFY SNAPSHOT wide ON r")
        waited = time.monotonic() - began
    engine.sql("DROP SNAPSHOT wide ON r")
    assert waited < 3 * 160 / 8  # one wait for every eight files


def test_single_tables_refusals_and_deletion(engine):
    engine.sql("BACKUP CLUSTER SNAPSHOT third TO r")
    engine.sql("BACKUP SNAPSHOT d.small TO r ON (keyed)")
    engine.sql("RESTORE SNAPSHOT third FROM r DATABASE d AS copy ON (keyed)")
    assert engine.scalar("SELECT sum(n) FROM copy.keyed") == 10
    for statement in "BACKUP CLUSTER SNAPSHOT x TO r", "DROP SNAPSHOT third ON r", "RESTORE SNAPSHOT d.third FROM r":
        with pytest.raises(pymysql.MySQLError, match="role root"):
            engine.sql(statement, user="ann", password="plum")
    damaged = engine.buckets / "roost/saved/snapshots/damaged@2020"
    damaged.write_text("{")
    before = stored(engine)
    for statement, words in (("RESTORE CLUSTER SNAPSHOT third FROM r", "new cluster"), ("BACKUP CLUSTER SNAPSHOT third TO r", "exist"),
                             ("RESTORE CLUSTER SNAPSHOT small FROM r", "one database"), ("DROP SNAPSHOT x ON r", "does not exist"),
                             ("DROP SNAPSHOT third ON r", "Nothing was deleted")):
        with pytest.raises(pymysql.MySQLError, match=words):
            engine.sql(statement)
    assert stored(engine) == before
    damaged.unlink()
    for name, _, _ in engine.sql("SHOW SNAPSHOT ON r"):
        engine.sql(f"DROP SNAPSHOT `{name}` ON r")
    assert not stored(engine)
