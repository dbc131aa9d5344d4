"""/api/transaction: rows in several bodies, visible when their client says so, as the connectors for Flink, Kafka and Spark load."""
import base64
import json
import pathlib
import subprocess
import urllib.parse

import pytest
from faults_fixture import Faulty, call


@pytest.fixture(scope="module")
def engine():
    with Faulty(be=2, cn=1) as e:
        e.sql("CREATE DATABASE d")
        e.sql("CREATE USER ann IDENTIFIED BY 'plum'")
        for name, more in (("t", "DISTRIBUTED BY HASH(k) BUCKETS 3"), ("b", "PROPERTIES ('storage_volume' = 'builtin_storage_volume')"),
                           ("p", "PRIMARY KEY (k) DISTRIBUTED BY HASH(k) BUCKETS 2")):
            e.sql(f"CREATE TABLE {name} (k BIGINT, v VARCHAR(20)) {more}", database="d")
        yield e


def ask(engine, method, path, body=b"", user="root:", **headers):
    """As curl --location-trusted does; the body goes to whoever takes it."""
    headers["Authorization"] = "Basic " + base64.b64encode(user.encode()).decode()
    port = engine.http_port
    for _ in range(3):
        status, answer, text = call(port, method, path, body if port != engine.http_port else None, headers)
        if status != 307:
            return status, json.loads(text)
        target = urllib.parse.urlsplit(answer["Location"])
        port, path = target.port, target.path
    raise AssertionError("redirected for ever")


def txn(engine, what, label, body=b"", table="t", **more):
    method = "PUT" if what == "load" else "POST"
    status, answer = ask(engine, method, f"/api/transaction/{what}", body, db="d", table=table, label=label, **more)
    assert status == 200, answer
    return answer


def state(engine, label):
    return ask(engine, "GET", f"/api/d/get_load_state?label={label}")[1]["state"]


def rows(engine, table="t"):
    return engine.sql(f"SELECT k, v FROM {table} ORDER BY k", database="d")


@pytest.mark.parametrize("table", ["t", "b", "p"])
def test_rows_of_all_bodies_come_at_once(engine, table):
    label = f"all_{table}"
    assert txn(engine, "begin", label, table=table)["Status"] == "OK"
    assert state(engine, label) == "PREPARE"
    for body in (b"1,one\n2,two", b"3,three\n", b"2,again\n"):
        assert txn(engine, "load", label, body, table=table, column_separator=",")["Status"] == "OK"
    prepared = txn(engine, "prepare", label, table=table)
    assert (prepared["Status"], prepared["NumberLoadedRows"], prepared["NumberFilteredRows"]) == ("OK", 4, 0)
    assert rows(engine, table) == (), "nobody sees them before the commit"
    assert txn(engine, "commit", label, table=table)["Status"] == "OK"
    twice = ((2, "again"),) if table == "p" else ((2, "again"), (2, "two"))
    got = rows(engine, table)
    assert tuple(sorted(got)) == ((1, "one"), *twice, (3, "three"))
    assert state(engine, label) == "VISIBLE"
    again = txn(engine, "begin", label, table=table)
    assert (again["Status"], again["ExistingJobStatus"]) == ("LABEL_ALREADY_EXISTS", "FINISHED")
    assert txn(engine, "commit", label, table=table)["Status"] == "OK", "a commit may be repeated"
    assert len(rows(engine, table)) == len(got)


def test_lists_of_json_with_expressions(engine):
    engine.sql("TRUNCATE TABLE t", database="d")
    txn(engine, "begin", "json")
    options = {"format": "json", "strip_outer_array": "true", "columns": "k, w, v = upper(w)", "where": "k < 10"}
    for body in ([{"k": 1, "w": "a"}, {"k": 2, "w": "b"}], [{"w": "c", "k": 3}, {"k": 10, "w": "far"}]):
        assert txn(engine, "load", "json", json.dumps(body).encode(), **options)["Status"] == "OK"
    other = txn(engine, "load", "json", b"4,x", column_separator=",")
    assert (other["Status"], "first load" in other["Message"]) == ("FAILED", True)
    done = txn(engine, "commit", "json")
    assert (done["Status"], done["NumberLoadedRows"], done["NumberUnselectedRows"]) == ("OK", 3, 1)
    assert rows(engine) == ((1, "A"), (2, "B"), (3, "C"))


def test_what_is_rolled_back_or_wrong_leaves_nothing(engine):
    engine.sql("TRUNCATE TABLE t", database="d")
    txn(engine, "begin", "back")
    txn(engine, "load", "back", b"1\tx\n")
    assert txn(engine, "rollback", "back")["Status"] == "OK"
    assert state(engine, "back") == "ABORTED"
    txn(engine, "begin", "wrong")
    txn(engine, "load", "wrong", b"one\tx\n", strict_mode="true")
    failed = txn(engine, "prepare", "wrong")
    assert (failed["Status"], failed["NumberFilteredRows"]) == ("FAILED", 1)
    assert "ErrorURL" in failed
    txn(engine, "begin", "wrong")  # its label is free again
    assert txn(engine, "prepare", "wrong")["Status"] == "FAILED", "nothing was loaded"
    assert rows(engine) == ()
    assert state(engine, "never") == "UNKNOWN"


def test_a_worker_that_does_not_hold_a_transaction_rolls_it_back(engine):
    """After a failover, Flink does not restart until its open transactions are rolled back."""
    def at(worker, step, user=b"root:"):
        headers = {"Authorization": b"Basic " + base64.b64encode(user), "db": "d", "table": "t", "label": "lingering"}
        return json.loads(call(int(engine.conf(worker)["be_http_port"]), "POST", f"/api/transaction/{step}", b"", headers)[2])["Status"]

    assert [at("be0", "begin"), at("be1", "commit"), at("be1", "rollback", b"ann:plum")] == ["OK", "TXN_NOT_EXISTS", "FAILED"]
    assert state(engine, "lingering") == "PREPARE"
    assert (at("be1", "rollback"), state(engine, "lingering")) == ("OK", "ABORTED")
    at("be0", "rollback")


def test_only_who_began_goes_on(engine):
    txn(engine, "begin", "mine")
    engine.sql("GRANT INSERT ON TABLE d.t TO USER ann")
    refused = txn(engine, "load", "mine", b"1\tx\n", user="ann:plum")
    assert (refused["Status"], "Access denied" in refused["Message"]) == ("FAILED", True)
    assert ask(engine, "POST", "/api/transaction/commit", user="root:no", db="d", table="t", label="mine")[0] == 401
    assert txn(engine, "load", "nobodys", b"1\tx\n")["Status"] == "TXN_NOT_EXISTS"
    assert txn(engine, "begin", "no_table", table="gone")["Status"] == "FAILED"
    assert txn(engine, "rollback", "mine")["Status"] == "OK"


def test_the_connectors_own_library(engine):
    """starrocks-stream-load-sdk, which the connectors for Flink and Kafka load with; lists of JSON, as LZ4 frames."""
    engine.sql("TRUNCATE TABLE t", database="d")
    repo = pathlib.Path(__file__).resolve().parents[3]
    made = subprocess.run([repo / "e2e/tools/drivers", "java"], check=True, stdout=subprocess.PIPE, text=True).stdout.strip()
    folder = pathlib.Path(made, "java")
    program = ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", f"{folder}/classes:{folder}/*", "StreamLoad"]
    done = subprocess.run([*program, str(engine.http_port), str(engine.query_port), "d", "t", "json"], capture_output=True, text=True,
                          timeout=120, check=False)
    assert done.stdout == "prepared true committed true\n" * 2, done.stderr[-3000:]
    assert engine.sql("SELECT count(*), sum(k), min(v) FROM t", database="d") == ((2000, 1999000, "row 0"),)
