"""The scripts of make run and make down in a new clone, where nothing is built."""

import os
import pathlib
import shutil
import subprocess
import sys
import tarfile
import tempfile

import pytest
from conftest import REPO, need_privileges, run, wait_until

ORDINARY_USER = "" if os.geteuid() else "setpriv --reuid=54321 --regid=54321 --clear-groups"
SUPERVISOR = """
import fcntl, pathlib, sys
from process_cluster import stop_on_request
state = pathlib.Path(sys.argv[1])
lock = (state / "running").open("w")
fcntl.flock(lock, fcntl.LOCK_EX)
print(flush=True)
stop_on_request(state)
"""


@pytest.fixture
def clone():
    with tempfile.TemporaryDirectory() as folder:
        top = pathlib.Path(folder)
        for name in "tools", "e2e/tools", "e2e/cluster":
            shutil.copytree(REPO / name, top / name)
        top.chmod(0o777)
        yield top


def shell(clone, script, *wrapper):
    env = {"PATH": "/usr/sbin:/usr/bin", "HOME": clone, "ROOST_MIN_MEMORY_MB": "0", "ROOST_MIN_DISK_MB": "0"}
    done = subprocess.run([*wrapper, REPO / "e2e/tools/alone", "bash", "-ec", script], cwd=clone, env=env, text=True, capture_output=True,
                          timeout=600, check=False)
    return done.stdout + done.stderr


def with_own_mounts(clone, script):
    need_privileges()
    return shell(clone, script, "unshare", "--mount", "--pid", "--fork", "--mount-proc")


@pytest.mark.parametrize("command", ["tools/deps build bundle", "e2e/tools/run-plan processes"])
@pytest.mark.parametrize(("version", "cargo"), [("12.1", "cargo-web"), ("13.1", "cargo")])
def test_one_message_names_all_packages(clone, command, version, cargo):
    (clone / "bin").mkdir()
    for program in pathlib.Path("/usr/bin").iterdir():
        if program.name not in ("mvn", "cargo"):
            (clone / "bin" / program.name).symlink_to(program)
    printed = with_own_mounts(clone, f"""echo {version} >version; mount --bind version /etc/debian_version
                                         PATH=$PWD/bin DPKG_ADMINDIR=$PWD {ORDINARY_USER} {command}""")
    assert {"update", "gcc", "ca-certificates", "maven", cargo} <= set(printed.split())


@pytest.mark.parametrize(("setup", "way", "reason"), [
    ("echo 2147483648 >/sys/fs/cgroup/memory.max; unset ROOST_MIN_MEMORY_MB", "processes", "only 2048 MiB"),
    ("mkdir tmp; mount -t tmpfs -o noexec none tmp; export TMPDIR=$PWD/tmp", "processes", "mounted noexec"),
    ("""python3 -c 'import os, signal, socket; s = socket.create_server(("", 10250)); os.fork() or signal.pause()'""",
     "containers", "port 10250 is in use"),
], ids=["memory-limit", "noexec", "port"])
def test_an_unsuitable_machine_is_refused_before_the_plan(clone, setup, way, reason):
    printed = with_own_mounts(clone, f"mount -t tmpfs none /run; mount -t tmpfs none /sys/fs/cgroup; {setup}; e2e/tools/run-plan {way}")
    assert reason in printed and "make run will" not in printed


def test_a_wrong_setting_is_named_before_the_user_removes_a_cluster(clone):
    script = "install -D /dev/null build/cluster/kubeconfig; TMPDIR={} e2e/tools/run-plan processes"
    assert "has a cluster of containers" in shell(clone, script.format("/tmp"))
    assert "set TMPDIR" in shell(clone, script.format("/tmp/a:b"))


def test_a_run_is_not_refused_for_the_disk_that_it_has_filled(clone):
    script = "mkdir -p build; mount -t tmpfs -o size=6g none build; unset ROOST_MIN_DISK_MB; {}; e2e/tools/run-plan processes"
    assert "needs 12 GiB" in with_own_mounts(clone, script.format(":"))
    assert "of disk" not in with_own_mounts(clone, script.format("install -D /bin/true build/cluster/bin/keda-adapter"))


def test_directories_that_sudo_left_are_named(clone):
    (clone / "build/obj").mkdir(parents=True, mode=0o555)
    (clone / "build").chmod(0o777)
    assert f"cannot write to {clone}/build/obj" in shell(clone, f"{ORDINARY_USER} e2e/tools/run-plan processes")


@pytest.mark.parametrize(("before", "kept"), [("", ""), ("no_proxy=corp", "corp,"), ("NO_PROXY=corp", "corp,")])
def test_the_local_cluster_is_reached_without_the_proxy(clone, before, kept):
    printed = shell(clone, f"{before} bash -c '. e2e/cluster/lib/all.sh; . e2e/cluster/lib/all.sh; printenv no_proxy NO_PROXY'")
    assert printed.split() == [f"{kept}10.243.0.0/24,10.244.0.0/16,10.96.0.0/16,.svc"] * 2


def test_pods_may_run_an_image_that_was_made_under_a_strict_umask(tmp_path):
    run("bash", "-c", f'umask 077; . "$0"; cache={tmp_path}; scratch_image a:1 $cache/a.tar /bin/true', REPO / "e2e/cluster/lib/all.sh")
    with tarfile.open(tmp_path / "a.tar") as image, tarfile.open(fileobj=image.extractfile("layer.tar")) as layer:
        modes = {member.name: member.mode for member in layer}
    assert modes == {".": 0o755, "./etc": 0o755, "./etc/passwd": 0o644, "./tmp": 0o1777, "./true": 0o755}


def test_the_node_does_not_inherit_a_strict_umask(tmp_path):
    script = f'umask 077; . "$0"; run={tmp_path} log={tmp_path}; touch $run/groups; start probe sh -c umask'
    run("bash", "-c", script, REPO / "e2e/cluster/lib/all.sh")
    wait_until("the probe has run", lambda: (tmp_path / "probe.log").exists() and (tmp_path / "probe.log").read_text())
    assert (tmp_path / "probe.log").read_text() == "0022\n"


def test_a_package_is_unpacked_without_root_and_without_package_lists(clone):
    printed = shell(clone, f"""
        mkdir -p repository empty/partial small/DEBIAN
        printf '%s\\n' 'Package: small' 'Version: 1' 'Architecture: all' 'Maintainer: none' 'Description: test' >small/DEBIAN/control
        touch small/program; dpkg-deb -b small repository/small.deb
        cd repository; sum=$(sha256sum small.deb | cut -c -64)
        printf '%s\\n' 'Filename: small.deb' "Size: $(stat -c %s small.deb)" "SHA256: $sum" | cat ../small/DEBIAN/control - >Packages
        cd ..; chmod 555 empty; echo "deb [trusted=yes] copy:$PWD/repository ./" >sources.list
        printf "Dir::%s \\"$PWD/%s\\";\\n" State::lists empty Etc::parts empty Etc::sourceparts empty Etc::sourcelist sources.list >apt.conf
        ls "$(APT_CONFIG=$PWD/apt.conf {ORDINARY_USER} e2e/tools/unpacked small)"
    """)
    assert printed.split()[-1] == "program"


@pytest.fixture
def supervisor(clone):
    """Stands for a cluster of processes, whose files are in clone/files."""
    state = clone / "build/processes"
    for folder, link, target in (state, "files", clone / "files"), (clone / "files", "state", state):
        folder.mkdir(parents=True)
        (folder / link).symlink_to(target)
    with subprocess.Popen([sys.executable, "-c", SUPERVISOR, state], cwd=REPO / "e2e", stdout=subprocess.PIPE,
                          env=os.environ | {"PYTHONPATH": "tests/support"}) as process:
        assert process.stdout.readline()
        yield process
        process.kill()


def test_down_stops_only_the_cluster_of_its_clone(clone, supervisor):
    (clone / "copy").mkdir()
    run("cp", "-a", clone / "e2e", clone / "build", clone / "copy")
    run(clone / "copy/e2e/cluster/processes", "down")
    assert (clone / "files").exists() and supervisor.poll() is None
    run(clone / "e2e/cluster/processes", "down")
    assert supervisor.wait(60) and not (clone / "files").exists()


def test_the_cluster_stops_when_its_clone_is_deleted(clone, supervisor):
    shutil.rmtree(clone / "build")
    wait_until("the cluster stops", supervisor.poll)
