"""Reads as the Spark and Flink connectors make them. test_connectors.py runs the connectors themselves."""
import base64
import contextlib
import datetime
import decimal
import http.client
import json
import socket
import struct

import pyarrow
import pytest
from engine_fixture import PATIENCE, Engine
from faults_fixture import Faulty
from query_tls import certificate, use_operator_default

BOOL, I32, I64, TEXT, STRUCT, LIST = 2, 8, 10, 11, 12, 15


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
    (user, password), rows, workers = login.split(":"), [], {}
    for tablet, where in planned["partitions"].items():
        workers.setdefault(where["routings"][-1], []).append(int(tablet))
    for worker, ids in workers.items():
        with socket.create_connection(worker.split(":"), PATIENCE) as link, link.makefile("rwb") as stream:
            tablets = struct.pack(f">bi{len(ids)}q", I64, len(ids), *ids)
            opened = call(stream, "open_scanner", (4, LIST, tablets), (6, I32, struct.pack(">i", 333)),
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
    engine.sql("""INSERT INTO d.nested (k, j) VALUES (3, parse_json('"5"'))""")
    assert read(plan(engine, "nested", "select * from d.nested")) == [
        (1, ["a", None], [("k", 2)], {"x": 3, "y": [4]}, "[5]"), (2, *[None] * 4), (3, None, None, None, '"5"')]


def test_dates_and_decimals_across_batches_and_tablets(engine):
    engine.sql("CREATE TABLE d.days (k INT, d DATE, a DECIMAL(9, 0), b DECIMAL(18, 0), c DECIMAL(38, 0)) DISTRIBUTED BY HASH (k) BUCKETS 5")
    engine.sql("INSERT INTO d.days SELECT g, date_add('1960-01-01', g % 9000), -g, -g, -g FROM TABLE(generate_series(0, 19999)) s(g)")
    assert read(plan(engine, "days", "select * from d.days")) == [
        (k, str(datetime.date(1960, 1, 1) + datetime.timedelta(k % 9000)), -k, -k, -k) for k in range(20000)]


@pytest.mark.parametrize("volume", ["local", "builtin_storage_volume"])
def test_a_plan_reads_one_version(engine, volume):
    table = f"in_{volume}"
    engine.sql(f"CREATE TABLE d.{table} (k INT NOT NULL, v INT) PRIMARY KEY (k) DISTRIBUTED BY HASH (k) BUCKETS 3 "
               f"PROPERTIES ('storage_volume' = '{volume}')")
    assert read(plan(engine, table, f"select * from d.{table}")) == []
    for last, v in (9000, 1), (10, 2):
        engine.sql(f"INSERT INTO d.{table} SELECT generate_series, {v} FROM TABLE(generate_series(1, {last}))")
    engine.sql(f"DELETE FROM d.{table} WHERE k = 11")
    planned = plan(engine, table, f"select v, k, cast(k as string) s from d.{table} where v = 1")
    engine.sql(f"INSERT OVERWRITE d.{table} VALUES (0, 1)")
    assert read(planned) == [(1, k, str(k)) for k in range(12, 9001)]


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


@pytest.mark.parametrize("change", ["REVOKE SELECT ON d.typed FROM bob", "DROP USER bob", "ALTER USER bob IDENTIFIED BY 'new'"])
def test_a_plan_ends_with_the_access_of_its_user(engine, change):
    for statement in "DROP USER IF EXISTS bob", "CREATE USER bob IDENTIFIED BY 'pw'", "GRANT SELECT ON d.typed TO bob":
        engine.sql(statement)
    planned = plan(engine, "typed", "select k from d.typed", "bob:pw")
    assert len(read(planned, "bob:pw")) == 3
    engine.sql(change)
    with pytest.raises(RuntimeError, match="Access denied"):
        read(planned, "bob:pw")


def test_a_plan_ends_when_a_policy_restricts_its_user(engine):
    for statement in ("CREATE TABLE d.guarded AS SELECT 1 AS k", "CREATE TABLE d.exempt AS SELECT current_user() AS login",
                      "CREATE USER cy", "GRANT SELECT ON d.guarded TO cy",
                      "CREATE ROW ACCESS POLICY d.p AS (n INT) RETURNS BOOLEAN -> current_user() IN (SELECT login FROM exempt)"):
        engine.sql(statement)
    exempt, restricted = (plan(engine, "guarded", "select k from d.guarded", login) for login in ("root:", "cy:"))
    engine.sql("ALTER TABLE d.guarded ADD ROW ACCESS POLICY d.p ON (k)")
    assert read(exempt) == [(1,)]
    with pytest.raises(RuntimeError, match="restricts you"):
        read(restricted, "cy:")


def test_a_cluster_with_tls_needs_consent_for_clear_text(tmp_path):
    folder = certificate(tmp_path)
    with Faulty(s3=False) as e:
        def restart(conf):
            e.kill("fe")
            e.fe_conf = conf
            e.back("fe")
            e.wait_alive()

        e.sql("CREATE DATABASE d")
        e.sql("CREATE TABLE d.t AS SELECT 1 k")
        earlier = plan(e, "t", "select k from d.t")
        for conf in (f"roost_tls_dir = {folder}\nroost_tls_server_name = 127.0.0.1\nroost_tls_mode = allowed",
                     f"ssl_keystore_location = {folder}\nssl_force_secure_transport = true"):
            restart(conf)
            assert "roost_clear_text_scans" in plan(e, "t", "select k from d.t")["exception"]
            with pytest.raises(RuntimeError, match="roost_clear_text_scans"):
                read(earlier)
        restart(f"{e.fe_conf}\nroost_clear_text_scans = true")
        assert read(plan(e, "t", "select k from d.t")) == [(1,)]


def test_the_operators_default_tls_mode_admits_reads(tmp_path, monkeypatch):
    use_operator_default(tmp_path, monkeypatch)
    with Faulty(be=2, s3=False) as e:
        for statement in ("CREATE DATABASE d", "CREATE USER ann IDENTIFIED BY 'plum 7' DEFAULT ROLE db_admin",
                          "CREATE TABLE d.t DISTRIBUTED BY HASH(k) BUCKETS 4 AS SELECT k FROM TABLE(generate_series(1, 1000)) g(k)"):
            e.sql(statement)
        assert read(plan(e, "t", "select k from d.t", "ann:plum 7"), "ann:plum 7") == [(k,) for k in range(1, 1001)]
        for port in e.rpc_port, int(e.conf("be0")["brpc_port"]), int(e.conf("be0")["heartbeat_service_port"]):
            link = http.client.HTTPConnection("127.0.0.1", port, source_address=("127.0.0.2", 0))
            with contextlib.closing(link), pytest.raises((OSError, http.client.HTTPException)):
                link.request("GET", "/api/health")
                link.getresponse()


def test_nested_bytes(engine):
    engine.sql("CREATE TABLE d.blobs AS SELECT 1 k, [x'00ff5c41'] v")
    assert read(plan(engine, "blobs", "select v from d.blobs")) == [([b"\0\xff\\A"],)]


@pytest.mark.long("variants")
def test_a_scan_waits_for_its_client_until_its_slot_is_needed():
    with Engine(worker_conf="roost_slots = 1") as e, contextlib.ExitStack() as links:
        e.conf = lambda _: {"http_port": e.http_port}
        e.sql("CREATE DATABASE d")
        e.sql("CREATE TABLE d.t DISTRIBUTED BY HASH(k) BUCKETS 1 AS SELECT k, 'x' s FROM TABLE(generate_series(1, 100000)) g(k)")
        planned = plan(e, "t", "select k, repeat(s, 500) s from d.t")
        (tablet, where), = planned["partitions"].items()

        def batches():
            link = links.enter_context(socket.create_connection(where["routings"][0].split(":"), PATIENCE))
            stream = links.enter_context(link.makefile("rwb"))
            opened = call(stream, "open_scanner", (4, LIST, struct.pack(">biq", I64, 1, int(tablet))),
                          (5, TEXT, text(planned["opaqued_query_plan"])), (9, TEXT, text("root")), (10, TEXT, text("")))
            while not (batch := call(stream, "get_next", (1, TEXT, text(opened[2].decode()))))[2]:
                yield from pyarrow.ipc.open_stream(batch[3]).read_all()["k"].to_pylist()

        def written():
            return sum(path.stat().st_size for path in e.folder.glob("be0/spill/work/*/*"))

        slow = batches()
        first = next(slow)
        e.wait("the scan is ahead", lambda: written() > 8 << 20)
        assert e.sql("SELECT sum(k), sleep(1) FROM d.t")[0][0] == 5000050000
        assert written() < 20 << 20
        next(batches())
        assert sorted([first, *slow]) == list(range(1, 100001))
        next(batches())
        links.close()
        e.wait("abandoned scans are freed", lambda: not written())
