"""Any worker reads any rowset: what a node has no replica of it takes from one that does, keeps a copy, and survives peers
that are gone and copies that are damaged. Tasks are sent to the workers as the coordinator sends them."""

import json
import secrets

import duckdb
import pytest

from faults_fixture import Faulty, call

ROWS = 20000


class Workers(Faulty):
    def port(self, name):
        return int(self.conf(name)["brpc_port"])

    def rowsets(self, name):
        """What lies on a backend: tablet -> ROWSETs, as the catalog names them."""
        found = {}
        for path in sorted((self.folder / name / "data").glob("*/*.sum")):
            size, crc = path.read_text().split()
            found.setdefault(int(path.parent.name), []).append({"id": path.stem, "rows": 1, "bytes": int(size), "crc": crc})
        return found

    def number(self, name, tablets, expression):
        """The value (at least 0) of an expression over the tablets' rows, by one task on this worker. A task answers how many
        rows it made, so it makes that many."""
        query = f"SELECT unnest(range((SELECT CAST({expression} AS BIGINT) FROM t)))"
        tree, = duckdb.connect().execute(f"SELECT json_serialize_sql('{query}')").fetchone()
        task = {"v": 1, "query": secrets.token_hex(16), "stage": 0, "task": 0, "attempt": 0, "digest": "x", "timeout_ms": 60000,
                "mem_limit": 0, "group": "default_wg", "ast": json.loads(tree.replace(str(2**64 - 1), "0")), "settings": {},
                "inputs": [{"name": "t", "kind": "tablets", "columns": [{"name": "k", "type": "BIGINT"}], "tablets": tablets}],
                "output": {"kind": "exchange", "partitions": 1, "keys": [], "codec": "lz4"}}
        status, _, text = call(self.port(name), "POST", "/rpc/v1/tasks", json.dumps(task),
                               {"Authorization": f"Bearer {self.token()}"}, 90)
        answer = json.loads(text)
        return answer["rows"] if status == 200 else answer["error"]

    def metric(self, name, family):
        text = call(int(self.conf(name)["be_http_port"]), "GET", "/metrics")[2]
        return next(float(line.split()[-1]) for line in text.splitlines() if line.startswith(family + " "))


@pytest.fixture(scope="module")
def engine():
    with Workers(be=3, cn=1, s3=False) as e:
        e.sql("CREATE DATABASE d")
        e.sql("CREATE TABLE d.t (k BIGINT NOT NULL) DISTRIBUTED BY HASH(k) BUCKETS 3 PROPERTIES ('replication_num' = '1')")
        for part in range(2):
            assert e.stream_load("d", "t", "".join(f"{i}\n" for i in range(part, ROWS, 2)))["Status"] == "Success"
        yield e


def test_a_table_with_one_replica_is_read_from_every_node(engine):
    lies = {name: engine.rowsets(name) for name in ("be0", "be1", "be2")}
    tablets = [{"id": tablet, "rowsets": rowsets, "from": [f"127.0.0.1:{engine.port(name)}"]}
               for name, its in lies.items() for tablet, rowsets in its.items()]
    assert len(tablets) == 3 and len([its for its in lies.values() if its]) > 1, lies
    size = sum(r["bytes"] for t in tablets for r in t["rowsets"])
    for name in ("be0", "be1", "be2", "cn0"):
        own = sum(r["bytes"] for its in lies.get(name, {}).values() for r in its)
        for _ in range(2):
            assert engine.number(name, tablets, "count(*)") == ROWS
            assert engine.number(name, tablets, "sum(k) % 100003") == sum(range(ROWS)) % 100003
        assert engine.metric(name, "roost_foreign_rowset_bytes_total") == size - own  # once
        assert engine.rowsets(name) == lies.get(name, {})  # a copy is no replica
    # Without `from` the task belongs elsewhere.
    bare = [{k: v for k, v in t.items() if k != "from"} for t in tablets]
    assert engine.number("cn0", bare[:1], "count(*)")["retryable"] is True


def test_what_is_damaged_or_gone_fails_so_that_another_may_try(engine):
    name = next(n for n in ("be0", "be1", "be2") if engine.rowsets(n))
    tablets = [{"id": tablet, "rowsets": rowsets, "from": [f"127.0.0.1:{engine.port(name)}"]}
               for tablet, rowsets in engine.rowsets(name).items()]
    want = engine.number(name, tablets, "count(*)")
    assert 0 < want < ROWS
    assert engine.number("cn0", tablets, "count(*)") == want
    # The executor has read the old files; a new one meets the damage.
    engine.kill("cn0")
    for path in (engine.folder / "cn0/datacache").glob("*.rowset"):
        with open(path, "r+b") as file:
            for at in range(0, path.stat().st_size, 4096):
                file.seek(at)
                file.write(b"damaged")
    engine.back("cn0")
    engine.wait("the compute node", lambda: engine.alive("cn") == 1)
    failed = engine.number("cn0", tablets, "count(*)")
    assert failed["retryable"] is True and failed["code"] != "sql", failed
    assert engine.number("cn0", tablets, "count(*)") == want
    # A peer that is gone.
    for path in (engine.folder / "cn0/datacache").glob("*.rowset"):
        path.unlink()
    engine.kill("cn0")
    engine.back("cn0")
    engine.wait("the compute node", lambda: engine.alive("cn") == 1)
    engine.kill(name)
    failed = engine.number("cn0", tablets, "count(*)")
    assert failed["retryable"] is True and failed["code"] != "sql", failed
    engine.back(name)
    engine.wait("the backend", lambda: engine.alive("be") == 3)
    assert engine.number("cn0", tablets, "count(*)") == want
