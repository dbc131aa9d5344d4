"""The forecast from a manifest to the replica count, with the scaler, the operator, KEDA and kubectl roost. Only the FE is a double."""

import calendar
import contextlib
import datetime
import json
import os
import re
import signal
import subprocess
import time
import types

import pytest

from conftest import need_privileges, wait_until
from engine_fixture import BUILD, Process, free_ports
from keda_fixture import KedaPlane, keda_programs
from operator_fixture import condition, cr, operators, part
from plane_fixture import BIN
from scaler_double import TOKEN, FeDouble
from scaler_replica import document, start

EVERY_DAY = ["Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun"]
IDLE = ('{"v":1,"ts":1,"epoch":42,"pending":0,"oldest_wait_s":0,"required_slots":0,"running":0,"nodes":[],'
        '"service_time_s":{"p50":0,"p95":0}}')


@pytest.fixture
def fe(tmp_path):
    (tmp_path / "fe-token").write_text(TOKEN)
    double = FeDouble("roost", tmp_path)
    yield double
    double.close()


@pytest.fixture(scope="module")
def keda():
    keda_programs()
    with KedaPlane(gate=False) as plane:
        plane.crds()
        plane.start_keda()
        plane.fake_node("fake-0")
        yield plane


def noon():
    """A zone in which it is about noon, and the date there."""
    hours = 12 - time.gmtime().tm_hour
    return f"{hours:+03}:00", datetime.datetime.now(datetime.timezone(datetime.timedelta(hours=hours))).date()


def shown(plane, namespace, folder):
    with contextlib.suppress(FileExistsError):
        (folder / "kubectl-roost").symlink_to(BUILD / "roost")
    done = subprocess.run([BIN / "kubectl", "roost", "forecast", "c", "-n", namespace, f"--kubeconfig={plane.kubeconfig}"], text=True,
                          env=os.environ | {"PATH": f"{folder}:{BIN}:{os.environ['PATH']}"}, capture_output=True, timeout=60, check=False)
    return done.stdout + done.stderr


@contextlib.contextmanager
def roost(plane, namespace, folder):
    """The scaler finds the FE's Service on loopback."""
    need_privileges()
    port = free_ports(1)[0]
    (folder / "hosts").write_text(f"127.0.0.1 localhost c-fe-service.{namespace}.svc\n")
    (folder / "token").write_text("caller\n")
    (folder / "scaler").write_text(f"#!/bin/sh\nexec unshare -m sh -c 'mount --bind {folder}/hosts /etc/hosts && "
                                   f"exec {BUILD}/roost-scaler \"$@\"' -- \"$@\"\n")
    (folder / "scaler").chmod(0o755)
    scaler = Process("scaler", [folder / "scaler", "--kubeconfig", plane.kubeconfig, "--namespace", namespace, "--token-file",
                                folder / "token", "--listen", f"127.0.0.1:{port}"], folder)
    try:
        with operators(plane, namespace, folder) as go:
            go(f"--scaler-url=http://127.0.0.1:{port}", f"--scaler-token-file={folder}/token")
            yield
    finally:
        scaler.stop(signal.SIGKILL)
        plane.kubectl("delete", "namespace", namespace, "--wait=false")


@pytest.mark.long("operator")
@pytest.mark.parametrize("with_keda", [False, True], ids=["operator", "keda"])
def test_a_declared_close_wakes_an_empty_pool(keda, fe, tmp_path, with_keda):
    namespace, (zone, today) = keda.new_namespace(), noon()
    fe.load = lambda: IDLE
    cluster = cr(namespace, starRocksFeSpec=part(configMapInfo={"configMapName": "conf", "resolveKey": "fe.conf"},
                                                 feEnvVars=[{"name": "TZ", "value": zone}]),
                 starRocksCnSpec=part(replicas=0, roostAutoscaling={"minReplicas": 0, "maxReplicas": 5, "slotsPerNode": 2,
                                                                    "scaleInWindowSeconds": 1, "keda": {"enabled": with_keda}}))
    keda.apply([{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "conf"},
                 "data": {"fe.conf": f"http_port = {fe.http_port}\n"}}, cluster], namespace)

    def replicas():
        return keda.get("-n", namespace, "src", "c")["spec"]["starRocksCnSpec"]["replicas"]

    def templates():
        return [item["spec"]["template"] for item in keda.get("-n", namespace, "statefulsets,deployments")["items"]]

    def declare(**forecast):
        keda.kubectl("-n", namespace, "patch", "src", "c", "--type=merge", "-p",
                     json.dumps({"spec": {"starRocksCnSpec": {"roostAutoscaling": {"forecast": forecast}}}}))

    with roost(keda, namespace, tmp_path):
        wait_until("the scaler reads the FE", lambda: fe.asked > 2 and len(templates()) == 2, 120)
        wait_until("the owner of the count", lambda: not with_keda or keda.get("-n", namespace, "hpa")["items"], 120)
        before = templates()
        assert replicas() == 0 and "no forecast yet" in shown(keda, namespace, tmp_path)
        declare(workingDays=EVERY_DAY, closes=[{"firstWorkingDay": today.day, "lastWorkingDay": today.day, "from": "11:00",
                                                "until": "14:00", "replicas": 12}])
        wait_until("the close, up to maxReplicas", lambda: replicas() == 5, 90)
        plan = shown(keda, namespace, tmp_path)
        assert re.search(rf"{today} +{today.day} \(-\d+\) +11:00-14:00 +5  declared close", plan) and zone in plan, plan
        declare(enabled=False)
        wait_until("the pool is empty again", lambda: replicas() == 0, 120)
        assert "The forecast is off" in shown(keda, namespace, tmp_path)
        declare(enabled=True, holidays=["2027-02-29"])  # the schema does not know leap years
        wait_until("the condition", lambda: "forecast.holidays[0]" in str(condition(keda, namespace, "ScalingFailed")), 60)
        assert "forecast.holidays[0] must be a date" in shown(keda, namespace, tmp_path) and replicas() == 0
        del fe.load
        wait_until("the queue still scales", lambda: replicas() > 1, 90)
        assert templates() == before, "no pod restarts"


def test_a_learned_close_and_the_node_hours_outlive_a_failover(plane, plane_namespace, fe, tmp_path):
    """Only the day of last month that corresponds to today needed nodes, by either count."""
    fe.quiet = True
    today = datetime.datetime.now(datetime.UTC).date()
    first = today.replace(day=1)
    peaks = {(first - datetime.timedelta(1)).replace(day=1) + datetime.timedelta(today.day - 1),
             today - datetime.timedelta(calendar.monthrange(today.year, today.month)[1])}
    days = [today - datetime.timedelta(back) for back in range(60, 0, -1)]
    lines = [f"{(day - datetime.date(1970, 1, 1)).days} {6 if day in peaks else 0}*1440\n" for day in days]
    usage = {"usage": [{"date": str(days[-1]), "nodeSeconds": {"queries": 7200}}]}
    plane.apply([{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "c-roost-history"},
                  "data": {"cn": "".join(lines[-8:]), "cn.earlier": "".join(lines[:-8]), "cn.forecast": json.dumps(usage)}}],
                plane_namespace)
    entry = fe.config("c") | {"forecast": {"workingDays": EVERY_DAY}}
    fe.config = lambda _: entry
    scalers = []
    try:
        for name in "ab":
            scalers.append(start(tmp_path / name, plane, plane_namespace, fe, "--lease", f"{plane_namespace}/roost-scaler"))
            wait_until("the close", lambda: (d := document(scalers[-1])) and (d["desired"], d["epoch"]) == (6, 1), 60)
        scalers[0].process.stop(signal.SIGKILL)
        taken = wait_until("b leads", lambda: (d := document(scalers[1])) and d["epoch"] == 2 and d, 60)
        assert taken["desired"] == 6 and "working day" in taken["reason"], taken
        scalers[1].process.stop(signal.SIGTERM)
    finally:
        for scaler in scalers:
            scaler.process.stop(signal.SIGKILL)
    data = plane.get("-n", plane_namespace, "configmap", "c-roost-history")["data"]
    assert (data["cn.earlier"] + data["cn"]).startswith("".join(lines))
    assert len(data["cn"].splitlines()) == 8, "scalers before 0.4.0 read no more"
    outlook = json.loads(data["cn.forecast"])
    assert outlook["plan"][0]["periods"] == [{"from": "00:00", "until": "24:00", "replicas": 6, "reason": "monthly forecast"}]
    assert [day["date"] for day in outlook["usage"]] == [str(days[-1]), str(today)]
    assert outlook["usage"][0]["nodeSeconds"] == {"queries": 7200} and outlook["usage"][1]["nodeSeconds"]["queries"] > 0


def test_a_history_that_was_forbidden_at_first_is_not_overwritten(plane, plane_namespace, fe, tmp_path):
    """The scaler starts before its RoleBinding exists."""
    def kubectl(command):
        return plane.kubectl("-n", plane_namespace, *command.split())

    fe.quiet = True
    today = int(time.time()) // 86400
    history = "".join(f"{today - back} 4*1440\n" for back in (3, 2, 1))
    plane.apply([{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "c-roost-history"}, "data": {"cn": history}}],
                plane_namespace)
    kubectl("create serviceaccount scaler")
    kubectl("create role history --verb=get,create,patch --resource=configmaps")
    account = types.SimpleNamespace(kubeconfig=plane.write_kubeconfig(tmp_path / "kubeconfig", kubectl("create token scaler").strip()))
    scaler = start(tmp_path / "a", account, plane_namespace, fe)
    try:
        wait_until("the refusal", lambda: "forbidden" in scaler.process.log.read_text() and document(scaler), 60)
        kubectl(f"create rolebinding history --role=history --serviceaccount={plane_namespace}:scaler")
        wait_until("the forecast", lambda: (d := document(scaler)) and d["desired"] == 4, 60)
        scaler.process.stop(signal.SIGTERM)
    finally:
        scaler.process.stop(signal.SIGKILL)
    stored = plane.get("-n", plane_namespace, "configmap", "c-roost-history")["data"]["cn"]
    assert stored.startswith(history) and stored != history


def test_a_simulated_quarter():
    """The forecast's own cost; docs/design/scaler.md has the figures with queries."""
    def quarter(*flags):
        out = subprocess.check_output([BUILD / "roost-scaler", "sim", "quarter", "--exact", *flags], text=True, timeout=120)
        return [cell.strip() for cell in out.splitlines()[2].split("|")[5:9]]
    ratio, _, cold, idle = quarter()
    assert 1 < float(ratio) <= 1.05 and cold == "0 of 18" and float(idle) <= 5
    assert quarter("--forecast=off") == ["1.000", "-", "18 of 18", "0.0"]
