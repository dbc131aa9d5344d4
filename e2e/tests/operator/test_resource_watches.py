"""How the operator learns of its own resources: under the RBAC of this and of earlier releases, and when a namespace is deleted."""

import copy
import json

import pytest
import yaml

import go_modules
from conftest import REPO, wait_until
from operator_fixture import cr, operators, part

pytestmark = pytest.mark.long("operator")
RULES = yaml.safe_load((REPO / "e2e/tests/golden/roost-operator-rules.yaml").read_text())
REPOSITORY = {"repository": {"location": "s3://roost/saved"}}
SPECS = {"RoostBackup": REPOSITORY, "RoostRestore": REPOSITORY | {"pointInTime": "latest"},
         "RoostScheduledBackup": REPOSITORY | {"schedule": "0 0 1 1 *"}, "RoostDatabase": {"name": "d"}, "RoostRole": {"name": "r"},
         "RoostUser": {"name": "u", "passwordSecret": {"name": "u"}}}


class Site:
    """An operator under a ServiceAccount of the namespace `home`. The resources name a cluster that does not exist."""

    def __init__(self, plane, home, folder, start):
        self.plane, self.home, self.folder, self.start_operator = plane, home, folder, start
        plane.kubectl("-n", home, "create", "serviceaccount", "op")
        self.config = plane.write_kubeconfig(folder / "kubeconfig", plane.kubectl("-n", home, "create", "token", "op").strip())

    def grant(self, namespace, without=None):
        rules = copy.deepcopy(RULES)
        for rule in rules:
            rule["verbs"] = [verb for verb in rule["verbs"] if verb != without or rule["apiGroups"] != ["roost.io"]]
        head = {"apiVersion": "rbac.authorization.k8s.io/v1", "metadata": {"name": "op", "namespace": namespace}}
        self.plane.apply([head | {"kind": "Role", "rules": rules},
                          head | {"kind": "RoleBinding", "subjects": [{"kind": "ServiceAccount", "name": "op", "namespace": self.home}],
                                  "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "Role", "name": "op"}}])

    def start(self, *flags):
        return self.start_operator("--backups", "--sql-objects", f"--kubeconfig={self.config}", *flags)

    def create(self, name):
        items = [{"apiVersion": "roost.io/v1", "kind": kind, "metadata": {"name": name}, "spec": {"cluster": "none", **spec}}
                 for kind, spec in SPECS.items()]
        return self.plane.kubectl("-n", self.home, "create", "-f", "-", "-o", "jsonpath={.status.observedGeneration} ",
                                  stdin=json.dumps({"apiVersion": "v1", "kind": "List", "items": items})).split()

    def check_reconciled(self, name):
        self.create(name)
        for kind in SPECS:
            path = f"/apis/roost.io/v1/namespaces/{self.home}/{kind.lower()}s/{name}"
            wait_until(f"{kind} {name} is seen", lambda path=path: self.plane.client.call(path)[1]["status"]["observedGeneration"] == 1)

    def log(self):
        return (self.folder / "operator-0.log").read_text()


@pytest.fixture(scope="module")
def crds(plane):
    go_modules.install(plane, go_modules.crds(*(REPO / "crds").glob("roost.io_*.yaml")))


@pytest.fixture
def site(plane, crds, plane_namespace, tmp_path):
    with operators(plane, plane_namespace, tmp_path) as start:
        yield Site(plane, plane_namespace, tmp_path, start)


def test_a_new_resource_is_in_progress(site):
    assert site.create("new") == ["-1"] * len(SPECS)


def test_resources_are_watched_and_not_listed_again(site):
    site.grant(site.home)
    site.start()
    site.check_reconciled("first")
    site.grant(site.home, without="list")
    site.check_reconciled("second")
    assert "roost.io CRDs" not in site.log()


def test_the_rbac_of_earlier_releases_suffices(site):
    site.grant(site.home, without="watch")
    site.start()
    site.check_reconciled("first")
    site.check_reconciled("second")
    assert site.log().count("listed periodically") == len(SPECS)


def test_a_deleted_namespace_stops_no_other(site):
    other = site.plane.new_namespace()
    both = f"--namespace={other}"
    for namespace in site.home, other:
        site.grant(namespace)
    operator = site.start(both)
    site.check_reconciled("first")
    site.plane.kubectl("delete", "namespace", other)
    site.check_reconciled("second")
    operator.stop()
    site.start(both)
    site.check_reconciled("after-a-restart")

    site.plane.kubectl("create", "namespace", other)
    site.plane.apply([cr(other, starRocksFeSpec=part())])
    site.grant(other)
    wait_until("the namespace is served again", lambda: site.plane.there("-n", other, "sts", "c-fe"))
    site.plane.leave_namespace(other)
