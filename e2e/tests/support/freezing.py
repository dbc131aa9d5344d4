"""Makes a process hang, for tests that go on to rely on its silence."""
import contextlib
import os
import pathlib
import signal
import time
from collections.abc import Iterator

from engine_fixture import PATIENCE


def has_running_threads(pid: int) -> bool:
    for stat in pathlib.Path(f"/proc/{pid}/task").glob("*/stat"):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # The thread has ended.
            if stat.read_bytes().rpartition(b")")[2].split()[0] not in (b"T", b"Z", b"X"):
                return True
    return False


def freeze(pid: int) -> None:
    """Returns once all threads have stopped. SIGCONT resumes them.

    Linux gives SIGSTOP to one thread. Until that thread gets a core, the others keep answering requests.
    """
    end = time.monotonic() + PATIENCE
    os.kill(pid, signal.SIGSTOP)
    while has_running_threads(pid):
        assert time.monotonic() < end, f"process {pid} did not stop"
        time.sleep(0.001)


@contextlib.contextmanager
def stopped(pid: int) -> Iterator[None]:
    freeze(pid)
    try:
        yield
    finally:
        os.kill(pid, signal.SIGCONT)
