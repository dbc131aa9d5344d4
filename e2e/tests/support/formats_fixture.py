"""An engine whose stored data can be put away and opened again: what lies in testdata/formats/ (its README).

The catalog names nodes by address, so these always have the same. in_own_network() lets any number of them run side by
side, on any machine.
"""

import concurrent.futures
import ctypes
import errno
import fcntl
import functools
import json
import os
import pathlib
import socket
import struct
import tarfile

import boto3
import botocore.exceptions
import pytest

from faults_fixture import S3_PASSWORD, S3_USER, Faulty, call, minio
from issuer_fixture import Key

PASSWORD = "root's own"
# In the order of the fixtures: http, rpc, MySQL, edit log; be_port, http, heartbeat, brpc; S3, console.
PORTS = {"fe": (8030, 9020, 9030, 9010), "be0": (9060, 8040, 9050, 8060), "be1": (9061, 8041, 9051, 8061),
         "cn0": (9062, 8042, 9052, 8062), "s3": (9000, 9001)}
# Of the tables beside their two keys; two rows for a Stream Load.
COLUMNS = {"b": "BOOLEAN", "i1": "TINYINT", "i2": "SMALLINT", "i4": "INT DEFAULT '7'", "i8": "BIGINT", "i16": "LARGEINT",
           "f4": "FLOAT", "f8": "DOUBLE", "d": "DECIMAL(20,4) COMMENT 'money'", "day": "DATE",
           "ts": "DATETIME DEFAULT CURRENT_TIMESTAMP", "c": "CHAR(3)", "v": "VARCHAR(20) DEFAULT 'it''s'", "s": "STRING",
           "x": "VARBINARY(8)"}
CSV = ("4\tb" + "\t\\N" * len(COLUMNS) + "\n"
       "5\tc\t1\t2\t3\t4\t5\t6\t7.5\t8.5\t9.0000\t2025-01-02\t2025-01-02 03:04:05\tx\ty\tz\tw\n")
CLONE_NEWNET, SIOCSIFFLAGS, UP_AND_RUNNING = 0x40000000, 0x8914, 0x41


def in_own_network(work):
    """What work() returns. It runs in a thread that has, with all that it starts, a loopback of its own."""
    def enter():
        libc = ctypes.CDLL(None, use_errno=True)
        if libc.unshare(CLONE_NEWNET):
            if ctypes.get_errno() == errno.EPERM:
                pytest.skip("a network namespace needs root")
            raise OSError(ctypes.get_errno(), f"a network namespace: {os.strerror(ctypes.get_errno())}")
        with socket.socket() as s:
            fcntl.ioctl(s, SIOCSIFFLAGS, struct.pack("16sh14x", b"lo", UP_AND_RUNNING))
        return work()

    minio()  # is built with a network
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        return pool.submit(enter).result()


class Kept(Faulty):
    """kept: an archive that put_away() wrote; the engine goes on from there, with that one of its catalogs."""

    def __init__(self, kept=None, catalog="meta", **options):
        super().__init__(cn=1, **options)
        self.fe_conf += "\ncatalog_trash_expire_second = 2147483647\n"  # what a sample has dropped is older than a day
        self.kept = kept is not None
        self.password = PASSWORD if self.kept else ""
        if self.kept:
            with tarfile.open(kept) as archive:
                archive.extraction_filter = getattr(tarfile, "data_filter", None)  # Debian 12's Python has no filters
                archive.extractall(self.folder)
            (self.folder / catalog).rename(self.folder / "meta")

    def admits_holder(self, sub):
        """Whether the JWT user of the samples can log in with this subject."""
        key = Key("sample", "ES256")
        (self.folder / "keys").write_text(json.dumps({"keys": [key.public()]}))
        return call(self.http_port, "GET", "/api/roost/ui", headers={"Authorization": "Bearer " + key.token(sub, name="holder")})[0] == 200

    def __enter__(self):
        if self.kept:
            self.wait("the object store answers", self.has_bucket)
            objects = self.folder / "objects"
            for path in filter(pathlib.Path.is_file, objects.rglob("*")):
                self.bucket.put_object(Bucket="roost", Key=str(path.relative_to(objects)), Body=path.read_bytes())
        return super().__enter__()

    def ports(self, name, _):
        return PORTS[name]

    def connect(self, **options):
        return super().connect(**{"password": self.password, **options})

    def join(self, role, name):
        if not self.kept:
            super().join(role, name)

    @functools.cached_property
    def bucket(self):
        return boto3.client("s3", endpoint_url=f"http://127.0.0.1:{PORTS['s3'][0]}", region_name="us-east-1",
                            aws_access_key_id=S3_USER, aws_secret_access_key=S3_PASSWORD)

    def has_bucket(self):
        """MinIO calls itself ready before its buckets are."""
        try:
            self.bucket.list_objects_v2(Bucket="roost")
        except (botocore.exceptions.ClientError, botocore.exceptions.BotoCoreError):
            return False
        return True

    def put_away(self, archive, *folders):
        """Writes these folders of the stopped engine, and the bucket's objects as files under objects/."""
        with tarfile.open(archive, "w:xz", preset=9) as out:
            for name in folders:
                out.add(self.folder / name, name, filter=plain)

    def fetch_objects(self):
        for item in self.bucket.list_objects_v2(Bucket="roost").get("Contents", []):
            path = self.folder / "objects" / item["Key"]
            path.parent.mkdir(parents=True, exist_ok=True)
            self.bucket.download_file("roost", item["Key"], str(path))

    def folder_catalog(self, name):
        conf = self.conf("fe")
        access = ", ".join(f"'aws.s3.{key}' = '{conf['aws_s3_' + key]}'" for key in ("endpoint", "access_key", "secret_key"))
        return (f"CREATE EXTERNAL CATALOG {name} PROPERTIES ('type' = 'iceberg', 'iceberg.catalog.type' = 'hadoop', "
                f"'iceberg.catalog.warehouse' = 's3://roost/{name}', {access})")

    def dump(self):
        """All that users stored, as they see it; text where JSON has no type of its own."""
        databases = [name for name, in self.sql("SHOW DATABASES") if name not in ("information_schema", "sys")]
        listed = [(f"{db}.{name}", kind) for db in databases for name, kind in self.sql(f"SHOW FULL TABLES FROM {db}")]
        tables, views = ([name for name, kind in listed if (kind == "VIEW") == view] for view in (False, True))
        seen = {
            "databases": databases,
            "definitions": {table: self.sql(f"SHOW CREATE TABLE {table}")[0][1] for table in tables},
            "rows": {table: sorted(self.sql(f"SELECT * FROM {table}"), key=repr) for table in tables},
            "views": {name: [self.sql(f"SHOW CREATE VIEW {name}")[0][1], self.sql(f"SELECT * FROM {name}")] for name in views},
            "loads": {db: [pick(load, "JobId", "Label", "State", "SinkRows", "ErrorMsg", "CreateTime", "JobDetails")
                           for load in self.rows(f"SHOW LOAD FROM {db}") if load["Label"] != "prepared"]  # aborted once the sample is old
                      for db in databases},
            "grants": sorted(self.sql("SHOW ALL GRANTS"), key=repr) + sorted(self.sql("SHOW ROLES")),
            "variables": self.rows("SHOW GLOBAL VARIABLES LIKE 'query_timeout'"),
            "backends": [pick(node, "BackendId", "IP", "HeartbeatPort", "TabletNum") for node in self.nodes("be")],
            "compute nodes": [pick(node, "ComputeNodeId", "IP", "HeartbeatPort") for node in self.nodes("cn")],
        }
        return json.loads(json.dumps(seen, default=lambda v: v.hex() if isinstance(v, bytes) else str(v)))


def pick(row, *keys):
    return {key: row[key] for key in keys}


def plain(member):
    """Without whose it was; sockets and locks are nothing that is kept."""
    member.uid = member.gid = 0
    member.uname = member.gname = ""
    return member if (member.isfile() or member.isdir()) and not member.name.endswith(".lock") else None
