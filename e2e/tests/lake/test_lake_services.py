"""Properties of REST catalogs, and unusual responses of S3, STS, Glue and the Pod Identity agent. All doubles are on loopback."""
import calendar
import email.utils
import json
import time
import urllib.parse
import uuid

import pymysql
import pytest

from engine_fixture import Engine
from lake_fixture import Lake, parquet, properties
from releases import release
from store_proxy import StoreProxy

FOLDER = {"type": "iceberg", "iceberg.catalog.type": "hadoop", "warehouse": "s3://lake/w"}


@pytest.fixture(scope="module")
def lake(tmp_path_factory):
    key = tmp_path_factory.mktemp("catalog") / "key"
    key.write_text(uuid.uuid4().hex * 2)
    e = Lake(be=1)
    e.fe_conf += f"\nroost_catalog_key_file = {key}\n"
    with StoreProxy(urllib.parse.urlsplit(e.endpoint).port) as e.agent:
        e.environment = ["-i", f"HOME={e.folder}", *e.environment, f"AWS_CONTAINER_CREDENTIALS_FULL_URI={e.agent.url}/pod"]
        with e:
            for k in range(3):
                e.put(f"w/d/t/{k}.parquet", parquet({"k": [k + 1]}))
            yield e
        e.agent.shutdown()


@pytest.fixture
def proxy(lake):
    """Forwards to moto, which accepts a signature of any time."""
    with StoreProxy(urllib.parse.urlsplit(lake.moto_url).port) as p:
        yield p
        p.shutdown()


def reply(request, status, body, **headers):
    request.reply = lambda _: (status, headers, (body if isinstance(body, str) else json.dumps(body)).encode())


def create(lake, values):
    """The catalog's name, and the properties that were reported as ignored."""
    name = f"c{uuid.uuid4().hex[:8]}"
    with lake.connect() as link:
        link.query(f"CREATE EXTERNAL CATALOG {name} PROPERTIES ({properties(lake.keys | values)})")
        return name, {message.split("'")[1].removeprefix("iceberg.catalog.") for _, _, message in link.show_warnings()}


def rest(proxy, values):
    return {"type": "iceberg"} | {f"iceberg.catalog.{k}": v for k, v in ({"type": "rest", "uri": proxy.url} | values).items()}


def test_oauth_and_headers_reach_the_workers_renewal(lake, proxy):
    lake.sql("CREATE TABLE folder.d.vended AS SELECT 7 k")
    table = {"metadata": json.load(lake.s3.get_object(Bucket="lake", Key="folder/d/vended/metadata/v2.metadata.json")["Body"])}
    keys = lake.aws("sts", lake.endpoint).assume_role(RoleArn="arn:aws:iam::123456789012:role/r", RoleSessionName="test")["Credentials"]
    table["config"] = {"s3.access-key-id": keys["AccessKeyId"], "s3.secret-access-key": keys["SecretAccessKey"],
                       "s3.session-token": keys["SessionToken"], "s3.session-token-expires-at-ms": "1"}
    asked, forms = {"scope": "ledger:read", "audience": "lake", "resource": "urn:books"}, []

    def issue(body):
        forms.append(dict(urllib.parse.parse_qsl(body.decode())))
        return 200, {}, b'{"access_token": "issued"}'

    def rule(r):
        reply(r, 200 if r.headers["Authorization"] == "Bearer issued" else 401, table)
        if r.path == "/provider":
            r.reply = issue
    proxy.reset(rule)
    name, ignored = create(lake, rest(proxy, asked | {"credential": "app:pw", "oauth2-server-uri": f"{proxy.url}/provider",
                                                      "header.Realm": "finance", "vended-credentials-enabled": "true"}))
    assert (lake.scalar(f"SELECT k FROM {name}.d.t"), ignored) == (7, set())
    assert len(forms) > 2
    assert all(form == asked | {"grant_type": "client_credentials", "client_id": "app", "client_secret": "pw"} for form in forms)
    assert {r.headers["Realm"] for r in proxy.seen} == {"finance"}
    assert "app:pw" not in str(lake.sql(f"SHOW CREATE CATALOG {name}"))


def test_a_property_is_obeyed_or_reported(lake, proxy):
    for values, authorization, expected in (
            ({"token": "a", "security": "OAUTH2"}, ["Bearer a"], set()),
            ({"token": "a", "oauth2.token": "b", "header.Authorization": "c"}, ["Bearer b"], {"token", "header.Authorization"}),
            ({"header.Authorization": "Key c"}, ["Key c"], set()),
            ({"rest.auth.type": "basic", "rest.auth.basic.username": "u", "rest.auth.basic.password": "p"}, ["Basic dTpw"], set()),
            ({"rest.auth.type": "none", "token": "a"}, None, {"token"}),
            ({"security": "jwt", "tokn": "a", "header.Content-Length": 9, "header.A": r"1\nB: 2"}, None,
             {"security", "tokn", "header.Content-Length", "header.A"})):
        proxy.reset(lambda r: reply(r, 200, {"namespaces": [["d"]]}))
        name, ignored = create(lake, rest(proxy, values))
        assert lake.sql(f"SHOW DATABASES FROM {name}") == (("d",),)
        assert (proxy.seen[-1].headers.get_all("Authorization"), ignored) == (authorization, expected)
    assert create(lake, lake.glue_keys | {"aws.s3.regoin": "x", "token": "a"})[1] == {"aws.s3.regoin", "token"}


@pytest.mark.parametrize(("values", "header", "sent"), [
    ({"oauth2.token": "b", "credential": "app:stale"}, "Authorization", "Bearer b"),
    ({"rest.sigv4-enabled": "true", "credential": "app:stale"}, "Authorization", "AWS4"),
    ({"vended-credentials-enabled": "true", "header.X-Iceberg-Access-Delegation": "remote-signing"},
     "X-Iceberg-Access-Delegation", "vended-credentials")])
def test_a_property_for_another_client_does_not_replace_a_working_login(lake, proxy, values, header, sent):
    proxy.reset(lambda r: reply(r, 200 if r.headers.get(header, "").startswith(sent) and r.method == "GET" else 403,
                                {"namespaces": [["d"]]}))
    name, ignored = create(lake, rest(proxy, values))
    assert lake.sql(f"SHOW DATABASES FROM {name}") == (("d",),)
    assert ignored == {list(values)[-1]}


class Upgraded(Engine):
    """Its first FE is of 0.3.4."""

    def start(self, name, *argv):
        earlier = self.processes.pop(name, None)
        if earlier:
            earlier.stop()
        return super().start(name, argv[0] if earlier else release("1a3cc7bb") / "roost-fe", *argv[1:])


@pytest.mark.long("faults")
def test_properties_that_an_earlier_release_ignored_apply_only_when_set_again(proxy):
    proxy.reset(lambda r: reply(r, 401 if r.method == "POST" or r.headers["Authorization"] else 200,
                                {"namespaces": [[r.headers.get("Realm", "usual")]]}))
    catalogs = {"a": {"credential": "app:stale", "header.Realm": "other"}, "b": {"token": "stale"},
                "c": {"rest.auth.type": "basic", "rest.auth.basic.username": "u", "rest.auth.basic.password": "stale"}}
    with Upgraded(be=0) as e:
        for name, values in catalogs.items():
            e.sql(f"CREATE EXTERNAL CATALOG {name} PROPERTIES ({properties(rest(proxy, values))})")
        before = [e.sql(f"SHOW DATABASES FROM {name}") for name in catalogs]
        e.start_fe()
        assert [e.sql(f"SHOW DATABASES FROM {name}") for name in catalogs] == before
        with e.connect() as link:
            link.query("ALTER CATALOG a SET ('iceberg.catalog.header.Realm' = 'other')")
            assert [message.split("'")[1] for _, _, message in link.show_warnings()] == ["iceberg.catalog.credential"]
        e.sql("ALTER CATALOG a SET ('scope' = 'all')")
        e.start_fe()
        assert e.sql("SHOW DATABASES FROM a") == (("other",),)


@pytest.mark.parametrize("prefix", ["", "iceberg.catalog."])
@pytest.mark.parametrize("key", ["credential", "token", "rest.auth.basic.password", "s3.secret-access-key",
                                 "header.Cookie", "header.X-Auth"])
def test_secrets_are_hidden_and_stay_with_their_address(lake, proxy, prefix, key):
    secret = uuid.uuid4().hex
    name, _ = create(lake, rest(proxy, {}) | {prefix + key: secret})
    alter = f"ALTER CATALOG {name} SET ('{prefix}{key}' = '{secret}')"
    lake.sql(alter)
    shown = [lake.sql(f"SHOW CREATE CATALOG {name}")]
    for malformed in alter[:-2], alter.replace("SET", "SAT"):
        with pytest.raises(pymysql.MySQLError) as error:
            lake.sql(malformed)
        shown.append(error.value)
    audited = lake.sql(f"SELECT * FROM information_schema.audit_log WHERE stmt LIKE '%CATALOG {name}%'")
    assert audited and secret not in str([shown, audited])
    stored = b"".join(f.read_bytes() for f in (*lake.folder.glob("*.log"), *lake.folder.glob("meta/**/*")) if f.is_file())
    assert (name.encode() in stored, secret.encode() in stored) == (True, False)
    move = f"ALTER CATALOG {name} SET ('iceberg.catalog.uri' = '{proxy.url}/other', {properties(lake.keys)})"
    if not key.startswith("header."):
        lake.refused(move, f"'{prefix}{key}'")
        return
    sent = set()

    def rule(r):
        sent.add((r.path.startswith("/other"), r.headers.get(key.removeprefix("header."))))
        reply(r, 200, {"namespaces": []})
    proxy.reset(rule)
    lake.sql(f"SHOW DATABASES FROM {name}")
    with lake.connect() as link:
        link.query(move)
        assert f"'{prefix}{key}' was cleared" in link.show_warnings()[0][2]
    lake.sql(f"SHOW DATABASES FROM {name}")
    assert sent == {(False, secret), (True, None)}


def test_a_refusal_shows_its_reason(lake, proxy):
    proxy.reset(lambda r: reply(r, 400, {"error": "invalid_scope", "error_description": "no such role"}))
    name, _ = create(lake, rest(proxy, {"oauth2.credential": "app:pw"}))
    lake.refused(f"SHOW DATABASES FROM {name}", "invalid_scope: no such role")
    name, _ = create(lake, FOLDER | {"aws.s3.access_key": "", "aws.s3.use_aws_sdk_default_behavior": "true"})
    for body in "no association\n", {"code": "NotFound", "message": "no association"}:
        lake.agent.reset(lambda r, body=body: reply(r, 404, body))
        lake.refused(f"SHOW DATABASES FROM {name}", "no association (HTTP 404)")


def test_long_session_tokens(lake, proxy):
    name, _ = create(lake, lake.glue_keys | {"aws.glue.endpoint": proxy.url, "aws.glue.session_token": "t" * 9000})
    assert ("d",) in lake.sql(f"SHOW DATABASES FROM {name}")
    assert len(proxy.seen[0].headers["x-amz-security-token"]) == 9000
    name, _ = create(lake, lake.glue_keys | {"aws.glue.session_token": "t" * 20000})
    lake.refused(f"SHOW DATABASES FROM {name}", "session token has 20000 bytes")


@pytest.mark.parametrize("fault", ["throttled", "cut", "error"])
def test_reads_and_listings_are_retried(lake, proxy, fault):
    def rule(r):
        if sum(other.path == r.path for other in proxy.seen) > 1:
            return
        if fault == "throttled":
            r.answer = 400, "ThrottlingException"
        elif "list-type" in r.path and fault == "error":
            r.answer = 200, "InternalError"
        elif "list-type" in r.path:
            r.body = lambda body: body[:-60].ljust(len(body))
    proxy.store_port = lake.agent.store_port
    proxy.reset(rule)
    name, _ = create(lake, FOLDER | {"aws.s3.endpoint": proxy.url})
    assert lake.scalar(f"SELECT sum(k) FROM {name}.d.t") == 6


def test_signatures_follow_the_services_clock(lake, proxy):
    def rule(r):
        now = time.time() + ahead
        if abs(calendar.timegm(time.strptime(r.headers["x-amz-date"], "%Y%m%dT%H%M%SZ")) - now) < 300:
            return
        date = email.utils.formatdate(now, usegmt=True)
        if r.headers["x-amz-target"]:
            reply(r, 400, {"__type": "InvalidSignatureException"}, Date=date)
        else:
            reply(r, 403, "" if r.method == "HEAD" else "<Error><Code>RequestTimeTooSkewed</Code></Error>", Date=date)
    lake.aws("s3", lake.moto_url).create_bucket(Bucket="lake")
    proxy.reset(rule)
    name, _ = create(lake, lake.glue_keys | {"aws.s3.endpoint": proxy.url, "aws.glue.endpoint": proxy.url})
    for i, ahead in enumerate((3600, -3600, 0)):
        lake.sql(f"CREATE TABLE {name}.d.skewed{i} AS SELECT {ahead} k")
        assert lake.scalar(f"SELECT k FROM {name}.d.skewed{i}") == ahead


@pytest.mark.parametrize("creator", ["this", "another", "none"])
def test_create_table_is_answered_with_a_server_error(lake, proxy, creator):
    def fail(body):
        if creator == "this":
            lake.glue.create_table(**json.loads(body))
        elif creator == "another":
            lake.sql("CREATE TABLE glue.d.by_another AS SELECT 1 k")
        return 500, {}, b'{"__type": "InternalServiceException"}'
    proxy.reset(lambda r: r.headers["x-amz-target"] == "AWSGlue.CreateTable" and setattr(r, "reply", fail))
    name, _ = create(lake, lake.glue_keys | {"aws.glue.endpoint": proxy.url})
    statement = f"CREATE TABLE {name}.d.by_{creator} AS SELECT 7 k"
    if creator == "this":
        lake.sql(statement)
    else:
        lake.refused(statement, "HTTP 500")
    if creator != "none":
        assert lake.sql(f"SELECT k FROM glue.d.by_{creator}") == ((7 if creator == "this" else 1,),)
