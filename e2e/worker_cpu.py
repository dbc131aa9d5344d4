"""The CPU time of pytest's workers and of all processes below them, sampled each second."""

import contextlib
import os
import pathlib
import threading
import time
from collections import defaultdict


def tree_seconds() -> dict[int, float]:
    """For this process and each one below it: its CPU time with that of its living and reaped descendants."""
    own: dict[int, int] = {}
    children: dict[int, list[int]] = defaultdict(list)
    for pid in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError, IndexError):
            fields = pathlib.Path(f"/proc/{pid}/stat").read_bytes().rpartition(b")")[2].split()
            children[int(fields[1])].append(int(pid))
            own[int(pid)] = sum(map(int, fields[11:15]))
    below = [os.getpid()]
    for parent in below:
        below.extend(children[parent])
    for parent in reversed(below):
        own[parent] += sum(own[child] for child in children[parent])
    return {pid: own[pid] / os.sysconf("SC_CLK_TCK") for pid in below}


class WorkerCpu(threading.Thread):
    def __init__(self) -> None:
        super().__init__(daemon=True)
        self.lock = threading.Lock()
        self.used: dict[int, float] = {}

    def run(self) -> None:
        before: dict[int, float] = {}
        while True:
            now = tree_seconds()
            with self.lock:
                # A sum falls when an orphan leaves the tree. Its time has been counted by then.
                self.used = {pid: self.used.get(pid, 0) + max(0, seconds - before.get(pid, 0)) for pid, seconds in now.items()}
            before = now
            time.sleep(1)

    def take(self, pid: int) -> float:
        """Seconds since the previous call for this worker."""
        with self.lock:
            return round(self.used.pop(pid, 0), 2)
