"""The real programs of earlier releases."""

import functools
import pathlib
import signal
import subprocess
from typing import Any

import pytest

from engine_fixture import BUILD, REPO, Process
from faults_fixture import Faulty


@functools.cache
def release(commit: str, *program: str) -> pathlib.Path:
    command = [str(REPO / "e2e/tools/old-release"), commit, *program]
    folder = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout.strip()
    if not folder:
        pytest.skip(f"this checkout lacks commit {commit}")
    return pathlib.Path(folder)


class Switchable(Faulty):
    """Each process starts from the programs in `build`."""

    build = BUILD

    def start(self, name: str, *argv: Any) -> Process:
        return super().start(name, *(self.build / a.name if getattr(a, "parent", None) == BUILD else a for a in argv))

    def upgrade_stopped(self, build: pathlib.Path = BUILD) -> None:
        """Stops all nodes, and then starts them from those programs."""
        names = sorted((name for name in self.processes if name != "s3"), key=lambda name: name.startswith("fe"))
        for name in names:
            self.kill(name, signal.SIGINT)
        self.build = build
        for name in names:
            self.back(name)
        self.wait_alive()
