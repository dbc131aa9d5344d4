"""Spark or Flink with StarRocks' connector, or Spark with Iceberg, in one JVM that runs SQL statements."""
import os
import subprocess
from concurrent.futures import Future, ThreadPoolExecutor
from typing import Any, Self

from engine_fixture import PATIENCE, REPO, Engine
from faults_fixture import S3_PASSWORD, S3_USER
from files_fixture import pairs

# Spark 3.5 and Flink 1.19, for which StarRocks' connectors are built, do not run on Java 25.
JAVA = "/usr/lib/jvm/default-java/bin/java"
OPENS = [f"--add-opens=java.base/{p}=ALL-UNNAMED" for p in ("java.nio", "java.util", "java.lang", "sun.nio.ch", "sun.util.calendar")]


class StatementError(Exception):
    """A statement failed, and the JVM accepts the next one."""


class Connector:
    program = ""

    def __init__(self, engine: Engine, *java_options: str) -> None:
        ports = getattr(engine, "fe_ports", {0: (engine.http_port, 0, engine.query_port)}).values()
        self.http = [f"127.0.0.1:{p[0]}" for p in ports]
        self.jdbc = "jdbc:mysql://" + ",".join(f"127.0.0.1:{p[2]}" for p in ports)
        jars = subprocess.check_output([REPO / "e2e/tools/drivers", self.program], text=True).strip() + "/" + self.program
        self.process = subprocess.Popen([JAVA, "-Xmx3g", *java_options, *OPENS, "-cp", f"{jars}/*:{jars}/classes", "Run"],
                                        cwd=engine.folder, env={**os.environ, "SPARK_LOCAL_IP": "127.0.0.1"},
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.reader = ThreadPoolExecutor(1)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.process.kill()
        self.reader.shutdown()
        self.process.communicate()

    def result(self) -> str:
        for line in self.process.stdout or ():
            if line.startswith("result "):
                return line.removeprefix("result ").strip()
            if line.startswith("failed "):
                raise StatementError(line.removeprefix("failed ").strip())
        raise AssertionError(f"{self.program} has ended")

    def submit(self, statement: str) -> Future[str]:
        print(statement, file=self.process.stdin, flush=True)
        return self.reader.submit(self.result)

    def sql(self, statement: str) -> str:
        return self.submit(statement).result(PATIENCE)


class Spark(Connector):
    program = "spark_connector"

    def attach(self, name: str, table: str, more: dict[str, Any] | None = None) -> None:
        options = {"fe.http.url": ",".join(self.http), "fe.jdbc.url": self.jdbc, "user": "root", "password": "",
                   "table.identifier": f"d.{table}", **(more or {})}
        self.sql(f"CREATE TABLE {name} USING starrocks OPTIONS ({pairs({f'starrocks.{k}': v for k, v in options.items()})})")


class IcebergSpark(Connector):
    program = "spark_iceberg"

    def __init__(self, lake: Any, name: str, catalog: dict[str, str], settings: dict[str, Any]) -> None:
        """`catalog` has the properties of the catalog `name`, whose files are in the lake's object storage."""
        catalog = catalog | {"io-impl": "org.apache.iceberg.aws.s3.S3FileIO", "s3.endpoint": lake.endpoint, "s3.path-style-access": "true"}
        super().__init__(lake, "-XX:TieredStopAtLevel=1", "-XX:ReservedCodeCacheSize=240m", "-XX:+UseSerialGC", "-Daws.region=us-east-1",
                         "-Daws.disableEc2Metadata=true", f"-Daws.accessKeyId={S3_USER}", f"-Daws.secretAccessKey={S3_PASSWORD}",
                         f"-Dspark.sql.catalog.{name}=org.apache.iceberg.spark.SparkCatalog",
                         *(f"-Dspark.sql.catalog.{name}.{key}={value}" for key, value in catalog.items()),
                         *(f"-Dspark.{key}={value}" for key, value in settings.items()))


class Flink(Connector):
    program = "flink_connector"

    def source(self, table: str, columns: str) -> None:
        self.attach(table, columns, {"scan-url": ",".join(self.http)})

    def sink(self, table: str, columns: str, more: dict[str, Any] | None = None) -> None:
        self.attach(table, columns, {"load-url": ";".join(self.http), **(more or {})})

    def attach(self, table: str, columns: str, more: dict[str, Any]) -> None:
        options = {"connector": "starrocks", "jdbc-url": self.jdbc, "username": "root", "password": "", "database-name": "d",
                   "table-name": table, **more}
        self.sql(f"CREATE TABLE {table} ({columns}) WITH ({pairs(options)})")
