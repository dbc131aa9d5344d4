"""A database and a directory in the engine's object storage, for one test."""
import io
import uuid
from typing import Any

import boto3
import pyarrow
import pyarrow.orc
import pyarrow.parquet
from faults_fixture import S3_PASSWORD, S3_USER, Faulty


def columnar(kind: str, **columns: list[Any]) -> bytes:
    out = io.BytesIO()
    (pyarrow.orc if kind == "orc" else pyarrow.parquet).write_table(pyarrow.table(columns), out)
    return out.getvalue()


def pairs(options: dict[str, Any]) -> str:
    return ", ".join(f"'{name}' = '{value}'" for name, value in options.items())


class Store:
    def __init__(self, engine: Faulty, endpoint: str = "") -> None:
        self.engine, self.db = engine, f"d{uuid.uuid4().hex[:8]}"
        self.url, endpoint = f"s3://roost/{self.db}/", endpoint or engine.conf("fe")["aws_s3_endpoint"]
        self.keys = pairs({"aws.s3.endpoint": endpoint, "aws.s3.access_key": S3_USER, "aws.s3.secret_key": S3_PASSWORD})
        self.s3 = boto3.client("s3", endpoint_url=endpoint, region_name="us-east-1", aws_access_key_id=S3_USER,
                               aws_secret_access_key=S3_PASSWORD)
        engine.sql(f"CREATE DATABASE {self.db}")

    def sql(self, statement: str, **options: str) -> Any:
        return self.engine.sql(statement, database=self.db, **options)

    def show(self, statement: str) -> list[dict[str, Any]]:
        with self.engine.connect(database=self.db) as link, link.cursor() as cursor:
            cursor.execute(statement)
            return [dict(zip((c[0] for c in cursor.description), row, strict=True)) for row in cursor.fetchall()]

    def files(self, pattern: str, **options: Any) -> str:
        return f"FILES({pairs({'path': self.url + pattern, **options})})"

    def put(self, files: dict[str, bytes]) -> None:
        for key, body in files.items():
            self.s3.put_object(Bucket="roost", Key=f"{self.db}/{key}", Body=body)

    def keys_under(self, prefix: str) -> list[str]:
        return [o["Key"] for o in self.s3.list_objects_v2(Bucket="roost", Prefix=f"{self.db}/{prefix}").get("Contents", [])]

    def read(self, prefix: str) -> dict[str, bytes]:
        return {key: self.s3.get_object(Bucket="roost", Key=key)["Body"].read() for key in self.keys_under(prefix)}
