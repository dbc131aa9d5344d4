"""An FE rewrites a damaged catalog snapshot from memory."""
import signal

import pytest
from faults_fixture import Faulty

pytestmark = pytest.mark.long("limits")


@pytest.mark.parametrize("when", ["next snapshot", "shutdown"])
def test_it_is_replaced(when):
    with Faulty(be=1, s3=False) as e:
        def snapshots():
            return set((e.folder / "meta").glob("snapshot-" + "[0-9]" * 20))

        def next_snapshot():
            before = snapshots()
            for _ in range(90):
                e.sql(f"CREATE OR REPLACE VIEW d.v AS SELECT '{'x' * 100000}' s")
            return max(e.wait("a snapshot", lambda: snapshots() - before))

        e.sql("CREATE DATABASE d")
        for i in range(6):  # the snapshots of a smaller catalog always come from memory
            e.sql(f"CREATE TABLE d.t{i} ({', '.join(f'c{k} INT' for k in range(900))})")
        path = next_snapshot()
        data = bytearray(path.read_bytes())
        data[len(data) // 2] ^= 1
        path.write_bytes(data)
        if when == "next snapshot":
            next_snapshot()
        e.sql("CREATE TABLE d.last (k INT)")
        e.kill("fe", signal.SIGINT if when == "shutdown" else signal.SIGKILL)
        e.back("fe")
        assert len(e.wait("it answers", lambda: e.sql("SHOW TABLES FROM d"))) == 8
