"""Iceberg statements and tasks while object storage fails, or another FE expires snapshots."""
import uuid

import pytest

from lake_fixture import Lake
from store_proxy import StoreProxy

pytestmark = pytest.mark.long("faults")

OUTAGE = (507, "InsufficientStorage")  # unlike 500, the S3 client reports it at once
INSERT = "INSERT INTO {} VALUES (3)"
EXPIRE = "ALTER TABLE {} EXECUTE expire_snapshots(now() + INTERVAL 1 DAY)"


@pytest.fixture(scope="module")
def lake():
    """The catalog `proxied` has the tables of `folder`, with a cache of its own."""
    with Lake(be=1) as e:
        e.proxy = StoreProxy(int(e.endpoint.rpartition(":")[2]))
        e.sql("CREATE DATABASE folder.d")
        e.catalog("proxied", {"type": "iceberg", "iceberg.catalog.type": "hadoop", "iceberg.catalog.warehouse": "s3://lake/folder",
                              "aws.s3.endpoint": e.proxy.url})
        yield e
    e.proxy.shutdown()


@pytest.fixture
def t(lake):
    name = f"t{uuid.uuid4().hex[:8]}"
    lake.proxy.reset()
    lake.sql(f"CREATE TABLE folder.d.{name} AS SELECT 1 k")
    lake.sql(f"INSERT INTO folder.d.{name} VALUES (2)")
    return name


def refuse(lake, part, answer=OUTAGE):
    lake.proxy.reset(lambda request: part in request.path and setattr(request, "answer", answer))


def lose_reply(lake, outage=OUTAGE):
    """The next commit is stored but answered with 500, and then an outage begins."""
    def rule(request):
        def store(body):
            lake.put(request.path.removeprefix("/lake/"), body)
            refuse(lake, "/", outage)
            return 500, {}, b""
        if request.method == "PUT" and request.path.endswith(".metadata.json"):
            request.reply = store
    lake.proxy.reset(rule)


def outcome(lake, task):
    query = f"SELECT state FROM information_schema.task_runs WHERE task_name = '{task}' AND state IN ('SUCCESS', 'FAILED')"
    return lake.wait("the task ends", lambda: lake.sql(query))[0][0]


def snapshots(lake, t):
    lake.sql(f"REFRESH EXTERNAL TABLE folder.d.{t}")
    return lake.scalar(f"SELECT count(*) FROM folder.d.{t}$snapshots")


@pytest.mark.parametrize(("step", "part", "count"), [(INSERT, "/", 3), (INSERT, ".parquet", 3), (INSERT, ".avro", 3), (EXPIRE, "/", 1)])
def test_a_task_outlasts_an_outage(lake, t, step, part, count):
    refuse(lake, part)
    lake.sql(f"SUBMIT TASK {t} AS " + step.format(f"proxied.d.{t}"))
    lake.wait("an attempt fails", lambda: lake.sql(f"SELECT 1 FROM information_schema.job_runs WHERE job_name = '{t}'"))
    lake.proxy.reset()
    assert (outcome(lake, t), snapshots(lake, t)) == ("SUCCESS", count)


@pytest.mark.parametrize(("step", "state", "count"), [(INSERT, "FAILED", 3), (EXPIRE, "SUCCESS", 1)])
def test_a_commit_in_doubt_is_audited_and_applied_once(lake, t, step, state, count):
    step = step.format(f"proxied.d.{t}")
    lose_reply(lake)
    lake.sql(f"SUBMIT TASK {t} AS {step}")
    logged = lake.wait("an attempt ends", lambda: lake.sql(f"SELECT state FROM information_schema.audit_log WHERE stmt = '{step}'"))
    lake.proxy.reset()
    assert (logged[0][0], outcome(lake, t), snapshots(lake, t)) == ("UNKNOWN", state, count)


def test_a_refusal_of_a_repeated_commit_proves_nothing(lake, t):
    lose_reply(lake, (403, "AccessDenied"))
    lake.refused(INSERT.format(f"proxied.d.{t}"), "it is not known whether")
    assert snapshots(lake, t) == 3


def test_a_refusal_after_a_closed_connection_proves_nothing(lake, t):
    """curl itself repeats a request if a reused connection closes without an answer."""
    def close(_):
        refuse(lake, "/", (403, "AccessDenied"))
        raise ConnectionResetError

    lake.proxy.reset(lambda request: request.method == "PUT" and request.path.endswith(".metadata.json")
                     and setattr(request, "body", close))
    lake.refused(INSERT.format(f"proxied.d.{t}"), "it is not known whether")
    assert snapshots(lake, t) == 3


@pytest.mark.parametrize("form", [" VERSION AS OF 'main'", " FOR TIMESTAMP AS OF '2099-01-01'", "$files"])
def test_a_query_replaces_cached_metadata_of_an_expired_snapshot(lake, t, form):
    lake.sql(f"DESC proxied.d.{t}")
    lake.sql(f"INSERT OVERWRITE folder.d.{t} VALUES (5)")
    lake.sql(EXPIRE.format(f"folder.d.{t}"))
    assert len(lake.sql(f"SELECT * FROM proxied.d.{t}{form}")) == 1
