"""An FE that lost its leader serves nobody while the others have one, or once it knows that it lacks changes."""

import contextlib
import signal
import time

import pymysql
import pytest
import requests
import websocket

from conftest import privileged
from engine_fixture import PATIENCE
from partition_fixture import CutQuorum
from quorum_fixture import Quorum

pytestmark = [pytest.mark.long("faults"), pytest.mark.skipif(not privileged(), reason="it creates network namespaces")]


def refuses(q, fe):
    try:
        q.sql("SELECT 1", fe=fe)
    except pymysql.MySQLError as error:
        return "cut off from the majority" in str(error)
    return False


def test_an_fe_that_misses_only_the_leader_refuses_clients_also_after_the_leader_has_ended():
    with CutQuorum() as q:
        leader = q.wait_together()
        alone, third = (leader + 1) % 3, (leader + 2) % 3
        q.cut(alone, leader)
        q.wait("it refuses", lambda: refuses(q, alone))
        q.sql("CREATE DATABASE missed", fe=leader)
        q.wait("it knows that it is behind", (q.folder / f"meta{alone}/outlived").exists)
        for fe in leader, third, alone:
            q.kill_fe(fe)
        q.heal()
        q.run_fe(alone)
        q.wait("it refuses after a restart, although the others' ports are closed", lambda: refuses(q, alone))
        q.run_fe(third)
        q.wait("it has a leader again", lambda: not (q.folder / f"meta{alone}/outlived").exists())
        q.kill_fe(third)
        q.wait("no FE leads", lambda: q.leader(fe=alone) is None)
        assert q.sql("SELECT 1", fe=alone) == ((1,),)


def test_an_fe_that_was_down_learns_from_a_worker_that_it_is_behind():
    with Quorum(be=1) as q:
        assert q.sql("SHOW BACKENDS", fe=2)
        q.kill_fe(2, signal.SIGTERM)
        q.wait("the others write", lambda: q.sql("CREATE DATABASE IF NOT EXISTS missed") is not None)
        time.sleep(14)  # two periods until the commit is settled, and heartbeats
        q.kill_fe(0)
        q.kill_fe(1)
        time.sleep(3)  # the worker's news of a leader gets old
        q.run_fe(2)
        q.wait("it knows that it is behind", (q.folder / "meta2/outlived").exists)
        assert refuses(q, 2)


def test_a_restarted_fe_needs_a_witness():
    with Quorum(be=1) as q:
        def status(path):
            return requests.get(f"http://127.0.0.1:{q.fe_ports[2][0]}/api/{path}", auth=("root", ""), timeout=PATIENCE).status_code

        def heartbeat():
            return q.sql("SHOW BACKENDS", fe=leader, cursorclass=pymysql.cursors.DictCursor)[0]["LastHeartbeat"]

        q.kill_fe(2, signal.SIGTERM)
        q.wait("the others write", lambda: q.sql("CREATE DATABASE IF NOT EXISTS missed") is not None)
        leader, beats = q.leader(), set()
        q.wait("the worker has heard of it", lambda: beats.add(heartbeat()) or len(beats) > 2)
        for fe in 1 - leader, leader:
            q.kill_fe(fe, signal.SIGINT)
        q.run_fe(leader)
        q.wait("the worker confirms a current FE", lambda: ("missed",) in q.sql("SHOW DATABASES", fe=leader))
        q.kill_fe(leader)
        q.processes.pop("be0").stop()
        q.run_fe(2)
        q.wait("it lets the next pod start", lambda: status("health") == 200)
        assert status("roost/ui") == 503
        assert refuses(q, 2)
        q.run_fe(leader)
        q.wait("it has caught up", lambda: ("missed",) in q.sql("SHOW DATABASES", fe=2))


@pytest.mark.soak
def test_a_restarted_fe_tells_a_stale_one_that_it_is_behind_until_a_leader_is_back():
    with Quorum(be=0) as q:
        q.add_fe(3, "OBSERVER")
        q.wait_together()
        q.kill_fe(3, signal.SIGTERM)
        q.sql("CREATE DATABASE missed")
        for fe in range(3):
            q.kill_fe(fe, signal.SIGTERM)
        q.run_fe(0)
        q.run_fe(3)
        q.wait("it refuses", lambda: refuses(q, 3))
        q.run_fe(1)
        q.wait("it has caught up", lambda: ("missed",) in q.sql("SHOW DATABASES", fe=3))


def test_the_socket_of_the_web_ui_closes():
    with CutQuorum() as q:
        alone = q.wait_together()
        address = f"{q.host(alone)}:{q.fe_ports[alone][0]}"
        key = requests.get(f"http://{address}/api/roost/ui", auth=("root", ""), timeout=PATIENCE).json()["key"]
        with contextlib.closing(websocket.create_connection(f"ws://{address}/api/roost/live?key={key}", timeout=PATIENCE)) as link:
            assert link.recv()
            q.cut(alone, *({0, 1, 2} - {alone}))
            end = time.monotonic() + PATIENCE
            with contextlib.suppress(websocket.WebSocketConnectionClosedException):
                while link.recv():
                    assert time.monotonic() < end, "it is still open"
        assert refuses(q, alone)
