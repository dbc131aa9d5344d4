"""Fixtures for tests that run on a real cluster.

`cluster` brings the local Kubernetes up (or uses the user's, with
ROOST_USE_KUBECONFIG=1) and leaves it up: the next run is quick, and `make down`
ends it. `namespace` gives each test a namespace of its own.
"""

import contextlib
import functools
import gc
import json
import os
import pathlib
import re
import subprocess
import sys
import time
import uuid

import pytest
import yaml

from kubeclient import Client, Missing, NotHere
from tools import tiers

# The parser in C: definitions of custom resources are megabytes.
yaml.SafeLoader = getattr(yaml, "CSafeLoader", yaml.SafeLoader)

REPO = pathlib.Path(__file__).resolve().parent.parent
sys.path.insert(0, str(REPO / "e2e/tests/support"))
os.environ.setdefault("ROOST_SEED", str(tiers.SEED))
# With "1", an engine fails its test if the binder and DuckDB disagree on the type of an expression. "0" turns that off.
os.environ.setdefault("ROOST_CHECK_TYPES", "1")
TOOLS = REPO / "e2e" / "cluster"
# How long a test waits for what must happen. Only a fault reaches it, however busy the machine is; what a thing may cost in time is
# measured in e2e/bench.
PATIENCE = int(os.environ.get("ROOST_PATIENCE", "600"))


def run(*args, timeout=120, check=True, stdin=None):
    """Runs a command; a failure shows what it printed, not only its number. It may always take PATIENCE seconds."""
    done = subprocess.run(
        [str(a) for a in args], input=stdin, text=True, capture_output=True, timeout=max(timeout, PATIENCE)
    )
    if check and done.returncode != 0:
        raise AssertionError(
            f"{' '.join(map(str, args))}: exit {done.returncode}\n{done.stdout}{done.stderr}"
        )
    return done


@functools.cache
def privileged():
    """Whether tests may mount file systems and create namespaces. Root in an unprivileged container may not."""
    return run("unshare", "--mount", "--net", "true", check=False).returncode == 0


def need_privileges():
    if not privileged():
        pytest.skip("it mounts a file system or creates a namespace")


def wait_until(what, probe, timeout=60, every=0.5):
    """Polls until probe() is true and returns its value; `what` names it in the failure. Whoever does not answer is asked again.
    `timeout` says what an idle machine needs at most; it matters only where it is longer than PATIENCE."""
    timeout = max(timeout, PATIENCE)
    end = time.monotonic() + timeout
    last = None
    while time.monotonic() < end:
        try:
            last = probe()
            if last:
                return last
        except (AssertionError, OSError) as error:
            last = error
        time.sleep(every)
    raise AssertionError(f"{what}: not within {timeout} s; last: {last!r}")


def debian(package):
    """The folder of a Debian package that is unpacked beside the tree and not installed: no service starts."""
    return pathlib.Path(run(REPO / "e2e/tools/unpacked", package, timeout=300).stdout.strip())


def need_autoscaler(*programs):
    run(TOOLS / "build-bin", *programs, timeout=3600)


class Cluster:
    def __init__(self, kubeconfig, foreign):
        self.kubeconfig = kubeconfig
        self.foreign = foreign

    @functools.cached_property
    def client(self):
        return Client(self.kubeconfig, PATIENCE)

    def kubectl(self, *args, stdin=None, check=True, timeout=120):
        """Standard output of kubectl."""
        return run(TOOLS / "kubectl", *args, stdin=stdin, check=check, timeout=timeout).stdout

    def get(self, *args):
        """An object, or a list of them, as JSON."""
        try:
            return self.client.get(*map(str, args))
        except NotHere:
            return json.loads(self.kubectl("get", *args, "-o", "json"))

    def find(self, *args):
        """The same, or None when there is none."""
        try:
            return self.get(*args)
        except Missing:
            return None
        except AssertionError as error:
            if "have a resource type" not in str(error):  # its definition is not there either
                raise
            return None

    def there(self, *args):
        return self.find(*args) is not None

    def apply(self, manifest, namespace=None):
        """Applies YAML text, or Python objects."""
        if not isinstance(manifest, str):
            items = list(manifest)
            with contextlib.suppress(NotHere):
                while items:
                    self.client.apply_new(items[0], namespace)
                    items.pop(0)
                return
            manifest = json.dumps({"apiVersion": "v1", "kind": "List", "items": items})
        where = ("-n", namespace) if namespace else ()
        self.kubectl(*where, "apply", "-f", "-", stdin=manifest)

    def new_namespace(self):
        name = f"t-{uuid.uuid4().hex[:8]}"
        self.apply([{"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}}])
        # A pod that is made before its account exists is refused.
        wait_until("service account default", lambda: self.there("-n", name, "sa", "default"), every=0.1)
        return name

    def drop_namespace(self, name):
        """Without waiting for it."""
        try:
            self.client.write("DELETE", self.client.path("namespaces", "", name))
        except NotHere:
            self.kubectl("delete", "namespace", name, "--wait=false", check=False)

    def wait_pod(self, namespace, pod, condition="Ready", timeout=90):
        timeout = max(timeout, PATIENCE)
        self.kubectl(
            "-n", namespace, "wait", f"pod/{pod}", f"--for=condition={condition}",
            f"--timeout={timeout}s", timeout=timeout + 10,
        )


def pytest_addoption(parser):
    parser.addoption("--times", type=int, default=1, help="each test so often, with one start of what tests share")


def pytest_generate_tests(metafunc):
    if (times := metafunc.config.getoption("times", 1)) > 1:
        metafunc.fixturenames.append("time_number")
        metafunc.parametrize("time_number", range(times))


def pytest_configure(config):
    config.addinivalue_line("markers", "cluster: runs on a real Kubernetes")
    config.addinivalue_line("markers", "long(group, cases=''): runs in that group of make test-long, and not in make test; "
                                       "cases is a regular expression for the start of the parameters' ID")
    config.addinivalue_line("markers", "quick: this file also runs in make test-quick, which has neither Go nor Kubernetes")
    config.addinivalue_line("markers", "soak: runs only with ROOST_SOAK=1, as in make soak")
    for group in [*tiers.GROUPS, "any"]:
        config.addinivalue_line("markers", f"long_{group}: derived from long, for -m")


@pytest.hookimpl(wrapper=True)
def pytest_collection():
    """Imports create millions of objects that live to the end, so the garbage collector need never scan them."""
    gc.disable()
    try:
        return (yield)
    finally:
        gc.freeze()
        gc.enable()


def mark_tier(item):
    file = os.path.relpath(item.path, REPO)
    case = item.name.partition("[")[2]
    group = next((mark.args[0] for mark in item.iter_markers("long") if re.match(mark.kwargs.get("cases", ""), case)), None)
    # Some files have a fixture of that name for an engine.
    if "cluster" in item.fixturenames and not hasattr(item.module, "cluster"):
        item.add_marker(pytest.mark.cluster)
    phase = "e2e" if item.get_closest_marker("cluster") else "integration"
    if phase == "e2e" and group != "down" and (group or file != tiers.MAIN_JOB):
        group = "cluster"
    if group:
        if group not in tiers.GROUPS or phase not in tiers.GROUPS[group].phases:
            raise pytest.UsageError(f"{item.nodeid}: tools/tiers.py has no group {group} that runs {phase} tests")
        if phase == "integration" and file not in tiers.files_of(group):
            raise pytest.UsageError(f'{item.nodeid}: its group would not collect it; write long("{group}") in this file')
        item.add_marker("long_any")
        item.add_marker(f"long_{group}")


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(config, items):
    """Marks the tiers for -m. The soak's tests, and those that end the machine's cluster, run only on request."""
    requested = {"soak": os.environ.get("ROOST_SOAK") == "1", "long_down": "long_down" in config.option.markexpr}
    kept, deselected = [], []
    for item in items:
        mark_tier(item)
        (kept if all(requested.get(marker.name, True) for marker in item.iter_markers()) else deselected).append(item)
    config.hook.pytest_deselected(items=deselected)
    items[:] = kept


@pytest.fixture(scope="session")
def cluster():
    foreign = os.environ.get("ROOST_USE_KUBECONFIG") == "1" and bool(os.environ.get("KUBECONFIG"))
    # Cold, this compiles Kubernetes.
    run(TOOLS / "up", timeout=2400)
    kubeconfig = os.environ["KUBECONFIG"] if foreign else str(REPO / "build" / "cluster" / "kubeconfig")
    return Cluster(kubeconfig, foreign)


@pytest.fixture(scope="session")
def debian_image(cluster):
    """The name of an image with a shell that the node has."""
    if not cluster.foreign:
        run(TOOLS / "image", "base", timeout=900)
    return "docker.io/library/debian:bookworm-slim"


@pytest.fixture
def namespace(cluster):
    name = cluster.new_namespace()
    yield name
    cluster.drop_namespace(name)


# Control planes that the tests of all files share, by the name of their fixture. An idle one costs a twentieth of a processor:
# spread.py ends it when no test is left for it.
shared_planes = {}


def shared_plane(name, kwok):
    from plane_fixture import Plane

    if name not in shared_planes:
        with contextlib.ExitStack() as stack:
            p = stack.enter_context(Plane(kwok=kwok))
            p.crds()
            if kwok:
                p.fake_node("fake-0")
            shared_planes[name] = p, stack.pop_all()
    return shared_planes[name][0]


def end_shared_plane(name):
    if name in shared_planes:
        shared_planes.pop(name)[1].close()


def pytest_sessionfinish():
    for name in list(shared_planes):
        end_shared_plane(name)


@pytest.fixture(scope="module")
def plane():
    """A shared control plane (tests/support/plane_fixture.py), without kwok, with our CRDs. Its Services have loopback addresses, on
    which doubles of the FE listen."""
    return shared_plane("plane", kwok=False)


@pytest.fixture(scope="module")
def kwok_plane():
    """The same with the scheduler, kwok and one large fake node."""
    return shared_plane("kwok_plane", kwok=True)


@pytest.fixture
def plane_namespace(plane):
    name = plane.new_namespace()
    yield name
    plane.leave_namespace(name)


@pytest.fixture
def kwok_namespace(kwok_plane):
    name = kwok_plane.new_namespace()
    yield name
    kwok_plane.drop_namespace(name)


@pytest.fixture
def plane_start(plane, plane_namespace, tmp_path):
    """Starts operators for plane_namespace: plane_start("--leader-elect") gives operator_fixture.Operator."""
    from operator_fixture import operators

    with operators(plane, plane_namespace, tmp_path) as go:
        yield go
