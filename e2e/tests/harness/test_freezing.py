"""The fixture that makes a process hang."""
import subprocess
import sys
import time

from freezing import freeze

# The main thread gets the signal, and waits long for the core that the writer occupies.
STARVED = """
import os, sys, threading

def write():
    with open(sys.argv[1], "ab", buffering=0) as out:
        while True:
            out.write(b".")

os.sched_setaffinity(0, [min(os.sched_getaffinity(0))])
threading.Thread(target=write).start()
os.sched_setscheduler(0, os.SCHED_IDLE, os.sched_param(0))
print(flush=True)
threading.Event().wait()
"""


def test_no_thread_of_a_frozen_process_runs(tmp_path):
    written = tmp_path / "written"
    written.touch()
    with subprocess.Popen([sys.executable, "-c", STARVED, written], stdout=subprocess.PIPE) as process:
        try:
            process.stdout.readline()
            freeze(process.pid)
            size = written.stat().st_size
            time.sleep(0.2)
            assert written.stat().st_size == size
        finally:
            process.kill()
