"""What earlier releases of operator and scaler stored (testdata/formats/) is opened today."""

import json
import signal
import subprocess
import time

import pytest

from conftest import wait_until
from engine_fixture import BUILD
from operator_fixture import cr
from scaler_double import TOKEN, FeDouble
from scaler_replica import document, start
from cluster_status import make_ready, pods
from fake_clock import Clock
from format_samples import FORMATS, lost

DAY = 86400
SAMPLES = [folder for folder in FORMATS if (folder / "resources.json").exists()]


@pytest.mark.long("operator", cases="(?!18|20|21)")  # the newest samples stay in make test
@pytest.mark.parametrize("folder", SAMPLES, ids=lambda folder: folder.name)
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


@pytest.mark.parametrize("folder", SAMPLES, ids=lambda folder: folder.name)
def test_decisions_can_be_made_again(folder):
    """From all that they were made from; a later policy may decide otherwise."""
    done = subprocess.run([BUILD / "roost-scaler", "replay", folder / "decisions.jsonl"], capture_output=True, text=True)
    then, now = ([json.loads(line) | {"made": None} for line in text.splitlines()]
                 for text in ((folder / "decisions.jsonl").read_text(), done.stdout))
    assert then and not lost(then, now), done.stderr


@pytest.mark.long("operator", cases="(?!18|20|21)")  # the newest samples stay in make test
@pytest.mark.parametrize("folder", SAMPLES, ids=lambda folder: folder.name)
def test_a_history_foresees(folder, plane, plane_namespace, tmp_path, monkeypatch):
    """Its days needed 4 nodes at noon, and have no data just after midnight. They are moved to the days before the next noon."""
    now = int(time.time())
    ahead = (DAY // 2 - now) % DAY  # never back: the API server's certificate is new
    clock = Clock(tmp_path, monkeypatch)
    clock.set(f"+{ahead}")
    then = [line.split(" ", 1) for line in (folder / "history.txt").read_text().splitlines()]
    shift = (now + ahead) // DAY - 1 - int(then[-1][0])
    history = "".join(f"{int(day) + shift} {needs}\n" for day, needs in then)
    plane.apply([{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "c-roost-history", "namespace": plane_namespace},
                  "data": {"cn": history}}])
    (tmp_path / "fe-token").write_text(TOKEN)
    fe = FeDouble("roost", tmp_path)
    fe.quiet = True
    with clock:
        scaler = start(tmp_path / "scaler", plane, plane_namespace, fe)
    try:
        wait_until("prior days raise", lambda: (d := document(scaler)) and d["desired"] == 4, 60)
        scaler.process.stop(signal.SIGTERM)
        assert plane.get("-n", plane_namespace, "configmap", "c-roost-history")["data"]["cn"].startswith(history)
    finally:
        scaler.process.stop(signal.SIGKILL)
        fe.close()
