"""The Cluster view in Chromium, with a real scaler. The test starts a CN itself. ROOST_PICTURES: where to save a screenshot."""
import concurrent.futures
import json
import os
import urllib.request

import pytest
from faults_fixture import Faulty
from scaler_process import Scaler
from workbench_fixture import Page

pytestmark = pytest.mark.long("clients")
FORECAST = {"timeZone": "Europe/Berlin", "workingDays": ["Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun"],
            "closes": [{"firstWorkingDay": 1, "lastWorkingDay": -1, "from": "07:30", "until": "19:00", "replicas": 2}]}
ENDLESS = "SELECT count(*) FROM d.t, range(100000000000000) WHERE (range + k) % 17 = {}"
OVERFLOWING = ("[document.documentElement, ...document.querySelectorAll('.panels .card')]"
               ".filter((e) => e.scrollHeight > e.clientHeight || e.scrollWidth > e.clientWidth).map((e) => e.textContent.slice(0, 40))")


def test_waits_and_scaling_fit_one_screen(tmp_path):
    with concurrent.futures.ThreadPoolExecutor(8) as clients, Faulty(be=0, cn=1) as engine, Page(credentials=("root", "")) as page:
        for statement in ("CREATE DATABASE d", "CREATE TABLE d.t (k INT) PROPERTIES ('storage_volume' = 'builtin_storage_volume')",
                          "INSERT INTO d.t VALUES (1), (2)"):
            engine.sql(statement)
        page.call("Emulation.setDeviceMetricsOverride", width=1280, height=720, deviceScaleFactor=1, mobile=False)
        page.sign_in(engine)
        page.go("cluster")
        page.shows("scaler", "No scaler has reported")
        engine.processes["cn0"].stop()
        engine.processes["scaler"] = Scaler(tmp_path, {"clusters": [{
            "namespace": "finance", "name": "ledger", "fe": f"127.0.0.1:{engine.http_port}", "minReplicas": 0, "maxReplicas": 3,
            "tokenFile": str(engine.folder / "meta/token"), "forecast": FORECAST}]}).process
        page.shows("scaler", "Tomorrow07:30\N{EN DASH}19:00: 2 CNs, declared close")
        with urllib.request.urlopen(f"http://127.0.0.1:{engine.http_port}/api/roost/ui", timeout=30) as anonymous:
            assert json.load(anonymous)["pools"] == []
        for i in range(8):
            clients.submit(engine.sql, ENDLESS.format(8 + i))
        page.shows("waits", "No CN is running8")
        page.until("two samples with waits", lambda: sum(not text.endswith(": 0") for text in page.texts("#wait-chart circle")) > 1)
        engine.back("cn0")
        page.shows("waits", "CN slots are busy")
        page.shows("scaler", "1 actual, 3 desired (0 to 3)Reasonat maxReplicas")
        page.shows("node-hours", "Total0.0")
        page.shows("wait-chart", "CN slots are busy")
        page.until("both counts", lambda: [text[-1] for text in page.texts("#cn-chart circle:last-of-type")] == ["1", "3"])
        if "ROOST_PICTURES" in os.environ:
            page.shows("node-hours", "Total0.01")
            page.picture(f"{os.environ['ROOST_PICTURES']}/cluster-1280.png")
        assert page.run(OVERFLOWING) == [] and page.problems == []
        page.shows("running-queries", "of 2 rows scanned")
        for query in reversed(engine.sql("SHOW RUNNING QUERIES")):
            engine.sql(f"KILL QUERY '{query[0]}'")
        page.shows("waits", "No query is waiting")
