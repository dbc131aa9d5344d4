"""Credentials of every source, for catalogs, FILES() and the cluster's own bucket.

MinIO issues and checks the temporary keys. What stands for AWS' own endpoints is a double on loopback, which asks what they ask.
"""
import http.server
import json
import re
import threading
import urllib.parse

import botocore.auth
import botocore.awsrequest
import botocore.credentials
import pytest

from lake_fixture import NO_METADATA_SERVICE, Lake, parquet, properties

ROLE = "arn:aws:iam::222222222222:role/reader"
FOLDER = {"type": "hive", "hive.metastore.type": "folder", "warehouse": "s3://lake/w"}


class Amazon(http.server.BaseHTTPRequestHandler):
    def is_signed(self, service, body):
        """With the last keys that it gave out, as botocore would sign."""
        said, k = self.headers.get("Authorization", ""), self.server.keys
        names = re.search("SignedHeaders=([^,]*)", said)[1].split(";")
        request = botocore.awsrequest.AWSRequest(self.command, self.server.url + self.path, {n: self.headers[n] for n in names}, body)
        request.context["timestamp"] = self.headers["x-amz-date"]
        auth = botocore.auth.SigV4Auth(botocore.credentials.Credentials(k["AccessKeyId"], k["SecretAccessKey"]), service, "us-east-1")
        signature = auth.signature(auth.string_to_sign(request, auth.canonical_request(request)), request)
        return said.endswith(signature) and self.headers["x-amz-security-token"] == k["Token"]

    def answer(self, body):
        keys, form, header = self.server.keys, dict(urllib.parse.parse_qsl(body.decode())), self.headers.get
        xml = "<R><Credentials>" + "".join(f"<{name}>{value}</{name}>" for name, value in keys.items()) + "</Credentials></R>"
        session, roles = header("X-aws-ec2-metadata-token") == "session", "/latest/meta-data/iam/security-credentials/"
        bearer = header("Authorization") == f"Bearer {self.server.bearer}"
        routes = {
            "PUT /latest/api/token": lambda: header("X-aws-ec2-metadata-token-ttl-seconds") and "session",
            f"GET {roles}": lambda: session and "node", f"GET {roles}node": lambda: session and keys,
            "GET /pod": lambda: header("Authorization") == "of+the/pod" and keys,
            "AssumeRoleWithWebIdentity": lambda: (form["WebIdentityToken"], form["RoleArn"]) == ("of+the/pod", ROLE) and xml,
            "AssumeRole": lambda: self.is_signed("sts", body) and (form.get("ExternalId"), form["RoleArn"]) == ("agreed", ROLE) and xml,
            "AWSGlue.GetDatabases": lambda: self.is_signed("glue", body) and {
                "DatabaseList": [{"Name": json.loads(body).get("NextToken", json.loads(body)["CatalogId"])}],
                "NextToken": None if b"NextToken" in body else "second"},
            "POST /v1/oauth/tokens": lambda: (form["client_id"], form["client_secret"]) == ("id", "s&t") and {
                "access_token": self.server.bearer},
            "GET /v1/config?warehouse=w%3A1": lambda: (bearer or self.is_signed("glue", body)) and {"overrides": {"prefix": "w%3A1"}},
            "GET /v1/w%3A1/namespaces/a%1Fb/tables/t": lambda: (
                bearer and header("X-Iceberg-Access-Delegation") or "AWS4" in header("Authorization") and self.is_signed("glue", body)
            ) and self.server.table,
        }
        return routes[form.get("Action") or header("X-Amz-Target") or f"{self.command} {self.path}"]()

    def serve(self):
        answer = self.answer(self.rfile.read(int(self.headers.get("Content-Length", 0))))
        self.send_response_only(200 if answer else 401)
        self.end_headers()
        self.wfile.write((answer if isinstance(answer, str) else json.dumps(answer)).encode())

    do_GET = do_PUT = do_POST = serve


@pytest.fixture(scope="module", params=["instance", "pod identity", "web identity", "profile"])
def lake(request):
    amazon = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Amazon)
    amazon.url, amazon.bearer = f"http://127.0.0.1:{amazon.server_port}", "first"
    e = Lake(be=0, cn=1)
    e.amazon = amazon
    (e.folder / "jwt").write_text("of+the/pod\n")
    e.environment = ["-i", f"HOME={e.folder}", f"AWS_ENDPOINT_URL_STS={amazon.url}", f"AWS_EC2_METADATA_SERVICE_ENDPOINT={amazon.url}/", *{
        "instance": [],
        "profile": ["AWS_PROFILE=finance", f"AWS_CONFIG_FILE={e.folder}/profiles", NO_METADATA_SERVICE],
        "pod identity": [NO_METADATA_SERVICE, f"AWS_CONTAINER_CREDENTIALS_FULL_URI={amazon.url}/pod",
                         f"AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE={e.folder}/jwt"],
        "web identity": [NO_METADATA_SERVICE, f"AWS_WEB_IDENTITY_TOKEN_FILE={e.folder}/jwt", f"AWS_ROLE_ARN={ROLE}"]}[request.param]]
    e.fe_conf = re.sub(r"aws_s3_\w+_key.*", "", e.fe_conf) + "aws_s3_use_aws_sdk_default_behavior = true\n"
    e.keys = {"aws.s3.endpoint": e.endpoint, "aws.s3.use_aws_sdk_default_behavior": "true"}
    with amazon, e:
        keys = e.aws("sts", e.endpoint).assume_role(RoleArn=ROLE, RoleSessionName="test")["Credentials"]
        amazon.keys = keys | {"Token": keys["SessionToken"], "Expiration": f"{keys['Expiration']:%FT%TZ}"}
        (e.folder / "profiles").write_text(
            f"[profile finance]\nrole_arn = {ROLE}\nexternal_id = agreed\nsource_profile = base\n"
            f"[profile base]\naws_access_key_id = {keys['AccessKeyId']}\naws_secret_access_key = {keys['SecretAccessKey']}\n"
            f"aws_session_token = {keys['SessionToken']}\n")
        threading.Thread(target=amazon.serve_forever, daemon=True).start()
        e.put("w/d/t/0.parquet", parquet({"k": [7]}))
        yield e
        amazon.shutdown()


@pytest.mark.long("variants", cases="instance|profile")
def test_the_nodes_own_identity(lake):
    lake.catalog("own", FOLDER)
    lake.sql("CREATE DATABASE d")
    lake.sql("CREATE TABLE d.t PROPERTIES ('storage_volume' = 'builtin_storage_volume') AS SELECT * FROM own.d.t")
    files = f"SELECT * FROM FILES('path' = 's3://lake/w/d/t/*', {properties(lake.keys)})"
    assert lake.sql("SELECT * FROM d.t") == lake.sql(files) == ((7,),)
    lake.sql("CREATE USER ann")
    lake.refused(files, 5203, user="ann")


def test_another_account(lake):
    lake.catalog("other", FOLDER | {"aws.s3.iam_role_arn": ROLE, "aws.s3.external_id": "wrong"})
    lake.refused("SELECT * FROM other.d.t", "other.d.t", f"no credentials from STS for {ROLE}")
    lake.sql("ALTER CATALOG other SET ('aws.s3.external_id' = 'agreed')")
    assert lake.sql("SELECT * FROM other.d.t") == ((7,),)
    lake.catalog("theirs", {"type": "hive", "hive.metastore.type": "glue", "aws.glue.region": "us-east-1", "aws.glue.iam_role_arn": ROLE,
                            "aws.glue.endpoint": lake.amazon.url, "aws.glue.use_aws_sdk_default_behavior": "true",
                            "aws.glue.external_id": "agreed", "hive.metastore.glue.catalogid": "222222222222"})
    assert lake.sql("SHOW DATABASES FROM theirs") == (("222222222222",), ("second",))


def test_rest_catalogs_with_tokens_lent_keys_and_signatures(lake):
    lake.sql("CREATE TABLE folder.d.t AS SELECT 7 k")
    k = lake.amazon.keys
    lake.amazon.table = {
        "metadata": json.load(lake.s3.get_object(Bucket="lake", Key="folder/d/t/metadata/v2.metadata.json")["Body"]),
        "config": {"s3.access-key-id": k["AccessKeyId"], "s3.secret-access-key": k["SecretAccessKey"], "s3.session-token": k["Token"]}}
    rest = {"type": "iceberg", "iceberg.catalog.type": "rest", "iceberg.catalog.uri": lake.amazon.url, "iceberg.catalog.warehouse": "w:1",
            "enable_iceberg_metadata_cache": "false"}
    lake.catalog("lent", rest | {"aws.s3.use_aws_sdk_default_behavior": "false", "iceberg.catalog.oauth2.credential": "id:s&t"})
    lake.catalog("sigv4", rest | {"iceberg.catalog.rest.sigv4-enabled": "true", "iceberg.catalog.rest.signing-name": "glue"})
    for catalog, lake.amazon.bearer in ("lent", "first"), ("lent", "the first has ended"), ("sigv4", ""):
        assert lake.sql(f"SELECT * FROM {catalog}.`a.b`.t") == ((7,),)
