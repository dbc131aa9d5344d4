"""The operator's own resources and certificates, with a real API server and a real FE."""

import base64
import contextlib
import json
import os
import select
import socket
import socketserver
import ssl
import subprocess
import threading

import pymysql
import pytest

from conftest import REPO, wait_until
from engine_fixture import BUILD
from faults_fixture import Faulty
from operator_fixture import condition, cr, operators, part, wait_ready
from plane_fixture import BIN
from releases import release


class Site:
    """Cluster c, whose Service has a loopback address at which the engine answers."""

    def __init__(self, plane, namespace, engine):
        self.plane, self.namespace, self.engine = plane, namespace, engine

    def kubectl(self, *args, **options):
        return self.plane.kubectl("-n", self.namespace, *args, **options)

    def put(self, kind, name, /, **spec):
        body = {"apiVersion": "roost.io/v1", "spec": {"cluster": "c", **spec}}
        if kind == "Secret":
            body = {"apiVersion": "v1", "stringData": spec}
        self.kubectl("apply", "-f", "-", stdin=json.dumps({"kind": kind, "metadata": {"name": name}, **body}))

    def wait(self, resource, reason, words=""):
        def reached():
            found = self.plane.get("-n", self.namespace, resource)
            ready = found.get("status", {}).get("conditions", [{}])[0]
            assert found.get("status", {}).get("observedGeneration") == found["metadata"]["generation"], ready
            assert ready["reason"] == reason and words in ready["message"], ready
            return True
        wait_until(f"{resource} is {reason}", reached, 90)

    def start_fe_pod(self):
        ready = {"status": {"phase": "Running", "podIP": "10.0.0.1", "conditions": [{"type": "Ready", "status": "True"}]}}
        patch = "patch", "pod/c-fe-0", "--subresource=status", "--type=merge", "-p", json.dumps(ready)
        wait_until("the FE's pod", lambda: self.kubectl(*patch))

    def grants(self, account):
        return sorted(row[2].partition(" TO ")[0] for row in self.engine.sql(f"SHOW GRANTS FOR {account}"))

    def logs_in(self, user, password):
        with contextlib.suppress(pymysql.OperationalError):
            return self.engine.sql("SELECT 1", user=user, password=password)
        return False


@contextlib.contextmanager
def forwarded(address, site):
    """Stands in for kube-proxy."""
    class Forward(socketserver.BaseRequestHandler):
        def handle(self):
            with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", site.engine.query_port)) as fe:
                peers = {self.request: fe, fe: self.request}
                while data := (source := select.select(list(peers), [], [])[0][0]).recv(65536):
                    peers[source].sendall(data)

    class Server(socketserver.ThreadingTCPServer):
        allow_reuse_address = daemon_threads = True

    with Server((address, 9030), Forward) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield
        finally:
            server.shutdown()


def restart_fe(site, *variables):
    site.engine.processes["fe"].stop()
    site.engine.start("fe", "env", *variables, *site.engine.fe_command)
    site.engine.wait_alive()


@pytest.fixture
def restore():
    """The cluster's spec.restore, or the name of the RoostRestore that it awaits."""


@pytest.fixture
def site(plane, plane_namespace, tmp_path, restore):
    for crd in (REPO / "crds").glob("roost.io_*.yaml"):
        plane.kubectl("apply", "--server-side", "--force-conflicts", "-f", crd)
        plane.wait_established(crd.stem.removeprefix("roost.io_") + ".roost.io")
    (tmp_path / "roost").mkdir()
    conf = f"roost_bucket_path = {tmp_path}\n"
    with (Faulty(s3=False, fe_conf=conf + "aws_s3_path = roost", worker_conf=conf) as engine,
          operators(plane, plane_namespace, tmp_path) as start):
        one = Site(plane, plane_namespace, engine)
        cluster = cr(plane_namespace, starRocksFeSpec=part(), **({"restore": restore} if isinstance(restore, dict) else {}))
        if isinstance(restore, str):
            cluster["metadata"]["annotations"]["roost.io/await-restore"] = restore
        plane.apply([cluster])
        if restore:
            restart_fe(one, "ROOST_AWAIT_RESTORE=true")
        start("--backups", "--sql-objects")
        one.log = (tmp_path / "operator-0.log").read_text
        service = wait_until("the Service", lambda: plane.get("-n", plane_namespace, "svc/c-fe-service"))
        with forwarded(service["spec"]["clusterIP"], one):
            one.start_fe_pod()
            yield one


def grant(privileges, kind, **more):
    return {"privileges": privileges.split(","), "objectType": kind, **more}


@pytest.mark.long("operator")
def test_the_users_of_the_annotation_are_added_once(site):
    def declare(text):
        site.kubectl("annotate", "--overwrite", "src/c", f"roost.io/users={text}")

    def user(name, *grants):
        return {"name": name, "host": "%", "passwordSecret": {"name": name, "key": "password"}, "grants": grants}

    def wait_for(reason):
        wait_until(f"UserNotAdded is {reason}", lambda: condition(site.plane, site.namespace, "UserNotAdded").get("reason") == reason)

    sql, odd = site.engine.sql, "it's a \\ $(x)"
    for statement in "CREATE USER ann IDENTIFIED BY 'own'", "GRANT user_admin TO ann":
        sql(statement)
    site.put("Secret", "bo", password=odd)
    declare("[{}]")
    wait_for("InvalidSpec")
    users = [user("ann", "SELECT ON later.*", "db_admin"), user("bo")]
    declare(json.dumps(users))
    wait_for("InvalidGrant")
    assert site.logs_in("bo", odd) and site.logs_in("ann", "own")
    for statement in "DROP USER bo", "CREATE DATABASE later":
        sql(statement)
    wait_for(None)
    grants = site.grants("ann")
    assert all(word in str(grants) for word in ("later", "db_admin", "user_admin")) and not site.logs_in("bo", odd)
    declare(json.dumps([user("cy")]))
    wait_for("SecretMissing")
    assert site.grants("ann") == grants and site.logs_in("ann", "own")


def test_accounts_follow_their_resources(site):
    sql, odd, first = site.engine.sql, "it's a `db`", "it's \\ 7"
    every_kind = [grant("OPERATE", "SYSTEM"), grant("CREATE DATABASE", "CATALOG", name="default_catalog"), grant("select", "VIEW"),
                  grant("CREATE TABLE", "DATABASE", name="shop"), grant("ALTER", "DATABASE"), grant("USAGE", "STORAGE VOLUME"),
                  grant("SELECT,INSERT", "TABLE", database="shop", withGrantOption=True), grant("REFRESH", "MATERIALIZED VIEW"),
                  grant("ALTER", "RESOURCE GROUP")]
    site.put("Secret", "ann", password=first)
    site.put("RoostUser", "ann", name="ann", passwordSecret={"name": "ann"}, roles=["readers"], reclaimPolicy="delete",
             grants=[grant("DELETE", "TABLE", database="shop", name="later"), grant("DROP", "DATABASE", name="shop")])
    site.put("RoostRole", "readers", name="readers", grants=every_kind)
    site.put("RoostDatabase", "shop", name="shop")
    site.put("RoostDatabase", "scratch", name="scratch", reclaimPolicy="delete")
    bad = {"lost": ("RoostUser", {"name": "bo", "passwordSecret": {"name": "lost"}}, "SecretMissing", "Secret lost"),
           "root": ("RoostUser", {"name": "root", "passwordSecret": {"name": "ann"}}, "Reserved", "root"),
           "twin": ("RoostDatabase", {"name": "shop", "reclaimPolicy": "delete"}, "Duplicate", "shop already"),
           "text": ("RoostRole", {"name": "text", "grants": [grant("root TO x", "SYSTEM")]}, "InvalidGrant", "spec.grants[0]"),
           "odd": ("RoostRole", {"name": "odd", "grants": [grant("DROP", "DATABASE", name=odd)]}, "InvalidGrant", "``db``")}
    for name, (kind, spec, _, _) in bad.items():
        site.put(kind, name, **spec)
    for name, (kind, _, reason, words) in bad.items():
        site.wait(f"{kind}/{name}", reason, words)
    site.wait("roostrole/readers", "Applied")
    site.wait("roostuser/ann", "InvalidGrant", "later")
    assert site.logs_in("ann", first) and site.grants("ann") == ["GRANT 'readers'", "GRANT DROP ON DATABASE shop"]
    assert len(site.grants("ROLE readers")) == len(every_kind)

    for statement in "CREATE TABLE shop.later (k INT)", "GRANT db_admin TO ann", "GRANT SELECT ON TABLE shop.later TO ann":
        sql(statement)
    site.put("Secret", "ann", password="second")
    wait_until("the password is rotated", lambda: "ALTER USER 'ann'" in site.log(), 90)
    site.wait("roostuser/ann", "Applied")
    assert site.logs_in("ann", "second") and not site.logs_in("ann", first)
    assert site.grants("ann") == ["GRANT 'readers'", "GRANT DELETE ON TABLE shop.later", "GRANT DROP ON DATABASE shop"]
    assert "FROM ROLE 'readers'" not in site.log() and site.log().count("TO ROLE 'readers'") == len(every_kind) + 1
    assert "second" not in site.log().split()

    site.put("RoostRole", "readers", name="readers")
    site.wait("roostrole/readers", "Applied")
    assert site.grants("ROLE readers") == []
    site.kubectl("delete", "roostdatabase/twin")
    site.kubectl("delete", "roostdatabases,roostusers,roostroles", "--all", timeout=120)
    assert ("shop",) in sql("SHOW DATABASES") and ("scratch",) not in sql("SHOW DATABASES")
    assert sql("SHOW USERS") == (("'root'@'%'",),)


def test_deleting_a_resource_ends_its_access(site):
    def declare(name, **more):
        site.put("RoostRole", name, name=name, grants=[grant("SELECT", "TABLE")], **more)
        site.put("RoostUser", name, name=name, passwordSecret={"name": "password"}, roles=[name], **more)
        for kind in "roostrole", "roostuser":
            site.wait(f"{kind}/{name}", "Applied")

    site.put("Secret", "password", password="plum")
    declare("ann")
    declare("bo", reclaimPolicy="orphan")
    site.put("RoostRole", "public", name="public", grants=[grant("USAGE", "STORAGE VOLUME")])
    site.wait("roostrole/public", "Applied")
    for statement in "CREATE USER cy IDENTIFIED BY 'plum'", "GRANT ann TO USER cy", "GRANT IMPERSONATE ON USER bo TO ROLE ann":
        site.engine.sql(statement)
    site.kubectl("delete", "roostusers,roostroles", "--all", timeout=120)
    assert not site.logs_in("ann", "plum") and site.grants("ROLE ann") == []
    assert site.grants("cy") == [] and "STORAGE" not in str(site.grants("ROLE public"))
    assert site.logs_in("bo", "plum") and site.grants("ROLE bo")
    declare("ann")
    assert site.logs_in("ann", "plum") and site.grants("ROLE ann")
    site.kubectl("delete", "starrockscluster/c")
    site.wait("roostuser/ann", "ClusterUnavailable")
    site.kubectl("delete", "roostusers,roostroles", "--all", timeout=120)
    assert site.logs_in("ann", "plum") and site.grants("ROLE ann")


def test_deleting_a_role_ends_its_exemption_and_activates_no_other_role(site):
    site.put("RoostRole", "auditor", name="auditor")
    site.wait("roostrole/auditor", "Applied")
    for statement in ("CREATE USER cy IDENTIFIED BY 'plum'", "GRANT auditor, db_admin TO USER cy", "SET DEFAULT ROLE auditor TO cy"):
        site.engine.sql(statement)
    roles = "SELECT is_role_in_session('auditor'), is_role_in_session('db_admin')"
    with site.engine.connect(user="cy", password="plum") as link, link.cursor() as session:
        session.execute(roles)
        assert session.fetchall() == ((1, 0),)
        site.kubectl("delete", "roostrole/auditor", timeout=120)
        session.execute(roles)
        assert session.fetchall() == site.engine.sql(roles, user="cy", password="plum") == ((0, 0),)


@pytest.mark.long("operator")
def test_a_stuck_restore_holds_only_an_empty_cluster(site):
    repository = {"location": "s3://roost/saved"}
    site.put("RoostRestore", "stuck", snapshot="none", repository=repository | {"credentialsSecret": "lost"})
    site.put("RoostBackup", "first", repository=repository)
    site.put("RoostDatabase", "shop", name="shop")
    site.wait("roostbackup/first", "ClusterUnavailable", "the cluster is empty")
    site.wait("roostdatabase/shop", "ClusterUnavailable", "RoostRestore")
    site.engine.sql("CREATE DATABASE d")
    site.put("RoostBackup", "second", repository=repository)
    site.wait("roostbackup/second", "Completed")
    site.wait("roostdatabase/shop", "Applied")


def test_a_point_in_time_is_listed_restored_and_backed_up_again(site, tmp_path):
    def roost(*args):
        done = subprocess.run([tmp_path / "kubectl-roost", *args, "-n", site.namespace, "--kubeconfig", site.plane.kubeconfig], text=True,
                              capture_output=True, timeout=300, check=False, env=os.environ | {"PATH": f"{tmp_path}:{os.environ['PATH']}"})
        return done.stdout + done.stderr

    def continuous():
        return site.plane.get("-n", site.namespace, "roostscheduledbackup/nightly").get("status", {}).get("continuous", {})

    (tmp_path / "kubectl-roost").symlink_to(BUILD / "roost")
    # Without a kubelet there is no port-forward.
    (tmp_path / "kubectl").write_text(f'#!/bin/sh\ncase "$*" in *port-forward*) echo "Forwarding from 127.0.0.1:{site.engine.query_port} '
                                      f'-> 9030"; exec sleep 300;; esac\nexec {BIN}/kubectl "$@"\n')
    (tmp_path / "kubectl").chmod(0o755)
    location, conf = "s3://roost/saved", f"roost_bucket_path = {tmp_path}\n"
    with Faulty(s3=False, fe_conf=conf + "aws_s3_path = roost", worker_conf=conf) as lost:
        for statement in ("CREATE DATABASE d", "CREATE TABLE d.t AS SELECT 7 k", f"CREATE REPOSITORY r ON LOCATION '{location}'",
                          "ALTER REPOSITORY r SET ('continuous' = 'true')"):
            lost.sql(statement)
        (source, _, earliest, _, _), = lost.wait("a recovery point", lambda: lost.sql("SHOW RECOVERY POINTS ON r"))
    schedule = {"schedule": "0 0 1 1 *", "continuous": True, "retentionDays": 3}
    site.put("RoostScheduledBackup", "nightly", repository={"location": location, "credentialsSecret": "lost"}, **schedule)
    wait_ready(site.plane, site.namespace)
    assert {source, earliest} <= set(roost("backups", "c", location + "/").split())
    assert "outside the retained range" in roost("restore", "c", "2001-01-01T00:00:00Z", location + "/")
    site.wait("roostscheduledbackup/nightly", "SecretMissing", "Secret lost")
    site.put("RoostScheduledBackup", "nightly", repository={"location": location}, immediate=True, **schedule)
    assert f"Restored {earliest}" in roost("restore", "c", earliest, f"--source={source}")
    assert site.engine.scalar("SELECT k FROM d.t") == 7
    assert wait_until("its own recovery points", lambda: continuous().get("source"), 90) != source
    manifest, = wait_until("a snapshot", lambda: list(tmp_path.glob("roost/saved/snapshots/nightly*")), 90)
    assert json.loads(manifest.read_text())["retention"] == {"series": f"{site.namespace}/nightly", "keep": 7, "seconds": 3 * 86400}
    site.kubectl("delete", "roostscheduledbackup/nightly")
    wait_until("the backup stops", lambda: not site.engine.sql("SHOW REPOSITORIES"), 90)


def back_up_nothing(site):
    """Returns the name of a snapshot that the same cluster can restore."""
    wait_ready(site.plane, site.namespace)
    site.engine.sql("CREATE REPOSITORY r ON LOCATION 's3://roost/saved'")
    site.engine.sql("BACKUP CLUSTER SNAPSHOT monday TO r")
    return "monday"


@pytest.mark.long("operator")
def test_the_restore_command_waits_for_its_cluster(site, tmp_path):
    snapshot, output = back_up_nothing(site), tmp_path / "output"
    (tmp_path / "kubectl-roost").symlink_to(BUILD / "roost")
    site.kubectl("annotate", "starrockscluster/c", "roost.io/paused=true")
    wait_until("it is paused", lambda: condition(site.plane, site.namespace, "Paused").get("status") == "True", 90)
    args = "restore", "c", snapshot, "s3://roost/saved", "-n", site.namespace, "--kubeconfig", site.plane.kubeconfig
    with output.open("w") as out, subprocess.Popen([tmp_path / "kubectl-roost", *args], stdout=out, stderr=out,
                                                   env=os.environ | {"PATH": f"{BIN}:{os.environ['PATH']}"}) as command:
        try:
            wait_until("it names the cause", lambda: "paused or hibernated" in output.read_text(), 90)
            site.kubectl("annotate", "starrockscluster/c", "roost.io/paused-")
            assert command.wait(180) == 0 and f"Restored {snapshot}" in output.read_text(), output.read_text()
        finally:
            command.kill()


@pytest.mark.long("operator")
def test_a_completed_restore_follows_edits(site):
    snapshot, repository = back_up_nothing(site), {"location": "s3://roost/saved"}
    site.put("RoostRestore", "c", snapshot=snapshot, repository=repository)
    site.wait("roostrestore/c", "Completed")
    site.put("RoostRestore", "c", snapshot=snapshot, repository=repository | {"credentialsSecret": "unused"})
    site.wait("roostrestore/c", "Completed")
    site.put("RoostRestore", "c", pointInTime="2001-01-01T00:00:00Z", repository=repository)
    site.wait("roostrestore/c", "Failed", "outside the retained range")


@pytest.mark.long("operator")
def test_a_completed_restore_does_not_speak_for_a_new_cluster(site):
    site.put("RoostRestore", "c", snapshot=back_up_nothing(site), repository={"location": "s3://roost/saved"})
    site.wait("roostrestore/c", "Completed")
    site.kubectl("delete", "starrockscluster/c")
    site.plane.apply([cr(site.namespace, starRocksFeSpec=part(), hibernate=True)])
    site.wait("roostrestore/c", "ClusterUnavailable")


def back_up_a_lost_shop(folder):
    conf = f"roost_bucket_path = {folder}\n"
    with Faulty(s3=False, fe_conf=conf + "aws_s3_path = roost", worker_conf=conf) as lost:
        for statement in ("CREATE DATABASE shop", "CREATE TABLE shop.t AS SELECT 7 k", "CREATE REPOSITORY r ON LOCATION 's3://roost/saved'",
                          "BACKUP CLUSTER SNAPSHOT monday TO r"):
            lost.sql(statement)


@pytest.mark.long("operator")
def test_a_declared_database_does_not_block_a_restore(site, tmp_path):
    site.put("RoostDatabase", "shop", name="shop")
    back_up_a_lost_shop(tmp_path)
    site.wait("roostdatabase/shop", "Applied")
    site.put("RoostRestore", "c", pointInTime="latest", repository={"location": "s3://roost/saved"})
    site.wait("roostrestore/c", "Completed")
    assert site.engine.scalar("SELECT k FROM shop.t") == 7


@pytest.mark.long("operator")
@pytest.mark.parametrize("restore", [{"repository": {"location": "s3://roost/saved"}, "snapshot": "mistyped"}])
def test_a_cluster_accepts_no_client_until_it_is_restored(site, tmp_path):
    back_up_a_lost_shop(tmp_path)
    site.put("RoostDatabase", "shop", name="shop")
    site.put("RoostBackup", "first", repository={"location": "s3://roost/saved"})
    site.wait("src/c", "RestoreFailed", "mistyped")
    for resource in "roostdatabase/shop", "roostbackup/first":
        site.wait(resource, "ClusterUnavailable", "spec.restore")
    for statement in "SELECT 1", "CREATE DATABASE d", "USE shop":
        with pytest.raises(pymysql.OperationalError, match="3032"):
            site.engine.sql(statement)
    site.kubectl("patch", "src/c", "--type=merge", "-p", '{"spec": {"restore": {"snapshot": "monday"}}}')
    site.wait("src/c", "Running")
    assert site.engine.scalar("SELECT k FROM shop.t") == 7
    site.wait("roostdatabase/shop", "Applied")
    site.wait("roostbackup/first", "Completed")

    # The catalog decides, so neither a restart nor the loss of the RoostRestore closes the cluster again.
    site.wait("roostrestore/c-initial", "Completed")
    site.kubectl("delete", "roostrestore/c-initial")
    restart_fe(site, "ROOST_AWAIT_RESTORE=true")
    assert site.engine.sql("SHOW PROC '/restore'") == (("false",),)
    assert not site.plane.there("-n", site.namespace, "roostrestore", "c-initial")


@pytest.mark.long("operator")
@pytest.mark.parametrize("restore", [{"repository": {"location": "s3://roost/saved", "credentialsSecret": "lost"}, "snapshot": "monday"}])
def test_a_cluster_starts_empty_once_its_restore_is_removed(site):
    site.put("RoostDatabase", "shop", name="shop")
    site.wait("roostrestore/c-initial", "SecretMissing")
    site.kubectl("patch", "src/c", "--type=merge", "-p", '{"spec": {"restore": null}}')
    restart_fe(site)
    wait_until("the FE's new pod", lambda: "ROOST_AWAIT_RESTORE" not in site.kubectl("get", "pod/c-fe-0", "-o", "json"))
    site.start_fe_pod()
    site.wait("roostdatabase/shop", "Applied")
    site.wait("roostrestore/c-initial", "Withdrawn")


@pytest.mark.long("operator")
@pytest.mark.parametrize("restore", ["named"])
def test_a_cluster_awaits_the_restore_that_it_names(site, tmp_path):
    back_up_a_lost_shop(tmp_path)
    site.wait("src/c", "Progressing", "there is no RoostRestore named")
    site.put("RoostRestore", "named", snapshot="monday", repository={"location": "s3://roost/saved"})
    site.wait("src/c", "Running")
    assert site.engine.scalar("SELECT k FROM shop.t") == 7


@pytest.mark.long("operator")
@pytest.mark.parametrize("restore", [{"repository": {"location": "s3://roost/saved"}, "snapshot": "monday"}])
def test_a_failed_initial_restore_is_retried(site, tmp_path):
    site.wait("src/c", "RestoreFailed", "monday")
    back_up_a_lost_shop(tmp_path)
    site.wait("src/c", "Running")
    assert site.engine.scalar("SELECT k FROM shop.t") == 7


@pytest.mark.soak
@pytest.mark.parametrize("restore", [{"repository": {"location": "s3://roost/saved", "credentialsSecret": "lost"}, "snapshot": "monday"}])
def test_a_cluster_that_loses_its_catalog_is_restored_again(site, tmp_path):
    back_up_a_lost_shop(tmp_path)
    site.kubectl("patch", "src/c", "--type=merge", "-p", '{"spec": {"restore": {"repository": {"credentialsSecret": null}}}}')
    site.wait("src/c", "Running")
    conf = f"roost_bucket_path = {tmp_path}\n"
    with Faulty(s3=False, fe_conf=conf + "aws_s3_path = roost", worker_conf=conf) as site.engine:
        restart_fe(site, "ROOST_AWAIT_RESTORE=true")
        assert wait_until("the table is back", lambda: ("shop",) in site.engine.sql("SHOW DATABASES"), 120)
        site.wait("src/c", "Running")


@pytest.mark.long("operator")
def test_a_user_is_dropped_if_its_policy_changes_just_before_the_deletion(site):
    user = {"apiVersion": "roost.io/v1", "kind": "RoostUser", "metadata": {"name": "ann"},
            "spec": {"cluster": "c", "name": "ann", "passwordSecret": {"name": "ann"}}}
    site.put("Secret", "ann", password="plum")
    created = site.kubectl("create", "-f", "-", "-o", "jsonpath={.status.observedGeneration}", stdin=json.dumps(user))
    assert created == "-1"
    site.wait("roostuser/ann", "Applied")
    assert site.plane.get("-n", site.namespace, "roostuser/ann")["metadata"]["finalizers"] == ["roost.io/drop"]
    site.kubectl("patch", "roostuser/ann", "--type=merge", "-p", '{"spec": {"reclaimPolicy": "delete"}}')
    site.kubectl("delete", "roostuser/ann", timeout=120)
    assert not site.logs_in("ann", "plum")


@pytest.mark.long("operator")
def test_hibernation_does_not_fail_a_continuous_backup(site):
    def declare(**spec):
        site.put("RoostScheduledBackup", "nightly", schedule="0 0 1 1 *", suspend=True, continuous=True, **spec)

    # An earlier failure shows when the operator has seen the hibernation.
    declare(repository={"location": "s3://roost/saved", "credentialsSecret": "lost"})
    site.wait("roostscheduledbackup/nightly", "SecretMissing")
    site.kubectl("patch", "starrockscluster/c", "--type=merge", "-p", '{"spec": {"hibernate": true}}')
    declare(repository={"location": "s3://roost/saved"})
    site.wait("roostscheduledbackup/nightly", "Suspended")


@pytest.fixture
def previous_release(monkeypatch):
    monkeypatch.setattr("engine_fixture.BUILD", release("a60edcb6"))


@pytest.mark.long("faults")
def test_a_schedule_with_retention_backs_up_the_previous_release(previous_release, site, tmp_path):
    site.engine.sql("CREATE DATABASE d")
    site.put("RoostScheduledBackup", "nightly", repository={"location": "s3://roost/saved"}, schedule="0 0 1 1 *", immediate=True,
             retentionDays=3)
    manifest, = wait_until("a snapshot", lambda: list(tmp_path.glob("roost/saved/snapshots/nightly*")), 90)
    assert json.loads(manifest.read_text())["v"] == 12


@pytest.mark.parametrize("restore", [{"repository": {"location": "s3://roost/saved"}, "pointInTime": "latest"}])
@pytest.mark.long("faults")
def test_a_release_that_cannot_await_a_restore_is_not_ready(previous_release, site):
    site.wait("src/c", "RestoreUnsupported", "RoostRestore")


def test_the_operator_issues_the_certificate(plane, plane_namespace, tmp_path):
    site = Site(plane, plane_namespace, None)

    def declare(secret, *names):
        tls = {"secretName": secret, "allPorts": True, "issue": {"dnsNames": names}}
        plane.apply([cr(plane_namespace, starRocksFeSpec=part(), tls=tls)])

    def issued():
        return {key: base64.b64decode(value) for key, value in plane.get("-n", plane_namespace, "secret/tls")["data"].items()}

    def handshake(files, ca, name):
        (tmp_path / "pair.pem").write_bytes(files["tls.crt"] + files["tls.key"])
        server = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        server.load_cert_chain(tmp_path / "pair.pem")
        up, down = ssl.MemoryBIO(), ssl.MemoryBIO()
        client = ssl.create_default_context(cadata=ca.decode()).wrap_bio(down, up, server_hostname=name)
        for side in client, server.wrap_bio(up, down, server_side=True):
            with contextlib.suppress(ssl.SSLWantReadError):
                side.do_handshake()
        client.do_handshake()

    site.put("Secret", "foreign", key="value")
    declare("foreign")
    with operators(plane, plane_namespace, tmp_path) as start:
        start()
        wait_until("it is refused", lambda: "was not issued for" in condition(plane, plane_namespace, "Degraded").get("message", ""))
        declare("tls")
        first = wait_until("the certificate", issued)
        handshake(first, first["ca.crt"], f"c-fe-0.c-fe-search.{plane_namespace}.svc.cluster.local")
        with pytest.raises(ssl.SSLCertVerificationError):
            handshake(first, first["ca.crt"], "lb.test")
        declare("tls", "lb.test")
        wait_until("another certificate", lambda: issued()["tls.key"] != first["tls.key"])
        handshake(issued(), first["ca.crt"], "lb.test")
    assert list(plane.get("-n", plane_namespace, "secret/foreign")["data"]) == ["key"]


@pytest.mark.long("operator")
@pytest.mark.parametrize("registration", ["Token", "RootPassword"])
def test_workers_get_no_password(plane, plane_namespace, tmp_path, registration):
    def variables(resource):
        pod = plane.get("-n", plane_namespace, resource)["spec"]["template"]["spec"]
        return {e["name"] for e in pod["containers"][0]["env"]} & {"MYSQL_PWD", "ROOST_FE_HTTP_PORT"}

    plane.apply([cr(plane_namespace, starRocksFeSpec=part(), starRocksBeSpec=part(), starRocksCnSpec=part(),
                    rootPasswordSecret={"name": "root"}, workerRegistration=registration)])
    with operators(plane, plane_namespace, tmp_path) as start:
        start()
        Site(plane, plane_namespace, None).start_fe_pod()
        assert wait_until("the CNs", lambda: variables("deploy/c-cn")) == {"ROOST_FE_HTTP_PORT"}
        assert wait_until("the BEs", lambda: variables("sts/c-be")) == {"ROOST_FE_HTTP_PORT"}
        assert variables("sts/c-fe") == {"MYSQL_PWD"}
