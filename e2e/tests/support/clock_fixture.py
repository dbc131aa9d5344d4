"""An engine whose wall clock a test can move."""

import datetime as dt
import os
import subprocess

from engine_fixture import Engine

# The wall clock is shifted by the seconds in a file, which all processes map.
CLOCK = """
#include <fcntl.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>
static volatile long *shift;
__attribute__((constructor)) static void map(void) { shift = mmap(0, 8, PROT_READ, MAP_SHARED, open(SHIFT, O_RDONLY | O_CLOEXEC), 0); }
int clock_gettime(clockid_t id, struct timespec *t)
{
    int rc = syscall(SYS_clock_gettime, id, t);
    t->tv_sec += id == CLOCK_REALTIME && shift && shift != MAP_FAILED ? *shift : 0;
    return rc;
}
"""


class Simulated(Engine):
    def __init__(self, **options):
        super().__init__(**options)
        self.shift = self.folder / "shift"
        self.shift.write_bytes(bytes(8))
        subprocess.run(["gcc", "-shared", "-fPIC", f'-DSHIFT="{self.shift}"', "-o", self.folder / "clock.so", "-xc", "-"],
                       input=CLOCK, text=True, check=True)

    def start(self, name, *argv):
        options = os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"
        return super().start(name, "env", f"LD_PRELOAD={self.folder}/clock.so", f"ASAN_OPTIONS={options}", *argv)

    def jump(self, to):
        with self.shift.open("r+b") as file:
            file.write(int(to.timestamp() - dt.datetime.now(dt.UTC).timestamp() + 1).to_bytes(8, "little", signed=True))
