"""A wall clock that jumps by hours below a running operator (libfaketime): leases, deadlines and freshness are monotonic."""

import itertools
import time

import pytest

from conftest import wait_until
from double_fixture import World
from fake_clock import Clock
from fault_plane import SOAK, cluster_cr, restless_scene, sample

pytestmark = pytest.mark.long("operator")
JUMPS = ["+3h", "-5h", "+0 x2", "+30d", "-1h"]


def lease(s):
    spec = s.api.get("leases", "c6c79638.starrocks.com")["spec"]
    return spec["holderIdentity"], spec["leaseTransitions"]


def jumps(plane, folder, clock, renewals):
    with restless_scene(plane, folder) as s:
        async def pass_on(_):
            pass

        # What operator-a writes of its lease, with times.
        renewals.append(s.proxy.rule(pass_on, verb="POST|PUT|PATCH", path="/leases", identity="operator-a"))
        with clock:
            s.start("operator-a", "--leader-elect")
        s.apply(cluster_cr(s.namespace))
        s.settle()
        s.start("operator-b", "--leader-elect")
        first = lease(s)
        for i, jump in enumerate(JUMPS if SOAK else JUMPS[:2]):
            clock.set(jump)
            s.patch({"spec": {"starRocksCnSpec": {"replicas": 2 + i}}})
            s.settle()
            renewed = s.api.get("leases", "c6c79638.starrocks.com")["spec"]["renewTime"]
            wait_until("the lease is renewed by the new clock", lambda: s.api.get(
                "leases", "c6c79638.starrocks.com")["spec"]["renewTime"] != renewed, 60)
            # Longer than the lease lasts, for a second one that waits for it.
            time.sleep(18 if SOAK or i == 0 else 1)
            assert lease(s) == first, f"the lease went over at {jump}"
            s.quiet()
        assert all(o.process.poll() is None for o in s.started)
        assert {w.identity for w in s.own_writes()} == {"operator-a"}


def starved(rule):
    """Whether the leader was kept from renewing for so long that it rightly lost its lease."""
    times = [began for began, _ in rule.exchanges] + [ended for _, ended in rule.exchanges[-1:] if ended]
    return any(later - earlier > 8 for earlier, later in itertools.pairwise(times))


def test_a_clock_that_jumps(kwok_plane, tmp_path, monkeypatch):
    """The leader keeps its lease (a second one waits), serves, and is quiet at rest. A life in which the machine gave it no time
    shows nothing of the clock, and is lived again."""
    clock, renewals = Clock(tmp_path, monkeypatch), []
    for last in (False,) * 9 + (True,):
        clock.set("+0")
        try:
            jumps(kwok_plane, tmp_path, clock, renewals)
        except AssertionError:
            if last or not starved(renewals[-1]):
                raise
        else:
            return


@pytest.mark.parametrize("offset", sample(["-5h", "+5h"], 1))
def test_an_upgrade_by_a_clock_that_is_wrong(plane, tmp_path, monkeypatch, offset):
    """The FE's answers and the API server's times come from different clocks: neither does the change halt, nor do two pods go
    for one answer."""
    clock = Clock(tmp_path, monkeypatch)
    with restless_scene(plane, tmp_path) as s:
        def go():
            clock.set(offset)
            with clock:
                return s.start()
        w = World(plane, s.namespace, go)
        try:
            w.create(fe=(1, {}), be=(3, {}))
            w.settle()
            # The clock jumps in the middle of the change as well.
            w.patch(be={"image": "starrocks/be:3.4.0"})
            wait_until("the first backend", lambda: any(image.endswith(":3.4.0") for _, _, image in w.kubelet.changes), 90)
            clock.set("+0")
            wait_until("the second backend", lambda: sum(image.endswith(":3.4.0") for _, _, image in w.kubelet.changes) >= 2, 90)
            clock.set(offset)
            w.settle(120)
            assert s.oracle.disruptions == 3 and w.double.violations == []
        finally:
            if w.kubelet:
                w.kubelet.stop()
                w.double.close()
