"""`kubectl apply -k` of a git address: this checkout, served over HTTP as git serves one."""

import http.server
import os
import re
import subprocess
import threading

import pytest
import yaml
from conftest import REPO, run

pytestmark = pytest.mark.long("packages")
SERVED = ["kustomization.yaml", "crds", "manifests"]


class Git(http.server.BaseHTTPRequestHandler):
    """git's own program for this, over CGI."""

    def log_message(self, *args):
        pass

    def do_GET(self):
        path, _, query = self.path.partition("?")
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        env = {"PATH": os.environ["PATH"], "GIT_PROJECT_ROOT": str(self.server.folder), "GIT_HTTP_EXPORT_ALL": "1", "PATH_INFO": path,
               "QUERY_STRING": query, "REQUEST_METHOD": self.command, "CONTENT_TYPE": self.headers.get("Content-Type", ""),
               "HTTP_CONTENT_ENCODING": self.headers.get("Content-Encoding", ""),
               "GIT_PROTOCOL": self.headers.get("Git-Protocol", ""), "REMOTE_ADDR": "127.0.0.1"}
        done = subprocess.run(["git", "http-backend"], env=env, input=body, capture_output=True, check=True)
        head, _, rest = done.stdout.partition(b"\r\n\r\n")
        headers = dict(line.split(": ", 1) for line in head.decode().splitlines())
        self.send_response(int(headers.pop("Status", "200").split()[0]))
        for name, value in headers.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(rest)

    do_POST = do_GET


@pytest.fixture(scope="module")
def address(tmp_path_factory):
    folder = tmp_path_factory.mktemp("git")
    tree = folder / "roost"
    tree.mkdir()
    run("cp", "-r", *(REPO / name for name in SERVED), tree)
    for command in (["init", "-q", "-b", "main"], ["add", "-A"], ["-c", "user.name=t", "-c", "user.email=t@t", "commit", "-qm", "t"]):
        run("git", "-C", tree, *command)
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Git)
    server.folder = folder
    threading.Thread(target=server.serve_forever, daemon=True).start()
    yield f"http://127.0.0.1:{server.server_port}/roost/.git?ref=main"
    server.shutdown()


def test_the_api_server_takes_it(plane, address):
    told = plane.kubectl("apply", "--server-side", "--force-conflicts", "-k", address, timeout=300)
    try:
        for thing in ("namespace/roost-system", "deployment.apps/roost-operator", "deployment.apps/roost-scaler", "clusterrole",
                      "customresourcedefinition.apiextensions.k8s.io/starrocksclusters.starrocks.com"):
            assert thing in told
    finally:
        plane.kubectl("delete", "-f", str(REPO / "manifests/install.yaml"), "--wait=false", check=False)


def test_it_is_what_the_chart_makes():
    before = (REPO / "manifests/install.yaml").read_text()
    done = run(REPO / "e2e/cluster/helm", "template", "roost", REPO / "charts/roost", "--namespace", "roost-system", "--kube-version",
               "1.34.0", "--set", "crds.install=false")
    made = [d for d in yaml.safe_load_all(done.stdout) if d]
    there = [d for d in yaml.safe_load_all(before) if d]
    assert there[1:] == made, "run tools/package git_address"
    assert {image.split("/")[0] for image in re.findall(r"image: (\S+)", before)} == {"localhost"}
