"""Creates the objects of StarRocks' operator."""

import copy
import json
import os
import pathlib
import re

from conftest import REPO

FIXTURES = pathlib.Path(os.environ.get("ROOST_UPSTREAM_OBJECTS", REPO / "e2e/tests/testdata/upstream-objects"))
UPSTREAM = "sroperator"


def plain(o):
    """What a client would send to make the object."""
    o = copy.deepcopy(o)
    for key in ("uid", "resourceVersion", "creationTimestamp", "generation"):
        o["metadata"].pop(key, None)
    o.pop("status", None)
    if o["kind"] == "Service" and o["spec"].get("clusterIP") != "None":
        o["spec"].pop("clusterIP", None)
        o["spec"].pop("clusterIPs", None)
    return o


def create(plane, namespace, o, manager):
    path = plane.client.path(f"{o['apiVersion']}/{o['kind']}", namespace)
    status, answer = plane.client.call(f"{path}?fieldManager={manager}&fieldValidation=Strict", method="POST", body=plain(o))
    assert status == 201, answer


def make(plane, namespace, case, annotations=None):
    """Creates everything as upstream's operator did; gives the CR's name."""
    for i in range(1, 7):
        if not plane.there("node", f"fake-{i}"):
            plane.fake_node(f"fake-{i}")
    text = (FIXTURES / f"{case}.json").read_text()
    first = json.loads(text)["items"][0]
    was = first["metadata"]["namespace"]
    # Also inside pod templates, environment values and the annotation that holds JSON.
    text = re.sub(rf'(?<=[".]){was}(?=\\*")', namespace, text)
    cr = json.loads(text)["items"][0]
    cr["metadata"]["annotations"].update(annotations or {})
    create(plane, namespace, cr, "kubectl-create")
    name = first["metadata"]["name"]
    uid = plane.get("-n", namespace, "src", name)["metadata"]["uid"]
    for o in json.loads(text.replace(first["metadata"]["uid"], uid))["items"][1:]:
        create(plane, namespace, o, UPSTREAM if o["metadata"].get("ownerReferences") else "kubectl")
    return name


def volumes_for(plane, namespace):
    """No provisioner here: claims that wait get a volume of their own."""
    for claim in plane.get("-n", namespace, "pvc")["items"]:
        if claim["status"].get("phase") != "Bound":
            plane.apply([{"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": f"pv-{claim['metadata']['uid']}"},
                          "spec": {"capacity": claim["spec"]["resources"]["requests"], "accessModes": ["ReadWriteOnce"],
                                   "storageClassName": claim["spec"].get("storageClassName", ""), "hostPath": {"path": "/none"},
                                   "claimRef": {"namespace": namespace, "name": claim["metadata"]["name"]}}}])


def sets_of(plane, namespace, kind="sts"):
    return {o["metadata"]["name"]: o for o in plane.get("-n", namespace, kind)["items"]}


def all_ready(plane, namespace):
    volumes_for(plane, namespace)
    return all(o["status"].get("readyReplicas", 0) == o["spec"]["replicas"] and o["status"].get("updateRevision")
               for o in sets_of(plane, namespace).values())
