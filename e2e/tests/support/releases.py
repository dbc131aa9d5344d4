"""The real programs of earlier releases."""

import functools
import pathlib
import subprocess

import pytest

from engine_fixture import REPO


@functools.cache
def release(commit: str, *program: str) -> pathlib.Path:
    command = [str(REPO / "e2e/tools/old-release"), commit, *program]
    folder = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout.strip()
    if not folder:
        pytest.skip(f"this checkout lacks commit {commit}")
    return pathlib.Path(folder)
