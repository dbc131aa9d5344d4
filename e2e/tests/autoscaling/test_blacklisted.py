"""The scaler and a real FE, one of whose CNs is blacklisted."""

import json
from concurrent.futures import ThreadPoolExecutor

from faults_fixture import Faulty
from scaler_process import Scaler


def test_a_blacklisted_cn_is_replaced(tmp_path):
    with Faulty(be=0, cn=1) as e:
        e.sql("CREATE DATABASE d")
        e.sql("CREATE TABLE d.t (k INT) PROPERTIES ('storage_volume' = 'builtin_storage_volume')")
        pool = {"namespace": "ns", "name": "c", "fe": f"127.0.0.1:{e.http_port}", "minReplicas": 1, "maxReplicas": 4,
                "tokenFile": str(e.folder / "meta/token")}
        scaler = Scaler(tmp_path, {"clusters": [pool]})
        e.processes["scaler"] = scaler.process
        node = e.nodes("cn")[0]["ComputeNodeId"]
        e.sql(f"ADD COMPUTE NODE BLACKLIST {node}")
        with ThreadPoolExecutor() as threads:
            load = threads.submit(e.sql, "INSERT INTO d.t SELECT range FROM range(10)")
            try:
                e.wait("a second CN is wanted", lambda: json.loads(scaler.pool("c")[2]).get("desired") == 2)
            finally:
                e.sql(f"DELETE COMPUTE NODE BLACKLIST {node}")
            load.result()
