"""Front ends that come, go and know no time: as the operator changes their number, by ALTER SYSTEM and processes."""

import re
import signal
import socket
import subprocess
import threading
import time

import pymysql

import pytest
from conftest import PATIENCE, REPO
from quorum_fixture import Quorum

pytestmark = pytest.mark.long("faults")
SHIFTED_CLOCK = REPO / "e2e/tools/shifted_clock.c"


class Maker(threading.Thread):
    """Makes one database after the other, asking again where it finds somebody; remembers which it was told of."""

    def __init__(self, quorum):
        super().__init__(daemon=True)
        self.quorum, self.made, self.longest, self.ended = quorum, set(), 0, False

    def run(self):
        number = 0
        while not self.ended:
            number, began = number + 1, time.monotonic()
            while not self.make(f"m{number}"):
                time.sleep(0.02)
            self.longest = max(self.longest, time.monotonic() - began)

    def make(self, name):
        for fe in list(self.quorum.fe_ports):
            try:
                self.quorum.sql(f"CREATE DATABASE IF NOT EXISTS {name}", fe=fe, connect_timeout=5)
            except (OSError, pymysql.MySQLError):
                continue
            self.made.add(name)
            return True
        return False


def leave(q, fe):
    """The last one goes: dropped first, ended then. A leader is restarted before, so that another leads."""
    if q.wait_together() == fe:
        assert q.kill_fe(fe, signal.SIGUSR1) == 0
        q.run_fe(fe)
        q.wait("another leads", lambda: q.wait_together() != fe)
    q.sql(f'ALTER SYSTEM DROP FOLLOWER "127.0.0.1:{q.fe_ports[fe][3]}"')
    q.wait("it is gone", lambda: fe not in q.frontends())
    q.kill_fe(fe, signal.SIGTERM)
    q.fe_ports.pop(fe)


def test_one_three_five_and_back():
    with Quorum(fes=1, be=0, fe_conf="min_graceful_exit_time_second = 1") as q:
        maker = Maker(q)
        maker.start()
        for fe in range(1, 5):
            q.add_fe(fe)
        # Two of five may be lost at once, the leader with them.
        leader = q.wait_together()
        lost = {leader, 4 if leader != 4 else 3}
        for fe in lost:
            q.kill_fe(fe)
        before = len(maker.made)
        q.wait("three go on", lambda: len(maker.made) > before + 1)
        for fe in lost:
            q.run_fe(fe)
        for fe in (4, 3, 2, 1):
            leave(q, fe)
        assert q.wait_together() == 0
        maker.ended = True
        maker.join()
        print(f"{len(maker.made)} databases made meanwhile, the slowest after {maker.longest:.2f} s")
        assert {name for (name,) in q.sql("SHOW DATABASES") if name.startswith("m")} == maker.made


def test_the_named_one_takes_over():
    with Quorum(be=0) as q:
        def transfer(port, through):
            try:
                return q.sql(f'ALTER SYSTEM TRANSFER LEADER TO "127.0.0.1:{port}"', fe=through) or ""
            except pymysql.MySQLError as error:
                return str(error)
        # Asked of the leader, of the heir, of the third; again when a busy machine has elected another.
        for to, through in ((1, 0), (2, 2), (0, 1), (0, 0)):
            q.wait(f"{to} leads", lambda to=to, through=through: not transfer(q.fe_ports[to][3], through) and q.leader() == to)
        assert "frontend does not exist [127.0.0.1:1]" in transfer(1, 0)
        q.kill_fe(2)
        q.wait("it is missed", lambda: q.frontends()[2]["Alive"] == "false")
        q.wait("it is refused", lambda: "cannot lead: it does not answer" in transfer(q.fe_ports[2][3], 1))


def test_a_clock_that_is_an_hour_off(tmp_path):
    """It harms nothing that front ends agree on, and the one that has it says so; also while it leads."""
    subprocess.run(["gcc", "-shared", "-fPIC", "-o", tmp_path / "clock.so", SHIFTED_CLOCK], check=True)
    off = [f"LD_PRELOAD={tmp_path}/clock.so"]

    def says(fe, way):  # less by the time that the question took
        return re.search(rf"clock is (3600|359\d) s {way} that of 127.0.0.1, which leads", q.processes[q.name(fe)].log.read_text())

    def lead():  # others go until it does
        leader = q.wait_together()
        if leader in (0, 1):
            q.kill_fe(leader)
            q.wait("a successor", lambda: q.leader(fe=2) not in (None, leader))  # restarted at once, it would win again
            q.run_fe(leader)
        return leader == 2

    with Quorum(be=1) as q:
        q.sql("CREATE DATABASE d")
        q.sql("CREATE TABLE d.t (a INT, at DATETIME DEFAULT CURRENT_TIMESTAMP) DISTRIBUTED BY HASH(a)")
        q.kill_fe(2, signal.SIGTERM)
        q.run_fe(2, env=off)
        q.wait_together()
        q.wait("it says so", lambda: says(2, "ahead of") or says(0, "behind"))
        rows = 0
        q.wait("it leads", lead)
        for fe in range(3):
            q.sql(f"CREATE TABLE d.t{fe} (a INT)", fe=fe)
            q.sql(f"INSERT INTO d.t (a) VALUES ({fe})", fe=fe)
            rows += 1
            assert q.sql("SELECT count(*) FROM d.t", fe=(fe + 1) % 3) == ((rows,),)
        q.wait("the others say so", lambda: lead() and (says(0, "behind") or says(1, "behind")))
        assert [row["Alive"] for row in q.frontends().values()] == ["true"] * 3
        assert [row["Alive"] for row in q.nodes("be")] == ["true"]


def test_an_observer_without_a_leader_repeats_no_warning_and_stops_during_a_hello():
    round_s = 2.2  # It tries four contacts, 500 ms apart.
    with Quorum(fes=2, be=0) as q:
        q.add_fe(2, "OBSERVER")
        q.wait_together()
        log = q.processes["fe2"].log
        q.kill_fe(0)
        q.kill_fe(1)
        q.wait("it looks for a leader", lambda: "no leader has greeted" in log.read_text())
        with socket.create_server(("127.0.0.1", q.fe_ports[1][3])) as broken:
            broken.settimeout(PATIENCE)
            end = time.monotonic() + 2 * round_s
            while time.monotonic() < end:
                with broken.accept()[0] as call:
                    call.recv(1 << 16)
            time.sleep(round_s)  # The next hello gets no response.
            assert q.kill_fe(2, signal.SIGTERM) == 0
        warnings = re.findall(r"no leader has greeted this front end yet: (.*)", log.read_text())
        causes = [re.sub(r"\d+", "", warning) for warning in warnings]
        assert len(set(causes)) == len(causes), warnings
        assert not any("timed out" in cause for cause in causes), warnings
