"""The image that runs the whole engine in one container, and compose.yaml."""

import contextlib
import os
import subprocess

import pytest
import yaml
from conftest import PATIENCE, REPO, TOOLS, privileged, run, wait_until

pytestmark = pytest.mark.long("packages")
SERVICE = yaml.safe_load((REPO / "compose.yaml").read_text())["services"]["roost"]
SCRIPT = REPO / "engine/image/standalone.sh"
ENV = "env", "-i", f"PATH={os.environ.get('ROOST_BUILD', REPO / 'build')}:/usr/bin:/bin", "MYSQL_PWD=it's"


@contextlib.contextmanager
def container(data):
    """Yields the prefix of a command in the script's network."""
    with subprocess.Popen([REPO / "e2e/tools/alone", *ENV, SCRIPT, data], stdout=subprocess.PIPE, text=True) as process:
        try:
            assert process.stdout.readline().startswith("ready after ")
            yield "nsenter", "-n", "-t", process.pid, *ENV
        finally:
            process.terminate()
            output = process.communicate(timeout=PATIENCE)[0]
    assert process.returncode == 0 and "3 processes ended" in output


@pytest.mark.skipif(not privileged(), reason="a network namespace requires root")
def test_the_script_serves_through_the_fe_and_keeps_the_data(tmp_path):
    # A server that binds to 127.0.0.1 does not accept this address.
    sql = "roost", "sql", "--host=127.0.0.2", "--format=csv", "-e"
    with container(tmp_path) as inside:
        wait_until("healthy", lambda: run(*inside, SCRIPT, tmp_path, "--check"))
        assert "Access denied" in run(*inside, "MYSQL_PWD=", *sql, "SELECT 1", check=False).stderr
        run(*inside, *sql, "CREATE DATABASE d; CREATE TABLE d.t (k INT) PROPERTIES ('storage_volume' = 'builtin_storage_volume')")
        loaded = run(*inside, "curl", "-sSu", "root:it's", "-T-", "http://127.0.0.2:8030/api/d/t/_stream_load", stdin="3\n4\n")
        assert '"Success"' in loaded.stdout
    assert run(REPO / "e2e/tools/alone", *ENV, SCRIPT, tmp_path, "--check", check=False).returncode == 1
    with container(tmp_path) as inside:
        assert run(*inside, *sql, "SELECT sum(k) AS total FROM d.t").stdout == "total\n7\n"


def test_compose_passes_on_the_documented_variables():
    section = (REPO / "docs/install.md").read_text().split("## One container")[1].split("\n## ")[0]
    assert {line.split("`")[1] for line in section.splitlines() if line.startswith("| `")} == set(SERVICE["environment"])


def test_the_script_requires_a_password(tmp_path):
    done = run(*ENV, "MYSQL_PWD=", SCRIPT, tmp_path, check=False)
    assert done.returncode == 2 and "MYSQL_PWD" in done.stderr


@pytest.mark.soak
def test_the_image_runs_with_the_settings_of_the_compose_file(cluster, namespace):
    run(TOOLS / "image", "standalone", timeout=1800)
    cluster.apply([{"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "roost"}, "spec": {
        "containers": [{"name": "roost", "image": SERVICE["image"], "imagePullPolicy": "Never",
                        "env": [{"name": "MYSQL_PWD", "value": "secret"}], "volumeMounts": [{"name": "data", "mountPath": "/data"}],
                        "securityContext": {"capabilities": {"drop": SERVICE["cap_drop"]}, "seccompProfile": {"type": "RuntimeDefault"}},
                        "readinessProbe": {"exec": {"command": SERVICE["healthcheck"]["test"][1:]}, "timeoutSeconds": 30}}],
        "volumes": [{"name": "data", "emptyDir": {}}]}}], namespace)
    cluster.wait_pod(namespace, "roost", timeout=90)
    job = r"printf 'k\n3\n4\n' >/tmp/t.csv; roost load /tmp/t.csv d.t; roost sql --format csv -e 'SELECT sum(k) FROM d.t'"
    assert cluster.kubectl("-n", namespace, "exec", "roost", "--", "sh", "-ec", job).endswith("\n7\n")
