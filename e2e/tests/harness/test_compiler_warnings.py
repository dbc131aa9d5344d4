"""A compiler warning fails the tests, but not a user's build."""

import os
import subprocess

import pytest
from conftest import REPO

OBJECT = "build/obj/gcc/lib/base/a.o"


@pytest.fixture
def tree(tmp_path):
    """A project with one source file, which its test scripts only compile."""
    top = tmp_path / "a user's clone"
    for folder in "tools", "e2e/tools":
        (top / folder).mkdir(parents=True)
    subprocess.run(["cp", "--parents", "Makefile", "lib/base/banned.h", top], cwd=REPO, check=True)
    for name, command in {"tools/deps": "", "e2e/tools/test": f"make {OBJECT}"}.items():
        (top / name).write_text(f"#!/bin/sh\n{command}\n")
        (top / name).chmod(0o755)
    return top


def make(tree, target, status=0):
    done = subprocess.run(["make", "CCACHE=", target], cwd=tree, env={"PATH": os.environ["PATH"]}, text=True, capture_output=True,
                          timeout=600)
    assert done.returncode == status, done.stderr
    return done.stdout + done.stderr


def test_a_warning_fails_the_tests_until_it_is_fixed(tree):
    (tree / "lib/base/a.c").write_text("static int unused;\n")
    output = make(tree, OBJECT)
    assert "warning:" in output and "error" not in output
    assert "  CC " not in make(tree, OBJECT)
    for _ in range(2):
        assert "-Werror=unused-variable" in make(tree, "test", status=2)
    (tree / "lib/base/a.c").write_text("int used;\n")
    make(tree, OBJECT)
    assert "  CC " not in make(tree, "test")


def test_an_error_stops_the_build_and_is_shown_once(tree):
    (tree / "lib/base/a.c").write_text("int n = unknown;\n")
    assert make(tree, OBJECT, status=2).count("error:") == 1
