"""Loads and unloads while the only worker is away."""
import json
from concurrent.futures import ThreadPoolExecutor

import boto3
import pymysql
import pytest
from engine_fixture import PATIENCE
from faults_fixture import S3_PASSWORD, S3_USER, Faulty
from files_fixture import Store

pytestmark = pytest.mark.long("variants")
ROWS = 20000
RERUNS = {"lost worker": {"losses": 1},
          "schema change": {"losses": 1, "ddl": "ALTER TABLE t ADD COLUMN extra INT"},
          "overflow": {"losses": 0, "column": f"k + {2**63 - ROWS + 1}"}}


@pytest.fixture(scope="module")
def engine():
    with Faulty(be=0, cn=1, fe_conf="run_mode = shared_data") as e:
        yield e


@pytest.fixture
def store(engine):
    engine.wait_alive()
    return Store(engine)


def lose_worker(engine):
    engine.kill("cn0")
    engine.wait("the CN is gone", lambda: engine.alive("cn") == 0)


@pytest.mark.parametrize("change", ["SWAP WITH", "RENAME"])
def test_a_pending_broker_load_follows_its_tables(engine, store, change):
    for table in ("a", "b") if change == "RENAME" else ("a", "b", "a2", "b2"):
        store.sql(f"CREATE TABLE {table} (k INT)")
    store.put({"a": b"1\n", "b": b"2\n"})
    lose_worker(engine)
    store.sql(f"LOAD LABEL l (DATA INFILE ('{store.url}a') INTO TABLE a, DATA INFILE ('{store.url}b') INTO TABLE b) WITH BROKER")
    for table in "ab":
        store.sql(f"ALTER TABLE {table} {change} {table}2")
    engine.back("cn0")
    show = "SHOW LOAD WHERE Label = 'l'"
    engine.wait("the load ends", lambda: store.show(show)[0]["State"] in ("FINISHED", "CANCELLED"), PATIENCE)
    assert store.sql("SELECT * FROM a2, b2") == ((1, 2),), store.show(show)


def interrupted_unload(store, losses, actions, ddl="", column="0"):
    """Returns its warnings. The last row waits, so each attempt is still running when its first files appear."""
    engine, endpoint = store.engine, store.s3.meta.endpoint_url
    policy = {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": actions, "Resource": ["arn:aws:s3:::*"]}]}
    sts = boto3.client("sts", endpoint_url=endpoint, region_name="us-east-1", aws_access_key_id=S3_USER, aws_secret_access_key=S3_PASSWORD)
    keys = sts.assume_role(RoleArn="arn:aws:iam::123456789012:role/r", RoleSessionName="test", Policy=json.dumps(policy))["Credentials"]
    files = store.files("out/", format="csv", target_max_file_size=100000, **{
        "aws.s3.endpoint": endpoint, "aws.s3.access_key": keys["AccessKeyId"], "aws.s3.secret_key": keys["SecretAccessKey"],
        "aws.s3.session_token": keys["SessionToken"]})
    store.sql(f"CREATE TABLE t AS SELECT range k FROM range({ROWS})")
    with engine.connect(database=store.db) as link, ThreadPoolExecutor(1) as pool:
        seen = set()
        query = f"SELECT k, repeat('x', 200), if(k = {ROWS - 1}, sleep(k - {ROWS - 4}), 0), {column} FROM t"
        unload = pool.submit(link.query, f"INSERT INTO {files} {query}")
        for _ in range(losses):
            engine.wait("files appear", lambda: unload.done() or set(store.keys_under("out/")) - seen, PATIENCE)
            if ddl:
                store.sql(ddl)
            lose_worker(engine)
            seen.update(store.keys_under("out/"))
            engine.back("cn0")
        unload.result()
        return link.show_warnings()


def unloaded_rows(store):
    return sum(body.count(b"\n") for body in store.read("out/").values())


def test_an_unload_deletes_the_files_of_all_earlier_runs(store):
    assert not interrupted_unload(store, 2, ["s3:*"])
    assert unloaded_rows(store) == ROWS


@pytest.mark.parametrize(("actions", "message"), [(["s3:PutObject"], "duplicate rows may remain"),
                                                  (["s3:PutObject", "s3:ListBucket"], "could not be deleted")])
@pytest.mark.parametrize("cause", RERUNS)
def test_an_unload_reports_files_that_remain(store, actions, message, cause):
    report = None
    try:
        interrupted_unload(store, actions=actions, **RERUNS[cause])
    except pymysql.MySQLError as error:
        report = error
    assert unloaded_rows(store) == ROWS or message in str(report)
