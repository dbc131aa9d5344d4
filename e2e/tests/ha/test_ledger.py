"""Three FEs and three BEs under faults: no write is rejected, lost or doubled, and no read is stale.

ROOST_FAULTS sets the number of faults. With -s the tests print their figures.
"""

import itertools
import os
import signal
import time

import pytest

from engine_fixture import BUILD
from faults_fixture import rounds
from ha_fixture import Replicated
from ledger import Ledger
from partition_fixture import CutQuorum

FAULTS = int(os.environ.get("ROOST_FAULTS", rounds(3, 300)))
CONF = "min_graceful_exit_time_second = 1"
PLAN = list(itertools.product(("kill", "pause", "stop"), ("leader", "backend", "follower")))
PLAN.insert(2, PLAN.pop(PLAN.index(("stop", "leader"))))


def strike(e, ledger, way, name):
    ledger.avoided = name
    if way == "pause":
        e.processes[name].popen.send_signal(signal.SIGSTOP)
        time.sleep(6)
        e.processes[name].popen.send_signal(signal.SIGCONT)
    else:
        e.kill(name, signal.SIGKILL if way == "kill" else signal.SIGUSR1 if name.startswith("fe") else signal.SIGTERM)
        ledger.progress()
        e.back(name)
    e.wait_together()
    e.wait_healthy()
    ledger.avoided = ""
    ledger.progress()


def conclude(ledger):
    print(f"\ndone {dict(ledger.done)}, connections lost {dict(ledger.dropped)}")
    assert not ledger.rejected
    ledger.read(0)


def test_faults():
    with Replicated(fe_conf=CONF) as e:
        with Ledger(e) as ledger:
            for i, (way, target) in zip(range(FAULTS), itertools.cycle(PLAN)):
                leader = e.wait_together()
                strike(e, ledger, way, f"be{i // 3 % 3}" if target == "backend" else e.name((leader + (target == "follower")) % 3))
        conclude(ledger)


@pytest.mark.soak
def test_rolling_restart():
    with Replicated(fe_conf=CONF) as e:
        with Ledger(e) as ledger:
            for name in sorted(e.processes):
                strike(e, ledger, "stop", name)
        conclude(ledger)


class Zones(CutQuorum):
    """A BE beside each FE."""

    def start_be(self, i):
        conf = self.folder / f"be{i}.conf"
        conf.write_text(f"storage_root_path = {self.folder}/be{i}\nmem_limit = 512M\nroost_bind_address = {self.host(i)}\n"
                        f"roost_token_file = {self.token}\n")
        self.start(f"be{i}", "ip", "netns", "exec", self.space(i), BUILD / "roost-be", "--role", "be", "--conf", conf)
        self.sql(f"ALTER SYSTEM ADD BACKEND '{self.host(i)}:9050'")

    def create_replicated_table(self):
        """Starts the BEs, and gives each zone a replica of d.t."""
        for i in range(3):
            self.start_be(i)
        self.wait("three backends", lambda: self.alive("be") == 3)
        self.sql("CREATE DATABASE d")
        self.sql("CREATE TABLE d.t (k INT) DISTRIBUTED BY HASH(k) BUCKETS 3 PROPERTIES ('replication_num' = '3')")


@pytest.mark.soak
def test_a_zone_is_cut_off():
    with Zones() as e:
        e.create_replicated_table()
        written = 0
        for from_leader in (0, 1, 0):
            lost = (e.wait_together() + from_leader) % 3
            for other in {0, 1, 2} - {lost}:
                e.cut(lost, other)
                e.cut(other, lost)
            times = [time.monotonic()]
            while times[-1] < times[0] + 12:
                e.sql("INSERT INTO d.t VALUES (1)", fe=(lost + 1) % 3)
                times.append(time.monotonic())
                time.sleep(0.2)
            written += len(times) - 1
            print(f"\n{len(times) - 1} writes, longest pause {max(b - a for a, b in itertools.pairwise(times)):.1f} s")
            e.heal()
            e.wait_together()
            e.wait("complete replicas", lambda: e.rows("SHOW PROC '/statistic'")[-1]["UnhealthyTabletNum"] == "0")
            assert e.sql("SELECT sum(k) FROM d.t", fe=lost) == ((written,),)
