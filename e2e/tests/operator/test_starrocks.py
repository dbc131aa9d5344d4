"""BE and FE membership where a real StarRocks FE is stricter, slower or less careful than one might expect."""

import os
import subprocess

import pytest
import yaml

from conftest import REPO, wait_until
from double_fixture import FeDouble, world
from double_statements import statements
from fe_double import Node, Refused

pytestmark = pytest.mark.long("operator")
SOAK = os.environ.get("ROOST_SOAK") == "1"


@pytest.fixture
def w(plane, tmp_path):
    with world(plane, tmp_path) as one:
        yield one


def reports(w, condition, text):
    wait_until(f"{condition} reports {text}", lambda: text in w.condition(condition).get("message", ""), 60)


def backend(w, name):
    return next(b for b in w.double.backends.values() if b.host.startswith(name))


@pytest.mark.parametrize("sql_user", [True, False] if SOAK else [True])
def test_fewer_backends_than_replicas(w, sql_user):
    w.more = {"sqlUser": {"enabled": sql_user}}
    w.create(fe=(1, {}), be=(3, {"decommission": {"allowBelowReplication": True}}))
    fe, thin = w.double, ("shop", "orders", "p2020")
    fe.replication, fe.catalog.more[thin] = 3, 1
    fe.catalog.public = {"t"}  # all that sqlUser sees has three replicas
    w.settle()
    w.patch(be={"replicas": 2})
    reports(w, "Degraded", "only replica of partition p2020 of shop.orders")
    if sql_user:
        fe.password = "changed by hand"
        reports(w, "Degraded", "a privilege on every table, such as SELECT")
        fe.password = ""
    assert w.replicas("be") == 3 and not statements(w, "DROP BACKEND")

    backend(w, "c-be-0").lagging = True
    fe.catalog.more[thin] = 2
    wait_until("one has left", lambda: w.replicas("be") == 2, 60)
    assert "c-be-2" in fe.violations.pop()  # dropped with its tablets, as allowed

    # d.t is unhealthy for good now. Only a replica that is behind holds up a rollout.
    w.patch(be={"image": "starrocks/be:3.4.0"})
    reports(w, "Progressing", "tablets have their copies")
    assert not any(image.endswith("3.4.0") for _, _, image in w.kubelet.changes)
    backend(w, "c-be-0").lagging = False
    w.settle()


def test_statistics_do_not_block_a_drain_and_a_stalled_one_names_its_tables(w):
    w.create(fe=(1, {}), be=(3, {"decommission": {"timeoutSeconds": 1}}))
    w.settle()
    fe = w.double
    fe.tablets_per_second, fe.catalog.recycle_bin, backend(w, "c-be-2").recycled = 0.001, ["old_orders"], 2
    w.patch(be={"replicas": 2})
    reports(w, "Degraded", "4 tablets: d.t (2); 2 belong to dropped tables or partitions in the recycle bin (RECOVER")
    fe.tablets_per_second, fe.release = 100, (4, 2)
    reports(w, "Degraded", "2 tablets; 2 belong to dropped tables or partitions in the recycle bin, which holds old_orders")
    assert w.replicas("be") == 3
    fe.drop_after_decommission = True
    wait_until("the FE drops it itself", lambda: w.replicas("be") == 2, 60)


def test_a_rollout_waits_for_a_heartbeat_from_each_new_process(w):
    w.create(fe=(3 if SOAK else 1, {}), be=(2, {}))
    w.settle()
    fe, early, gone = w.double, [], w.kubelet.gone

    def check(entry):
        nodes = [*fe.backends.values(), *fe.frontends.values()]
        early.extend((entry["name"], n.host) for n in nodes if n.reported() != (True, n.started))
        gone(entry)

    fe.heartbeat, w.kubelet.gone = 5 if SOAK else 3, check
    w.patch(fe={"image": "starrocks/fe:3.4.0"}, be={"image": "starrocks/be:3.4.0"})
    w.settle()
    assert early == []


def test_an_observer_runs_its_entrypoint_only_once_it_is_registered(tmp_path):
    objects = yaml.safe_load_all((REPO / "operator/render/testdata/observers/want.yaml").read_text())
    pod = next(o for o in objects if o and o["kind"] == "StatefulSet" and o["metadata"]["name"] == "o-fe-observer")["spec"]["template"]
    fe, joined = FeDouble("127.0.0.1", 0), tmp_path / "ROLE"
    fe.frontends = {0: Node("o-fe-0.x", 9010, role="LEADER"), 1: Node("o-fe-observer-10.x", 9010, role="OBSERVER")}
    command = [*pod["spec"]["containers"][0]["command"][:4], joined, str(fe.port), "echo", "started"]
    env = {"PATH": os.environ["PATH"], "FE_SERVICE_NAME": "127.0.0.1", "POD_NAME": "o-fe-observer-1"}
    add = 'ALTER SYSTEM ADD OBSERVER "o-fe-observer-1.x:9010"'
    process = subprocess.Popen(command, env=env, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
    try:
        assert "Waiting for the operator" in process.stderr.readline()
        with pytest.raises(Refused, match="unknown fqdn host"):
            fe.execute(add)
        fe.dns.add("o-fe-observer-1.x")
        fe.execute(add)
        assert process.communicate(timeout=60)[0] == "started\n"
        # A restart does not depend on the FE.
        fe.fail = "SHOW"
        joined.touch()
        assert subprocess.check_output(command, env=env, text=True, timeout=60) == "started\n"
    finally:
        process.kill()
        fe.close()
