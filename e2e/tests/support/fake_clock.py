"""Sets the wall clock of operators and scalers, with libfaketime."""

import os

import pytest

LIBRARY = "/usr/lib/x86_64-linux-gnu/faketime/libfaketimeMT.so.1"


class Clock:
    """The wall clock of the programs that are started while it is on; set() makes it jump for all of them."""

    def __init__(self, folder, monkeypatch):
        if not os.path.exists(LIBRARY):
            pytest.fail("no libfaketime: tools/deps check")
        self.file, self.monkeypatch = folder / "clock", monkeypatch
        self.set("+0")
        self.env = {"LD_PRELOAD": LIBRARY, "FAKETIME_TIMESTAMP_FILE": str(self.file), "FAKETIME_NO_CACHE": "1",
                    "FAKETIME_DONT_FAKE_MONOTONIC": "1", "FAKETIME_FORCE_MONOTONIC_FIX": "0"}  # or timed waits spin

    def set(self, offset):
        half = self.file.with_suffix(".half")
        half.write_text(offset + "\n")
        half.replace(self.file)

    def __enter__(self):
        for name, value in self.env.items():
            self.monkeypatch.setenv(name, value)

    def __exit__(self, *_):
        for name in self.env:
            self.monkeypatch.delenv(name)
