"""Continuous backup: any retained time restores exactly the commits before it."""

import datetime
import re
import shutil
import time

import pymysql
import pytest

from faults_fixture import KINDS, Faulty, call
from kafka_fixture import Kafka
from quorum_fixture import Quorum

REPOSITORY = "CREATE REPOSITORY r WITH BROKER ON LOCATION 's3://roost/saved'"
START = "ALTER REPOSITORY r SET ('continuous' = 'true', 'interval_second' = '1')"
TABLES = ["CREATE DATABASE d", *(f"CREATE TABLE d.{name} (k INT) {place}" for name, place in KINDS.items())]


@pytest.fixture
def conf(tmp_path):
    (tmp_path / "roost").mkdir()
    folder = f"roost_bucket_path = {tmp_path}\n"
    return {"cn": 1, "fe_conf": folder + "aws_s3_path = roost", "worker_conf": folder}


def run(e, *statements):
    for statement in statements:
        e.sql(statement)


def refused(e, statement, words, **options):
    with pytest.raises(pymysql.MySQLError, match=words):
        e.sql(statement, **options)


def own(e):
    return next((row for row in e.rows("SHOW RECOVERY POINTS ON r") if row["IsThisCluster"] == "true"), {})


def saved(e):
    """A retained time that has all commits so far."""
    now = datetime.datetime.now(datetime.UTC).isoformat(timespec="microseconds")
    for _ in range(2):  # the first round may have read the catalog before now
        now = e.wait("the range grows", lambda now=now: (latest := own(e).get("Latest", "")) > now and latest)
    return now


def age(e):
    return float(re.search(r"^roost_fe_recovery_point_age_seconds (\S+)", call(e.http_port, "GET", "/metrics")[2], re.M)[1])


def insert(e, k):
    run(e, *(f"INSERT INTO d.{name} VALUES ({k})" for name in KINDS))


def sums(e, db="d"):
    return {e.sql(f"SELECT sum(k) FROM {db}.{name}")[0][0] for name in KINDS}


def test_each_time_is_restored_across_a_failover(conf, tmp_path):
    with Quorum(**conf) as e:
        run(e, REPOSITORY, START, *TABLES, "CREATE USER ann", "GRANT REPOSITORY ON SYSTEM TO ann")
        insert(e, 1)
        model = {saved(e): 1}
        insert(e, 2)
        model[saved(e)] = 3
        files = set(tmp_path.glob("roost/saved/files/*/*"))
        leader = e.leader()
        e.kill_fe(leader)
        e.run_fe(leader)
        e.wait_together()
        e.wait_alive()
        saved(e)
        again = {f.name.partition("-")[2] for f in set(tmp_path.glob("roost/saved/files/*/*")) - files}
        assert files and not again & {f.name.partition("-")[2] for f in files}, "the new leader reuses the files"
        run(e, *(f"TRUNCATE TABLE d.{name}" for name in KINDS))
        insert(e, 4)
        india = datetime.timezone(datetime.timedelta(hours=5, minutes=30))
        model[datetime.datetime.fromisoformat(saved(e)).astimezone(india).isoformat()] = 4
        e.sql("DROP DATABASE d FORCE")
        for at, total in model.items():
            e.sql(f"RESTORE AS OF '{at}' FROM r DATABASE d AS d{total}")
            assert sums(e, f"d{total}") == {total}
        for at, words in ("2001-01-01T00:00:00Z", "retained range"), ("2999-01-01T00:00:00Z", "retained range"), ("2026-01-01", "zone"):
            refused(e, f"RESTORE AS OF '{at}' FROM r DATABASE d", words)
        for statement in START, "DROP REPOSITORY r", "RESTORE AS OF 'latest' FROM r DATABASE d1":
            refused(e, statement, "role root", user="ann")
        for setting, words in ("'continuous' = 'yes'", "true or false"), ("'retention_second' = '0'", "integer"), ("'x' = '1'", "Unknown"):
            refused(e, f"ALTER REPOSITORY r SET ({setting})", words)
        first = min(tmp_path.glob("roost/saved/points/*/*.full"))
        first.write_bytes(first.read_bytes()[:-4] + bytes(4))
        refused(e, f"VERIFY AS OF '{next(iter(model))}' ON r", first.name)


@pytest.mark.long("variants")
def test_jobs_are_restored_paused_at_their_offsets(conf, tmp_path_factory, request):
    kafka = Kafka(tmp_path_factory.mktemp("kafka"))
    request.addfinalizer(kafka.kill)
    topic = kafka.topic(1)

    def offer(e, k):
        kafka.produce(topic, [str(k)], 0)
        e.sql(f"INSERT INTO FILES('path' = 's3://roost/feed/', 'format' = 'parquet') SELECT {k} k")

    piped, streamed = KINDS
    with Faulty(s3=False, **conf) as old, Faulty(s3=False, **conf) as new:
        offer(old, 1)
        run(old, REPOSITORY, START, *TABLES, "CREATE TABLE d.ticks (k INT)",
            f"CREATE PIPE d.p PROPERTIES ('poll_interval' = '1') AS INSERT INTO d.{piped} "
            "SELECT k FROM FILES('path' = 's3://roost/feed/*.parquet', 'format' = 'parquet')",
            f"CREATE ROUTINE LOAD d.j ON {streamed} PROPERTIES ('max_batch_interval' = '1') FROM KAFKA ('kafka_topic' = '{topic}', "
            f"'kafka_broker_list' = '{kafka.plain}', 'property.kafka_default_offsets' = 'OFFSET_BEGINNING')",
            "SUBMIT TASK tick SCHEDULE EVERY (INTERVAL 10 SECOND) AS INSERT INTO d.ticks VALUES (1)")
        run(new, REPOSITORY, START)
        old.wait("both jobs have loaded", lambda: sums(old) == {1})
        saved(old)
        point = new.sql("RESTORE CLUSTER AS OF 'latest' FROM r")
        ticks = new.scalar("SELECT count(*) FROM d.ticks")
        offer(old, 2)
        old.wait("the original goes on", lambda: sums(old) == {3} and old.scalar("SELECT count(*) FROM d.ticks") > ticks)
        saved(new)
        saved(old)
        assert new.sql("RESTORE CLUSTER AS OF 'latest' FROM r") == point
        assert (sums(new), new.scalar("SELECT count(*) FROM d.ticks")) == ({1}, ticks)
        assert new.scalar("SELECT state FROM information_schema.tasks") == "PAUSE"
        run(new, "ALTER PIPE d.p RESUME", "RESUME ROUTINE LOAD FOR d.j", "ALTER TASK tick RESUME")
        new.wait("the jobs continue", lambda: sums(new) == {3} and new.scalar("SELECT count(*) FROM d.ticks") > ticks)
        refused(new, "VERIFY AS OF 'latest' ON r", "name its source")
        new.sql(f"VERIFY AS OF 'latest' ON r PROPERTIES ('source' = '{point[0][0]}')")


@pytest.mark.long("variants")
def test_expiry_repair_and_an_unwritable_repository(conf, tmp_path):
    def files():
        return set(tmp_path.glob("roost/saved/files/*/*"))

    with Faulty(s3=False, **conf) as e:
        run(e, REPOSITORY, START, *TABLES, "CREATE TABLE d.gone (k INT)", "INSERT INTO d.gone VALUES (1)")
        early, expired = saved(e), files()
        insert(e, 1)
        run(e, "DROP TABLE d.gone FORCE", "ALTER REPOSITORY r SET ('retention_second' = '2')")
        e.wait("the dropped table's files expire", lambda: expired and not expired & files())
        refused(e, f"VERIFY AS OF '{early}' ON r", "retained range")
        kept = files()
        min(kept).unlink()
        e.wait("the lost file is uploaded again", lambda: len(files()) == len(kept))
        e.sql("ALTER REPOSITORY r SET ('retention_second' = '3600')")
        saved(e)
        folder = min(kept).parent
        folder.rename(tmp_path / "away")
        folder.touch()
        insert(e, 2)
        e.wait("the failure is visible", lambda: e.rows("SHOW REPOSITORIES")[0]["ErrMsg"] and age(e) >= 2)
        folder.unlink()
        shutil.copytree(tmp_path / "away", folder, dirs_exist_ok=True)
        e.sql(f"RESTORE AS OF '{saved(e)}' FROM r DATABASE d AS copy")
        assert sums(e, "copy") == {3} and e.rows("SHOW REPOSITORIES")[0]["ErrMsg"] is None


@pytest.mark.long("variants")
def test_only_a_successor_expires_the_backups_of_a_lost_cluster(conf):
    def back_up(e, name, seconds=1):
        e.sql(f"BACKUP CLUSTER SNAPSHOT {name} TO r PROPERTIES ('series' = 's', 'keep' = '1', 'retention_second' = '{seconds}')")
        return {row[0] for row in e.sql("SHOW SNAPSHOT ON r")}

    with Faulty(s3=False, **conf) as e:
        run(e, REPOSITORY, START, "ALTER REPOSITORY r SET ('retention_second' = '1')", *TABLES, "BACKUP CLUSTER SNAPSHOT manual TO r")
        back_up(e, "lasting", 3600)
        saved(e)
        e.sql("ALTER REPOSITORY r SET ('continuous' = 'false')")
        insert(e, 1)
        back_up(e, "brief")
        source = own(e)["Source"]
    time.sleep(1)
    with Faulty(s3=False, **conf) as e:
        e.sql(REPOSITORY)
        assert back_up(e, "unrelated") == {"manual", "lasting", "brief", "unrelated"}
        run(e, "RESTORE CLUSTER AS OF 'latest' FROM r", "DROP SNAPSHOT unrelated ON r")
        assert sums(e) == {1}, "a snapshot that is newer than the last point counts"
        assert back_up(e, "next") == {"manual", "lasting", "next"}
        run(e, START, "ALTER REPOSITORY r SET ('retention_second' = '2')")
        e.wait("the old points expire", lambda: source not in [row[0] for row in e.sql("SHOW RECOVERY POINTS ON r")])


@pytest.mark.long("variants")
def test_latest_is_neither_an_empty_nor_an_unrelated_snapshot(conf):
    with Faulty(s3=False, **conf) as old, Faulty(s3=False, **conf) as new:
        run(old, REPOSITORY, "CREATE DATABASE d", "CREATE TABLE d.t (k INT)", "INSERT INTO d.t VALUES (1)",
            "BACKUP CLUSTER SNAPSHOT a TO r")
        run(new, REPOSITORY, "BACKUP CLUSTER SNAPSHOT b TO r")
        assert new.sql("VERIFY AS OF 'latest' ON r")[0][1] > 0
        run(new, "CREATE DATABASE other", "BACKUP CLUSTER SNAPSHOT c TO r")
        refused(new, "VERIFY AS OF 'latest' ON r", "name its source")


@pytest.mark.long("variants")
def test_empty_databases_do_not_block_a_restore(conf):
    with Faulty(s3=False, **conf) as old, Faulty(s3=False, **conf) as new:
        run(old, REPOSITORY, "CREATE DATABASE d", "CREATE TABLE d.t AS SELECT 7 k", "BACKUP CLUSTER SNAPSHOT a TO r")
        run(new, REPOSITORY, "CREATE DATABASE mine", "CREATE DATABASE d", "CREATE USER ann",
            "GRANT SELECT ON ALL TABLES IN DATABASE mine TO ann", "RESTORE CLUSTER AS OF 'latest' FROM r")
        assert new.sql("SELECT k FROM d.t") == ((7,),) and ("mine",) in new.sql("SHOW DATABASES")
        refused(new, "SELECT k FROM d.t", "denied", user="ann")


@pytest.mark.long("variants")
def test_a_drill_expires_no_backup_of_the_original(conf, tmp_path):
    back_up = "BACKUP CLUSTER SNAPSHOT {} TO r PROPERTIES ('series' = 's', 'keep' = '1')".format
    brief = "ALTER REPOSITORY r SET ('retention_second' = '1')"
    with Faulty(s3=False, **conf) as old, Faulty(s3=False, **conf) as new:
        run(old, REPOSITORY, START, brief, "CREATE DATABASE d", "CREATE TABLE d.t (k INT)", back_up("a"))
        run(new, REPOSITORY, "RESTORE CLUSTER SNAPSHOT a FROM r")
        saved(old)
        run(old, back_up("b"), "ALTER REPOSITORY r SET ('continuous' = 'false')")
        run(new, back_up("c"), START, brief)
        saved(new)
        first = min(tmp_path.glob(f"roost/saved/points/{own(new)['Source']}/*.full"))
        new.sql("CREATE DATABASE later")
        new.wait("expiry has run", lambda: not first.exists())
        saved(new)
        assert (bool(own(old)), {row[0] for row in old.sql("SHOW SNAPSHOT ON r")}) == (True, {"b", "c"})


@pytest.fixture
def shipping(conf):
    with Faulty(s3=False, **conf) as e:
        run(e, REPOSITORY, START, *TABLES)
        yield e


@pytest.mark.long("variants")
def test_a_missing_point_leaves_earlier_times_restorable(shipping, tmp_path):
    e = shipping
    insert(e, 1)
    early = saved(e)
    points = set(tmp_path.glob("roost/saved/points/*/*.delta"))
    insert(e, 2)
    late = saved(e)
    min(set(tmp_path.glob("roost/saved/points/*/*.delta")) - points).unlink()
    e.sql(f"RESTORE AS OF '{early}' FROM r DATABASE d AS copy")
    assert sums(e, "copy") == {1}
    refused(e, f"VERIFY AS OF '{late}' ON r", "is missing")


def test_temporary_tables_are_not_copied(shipping):
    with shipping.connect() as connection, connection.cursor() as cursor:
        cursor.execute("CREATE TEMPORARY TABLE d.scratch (k INT)")
        cursor.execute("INSERT INTO d.scratch VALUES (1)")
        assert shipping.sql(f"VERIFY AS OF '{saved(shipping)}' ON r")[0][1] == 0


def test_only_root_defines_the_repositories_of_the_operator(shipping):
    run(shipping, "CREATE USER ann", "GRANT REPOSITORY ON SYSTEM TO ann")
    for name in "roost_operator", "roost_continuous_0a1b2c3d":
        create = REPOSITORY.replace(" r ", f" {name} ")
        shipping.sql(create)
        for statement in f"DROP REPOSITORY {name}", create:
            refused(shipping, statement, "continuous backup .* role root", user="ann")


@pytest.mark.long("variants")
def test_functions_are_restored(shipping, conf):
    run(shipping, "CREATE FUNCTION d.twice(x INT) RETURNS 2 * x", "CREATE GLOBAL FUNCTION successor(x INT) RETURNS x + 1")
    saved(shipping)
    with Faulty(s3=False, **conf) as new:
        run(new, REPOSITORY, "RESTORE CLUSTER AS OF 'latest' FROM r")
        assert new.scalar("SELECT d.twice(successor(2))") == 6


@pytest.mark.long("variants")
def test_a_name_conflict_is_refused_before_the_download(shipping, conf):
    objects = {"DROP GLOBAL FUNCTION successor(INT)": "CREATE GLOBAL FUNCTION successor(x INT) RETURNS x + 1",
               "DROP TASK tick": "SUBMIT TASK tick SCHEDULE START ('2099-01-01 00:00:00') EVERY (INTERVAL 1 DAY) "
                                 "AS INSERT INTO d.local VALUES (1)"}
    restore = "RESTORE CLUSTER SNAPSHOT a FROM r"
    run(shipping, *objects.values(), "BACKUP CLUSTER SNAPSHOT a TO r")
    with Faulty(s3=False, **conf) as new:
        new.sql(REPOSITORY)
        for drop, create in objects.items():
            new.sql(create)
            refused(new, restore, "'(successor|tick)'.* drop it")
            assert not new.sql("SHOW RESTORE")
            new.sql(drop)
        new.sql(restore)


@pytest.mark.long("variants")
def test_restoring_an_empty_snapshot_does_not_prevent_the_next_restore(conf):
    with Faulty(s3=False, **conf) as old, Faulty(s3=False, **conf) as new:
        run(old, REPOSITORY, "BACKUP CLUSTER SNAPSHOT a TO r", *TABLES)
        insert(old, 1)
        old.sql("BACKUP CLUSTER SNAPSHOT b TO r")
        run(new, REPOSITORY, "RESTORE CLUSTER SNAPSHOT a FROM r", "RESTORE CLUSTER SNAPSHOT b FROM r")
        assert sums(new) == {1}


@pytest.mark.long("variants")
def test_the_age_survives_a_restart_while_the_repository_is_unreadable(shipping, tmp_path):
    e = shipping
    saved(e)
    record = tmp_path / "roost/saved/sources" / own(e)["Source"]
    e.wait("the failure is visible", lambda: record.write_text("damaged") and e.rows("SHOW REPOSITORIES")[0]["ErrMsg"])
    failed = time.time()
    e.wait("the age grows", lambda: time.time() - failed > 2)
    e.kill("fe")
    e.back("fe")
    e.wait("the new leader reports an age", lambda: age(e))
    assert int(time.time() - failed) <= age(e)


@pytest.mark.long("variants")
def test_points_are_complete_beside_compaction_and_garbage_collection(shipping):
    e = shipping
    model = {}
    insert(e, 1)
    replaced = set(e.folder.glob("be?/data/*/*"))
    for total in range(4, 14, 3):
        for _ in range(3):
            insert(e, 1)
            run(e, *(f"ALTER TABLE d.{name} COMPACT" for name in KINDS))
        model[saved(e)] = total
    e.wait("the replaced files are deleted", lambda: replaced and not any(path.exists() for path in replaced))
    for at, total in model.items():
        e.sql(f"RESTORE AS OF '{at}' FROM r DATABASE d AS d{total}")
        assert sums(e, f"d{total}") == {total}
