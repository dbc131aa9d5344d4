"""The AWS client over HTTPS, against MinIO and moto, with faults injected where TLS ends. ROOST_SOAK=1: 200 queries under faults."""
import base64
import concurrent.futures
import json
import sqlite3
import ssl
import threading
import time
import urllib.parse

import pytest

from engine_fixture import PATIENCE
from faults_fixture import rng, rounds
from lake_fixture import Lake, parquet
from scaler_double import certificates
from store_proxy import StoreProxy

FOLDER = {"type": "iceberg", "iceberg.catalog.type": "hadoop", "warehouse": "s3://lake/w"}
ROLE = "arn:aws:iam::123456789012:role/reader"


@pytest.fixture(scope="module")
def lake():
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("MINIO_KMS_SECRET_KEY", "key:" + base64.b64encode(bytes(32)).decode())
        e = Lake(be=1)
    certificates(e.folder)
    e.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    e.tls.load_cert_chain(e.folder / "good.pem")
    e.ports_of = {name: urllib.parse.urlsplit(url).port for name, url in (("minio", e.endpoint), ("moto", e.moto_url))}
    with StoreProxy(e.ports_of["minio"]) as e.forward:
        e.environment += [f"AWS_CA_BUNDLE={e.folder}/ca.pem", f"http_proxy={e.forward.url}", "no_proxy=127.0.0.1"]
        with e:
            e.aws("s3", e.moto_url).create_bucket(Bucket="lake")
            yield e
        e.forward.shutdown()


@pytest.fixture
def front(lake):
    """Starts an HTTPS endpoint for one of the servers."""
    started = []

    def start(server):
        started.append(StoreProxy(lake.ports_of[server], lake.tls))
        return started[-1]
    yield start
    together(lambda proxy: (proxy.shutdown(), proxy.server_close()), started)


def together(call, items):
    with concurrent.futures.ThreadPoolExecutor(24) as pool:
        return list(pool.map(call, items))


def answer(status, body, **headers):
    return lambda _: (status, headers, (body if isinstance(body, str) else json.dumps(body)).encode())


def disconnect(*_):
    raise ConnectionResetError


def storage(path):
    return {"Columns": [{"Name": "id", "Type": "int"}], "Location": f"s3://lake/{path}",
            "SerdeInfo": {"SerializationLibrary": "ParquetHiveSerDe"}}


def glue_table(lake, name, **keys):
    lake.glue.create_table(DatabaseName="d", TableInput={
        "Name": name, "StorageDescriptor": storage(name), "PartitionKeys": [{"Name": k, "Type": t} for k, t in keys.items()]})


@pytest.mark.long("limits", cases="moto")
@pytest.mark.parametrize("server", ["minio", "moto"])
def test_encrypted_multipart_upload(lake, front, server):
    proxy, s3 = front(server), lake.aws("s3", f"http://127.0.0.1:{lake.ports_of[server]}")
    completions = [("reply", answer(200, " <Error><Code>InternalError</Code></Error>")), ("body", disconnect)]
    proxy.reset(lambda r: r.method == "POST" and "uploadId" in r.path and completions and setattr(r, *completions.pop(0)))
    proxy.handshakes_to_break = 2
    lake.catalog(server, FOLDER | {"aws.s3.endpoint": proxy.url, "aws.s3.sse.type": "kms", "aws.s3.sse.key": "key",
                                   "aws.s3.multipart.part_size": 5 << 20})
    rows = "SELECT range id, rand() a, rand() b FROM range(800000)"
    lake.sql(f"CREATE TABLE {server}.d.large AS {rows}")
    assert lake.sql(f"SELECT sum(id), max(a + b) < 2 FROM {server}.d.large") == ((sum(range(800000)), 1),) and not completions
    for o in s3.list_objects(Bucket="lake", Prefix="w/d/large")["Contents"]:
        assert s3.head_object(Bucket="lake", Key=o["Key"])["SSEKMSKeyId"].endswith("key")
    proxy.reset(lambda r: "partNumber=2" in r.path and setattr(r, "answer", (403, "AccessDenied")))
    lake.refused(f"INSERT INTO {server}.d.large {rows}", "AccessDenied")
    assert "Uploads" not in s3.list_multipart_uploads(Bucket="lake")


def test_a_bucket_in_another_region_with_object_lock_and_requester_pays(lake, front):
    def rule(r):
        if "/eu-north-1/s3/" not in r.headers["Authorization"]:
            r.reply = answer(301, "", **{"x-amz-bucket-region": "eu-north-1"})
        elif r.headers["x-amz-request-payer"] != "requester":
            r.answer = 403, "AccessDenied"
        elif r.method == "PUT" and not r.headers["Content-MD5"]:
            r.reply = answer(400, "<Error><Code>InvalidRequest</Code><Message>Content-MD5 is required</Message></Error>")
    proxy = front("minio")
    proxy.reset(rule)
    lake.catalog("strict", FOLDER | {"aws.s3.endpoint": proxy.url, "aws.s3.requester_pays": "true"})
    lake.sql("CREATE TABLE strict.d.locked AS SELECT 7 k")
    assert lake.scalar("SELECT k FROM strict.d.locked") == 7
    assert sum("/us-east-1/" in r.headers["Authorization"] for r in proxy.seen) == 2  # once for each process


def test_the_proxy_of_the_environment(lake):
    lake.catalog("proxied", FOLDER | {"aws.s3.endpoint": lake.endpoint.replace("127.0.0.1", "localhost")})
    lake.sql("CREATE TABLE proxied.d.t AS SELECT 7 k")
    assert lake.scalar("SELECT k FROM proxied.d.t") == 7
    assert {r.method for r in lake.forward.seen if ".parquet" in r.path} == {"PUT", "GET"}
    assert all(r.path.startswith("http://localhost") for r in lake.forward.seen)


def test_archived_objects_are_skipped_only_on_request(lake):
    glue_table(lake, "cold")
    for i, kind in enumerate(("STANDARD", "GLACIER")):
        lake.aws("s3", lake.moto_url).put_object(Bucket="lake", Key=f"cold/{i}", Body=parquet({"id": [i]}), StorageClass=kind)
    lake.catalog("cold", lake.glue_keys | {"aws.s3.endpoint": lake.moto_url})
    lake.refused("SELECT * FROM cold.d.cold", "cold/1 is in Glacier", "read_restored_glacier_objects")
    storage = lake.glue.get_table(DatabaseName="d", Name="cold")["Table"]["StorageDescriptor"]
    lake.glue.create_table(DatabaseName="d", TableInput={"Name": "warm", "StorageDescriptor": storage,
                                                         "Parameters": {"read_restored_glacier_objects": "false"}})
    assert lake.sql("SELECT * FROM cold.d.warm") == ((0,),)


def test_concurrent_queries_share_calls_and_a_refresh_opens_no_connection(lake, front):
    store, glue, sts = front("minio"), front("moto"), front("moto")
    glue_table(lake, "shared", k="int")
    for k in range(15):
        lake.put(f"shared/{k}/f", parquet({"id": [k]}))
    lake.glue.batch_create_partition(DatabaseName="d", TableName="shared", PartitionInputList=[
        {"Values": [str(k)], "StorageDescriptor": storage(f"shared/{k}")} for k in range(15)])
    lake.catalog("pooled", lake.glue_keys | {"aws.s3.endpoint": store.url, "aws.glue.endpoint": glue.url, "aws.glue.iam_role_arn": ROLE,
                                             "aws.glue.sts.endpoint": sts.url.removeprefix("https://")})
    sts.reset(lambda r: time.sleep(0.2) if len(sts.seen) > 1 else setattr(r, "answer", (400, "IDPCommunicationError")))
    together(lake.sql, ["SHOW TABLES FROM pooled.d"] * 8)
    assert len(sts.seen) == 2
    all_at_once = threading.Barrier(16)
    store.reset(lambda r: "list-type" in r.path and all_at_once.wait(30))
    glue.reset(lambda _: time.sleep(0.2))
    query = "SELECT sum(id) FROM pooled.d.shared"
    assert together(lake.scalar, [query] * 8) == [105] * 8
    assert (len(glue.seen), sum("list-type" in r.path for r in store.seen)) == (2, 16)
    # Reading the files may have left the listings' connections idle for over 4 s, after which they are not reused.
    lake.sql("REFRESH EXTERNAL TABLE pooled.d.shared")
    assert lake.scalar(query) == 105
    before = store.connections, glue.connections
    lake.sql("REFRESH EXTERNAL TABLE pooled.d.shared")
    assert lake.scalar(query) == 105 and (store.connections, glue.connections) == before
    assert lake.scalar(query + " WHERE k IN (1, 2) OR k BETWEEN 10 AND 11") == 24


@pytest.mark.long("limits")
def test_one_day_of_100000_partitions(lake, front):
    """SQLite evaluates the filter, because moto takes minutes for so many."""
    db = sqlite3.connect(":memory:", check_same_thread=False)
    db.execute("CREATE TABLE p (dt TEXT, n INT)")
    db.executemany("INSERT INTO p VALUES (date('2000-01-01', ?), ?)", ((f"{i // 10} days", i) for i in range(100000)))

    def partitions(body):
        asked = json.loads(body)
        at = int(asked.get("NextToken", 0))
        found = db.execute(f"SELECT * FROM p WHERE {asked.get('Expression', 1)} LIMIT 1000 OFFSET {at}").fetchall()
        return answer(200, {"Partitions": [{"Values": [dt, str(n)], "StorageDescriptor": storage(f"huge/{n}")} for dt, n in found],
                            "NextToken": str(at + 1000) if len(found) == 1000 else None})(body)
    glue = front("moto")
    glue_table(lake, "huge", dt="date", n="int")
    lake.put("huge/315/f", parquet({"id": [7]}))
    lake.catalog("huge", lake.glue_keys | {"aws.glue.endpoint": glue.url, "enable_metastore_cache": "false"})
    for where in "dt = '2000-02-01'", "dt > '2000-01-31' AND dt < '2000-02-02'", "n IN (315, 99999)":
        glue.reset(lambda r: "GetPartitions" in r.headers["X-Amz-Target"] and setattr(r, "reply", partitions))
        assert (lake.scalar(f"SELECT id FROM huge.d.huge WHERE {where}"), len(glue.seen)) == (7, 2)


def test_queries_outlast_throttled_reset_and_stalled_requests(lake, front):
    store, glue, chance, over, n = front("minio"), front("moto"), rng("aws"), threading.Event(), rounds(24, 200)
    faults = []

    def rule(r):
        throttled = answer(400, {"__type": "ThrottlingException"}) if r.method == "POST" else answer(503, "")
        if chance.random() < 0.05:
            faults.append(r)
            setattr(r, *[("reply", throttled), ("hold", over.wait), ("body", disconnect)][len(faults) % 3])
    for i in range(n):
        glue_table(lake, f"faulty{i}")
        lake.put(f"faulty{i}/f", parquet({"id": [i]}))
    lake.catalog("faulty", lake.glue_keys | {"aws.s3.endpoint": store.url, "aws.glue.endpoint": glue.url})
    store.reset(rule)
    glue.reset(rule)
    try:
        assert together(lambda i: lake.scalar(f"SELECT id FROM faulty.d.faulty{i}"), range(n)) == list(range(n)) and faults
    finally:
        over.set()
    print(f"{n} queries, {len(faults)} faults in {len(store.seen) + len(glue.seen)} requests")


def test_an_early_refresh_of_keys_delays_no_query(lake, front):
    sts, done = front("moto"), threading.Event()

    def issue(r):
        if len(sts.seen) > 1:
            done.wait(PATIENCE)
        ends = time.strftime("%FT%TZ", time.gmtime(time.time() + 290))
        r.reply = answer(200, "<R><Credentials><AccessKeyId>a</AccessKeyId><SecretAccessKey>s</SecretAccessKey>"
                              f"<SessionToken>t</SessionToken><Expiration>{ends}</Expiration></Credentials></R>")
    sts.reset(issue)
    lake.catalog("early", lake.glue_keys | {"aws.glue.iam_role_arn": ROLE, "aws.glue.sts.endpoint": sts.url,
                                            "enable_iceberg_metadata_cache": "false"})
    try:
        lake.wait("a refresh begins", lambda: lake.sql("SHOW DATABASES FROM early") and len(sts.seen) > 1)
        assert len(sts.seen) < 1 + 5  # a caller that waited would have seen all five attempts time out
    finally:
        done.set()


def test_a_signed_rest_catalog_renews_vended_credentials(lake, front):
    store, rest, issued, expired = front("minio"), front("moto"), [], set()
    lake.sql("CREATE TABLE folder.d.vended AS SELECT 7 k")
    metadata = json.load(lake.s3.get_object(Bucket="lake", Key="folder/d/vended/metadata/v2.metadata.json")["Body"])
    sts = lake.aws("sts", lake.endpoint)

    def table():
        k = sts.assume_role(RoleArn=ROLE, RoleSessionName="test")["Credentials"]
        issued.append(k["SessionToken"])
        keys = {"s3.access-key-id": k["AccessKeyId"], "s3.secret-access-key": k["SecretAccessKey"], "s3.session-token": issued[-1]}
        return {"metadata": metadata, "storage-credentials": [
            {"prefix": "s3://lake", "config": keys | {"s3.secret-access-key": "wrong"}},
            *({"prefix": f"{metadata['location']}/{part}", "config": keys} for part in ("data", "metadata"))]}

    def catalog(r):
        nested = {"/v1/namespaces": [["a"]], "/v1/namespaces?parent=a": [["a", "b"]]}
        if "Credential=signer/" not in r.headers["Authorization"] or not r.headers["X-Iceberg-Access-Delegation"]:
            r.reply = answer(403, {})
        elif r.method == "POST":
            r.reply = answer(400, {"error": {"message": "read-only"}})
        else:
            r.reply = answer(200, table() if r.path.endswith("/t") else {"namespaces": nested.get(r.path, [])})

    def single_use(r):
        r.answer = (400, "ExpiredToken") if r.headers["x-amz-security-token"] in expired else None
        expired.add(r.headers["x-amz-security-token"])
    rest.reset(catalog)
    store.reset(single_use)
    lake.catalog("vending", {"type": "iceberg", "aws.s3.endpoint": store.url} | {f"iceberg.catalog.{k}": v for k, v in {
        "type": "rest", "uri": rest.url, "rest.sigv4-enabled": "true", "rest.access-key-id": "signer", "rest.secret-access-key": "s",
        "rest.nested-namespace-enabled": "true"}.items()})
    assert lake.scalar("SELECT k FROM vending.a.t") == 7 and len(issued) > 2
    lake.refused("INSERT INTO vending.a.t VALUES (8)", "vending.a.t: the REST catalog refused: read-only")
    assert lake.sql("SHOW DATABASES FROM vending") == (("a",), ("a.b",))
    for force, purge in ("", "false"), ("FORCE", "true"):
        lake.sql(f"DROP TABLE vending.a.t {force}")
        assert rest.seen[-1].path.endswith(f"/t?purgeRequested={purge}")
