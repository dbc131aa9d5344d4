"""Reads as the Spark and Flink connectors make them; with ROOST_SOAK, the connectors themselves."""
import base64
import decimal
import http.client
import json
import os
import socket
import struct
import subprocess

import pyarrow
import pytest
from engine_fixture import PATIENCE, REPO
from faults_fixture import Faulty
from files_fixture import pairs

BOOL, I32, I64, TEXT, STRUCT, LIST = 2, 8, 10, 11, 12, 15
soak = pytest.mark.skipif(not os.environ.get("ROOST_SOAK"), reason="downloads and starts Spark or Flink")


@pytest.fixture(scope="module")
def engine():
    with Faulty(be=2, cn=1) as e:
        e.sql("CREATE DATABASE d")
        e.sql("CREATE TABLE d.typed (k INT, b BOOLEAN, h LARGEINT, f DOUBLE, n DECIMAL(9, 2), s STRING, d DATE, t DATETIME)")
        e.sql("INSERT INTO d.typed VALUES (1, true, 5, 0.5, -1.25, 'é', '2026-01-02', '2026-01-02 03:04:05')")
        e.sql("INSERT INTO d.typed (k) VALUES (2), (3)")
        yield e


def plan(engine, table, sql, login="root:"):
    link = http.client.HTTPConnection("127.0.0.1", int(engine.conf("fe")["http_port"]), timeout=PATIENCE)
    link.request("POST", f"/api/d/{table}/_query_plan", json.dumps({"sql": sql}),
                 {"Authorization": b"Basic " + base64.b64encode(login.encode()), "Connection": "close"})
    with link.getresponse() as answer:
        return json.load(answer)


def text(value):
    return struct.pack(">i", len(value)) + value.encode()


def decode(stream, kind):
    if kind == STRUCT:
        return {int.from_bytes(stream.read(2)): decode(stream, field) for field in iter(lambda: stream.read(1)[0], 0)}
    if kind == LIST:
        item = stream.read(1)[0]
        return [decode(stream, item) for _ in range(decode(stream, I32))]
    return stream.read(decode(stream, I32)) if kind == TEXT else int.from_bytes(stream.read({BOOL: 1, I32: 4}[kind]))


def call(stream, method, *fields):
    body = b"".join(struct.pack(">bh", kind, number) + value for number, kind, value in fields)
    stream.write(b"\x80\1\0\1" + text(method) + struct.pack(">ibh", 7, STRUCT, 1) + body + b"\0\0")
    stream.flush()
    assert [decode(stream, kind) for kind in (I32, TEXT, I32)] == [0x80010002, method.encode(), 7]
    result = decode(stream, STRUCT)[0]
    if result[1][1]:
        raise RuntimeError(result[1][2])
    return result


def read(planned, login="root:"):
    assert planned["status"] == 200, planned
    (user, password), rows = login.split(":"), []
    for tablet, where in planned["partitions"].items():
        with socket.create_connection(where["routings"][-1].split(":"), PATIENCE) as link, link.makefile("rwb") as stream:
            opened = call(stream, "open_scanner", (4, LIST, struct.pack(">biq", I64, 1, int(tablet))), (6, I32, struct.pack(">i", 333)),
                          (5, TEXT, text(planned["opaqued_query_plan"])), (9, TEXT, text(user)), (10, TEXT, text(password)))
            context, before = (1, TEXT, text(opened[2].decode())), len(rows)
            while not (batch := call(stream, "get_next", context, (2, I64, struct.pack(">q", len(rows) - before))))[2]:
                table = pyarrow.ipc.open_stream(batch[3]).read_all()
                table.validate(full=True)
                rows += [tuple(row.values()) for row in table.to_pylist()]
            call(stream, "close_scanner", context)
    return sorted(rows)


def test_types(engine):
    assert read(plan(engine, "typed", "select * from `d`.`typed` where k < 3")) == [
        (1, True, "5", 0.5, decimal.Decimal("-1.25"), "é", "2026-01-02", "2026-01-02 03:04:05"), (2, *[None] * 7)]
    assert read(plan(engine, "typed", "select 1 from d.typed")) == [(1,)] * 3
    engine.sql("CREATE TABLE d.nested (k INT, a ARRAY<STRING>, m MAP<STRING, INT>, s STRUCT<x INT, y ARRAY<INT>>, j JSON)")
    engine.sql("INSERT INTO d.nested VALUES (1, ['a', NULL], map{'k': 2}, row(3, [4]), '[5]'), (2, NULL, NULL, NULL, NULL)")
    assert read(plan(engine, "nested", "select * from d.nested")) == [
        (1, ["a", None], [("k", 2)], {"x": 3, "y": [4]}, "[5]"), (2, *[None] * 4)]


@pytest.mark.parametrize("volume", ["local", "builtin_storage_volume"])
def test_a_plan_reads_one_version(engine, volume):
    table = f"in_{volume}"
    engine.sql(f"CREATE TABLE d.{table} (k INT NOT NULL, v INT) PRIMARY KEY (k) DISTRIBUTED BY HASH (k) BUCKETS 3 "
               f"PROPERTIES ('storage_volume' = '{volume}')")
    assert read(plan(engine, table, f"select * from d.{table}")) == []
    for last, v in (9000, 1), (10, 2):
        engine.sql(f"INSERT INTO d.{table} SELECT generate_series, {v} FROM TABLE(generate_series(1, {last}))")
    engine.sql(f"DELETE FROM d.{table} WHERE k = 11")
    planned = plan(engine, table, f"select v, k from d.{table} where v = 1")
    engine.sql(f"INSERT OVERWRITE d.{table} VALUES (0, 1)")
    assert read(planned) == [(1, k) for k in range(12, 9001)]


def test_refusals(engine):
    engine.sql("CREATE USER ann IDENTIFIED BY 'pw'")
    assert [plan(engine, "typed", "select k from d.typed", login)["status"] for login in ("ann:no", "ann:pw")] == [401, 403]
    engine.sql("GRANT SELECT ON d.typed TO ann")
    planned = plan(engine, "typed", "select k from d.typed", "ann:pw")
    assert len(read(planned, "ann:pw")) == 3
    with pytest.raises(RuntimeError, match="Access denied"):
        read(planned, "ann:no")
    for sql in ("select count(*) from d.typed", "select k from d.typed limit 1", "select distinct k from d.typed", "select 1",
                "select rank() over (order by k) from d.typed", "select k from d.typed union select 1", "drop table d.typed", ""):
        assert plan(engine, "typed", sql)["status"] == 400, sql


def run(name, folder, *statements):
    jars = subprocess.check_output([REPO / "e2e/tools/drivers", name], text=True).strip() + "/" + name
    opens = [f"--add-opens=java.base/{p}=ALL-UNNAMED" for p in ("java.nio", "java.util", "java.lang", "sun.nio.ch", "sun.util.calendar")]
    subprocess.run(["java", "-Xmx2g", *opens, "-cp", f"{jars}/*:{jars}/classes", "Run", *statements], cwd=folder, check=True, timeout=150,
                   env={**os.environ, "SPARK_LOCAL_IP": "127.0.0.1"})


def addresses(engine):
    return f"127.0.0.1:{engine.conf('fe')['http_port']}", f"jdbc:mysql://127.0.0.1:{engine.conf('fe')['query_port']}"


@soak
def test_spark(engine, tmp_path):
    """With -s, the last lines are the times of one read by the connector and by JDBC, in turn."""
    web, jdbc = addresses(engine)
    engine.sql("CREATE TABLE d.spark LIKE d.typed")
    engine.sql("CREATE TABLE d.big DISTRIBUTED BY HASH (k) BUCKETS 4 AS "
               "SELECT generate_series k, concat('row ', generate_series) s FROM TABLE(generate_series(1, 3000000))")
    options = pairs({"starrocks.fe.http.url": web, "starrocks.fe.jdbc.url": jdbc, "starrocks.user": "root", "starrocks.password": ""})
    run("spark_connector", tmp_path,
        *(f"CREATE TABLE {t} USING starrocks OPTIONS ({options}, 'starrocks.table.identifier' = 'd.{t}')"
          for t in ("typed", "spark", "big")),
        "INSERT INTO spark SELECT * FROM typed WHERE k < 3",
        f"CREATE TABLE plain USING jdbc OPTIONS (url '{jdbc}', dbtable 'd.big', user 'root')",
        *(f"SELECT assert_true(sum(k) = 4500001500000), max(length(s)) FROM {t}" for t in ("big", "plain") * 3))
    assert engine.sql("SELECT * FROM d.spark ORDER BY k") == engine.sql("SELECT * FROM d.typed WHERE k < 3 ORDER BY k")


@soak
def test_flink(engine, tmp_path):
    web, jdbc = addresses(engine)
    engine.sql("CREATE TABLE d.flink LIKE d.typed")
    options = pairs({"connector": "starrocks", "jdbc-url": jdbc, "username": "root", "password": "", "database-name": "d"})
    table = f"(k INT, b BOOLEAN, h STRING, f DOUBLE, n DECIMAL(9, 2), s STRING, d DATE, t TIMESTAMP) WITH ({options}, 'table-name' ="
    run("flink_connector", tmp_path, f"CREATE TABLE a {table} 'typed', 'scan-url' = '{web}')",
        f"CREATE TABLE z {table} 'flink', 'load-url' = '{web}', 'sink.semantic' = 'exactly-once', 'sink.label-prefix' = 'job')",
        "INSERT INTO z SELECT * FROM a WHERE k < 3")
    assert engine.sql("SELECT * FROM d.flink ORDER BY k") == engine.sql("SELECT * FROM d.typed WHERE k < 3 ORDER BY k")
