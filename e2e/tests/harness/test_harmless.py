"""make run and make down leave the packages, network, processes and caches of other programs alone."""

import os
import re
import subprocess

import pytest

from conftest import REPO, TOOLS, need_privileges, run

LIBRARY = f". {TOOLS}/lib/all.sh"
# What k3s with flannel, and Podman with a published port, have on a machine.
OTHER_KUBERNETES = """
iptables -t nat -N KUBE-SERVICES
iptables -t nat -A OUTPUT -m comment --comment 'kubernetes service portals' -j KUBE-SERVICES
ip6tables -t mangle -N KUBE-KUBELET-CANARY
ip link add cni0 type bridge
ip link add veth0123abcd master cni0 type veth peer name pod0
"""
NETWORK = """
iptables -t nat -N CNI-{0}
iptables -t nat -A POSTROUTING -m comment --comment 'name: "{0}" id: "1"' -j CNI-{0}
iptables -t nat -N CNI-DN-{0}
if iptables -t nat -N CNI-HOSTPORT-DNAT 2>/dev/null; then iptables -t nat -A PREROUTING -j CNI-HOSTPORT-DNAT; fi
iptables -t nat -A CNI-HOSTPORT-DNAT -m comment --comment 'dnat name: "{0}" id: "1"' -j CNI-DN-{0}
"""
OUR_CLUSTER = NETWORK.format("roost") + """
net_up
iptables -t nat -I "${zones_rule[@]}"
ip link add "$pod_bridge" type bridge
ip link add veth4567cdef master "$pod_bridge" type veth peer name pod1
"""
OUR_PROXY = """
iptables -N KUBE-FORWARD
iptables -A FORWARD -m comment --comment 'kubernetes forwarding rules' -j KUBE-FORWARD
"""
SHOW = "for t in filter nat mangle; do iptables -t $t -S; ip6tables -t $t -S; done; ip -br link | cut -d ' ' -f 1; echo ====="


def in_new_network(tmp_path, *steps, check=True):
    need_privileges()
    own = f"state={tmp_path} processes={tmp_path} run={tmp_path}/run; mkdir -p $run"
    script = "\n".join(["set -euo pipefail", LIBRARY, own, "ip link set lo up", *steps])
    return run("unshare", "--net", "--mount", "bash", "-c", script, check=check)


@pytest.mark.parametrize(("others", "ours"), [
    pytest.param(OTHER_KUBERNETES + NETWORK.format("cbr0"), "", id="only-another-kubernetes"),
    pytest.param(NETWORK.format("podman"), OUR_CLUSTER + OUR_PROXY, id="beside-podman"),
    pytest.param("", OUR_CLUSTER + OUR_PROXY, id="alone"),
])
def test_down_restores_the_network(tmp_path, others, ours):
    done = in_new_network(tmp_path, others, SHOW, ours, "net_down", SHOW, "rules_left; interfaces_left")
    before, after, left = done.stdout.split("=====\n")
    assert after == before
    assert left == ""


def test_down_leaves_the_chains_of_a_kubernetes_that_started_after_ours_crashed(tmp_path):
    kubelet = """python3 -c 'import socket, time; s = socket.create_server(("127.0.0.1", 10250)); time.sleep(60)' >/dev/null 2>&1 &
                 trap "kill $!" EXIT; wait_for 30 sh -c 'ss -Hltn | grep :10250'"""
    after = in_new_network(tmp_path, OUR_CLUSTER, OTHER_KUBERNETES, kubelet, "net_down", SHOW).stdout
    assert "-j KUBE-SERVICES" in after and "veth0123abcd" in after
    assert "roost" not in after.lower()


def test_down_removes_the_files_of_only_its_own_containers(tmp_path):
    prepare = """
    mount -t tmpfs none /run; mount -t tmpfs none /var/lib; mount -t tmpfs none /var/log
    bundle=$run/containerd/io.containerd.runtime.v2.task/k8s.io/ours
    mkdir -p $bundle /run/containerd/{s,runc/k8s.io/ours,runc/k8s.io/other} /var/lib/cni/results
    touch /run/containerd/{s/0a,s/0b,runc/k8s.io/{ours,other}/state.json} /var/lib/cni/results/cni-loopback-{ours,other}-lo
    echo unix:///run/containerd/s/0a >$bundle/address"""
    done = in_new_network(tmp_path, prepare, "remove_strays", "find /run/containerd /var/lib -type f")
    assert set(done.stdout.split()) == {"/run/containerd/s/0b", "/run/containerd/runc/k8s.io/other/state.json",
                                        "/var/lib/cni/results/cni-loopback-other-lo"}


def test_up_stops_beside_another_kubernetes(tmp_path):
    in_new_network(tmp_path, "check_no_other_kubernetes", OUR_CLUSTER, OUR_PROXY, "check_no_other_kubernetes")
    done = in_new_network(tmp_path, OTHER_KUBERNETES, "check_no_other_kubernetes", check=False)
    assert done.returncode == 1 and "another Kubernetes" in done.stderr


def test_down_finds_iptables_after_su(tmp_path):
    done = in_new_network(tmp_path, OUR_CLUSTER, f"(PATH=/usr/bin; {LIBRARY}; run={tmp_path}; net_down)", SHOW)
    assert "roost" not in done.stdout.lower()


@pytest.mark.parametrize(("meanwhile", "after"), [
    pytest.param("", "0", id="nothing"),
    pytest.param("ip link add docker0 type bridge", "1", id="docker-starts"),
    pytest.param("rm -r $run", "1", id="boot-with-forwarding"),
])
def test_down_disables_forwarding_only_if_nobody_else_needs_it(tmp_path, meanwhile, after):
    setting = "/proc/sys/net/ipv4/ip_forward"
    done = in_new_network(tmp_path, f"echo 0 >{setting}; ip link add br0 type bridge", OUR_CLUSTER, meanwhile, "net_down", f"cat {setting}")
    assert done.stdout.split()[-1] == after


@pytest.mark.parametrize(("command", "clashes"), [
    ("addr add 10.244.3.7/32", True), ("route add 10.96.128.0/20", True), ("route add 10.0.0.0/8", True),
    ("addr add 10.243.1.1/24", False), ("route add 10.97.0.0/16", False), ("route add default", False),
])
def test_containers_do_not_take_addresses_that_the_machine_uses(tmp_path, command, clashes):
    done = in_new_network(tmp_path, "ip link add vpn up type bridge", f"ip {command} dev vpn", "why_no_containers")
    assert ("overlaps" in done.stdout) == clashes


@pytest.mark.parametrize("target", ["10.243.0.1", "10.244.0.3"], ids=["node", "pod"])
def test_pods_connect_under_the_drop_policies_of_docker_and_ufw(tmp_path, target):
    pods = """
    trap 'kill $(jobs -p)' EXIT
    ip link add $pod_bridge up type bridge; ip addr add $pod_gateway/24 dev $pod_bridge
    for n in 3 2; do
      unshare --net sleep 600 >/dev/null 2>&1 &
      wait_for 60 grep -qx sleep /proc/$!/comm
      ip link add veth$n master $pod_bridge up type veth peer name eth0 netns $!
      nsenter -n -t $! sh -c "ip link set eth0 up; ip addr add $pod_net.0.$n/24 dev eth0; ip route add default via $pod_gateway"
    done"""
    done = in_new_network(tmp_path, "iptables -P FORWARD DROP; iptables -P INPUT DROP; net_up", pods,
                          f"nsenter -n -t $! timeout 20 bash -c ': </dev/tcp/{target}/1'", check=False)
    assert "Connection refused" in done.stderr


def test_make_keeps_the_users_limit_of_ccache(tmp_path):
    def limit():
        env = {"PATH": os.environ["PATH"], "CCACHE_DIR": tmp_path}
        return subprocess.check_output(["make", "-sf", REPO / "Makefile", "--eval=limit: ; ccache -k max_size", "limit"],
                                       cwd=tmp_path, env=env, text=True)
    assert limit().startswith("10")
    (tmp_path / "ccache.conf").write_text("max_size = 50G\n")
    assert limit().startswith("50")


@pytest.fixture
def conflicting(tmp_path):
    """The environment of an apt that only simulates, on a machine where `wanted` conflicts with the installed `present`."""
    stanza = "Package: {}\nArchitecture: all\nVersion: 1\nMaintainer: none\nDescription: test\n{}\n"
    for folder in "dpkg", "lists/partial", "repository", "empty":
        (tmp_path / folder).mkdir(parents=True)
    (tmp_path / "dpkg/status").write_text(stanza.format("present", "Status: install ok installed"))
    (tmp_path / "repository/Packages").write_text(stanza.format("wanted", "Conflicts: present\nFilename: wanted.deb\nSize: 1"))
    (tmp_path / "sources.list").write_text(f"deb [trusted=yes] file:{tmp_path}/repository ./\n")
    settings = {"Dir::State::status": "dpkg/status", "Dir::State::lists": "lists", "Dir::Cache": "empty", "Dir::Etc::parts": "empty",
                "Dir::Etc::sourcelist": "sources.list", "Dir::Etc::sourceparts": "empty"}
    (tmp_path / "apt.conf").write_text("".join(f'{key} "{tmp_path}/{path}";\n' for key, path in settings.items()) +
                                       'APT::Get::Simulate "true";\nAPT::Sandbox::User "root";\n')
    return os.environ | {"APT_CONFIG": f"{tmp_path}/apt.conf", "DPKG_ADMINDIR": f"{tmp_path}/dpkg"}


@pytest.mark.parametrize(("command", "reason"), [
    ("tools/deps +wanted", "apt would remove present"),
    (f"{LIBRARY}; log=$1; ensure_packages wanted", "remove is disabled"),
], ids=["deps", "cluster"])
def test_an_installation_stops_rather_than_remove_a_package(tmp_path, conflicting, command, reason):
    done = subprocess.run(["bash", "-c", command, "test", tmp_path], cwd=REPO, env=conflicting, text=True, capture_output=True, timeout=600)
    assert done.returncode == 1 and reason in done.stderr


def test_a_held_package_is_not_installed_again(tmp_path, conflicting):
    status = tmp_path / "dpkg/status"
    status.write_text(status.read_text().replace("install ok", "hold ok"))
    assert not subprocess.check_output(["bash", "-c", f"{LIBRARY}; log={tmp_path}; ensure_packages present"], env=conflicting)


def test_only_those_two_scripts_install_packages():
    scripts = [path for folder in ("tools", "e2e/tools", "e2e/cluster", "e2e/mutants", "e2e/bench") for path in (REPO / folder).rglob("*")
               if path.is_file() and (path.suffix in ("", ".sh", ".py"))]
    installing = {path.name for path in scripts if re.search(r"^[^#\n]*apt-get\b[^`\n]*\binstall\b[^\n]* \"?-[qy]", path.read_text(), re.M)}
    assert installing == {"deps", "packages.sh", "debian-root"}, "debian-root installs into its own directory"


def test_the_plan_names_the_missing_packages(conflicting):
    plan = subprocess.run([REPO / "e2e/tools/run-plan"], env=conflicting, text=True, capture_output=True, check=True, timeout=60).stdout
    assert {"gcc", "buildah", "conntrack", "minutes"} <= set(re.findall(r"[\w-]+", plan))
    assert "containerd" not in plan
