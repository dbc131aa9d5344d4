"""A cluster that awaits its restore must not tell a loader that a label is unknown: the backup may hold it."""

import requests

from engine_fixture import PATIENCE
from faults_fixture import Faulty


def test_routes_of_loaders_and_connectors_are_unavailable():
    with Faulty(s3=False, be=0) as e:
        e.processes["fe"].stop()
        e.start("fe", "env", "ROOST_AWAIT_RESTORE=true", *e.fe_command)
        assert e.wait("the FE answers", lambda: e.sql("SHOW PROC '/restore'")) == (("true",),)

        def ask(method, path):
            return requests.request(method, f"http://127.0.0.1:{e.http_port}/api/{path}", auth=("root", ""), timeout=PATIENCE,
                                    headers={"db": "d", "label": "x"}, allow_redirects=False)

        e.wait("its HTTP port is open", lambda: [ask("GET", "health")])
        for route in ("GET", "d/get_load_state?label=x"), ("PUT", "d/t/_stream_load"), ("POST", "d/t/_query_plan"), \
                ("POST", "transaction/commit"):
            answer = ask(*route)
            assert (answer.status_code, "offline" in answer.text) == (503, True), (route, answer.text)
