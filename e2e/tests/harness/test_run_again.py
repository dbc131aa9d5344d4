"""What make run and e2e/cluster/up do when the machine is not as they first found it. The steps that they call are stubs."""

import os
import shutil
import signal
import subprocess

import pytest
from conftest import REPO, TOOLS, run, wait_until

UP_STUBS = """
for name in need_root take_lock check_owner need_containers ensure_packages check_no_other_kubernetes use_runtime build_tool is_running; do
  eval "$name() { :; }"
done
run=$state/run
our_pids() { echo 1; }
all_running() { false; }
cgroup_up() { false; }
why_down() { echo etcd ended; }
tear_down() { echo torn down; }
"""


def copy_script(name, tree):
    (tree / name).parent.mkdir(parents=True, exist_ok=True)
    return shutil.copy(REPO / name, tree / name)


def stub(path, script):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(f"#!/bin/bash\n{script}\n")
    path.chmod(0o755)


@pytest.mark.parametrize("has_volumes", [True, False])
def test_a_failed_start_discards_only_a_cluster_that_was_never_up(tmp_path, has_volumes):
    up = copy_script("e2e/cluster/up", tmp_path)
    stub(tmp_path / "e2e/cluster/lib/all.sh",
         f". {TOOLS}/lib/all.sh; state={tmp_path}; data=$state/data bin=$state cache=$state log=$state\n{UP_STUBS}")
    if has_volumes:
        (tmp_path / "data/volumes").mkdir(parents=True)
    done = run("env", "ROOST_USE_KUBECONFIG=", up, check=False)
    assert done.returncode == 1 and "etcd ended" in done.stderr
    assert ("torn down" in done.stdout) != has_volumes


def test_the_way_is_chosen_again_once_the_probes_are_installed(tmp_path):
    script = copy_script("e2e/tools/run", tmp_path)
    stub(tmp_path / "e2e/cluster/way", "if [ -e installed ]; then echo processes; else echo containers; fi")
    stub(tmp_path / "e2e/tools/run-plan", 'if [ "$2" = --install ]; then touch installed; else echo "plan for $1"; fi')
    (tmp_path / "Makefile").write_text("all: ; @echo compiling; false\n")
    printed = run("env", "ROOST_USE_KUBECONFIG=", "NODES=0", script, check=False).stdout
    assert "plan for processes" in printed.partition("compiling")[0]


def test_the_disk_that_the_go_builds_took_does_not_refuse_the_next_run(tmp_path):
    def needed():
        return int(run("bash", "-c", f". {TOOLS}/lib/all.sh; repo={tmp_path} bin={tmp_path}; disk_needed").stdout)

    at_first = needed()
    stub(tmp_path / "etcd", "")
    assert needed() < at_first


def test_an_interrupted_download_ends_and_is_not_kept(tmp_path):
    stub(tmp_path / "micromamba", f"echo $$ >{tmp_path}/pid; exec sleep 30")
    script = f". {TOOLS}/lib/all.sh; PATH={tmp_path}:$PATH bin={tmp_path} log={tmp_path}; fetch_packaged helm package"
    for _ in range(2):
        (tmp_path / "pid").write_text("")
        with subprocess.Popen(["bash", "-c", script], start_new_session=True) as step:
            group = os.getpgid(int(wait_until("the download", (tmp_path / "pid").read_text)))
            os.killpg(step.pid, signal.SIGTERM)
        assert group == step.pid
    assert len(list(tmp_path.glob(".conda.*"))) == 1
