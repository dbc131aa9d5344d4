"""Which tests each tier has, and how CI spends its time on them."""

import json
import re
import shlex
import shutil
import subprocess
import sys

import pytest

from conftest import REPO
from tools import tiers
from worker_cpu import tree_seconds


def test_a_mark_moves_only_the_cases_that_it_names():
    def cases(marks):
        done = subprocess.run([sys.executable, "-m", "pytest", "--collect-only", "-q", "-m", marks, "e2e/tests/sql/test_cases.py"],
                              cwd=REPO, text=True, capture_output=True, check=True)
        return {"shared-data" in line for line in done.stdout.splitlines() if "::test_case[" in line}

    assert (cases("not long_any"), cases("long_variants")) == ({False}, {True})


def test_the_main_job_exists():
    assert tiers.MAIN_JOB in tiers.files_of("")


def test_groups_with_changed_sources_run_first():
    order = tiers.changed_first({"Dockerfile", "e2e/tests/clients/test_dbt.py"})
    assert order[:4] == ["clients", "packages", "cluster", "operator"] and sorted(order) == sorted(tiers.DEFAULT_GROUPS)


def test_make_test_has_the_test_of_every_mutant():
    commands = [shlex.split(command) for patch in REPO.glob("e2e/mutants/*.patch")
                for command in re.findall(r"^# test: .* pytest .*?(e2e/tests/.*)", patch.read_text(), re.M)]
    selection = " or ".join(f"({c[0].split('/')[-1]}" + (f" and ({c[c.index('-k') + 1]}))" if "-k" in c else ")") for c in commands)
    done = subprocess.run([sys.executable, "-m", "pytest", "--collect-only", "-q", "-m", "long_any or soak", "-k", selection,
                           *{c[0] for c in commands}], cwd=REPO, env={"ROOST_SOAK": "1"}, text=True, capture_output=True)
    assert commands and done.returncode == pytest.ExitCode.NO_TESTS_COLLECTED, done.stdout + done.stderr


def test_cpu_time_includes_living_children():
    busy = "import time\nwhile time.process_time() < 0.3: pass\nprint(flush=True); input()"
    with subprocess.Popen(["timeout", "600", sys.executable, "-c", busy], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as parent:
        parent.stdout.readline()
        seconds = tree_seconds()[parent.pid]
        parent.communicate(b"\n")
    assert 0.25 < seconds < 1


@pytest.mark.parametrize(("record", "hung_s", "failures"), [
    ({"name": "t", "outcome": "passed", "end": 1}, 600, 0),
    ({"name": "t", "outcome": "failed", "end": 1}, 600, 1),
    ({"name": "t", "outcome": "passed", "end": 1}, 0, 1),
], ids=["slow", "failing", "hung"])
def test_ci_ends_in_time_and_names_what_it_left(tmp_path, record, hung_s, failures):
    """`make test` and the first group pass, and the second group never ends."""
    tools = tmp_path / "e2e/tools"
    tools.mkdir(parents=True)
    shutil.copy(REPO / "e2e/tools/tiers.py", tools)
    text = (REPO / "e2e/tools/test-long").read_text()
    for name, seconds in {"LAST_START_S": 5, "DEADLINE_S": 6, "HUNG_S": hung_s}.items():
        text = re.sub(rf"^{name} = .*", f"{name} = {seconds}", text, flags=re.M)
    (tools / "test-long").write_text(text)
    first, second, *rest = tiers.DEFAULT_GROUPS
    (tmp_path / "Makefile").write_text("test: ; @e2e/tools/test\n")
    (tools / "test").write_text(f"""#!/bin/sh
        mkdir -p build/test/$2 && cd build/test/$2
        if [ "$2" = {second} ]; then echo '{json.dumps(record)}' >integration.jsonl; sleep 600; fi
        echo '{{"totals": {{"passed": 2}}, "failures": []}}' >result.json""")
    (tools / "test").chmod(0o755)
    done = subprocess.run([sys.executable, tools / "test-long", "--ci"], text=True, capture_output=True, timeout=300)
    assert (done.returncode, done.stdout.splitlines()[-1]) == (failures, f"4 passed, {failures} failed, 0 skipped"), done
    assert f"{first}: ok" in done.stdout and f"{second}: not finished" in done.stdout
    assert re.findall(r"(\w+): not reached", done.stdout) == rest
