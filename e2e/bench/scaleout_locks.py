"""The lock profile of scaleout_bench.py: which mutexes the executors of two CNs with 32 threads each take during TPC-H."""
import collections
import os
import pathlib
import struct
import subprocess
import tempfile
from collections.abc import Iterator
from unittest import mock

import scaleout_cluster
import tpc_engine
from tpc_data import Suite

THREADS, SHOWN = 32, 8
CALLER = struct.Struct("5Q")  # of lock_profile.c


def counts(folder: pathlib.Path) -> collections.Counter[tuple[int, str]]:
    found = collections.Counter[tuple[int, str]]()
    for path in folder.glob("locks.*"):
        for offset, calls, waits, _, others in CALLER.iter_unpack(path.read_bytes()):
            found.update({(offset, "calls"): calls, (offset, "waits"): waits, (offset, "others"): others})
    return found


def profile(suite: Suite) -> Iterator[str]:
    program, repo = tpc_engine.engine_fixture.BUILD / "roost-duck", tpc_engine.engine_fixture.REPO
    with tempfile.TemporaryDirectory() as name:
        folder = pathlib.Path(name)
        subprocess.run(["cc", "-O2", "-D_GNU_SOURCE", "-shared", "-fPIC", "-o", folder / "count.so", repo / "e2e/tools/lock_profile.c"],
                       check=True)
        (folder / "duck").write_text(f'#!/bin/sh\nROOST_LOCKS={folder}/locks LD_PRELOAD={folder}/count.so exec {program} "$@"\n')
        (folder / "duck").chmod(0o700)
        with mock.patch.dict(os.environ, ROOST_DUCK=str(folder / "duck")), scaleout_cluster.cluster(suite, 2, THREADS) as engine:
            cursor = engine.cursor(False, "query_goal = 'fast'")
            for _ in range(3):
                engine.settle()
                before = counts(folder)
                for sql in suite.queries().values():
                    cursor.execute(sql)
            taken = counts(folder) - before
    yield from ("", "<details>", "", "## Locks", "",
                f"Roost's mutexes in the executors of two CNs with {THREADS} threads each, during one warm run of TPC-H at scale",
                f"{suite.scale}. These callers take the most:", "", "| caller | mutexes | acquisitions | waits |", "|---|---|---|---|")
    for offset, _ in [key for key, _ in taken.most_common() if key[1] == "calls"][:SHOWN]:
        function, place = subprocess.run(["addr2line", "-f", "-e", program, hex(offset - 1)], check=True, capture_output=True,
                                         text=True).stdout.split()[:2]
        file = "/".join(pathlib.Path(place.partition(":")[0]).parts[-2:])
        yield (f"| `{file}`: `{function}` | {'several' if taken[offset, 'others'] else 'one'} | {taken[offset, 'calls']:,} | "
               f"{taken[offset, 'waits']:,} |")
    yield from ("", "</details>")
