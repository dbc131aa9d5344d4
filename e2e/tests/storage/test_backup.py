"""BACKUP and RESTORE, within a cluster and into another; objects that nobody names leave the bucket."""
import datetime
import time

import pymysql
import pytest
from faults_fixture import KINDS, S3_PASSWORD, S3_USER, Faulty, refused
from freezing import freeze

NAMES = [*KINDS, "v"]


@pytest.fixture(scope="module")
def engine():
    with Faulty(be=2, cn=1, fe_conf="roost_bucket_garbage_second = 2\nroost_catalog_copy_second = 0") as e:
        e.sql("CREATE DATABASE d")
        for name, place in KINDS.items():
            fill(e, f"d.{name}", place)
        e.sql("CREATE VIEW v AS SELECT k, twice FROM local", database="d")
        e.sql(repository(e))
        e.sql("BACKUP SNAPSHOT d.first TO r")
        yield e


def fill(e, table, place):
    e.sql(f"CREATE TABLE {table} (k INT, day DATE, n INT) PRIMARY KEY (k, day) PARTITION BY date_trunc('month', day) {place}")
    e.sql(f"INSERT INTO {table} VALUES (1, '2024-01-01', 1), (2, '2024-02-01', 2), (3, '2024-02-02', 3)")
    e.sql(f"ALTER TABLE {table} RENAME COLUMN n TO m, ADD COLUMN twice INT AS 2 * m")
    e.sql(f"DELETE FROM {table} WHERE k = 2")
    e.sql(f"UPDATE {table} SET m = 9 WHERE k = 3")


def repository(e, words="", password=S3_PASSWORD):
    return (f"CREATE {words} REPOSITORY r WITH BROKER ON LOCATION 's3a://roost/saved/' PROPERTIES ('aws.s3.access_key' = '{S3_USER}', "
            f"'aws.s3.secret_key' = '{password}', 'aws.s3.endpoint' = '{e.conf('fe')['aws_s3_endpoint']}', "
            "'aws.s3.enable_path_style_access' = 'true')")


def rows(e, db, names=NAMES):
    return {e.sql(f"SELECT k, twice FROM {db}.{name} ORDER BY k") for name in names}


def test_the_times_of_a_job_follow_the_sessions_zone(engine):
    utc, local = (engine.sql("SHOW BACKUP FROM d", init_command=f"SET time_zone = '{zone}'")[0] for zone in ("UTC", "+05:45"))
    shifts = [datetime.datetime.fromisoformat(b) - datetime.datetime.fromisoformat(a) for a, b in zip(utc, local, strict=True) if a != b]
    assert shifts == [datetime.timedelta(hours=5, minutes=45)] * 2


def test_into_another_cluster(engine):
    with Faulty(be=1, cn=1) as other:
        with pytest.raises(pymysql.MySQLError, match="SignatureDoesNotMatch"):
            other.sql(repository(engine, password="wrong"))
        other.sql(repository(engine, "READ ONLY"))
        ((_, when, _),) = other.sql("SHOW SNAPSHOT ON r WHERE SNAPSHOT = 'first'")
        other.sql(f"RESTORE SNAPSHOT first FROM r DATABASE d AS e PROPERTIES ('backup_timestamp' = '{when}')")
        other.kill("fe")
        other.back("fe")
        other.wait_alive()
        assert rows(other, "e") == {((1, 2), (3, 18))}
        assert [(job["Label"], job["State"]) for job in other.rows("SHOW RESTORE FROM e")] == [("first", "FINISHED")]
        for name in KINDS:
            other.sql(f"INSERT INTO e.{name} SELECT g, days_add('2025-01-01', 31 * g), g FROM TABLE(generate_series(1, 12)) AS s(g)")
            assert len({row["PartitionId"] for row in other.rows(f"SHOW PARTITIONS FROM e.{name}")}) == 14
        refused(other, "BACKUP SNAPSHOT e.second TO r", 1064)


def test_in_the_place_of_what_is_there(engine):
    engine.sql("CREATE USER reader")
    engine.sql("GRANT SELECT ON d.local TO reader")
    for name in KINDS:
        engine.sql(f"DELETE FROM d.{name} WHERE k = 1")
    engine.sql("RESTORE SNAPSHOT d.first FROM r ON (local, TABLE bucket, local AS beside)")
    assert rows(engine, "d", [*NAMES, "beside"]) == {((1, 2), (3, 18))}
    assert engine.scalar("SELECT count(*) FROM d.local", user="reader") == 2
    for statement in ("BACKUP SNAPSHOT d.mine TO r", "RESTORE SNAPSHOT d.first FROM r", "SHOW REPOSITORIES", "DROP REPOSITORY r"):
        with pytest.raises(pymysql.MySQLError, match="REPOSITORY privilege"):
            engine.sql(statement, user="reader")


@pytest.mark.parametrize(("statement", "words"), [
    ("BACKUP SNAPSHOT d.first TO r", "already exist"), ("BACKUP SNAPSHOT d.x TO q", "does not exist"),
    ("BACKUP DATABASE d SNAPSHOT x TO r ON (TABLE none)", "Unknown table"), ("BACKUP SNAPSHOT none.x TO r", "Unknown database"),
    ("BACKUP SNAPSHOT d.`a/b` TO r", "cannot contain /"), ("RESTORE SNAPSHOT d.none FROM r", "has no snapshot"),
    ("RESTORE SNAPSHOT d.first FROM r ON (local AS v)", "of another kind"), ("RESTORE SNAPSHOT d.first FROM r ON (v, v)", "Not unique"),
    ("RESTORE SNAPSHOT d.first FROM r PROPERTIES ('replication_num' = '3')", "replication num")])
def test_what_is_wrong_is_named(engine, statement, words):
    with pytest.raises(pymysql.MySQLError, match=words):
        engine.sql(statement)


def test_garbage_leaves_the_bucket(engine):
    fill(engine, "d.busy", KINDS["bucket"])
    table = engine.scalar("SELECT table_id FROM information_schema.tables_config WHERE table_name = 'busy'")
    with engine.connect() as slow:
        slow.query("BEGIN")
        slow.query("INSERT INTO d.busy VALUES (4, '2024-02-03', 4)")
        time.sleep(6)  # several rounds, in which nothing may happen
        slow.query("COMMIT")
    engine.sql("ALTER TABLE d.busy COMPACT")
    engine.wait("one a partition", lambda: len(list(engine.folder.glob(f"s3/roost/tables/*/{table}/*/*.parquet"))) == 2)
    assert rows(engine, "d", ["busy"]) == {((1, 2), (3, 18), (4, 8))}


def test_nothing_of_a_damaged_or_broken_off_snapshot_comes(tmp_path):
    folder = f"roost_bucket_path = {tmp_path}"
    (tmp_path / "roost").mkdir()
    with Faulty(be=1, cn=1, s3=False, fe_conf=f"aws_s3_path = roost\n{folder}", worker_conf=folder) as e:
        e.sql("CREATE DATABASE d")
        e.sql("CREATE REPOSITORY r WITH BROKER ON LOCATION 's3://roost/saved'")
        for name, place in KINDS.items():
            fill(e, f"d.{name}", place)
            e.sql(f"BACKUP SNAPSHOT d.{name} TO r ON ({name})")
            piece = next(tmp_path.glob(f"roost/saved/data/{name}/*/1"))
            piece.write_bytes(b"?" + piece.read_bytes()[1:-1] + b"?")
            with pytest.raises(pymysql.MySQLError, match="is damaged"):
                e.sql(f"RESTORE SNAPSHOT e.{name} FROM r")
        refused(e, "USE e", 1049)
        freeze(e.processes["be0"].popen.pid)
        refused(e, "BACKUP SNAPSHOT d.half TO r PROPERTIES ('timeout' = '1')", 1105)
        e.kill("be0")
        assert e.rows("SHOW BACKUP FROM d")[0]["State"] == "CANCELLED"
        assert [row[0] for row in e.sql("SHOW SNAPSHOT ON r")] == sorted(KINDS)
