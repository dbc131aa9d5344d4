"""Wrong calls of make: one line that says what is wrong and what to do, and an exit code that is not 0."""

import importlib
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess

import pytest

from conftest import REPO

pytestmark = pytest.mark.long("packages")


def make(*args, **env):
    clean = {k: v for k, v in os.environ.items() if k not in ("MAKEFLAGS", "MAKELEVEL", "MFLAGS")}
    return subprocess.run(["make", *args], cwd=REPO, env=clean | env, text=True, capture_output=True, timeout=120)


@pytest.mark.parametrize("args, words", [
    (["CC=tcc"], "CC=tcc is not supported: use CC=gcc or CC=clang"),
    (["SAN=memory"], "SAN=memory is not supported: use SAN=address,undefined or SAN=thread"),
    (["engine", "CN=many"], "CN=many is not a number of compute nodes; 0 to 9 are allowed"),
    (["test-long", "GROUP=none"], "GROUP=none: allowed are operator, "),
    (["test", "PART=none"], "PART=none: allowed are acceleration, autoscaling, "),
    (["test", "ROOST_TEST_ONLY=unit"], "ROOST_TEST_ONLY=unit: allowed are check, integration, e2e"),
])
def test_wrong_variable(args, words):
    done = make(*args, ROOST_TEST_ONLY=args[1].split("=")[1] if "ONLY" in args[-1] else "")
    assert done.returncode != 0
    assert words in done.stdout + done.stderr


def test_containers_without_root_say_so(tmp_path):
    for folder in ("tools", "e2e/tools", "e2e/cluster", "lib/base"):
        shutil.copytree(REPO / folder, tmp_path / folder)
    for path in [tmp_path, *tmp_path.rglob("*")]:
        path.chmod(0o755)
    for parent in tmp_path.parents:
        if not os.access(parent, os.X_OK) or parent.stat().st_mode & 0o001 == 0:
            parent.chmod(parent.stat().st_mode | 0o011)
    done = subprocess.run(["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups", "bash", str(tmp_path / "e2e/tools/run")],
                          env=os.environ | {"ROOST_PODS": "containers"}, text=True, capture_output=True, timeout=60)
    assert done.returncode != 0
    last = done.stderr.strip().splitlines()[-1]
    assert "containers cannot run here" in last and "root" in last


@pytest.mark.parametrize("target", ["run", "engine"])
def test_it_returns_while_what_it_started_goes_on(tmp_path, target):
    """In place of the cluster, one program that outlives its starter and keeps all that it inherits."""
    tool = tmp_path / "e2e/tools" / target
    tool.parent.mkdir(parents=True)
    tool.write_text("#!/bin/sh\nsleep 300 >/dev/null 2>&1 &\necho $! >pid\n")
    tool.chmod(0o755)
    try:
        assert make("-j2", "-C", tmp_path, "-f", REPO / "Makefile", "--assume-old=all", target).returncode == 0
    finally:
        os.kill(int((tmp_path / "pid").read_text()), signal.SIGKILL)


def test_a_module_without_units_and_one_that_is_not_there():
    """Neither builds everything there is, which is what make does when it is given no target."""
    result = make("t/engine/planner/bind")
    assert result.returncode == 0 and result.stdout.strip() == \
        "engine/planner/bind has no units of its own; engine/planner/bind/README.md says what tests it", result
    result = make("t/engine/nothing")
    assert result.returncode != 0 and "no such module: engine/nothing" in result.stderr, result


def test_the_job_pool_is_tested_under_tsan():
    """Its test starts threads only through the pool."""
    listed = make("list-tsan-tests").stdout.split()
    assert {"engine/common/background/pool_test.c", "lib/data/pool_test.c"} <= set(listed)


def test_a_failing_run_ends_with_its_failures(tmp_path):
    """A tree with one failing test of each kind, whose programs need no build."""
    def script(name, text):
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
        (tmp_path / name).chmod(0o755)

    tools = [f"e2e/tools/{name}" for name in ("test", "check", "remembered.py", "alone", "tiers.py")]
    subprocess.run(["cp", "--parents", *tools, "e2e/spread.py", "e2e/worker_cpu.py", tmp_path], cwd=REPO, check=True)
    for name in ("tools/deps", "e2e/tools/venv", "e2e/tools/tidy", "bin/make", "bin/shellcheck"):
        script(name, "#!/bin/sh\n")
    script("e2e/tools/lint.py", "print('a.c:1: not formatted'); exit(1)")
    script("lib/base/a_test.c", "")
    script("build/obj/clang-19-address-undefined/tests/lib/base/a_test", "#!/bin/sh\necho '[  FAILED  ] a_case'; exit 1")
    script("e2e/conftest.py", "def end_shared_plane(name): pass")
    script("e2e/tests/test_a.py", "import pytest\npytestmark = pytest.mark.quick\ndef test_b(): assert 1 == 2")
    (tmp_path / "build/venv").symlink_to(REPO / "build/venv")
    env = {"PATH": f"{tmp_path}/bin:{os.environ['PATH']}", "XDG_CACHE_HOME": str(tmp_path), "ROOST_TEST_WORKERS": "1"}
    done = subprocess.run([tmp_path / "e2e/tools/test", "--quick"], env=env, text=True, capture_output=True, timeout=600)
    *_, heading, a, b, c, last = done.stdout.splitlines()
    assert (done.returncode, heading, last) == (1, "failures", "3 passed, 3 failed, 0 skipped"), done.stdout + done.stderr
    assert sorted([a, b, c]) == ["  e2e/tests/test_a.py::test_b: assert 1 == 2", "  lib/base/a_test.c (ASan+UBSan): a_case",
                                 "  style, dependencies, prefixes: a.c:1: not formatted"]


def test_bench_publishes_a_report_without_its_details(monkeypatch):
    monkeypatch.syspath_prepend(REPO / "e2e/bench")
    report = "# A\n\nmean\n\n<details>\n\nrows\n\n</details>\n\nworst\n\n<details>\nlocks\n</details>\n"
    other = "\n<!-- bench: b -->\n## B\nRelease 1.1.9.\nkept\n"
    page = importlib.import_module("publish").updated_page("<!-- bench: a -->\n## Old\nold\n" + other, {"a": report}, "1.2.3")
    assert page == "<!-- bench: a -->\n## A\nRelease 1.2.3.\nmean\n\nworst\n" + other


def test_bench_keeps_the_figures_of_other_parts_with_their_release(monkeypatch):
    monkeypatch.syspath_prepend(REPO / "e2e/bench")
    report = "# Close\nThe journal has 6,000 rows.\n| Geometric mean | | | | 0.51 | 0.7 |\n| Worst | | | | 1.23 | 2 |\n"
    publish = importlib.import_module("publish")
    changed = {path.name: text for path, text in publish.updated_files({"close": report}).items() if text != path.read_text()}
    assert set(changed) == {"loading.md", "README.md"}
    old, new = (set(text.splitlines()) for text in ((REPO / "README.md").read_text(), changed["README.md"]))
    assert all("#steps-of-a-close" in line or "#close)" in line for line in old ^ new)
    (release,) = re.findall(r"## Close\nRelease (\S+)\.", changed["loading.md"])
    assert f"| 0.51 (CPU time); the worst step 1.23 | {release} |" in changed["README.md"]


def test_lint_rejects_a_comment_that_names_a_missing_file(monkeypatch):
    monkeypatch.syspath_prepend(REPO / "e2e/tools")
    mentions, path = importlib.import_module("mentions"), pathlib.Path("lib/new/moved.c")
    text = 'f("/* text.c */", item.h); /* moved.c, new/moved.c, t.c, *_test.c,\n old/moved.c and gone.h. */'
    assert mentions.check(path, text, mentions.names([path])) == [
        f"{path}:2: the comment names {name}, which does not exist" for name in ("old/moved.c", "gone.h")]


def test_lint_compares_readmes_with_files(tmp_path, monkeypatch):
    monkeypatch.syspath_prepend(REPO / "e2e/tools")
    for name in ("a/listed.c", "a/star_1.c", "a/listed_test.c", "a/forgotten.c", "b/x.c"):
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).touch()
    (tmp_path / "README.md").write_text("| Module | Files |\n|---|---|\n| a | listed, star* |\n| | gone |\n| c | |\n")
    assert importlib.import_module("readmes").check(tmp_path / "README.md", tmp_path) == [
        "README.md:4: gone matches no file in a", "README.md:5: module c does not exist", "README.md: no row names a/forgotten.c",
        "README.md: no row or heading names the module b"]


def test_a_planted_bug_is_caught():
    """One cheap planted bug shows that the runner works. `make soak` runs them all."""
    done = subprocess.run([str(REPO / "e2e/mutants/run"), "banned"], cwd=REPO, text=True, capture_output=True, timeout=600)
    assert done.returncode == 0, done.stdout + done.stderr
    assert "1 of 1 planted bugs caught" in done.stdout


def test_the_compilation_database_has_commands_that_compile(tmp_path):
    commands = {entry["file"]: entry["arguments"] for entry in json.loads(subprocess.check_output(REPO / "e2e/tools/compile-commands"))}
    for source in "lib/base/crc_test.c", "engine/duck_main.c":
        subprocess.run([*commands[source], "-o", tmp_path / "object"], cwd=REPO, check=True)
