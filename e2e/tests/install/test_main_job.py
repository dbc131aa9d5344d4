"""The main job as a user runs it (make run), then what deleting the cluster leaves: nothing of ours."""

import base64
import concurrent.futures
import re
import subprocess
import threading

import pymysql
import pytest

from conftest import REPO, TOOLS, run, wait_until

pytestmark = pytest.mark.cluster
NAMESPACE = "roost-quickstart"


@pytest.fixture(scope="module")
def printed(cluster):
    if cluster.foreign:
        pytest.skip("make run builds and imports images, which only the local cluster takes")
    done = subprocess.run([str(REPO / "e2e/tools/run")], cwd=REPO, text=True, capture_output=True, timeout=1500)
    assert done.returncode == 0, done.stdout[-4000:] + done.stderr[-2000:]
    yield done.stdout
    # Other tests start an operator of their own; two would write against each other.
    run(TOOLS / "helm", "uninstall", "roost", "--namespace", "roost-system", "--wait", timeout=180)
    cluster.kubectl("delete", "namespace", NAMESPACE, "roost-system", "--wait=true", timeout=180)


def root_password(cluster):
    return base64.b64decode(cluster.get("secret", "-n", NAMESPACE, "quickstart-root-password")["data"]["password"]).decode()


def test_all_thirteen_answers_are_duckdbs(printed):
    assert len(re.findall(r"q\d\.\d: +\d+ rows in +\d+ ms, equal to DuckDB's", printed)) == 13


def test_the_profile_of_the_daily_table_shows_skipped_rows(printed):
    assert re.search(r"sales: \d{3} partitions", printed)
    assert re.search(r"profile: .*\d+ by zone maps.* \d+ by runtime filters", printed)


def test_the_scan_aggregates_the_ledger_in_iceberg(printed):
    assert "largest entries: equal to DuckDB's" in printed
    assert re.search(r"profile of the trial balance: .*the scan aggregated", printed)


def test_a_compute_node_came_and_left_and_no_query_failed(printed):
    assert re.search(r"a compute node joined after [\d.]+ s of load", printed)
    assert re.search(r"reports a second: [\d.]+ before the scale-out, [0.]*[1-9][\d.]* after it", printed)
    assert re.search(r"the new compute nodes ran [1-9]\d* tasks", printed)
    assert re.search(r"  load ended: [1-9]\d* queries done, 0 failed", printed)
    assert re.search(r"back to 1 after [\d.]+ s of light load\n.*light load ended: [1-9]\d* queries done, 0 failed", printed)
    assert re.search(r"SHOW COMPUTE NODES lists 1: no ghost", printed)


def test_keda_scaled_out_and_in(printed, cluster):
    assert "ScaledObject quickstart-cn sets the CN count" in printed
    events = cluster.get("-n", NAMESPACE, "events", "--field-selector=reason=SuccessfulRescale")["items"]
    sizes = {int(re.search(r"New size: (\d+)", event["message"])[1]) for event in events}
    assert min(sizes) == 1 < max(sizes)


def test_it_says_how_to_connect(printed):
    assert "mysql -h " in printed and "http://" in printed and "e2e/cluster/kubectl" in printed


def test_pods_are_restricted_and_own_no_token_of_the_api(printed, cluster):
    for component in ("fe", "be", "cn"):
        pods = cluster.get("pods", "-n", NAMESPACE, "-l", f"app.starrocks.ownerreference/name=quickstart-{component}")["items"]
        assert pods
        for pod in pods:
            assert pod["spec"]["automountServiceAccountToken"] is False
            for container in pod["spec"]["containers"]:
                security = container["securityContext"]
                assert security["readOnlyRootFilesystem"] is True
                assert security["allowPrivilegeEscalation"] is False
                assert security["capabilities"]["drop"] == ["ALL"]
            text = run(REPO / "e2e/cluster/kubectl", "-n", NAMESPACE, "exec", pod["metadata"]["name"], "--", "id", "-u").stdout
            assert text.strip() == "1000"


@pytest.mark.soak
def test_iceberg_facts_join_local_dimensions_while_compute_nodes_come_and_go(printed, cluster):
    host, password = re.search(r"mysql -h (\S+)", printed)[1], root_password(cluster)

    def sql(text):
        with pymysql.connect(host=host, port=9030, user="root", password=password, database="ssb") as c, c.cursor() as cur:
            cur.execute(text)
            return cur.fetchall()

    sql("CREATE TABLE lake.d.facts PARTITION BY bucket(lo_custkey, 8) AS SELECT lo_custkey, lo_suppkey, lo_revenue FROM lineorder")
    query = ("SELECT c_nation, s_region, sum(lo_revenue) FROM {} JOIN customer ON lo_custkey = c_custkey "
             "JOIN supplier ON lo_suppkey = s_suppkey WHERE rand() < 2 GROUP BY 1, 2 ORDER BY 1, 2")  # no cache takes rand()
    want, stop = sql(query.format("lineorder")), threading.Event()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        right = pool.submit(lambda: [sql(query.format("lake.d.facts")) == want for _ in iter(stop.is_set, True)])
        try:
            for how in ([], ["--force", "--grace-period=0"]) * 2:
                before = {row[0] for row in sql("SHOW COMPUTE NODES")}
                cluster.kubectl("-n", NAMESPACE, "delete", "pods", "-l", "app.starrocks.ownerreference/name=quickstart-cn", *how)
                wait_until("a new node", lambda: any(row[0] not in before and "true" in row for row in sql("SHOW COMPUTE NODES")), 120)
                assert sql(query.format("lake.d.facts")) == want
        finally:
            stop.set()
    print(len(right.result()), "joins")
    assert want and set(right.result()) == {True}


def test_no_secret_in_any_log(printed, cluster):
    token = cluster.get("secret", "-n", NAMESPACE, "quickstart-roost-token")["data"]["token"]
    secrets = [base64.b64decode(token).decode().strip(), "quickstart-only", root_password(cluster)]
    for pod in cluster.get("pods", "-n", NAMESPACE)["items"]:
        log = cluster.kubectl("-n", NAMESPACE, "logs", pod["metadata"]["name"], "--all-containers")
        assert not [s for s in secrets if s in log], pod["metadata"]["name"]
    for program in ("roost-operator", "roost-scaler"):
        log = cluster.kubectl("-n", "roost-system", "logs", f"deploy/{program}")
        assert not [s for s in secrets if s in log], program


def test_delete_leaves_nothing_of_the_cluster(printed, cluster):
    cluster.kubectl("-n", NAMESPACE, "delete", "starrockscluster", "quickstart", "--wait=true", timeout=180)

    def gone():
        kinds = "statefulsets,deployments,services,pods"
        left = [i["metadata"]["name"] for i in cluster.get(kinds, "-n", NAMESPACE)["items"]
                if i["metadata"]["name"].startswith("quickstart-")]
        assert not left, left
        return True

    wait_until("no object of the cluster is left", gone, timeout=180)
