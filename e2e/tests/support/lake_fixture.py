"""An engine beside a lake: MinIO, moto as Glue and STS, and with `java` Iceberg's REST server and, if `hive`, the Hive metastore.

Each catalog has the database d, under the same name in Roost and in `lake.judges` (pyiceberg).
"""
import contextlib
import datetime
import decimal
import functools
import io
import json
import logging
import subprocess
import urllib.request
import uuid

import boto3
import pyarrow as pa
import pyarrow.parquet
import pymysql
import pytest
from moto.server import ThreadedMotoServer
from pyiceberg.catalog import load_catalog
from pyiceberg.table import StaticTable

from engine_fixture import PATIENCE, REPO, free_ports
from faults_fixture import S3_PASSWORD, S3_USER, Faulty

NO_METADATA_SERVICE = "AWS_EC2_METADATA_DISABLED=true"


def properties(values):
    return ", ".join(f"'{name}' = '{value}'" for name, value in values.items())


def has_hive_cases(request):
    """Whether a selected test of this file has the catalog `hive`. The metastore takes seconds of CPU time to start."""
    cases = [item.callspec.params for item in request.session.items if item.path == request.path and hasattr(item, "callspec")]
    return any(case.get("catalog") == "hive" for case in cases)


class Lake(Faulty):
    def __init__(self, java=False, hive=True, **options):
        self.environment = [NO_METADATA_SERVICE]
        super().__init__(**options)
        self.endpoint = self.fe_conf.split("aws_s3_endpoint = ")[1].split()[0]
        self.keys = {"aws.s3.access_key": S3_USER, "aws.s3.secret_key": S3_PASSWORD, "aws.s3.endpoint": self.endpoint}
        moto, self.rest_port, self.hive_port = free_ports(3)
        logging.getLogger("werkzeug").setLevel(logging.ERROR)
        self.moto, self.moto_url = ThreadedMotoServer("127.0.0.1", moto, verbose=False), f"http://127.0.0.1:{moto}"
        self.glue_keys = {"type": "iceberg", "iceberg.catalog.type": "glue", "aws.glue.region": "us-east-1",
                          "aws.glue.endpoint": self.moto_url, "aws.glue.access_key": "a", "aws.glue.secret_key": "b"}
        self.s3, self.glue, self.judges = self.aws("s3", self.endpoint), self.aws("glue", self.moto_url), {}
        self.servers, self.has_hive = None, hive
        if java:
            with open(self.folder / "catalogs.log", "w") as log:
                ports = (self.rest_port, self.hive_port) if hive else (self.rest_port,)
                self.servers = subprocess.Popen(self.java("Catalogs", *ports), stdout=log, stderr=log)

    def start(self, name, *argv):
        return super().start(name, "env", *self.environment, *argv)

    def java(self, name, *arguments):
        jars = subprocess.check_output([REPO / "e2e/tools/drivers", "catalogs"], text=True).strip() + "/catalogs"
        return ["env", NO_METADATA_SERVICE, "AWS_REGION=us-east-1", f"AWS_ACCESS_KEY_ID={S3_USER}", f"AWS_SECRET_ACCESS_KEY={S3_PASSWORD}",
                "java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", f"{jars}/classes:{jars}/*",
                f"org.apache.iceberg.rest.{name}", self.folder, self.endpoint, *map(str, arguments)]

    @staticmethod
    def aws(service, url):
        return boto3.client(service, endpoint_url=url, region_name="us-east-1", aws_access_key_id=S3_USER,
                            aws_secret_access_key=S3_PASSWORD)

    def __enter__(self):
        self.moto.start()
        # All of moto's servers in a process share their state, so it still holds what earlier test files left.
        urllib.request.urlopen(f"{self.moto_url}/moto-api/reset", b"", PATIENCE).close()
        super().__enter__()
        with contextlib.ExitStack() as failed:
            failed.callback(self.end)
            self.wait("the object store answers", lambda: succeeds(lambda: self.s3.create_bucket(Bucket="lake")))
            self.add("glue", self.glue_keys, {"glue.endpoint": self.moto_url})
            if self.servers:
                rest, hive = f"http://127.0.0.1:{self.rest_port}", f"thrift://127.0.0.1:{self.hive_port}"
                if self.has_hive:
                    self.add("hive", {"type": "iceberg", "hive.metastore.uris": hive}, {"uri": hive})
                self.add("rest", {"type": "iceberg", "iceberg.catalog.type": "rest", "iceberg.catalog.uri": rest}, {"uri": rest})
            self.catalog("folder", {"type": "iceberg", "iceberg.catalog.type": "hadoop", "iceberg.catalog.warehouse": "s3://lake/folder"})
            failed.pop_all()
        return self

    def end(self):
        self.moto.stop()
        if self.servers:
            self.servers.kill()
            self.servers.wait()
        return super().end()

    def catalog(self, name, values):
        self.sql(f"CREATE EXTERNAL CATALOG {name} PROPERTIES ({properties(self.keys | values)})")

    def add(self, name, ours, theirs):
        self.catalog(name, ours)
        self.wait(f"{name} answers", lambda: succeeds(lambda: self.sql(f"SHOW DATABASES FROM {name}")))
        self.sql(f"CREATE DATABASE {name}.d PROPERTIES ('location' = 's3://lake/{name}/d')")
        self.judges[name] = load_catalog(name, type=name, **theirs, **self.file_io)

    @functools.cached_property
    def file_io(self):
        return {"s3.endpoint": self.endpoint, "client.access-key-id": S3_USER, "client.secret-access-key": S3_PASSWORD,
                "client.region": "us-east-1", "s3.resolve-region": "false"}

    def iceberg_table(self, catalog, name):
        """Returns the current state of a table in the database d, as pyiceberg reads it."""
        if catalog == "folder":
            return StaticTable.from_metadata(f"s3://lake/folder/d/{name}", self.file_io)
        return self.judges[catalog].load_table(f"d.{name}")

    def put(self, key, body):
        self.s3.put_object(Bucket="lake", Key=key, Body=body)

    def refused(self, statement, *words, **who):
        with pytest.raises(pymysql.MySQLError) as error:
            self.sql(statement, **who)
        assert all(str(w) in " ".join(map(str, error.value.args)) for w in words), error.value

    def explain(self, query, **options):
        return str(self.sql("EXPLAIN " + query, **options))

    def same(self, table, rows, where="true"):
        """rows: pyarrow's, whose first column is unique."""
        got = self.sql(f"SELECT * FROM {table} WHERE {where} ORDER BY 1")
        nested = [pa.types.is_nested(f.type) for f in rows.schema]
        got = [[json.loads(v) if n and v else plain(v) for v, n in zip(row, nested, strict=True)] for row in got]
        assert got == sorted([plain(v) for v in row.values()] for row in rows.to_pylist(maps_as_pydicts="strict")), (table, where)


def plain(value):
    if isinstance(value, datetime.datetime):
        return value.replace(tzinfo=None)
    if isinstance(value, datetime.timedelta):
        value = (datetime.datetime.min + value).time()
    if isinstance(value, decimal.Decimal | uuid.UUID | datetime.time):
        return str(value)
    return value


def succeeds(call):
    with contextlib.suppress(Exception):
        call()
        return True
    return False


def parquet(rows, **options):
    out = io.BytesIO()
    pyarrow.parquet.write_table(pa.table(rows), out, **options)
    return out.getvalue()
