"""Queries on external tables count as demand for CNs, and move between BEs and CNs while they wait."""

import concurrent.futures
import contextlib
import os
import signal
import threading

import pytest

from freezing import freeze
from keda_fixture import KedaPlane, keda_programs
from lake_fixture import Lake
from operator_fixture import cr, operators, part
from scaler_process import Scaler

JOIN = "SELECT count(*), sum(f.k) FROM glue.d.facts f JOIN d.kinds ON f.k % 3 = kinds.k WHERE rand() < 2"
ANSWER = ((1000, sum(range(1, 3001, 3))),)


@pytest.fixture(scope="module")
def lake():
    with Lake(worker_conf="roost_slots = 1\nroost_drain_accept_ms = 100") as e:
        for statement in ("CREATE DATABASE d", "CREATE TABLE d.kinds (k INT)", "INSERT INTO d.kinds VALUES (1)",
                          "CREATE TABLE glue.d.facts AS SELECT generate_series AS k FROM TABLE(generate_series(1, 3000))"):
            e.sql(statement)
        yield e


def test_waiting_queries_are_demand_and_move_to_a_new_cn(lake):
    def states():
        return sorted(row["State"] for row in lake.rows("SHOW RUNNING QUERIES"))

    executor = lake.executor("be0")
    with concurrent.futures.ThreadPoolExecutor() as pool, contextlib.ExitStack() as resume:
        freeze(executor)
        resume.callback(os.kill, executor, signal.SIGCONT)
        local = pool.submit(lake.sql, "SELECT count(*) FROM d.kinds a JOIN d.kinds b USING (k)")
        lake.wait("the BE is busy", lambda: states() == ["RUNNING"])
        assert lake.load_document()["required_slots"] == 0
        external = pool.submit(lake.sql, "SELECT count(*) FROM glue.d.facts a JOIN glue.d.facts b USING (k)")
        lake.wait("the lake query waits", lambda: states() == ["PENDING", "RUNNING"])
        assert lake.load_document()["required_slots"] == 1
        lake.start_worker("cn", "cn0")
        lake.wait("the CN answers", external.done)
        assert external.result() == ((3000,),) and not local.done()
    lake.kill("cn0", signal.SIGTERM)
    assert lake.sql(JOIN) == ANSWER


def run_pods(lake, plane, namespace):
    """Does the kubelet's part: one CN process for each scheduled pod. Returns the pods' machines."""
    items = plane.get("-n", namespace, "pods", "-l", "app.kubernetes.io/component=cn")["items"]
    pods = {p["metadata"]["name"]: p["spec"]["nodeName"] for p in items
            if "nodeName" in p["spec"] and "deletionTimestamp" not in p["metadata"]}
    for name in [name for name in lake.processes if name.startswith("c-cn") and name not in pods]:
        lake.kill(name, signal.SIGTERM)
    for name in pods.keys() - lake.processes.keys():
        lake.start_worker("cn", name)
    return list(pods.values())


@pytest.mark.soak
def test_a_burst_with_keda_and_a_spot_interruption(lake, tmp_path):
    keda_programs()
    limits = {"minReplicas": 0, "maxReplicas": 2, "slotsPerNode": 1}
    scaler = Scaler(tmp_path, {"clusters": [{"namespace": "default", "name": "c", "fe": f"127.0.0.1:{lake.http_port}", "scaleInWindow": 3,
                                             "waitTarget": 0, "tokenFile": str(lake.folder / "meta/token"), **limits}]})
    lake.processes["scaler"] = scaler.process
    done = threading.Event()

    def client():
        while not done.is_set():
            assert lake.sql(JOIN) == ANSWER

    with KedaPlane(gate=True) as plane, operators(plane, "default", tmp_path) as start, concurrent.futures.ThreadPoolExecutor(6) as pool:
        def machines():
            return run_pods(lake, plane, "default")

        plane.crds()
        plane.start_keda()
        for i in range(3):
            plane.fake_node(f"spot-{i}", {"karpenter.sh/nodepool": "p"})
        scaling = limits | {"keda": {"cooldownSeconds": 5}}
        plane.apply([cr("default", starRocksFeSpec=part(),
                        starRocksCnSpec=part(0, roostAutoscaling=scaling, nodeSelector={"karpenter.sh/nodepool": "p"}))])
        flags = (f"--scaler-url=http://127.0.0.1:{scaler.port}", f"--scaler-token-file={tmp_path}/caller-token",
                 "--watch-nodes=karpenter.sh/nodepool")
        operator = start(*flags)
        lake.wait("KEDA's HPA", lambda: plane.find("-n", "default", "hpa", "keda-hpa-c-cn"))
        assert not machines()
        operator.stop()  # so that it is KEDA that scales from zero
        clients = [pool.submit(client) for _ in range(6)]
        try:
            lake.wait("KEDA scales", lambda: plane.get("-n", "default", "src", "c")["spec"]["starRocksCnSpec"]["replicas"])
            start(*flags)
            lake.wait("two CNs", lambda: len(machines()) == lake.alive("cn") == 2)
            lost = machines()[0]
            plane.kubectl("taint", "node", lost, "aws-node-termination-handler/spot-itn=x:NoSchedule")
            lake.wait("a replacement", lambda: lost not in machines() and lake.alive("cn") == 2)
        finally:
            done.set()
        for one in clients:
            one.result()
        lake.wait("no CN", lambda: not machines())
