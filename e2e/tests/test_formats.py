"""What earlier releases stored (testdata/formats/, one folder a format version) is opened today: nothing is lost."""

import json
import pathlib
import signal
import subprocess
import time

import pytest

from conftest import wait_until
from engine_fixture import BUILD
from formats_fixture import CSV, Kept, in_own_network
from operator_fixture import cr
from scaler_double import TOKEN, FeDouble
from test_scaler_replicas import document, start
from test_status import make_ready, pods

FORMATS = sorted((pathlib.Path(__file__).parent / "testdata/formats").glob("[0-9]*"), key=lambda folder: int(folder.name))


def lost(then, now, where=""):
    """Paths of `then` that are no longer there or say something else; what is new may be there."""
    if isinstance(then, dict) and isinstance(now, dict):
        return [path for key in then for path in lost(then[key], now.get(key), f"{where}/{key}")]
    if isinstance(then, list) and isinstance(now, list) and len(then) == len(now):
        return [path for i, item in enumerate(then) for path in lost(item, now[i], f"{where}/{i}")]
    return [] if then == now else [f"{where}: {then!r} is now {now!r}"]


@pytest.mark.parametrize("catalog", ["log", "snapshot"])
@pytest.mark.parametrize("folder", FORMATS, ids=lambda folder: folder.name)
def test_engine_data(folder, catalog):
    then = json.loads((folder / "engine.json").read_text())[catalog]

    def open_it():
        with Kept(folder / "engine.tar.xz", catalog) as e:
            now = e.dump()
            assert not lost(then, now)
            if int(folder.name) >= 6:
                e.sql("RECOVER TABLE shop.dropped")
                assert e.scalar("SELECT count(*) FROM shop.dropped") == len(CSV.splitlines())
            if int(folder.name) >= 7:
                group = e.rows("SHOW RESOURCE GROUPS")[-1]
                assert [group[key] for key in ("name", "cpu_weight", "mem_limit", "concurrency_limit")] == ["etl", "3", "25.0%", "7"]
                assert "db in (etl)" in group["classifiers"]
                assert [row["Name"] for row in e.rows("SHOW WAREHOUSES")] == ["default_warehouse", "etl"]
            if int(folder.name) >= 8:
                assert e.sql("SHOW GRANTS FOR near@'127.%'")[0][2] == "GRANT ALTER ON RESOURCE GROUP etl TO USER 'near'@'127.%'"
                assert e.sql("SHOW AUTHENTICATION FOR signed")[0][2] == "AUTHENTICATION_CERTIFICATE"
            if int(folder.name) >= 9:
                assert [row[0] for row in e.sql("SHOW CATALOGS")] == ["default_catalog", "lake"]
                assert "enable_metastore_cache" in e.sql("SHOW CREATE CATALOG lake")[0][1]
                assert "USAGE ON CATALOG lake" in str(e.sql("SHOW GRANTS FOR signed"))
            if int(folder.name) >= 10:
                e.sql("INSERT INTO request.made VALUES (2)")
                e.sql("REFRESH MATERIALIZED VIEW request.counted")
                assert e.sql("SELECT n FROM request.counted") == ((2,),)
                assert e.sql("SELECT state FROM information_schema.task_runs WHERE task_name = 'kept'") == (("SUCCESS",),)
            if int(folder.name) >= 11:
                e.sql("RESTORE SNAPSHOT again.kept FROM saved")
                e.sql("INSERT INTO again.derived VALUES (3, '20240301')")
                assert e.sql("SELECT k, m, twice FROM again.derived ORDER BY k") == ((1, 1, 2), (3, 3, 6))
            for table in ("shop.kept", "shop.lake"):  # a new column and a delete on top
                e.sql(f"INSERT INTO {table} (k, g) VALUES (-1, 'new')")
                e.sql(f"ALTER TABLE {table} ADD COLUMN later BIGINT AS k + 1")
                e.sql(f"DELETE FROM {table} WHERE later = 0")
                assert e.scalar(f"SELECT count(*) FROM {table} WHERE later = k + 1") == len(then["rows"][table])
            # It goes on: labels are taken, and old tables take rows, which a restart finds beside the old ones.
            alike = [table for table in then["rows"] if "all types" in then["definitions"][table]]
            for table in alike:
                db, name = table.split(".")
                label = "before_emptied" if name == "emptied" else f"stream_{name}"
                assert e.stream_load(db, name, CSV, password=e.password, label=label)["Status"] == "Label Already Exists"
                assert e.stream_load(db, name, CSV, password=e.password, label=f"today_{name}")["Status"] == "Success"
            e.kill("fe")
            e.back("fe")
            e.wait_alive()
            assert {table: len(rows) + 2 for table, rows in then["rows"].items() if table in alike} == {
                table: e.scalar(f"SELECT count(*) FROM {table}") for table in alike}

    in_own_network(open_it)


@pytest.mark.parametrize("folder", FORMATS, ids=lambda folder: folder.name)
def test_clusters_and_their_status(folder, plane, plane_namespace, plane_start):
    ns = plane_namespace
    for kept in json.loads((folder / "resources.json").read_text()).values():
        plane.kubectl("-n", ns, "delete", "src", "c", "--ignore-not-found")
        plane.apply([cr(ns, **kept["spec"])])
        plane.kubectl("-n", ns, "patch", "src", "c", "--subresource=status", "--type=merge", "-p", json.dumps(kept))
        now = plane.get("-n", ns, "src", "c")
        assert not lost(kept, now)
    # The last one sleeps, and 2 backends ran when it fell asleep: as many wake up, though fewer are asked for by now.
    assert kept["status"]["starRocksBeStatus"]["hibernatedReplicas"] == 2
    plane_start()
    plane.kubectl("-n", ns, "patch", "src", "c", "--type=merge", "-p",
                  '{"spec": {"hibernate": false, "starRocksBeSpec": {"replicas": 1}}}')
    wait_until("the backends wake", lambda: make_ready(plane, ns, "fe") or pods(plane, ns, "be"))
    assert plane.get("-n", ns, "sts", "c-be")["spec"]["replicas"] == 2


@pytest.mark.parametrize("folder", FORMATS, ids=lambda folder: folder.name)
def test_decisions_can_be_made_again(folder):
    """From all that they were made from; a later policy may decide otherwise."""
    done = subprocess.run([BUILD / "roost-scaler", "replay", folder / "decisions.jsonl"], capture_output=True, text=True)
    then, now = ([json.loads(line) | {"made": None} for line in text.splitlines()]
                 for text in ((folder / "decisions.jsonl").read_text(), done.stdout))
    assert then and not lost(then, now), done.stderr


@pytest.mark.parametrize("folder", FORMATS, ids=lambda folder: folder.name)
def test_a_history_foresees(folder, plane, plane_namespace, tmp_path):
    """Each full day of it needed 4 nodes at any time but for 7 in its last minutes; moved to the days before today."""
    then = [line.split(" ", 1) for line in (folder / "history.txt").read_text().splitlines()]
    shift = int(time.time()) // 86400 - 1 - int(then[-1][0])
    history = "".join(f"{int(day) + shift} {needs}\n" for day, needs in then)
    plane.apply([{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "c-roost-history", "namespace": plane_namespace},
                  "data": {"cn": history}}])
    (tmp_path / "fe-token").write_text(TOKEN)
    fe = FeDouble("roost", tmp_path)
    fe.quiet = True
    scaler = start(tmp_path / "scaler", plane, plane_namespace, fe)
    try:
        wait_until("prior days raise", lambda: (d := document(scaler)) and d["desired"] >= 4, 60)
        scaler.process.stop(signal.SIGTERM)
        assert plane.get("-n", plane_namespace, "configmap", "c-roost-history")["data"]["cn"].startswith(history)
    finally:
        scaler.process.stop(signal.SIGKILL)
        fe.close()
