"""The rows of docs/reference/resources.md, from the CRDs' schemas."""
import functools
import json
import pathlib
from collections.abc import Iterator
from typing import Any

import yaml

Schema = dict[str, Any]
ROLES = {"FE": "StarRocksCluster.spec.starRocksFeSpec", "BE": "StarRocksCluster.spec.starRocksBeSpec",
         "CN": "StarRocksCluster.spec.starRocksCnSpec", "proxy": "StarRocksCluster.spec.starRocksFeProxySpec",
         "warehouse": "StarRocksWarehouse.spec.template"}
# Objects whose members have a table of their own, or are those of a Kubernetes container.
OPAQUE = {path.rpartition(".")[2] for path in ROLES.values()} | {"roostAutoscaling", "keda", "forecast", "closes",
                                                                "sidecars", "initContainers"}
# A role's fields that have the types of Kubernetes' fields of the same names.
KUBERNETES = {"affinity", "claims", "hostAliases", "imagePullSecrets", "minReadySeconds", "nodeSelector", "priorityClassName",
              "schedulerName", "serviceAccount", "shareProcessNamespace", "sysctls", "tolerations", "topologySpreadConstraints"}
# The page describes these once, for the status of all kinds.
COMMON_STATUS = {"conditions", "observedGeneration"}


@functools.cache
def kinds() -> dict[str, Schema]:
    paths = (pathlib.Path(__file__).resolve().parents[2] / "crds").glob("*.yaml")
    crds = [yaml.load(path.read_text(), yaml.CSafeLoader)["spec"] for path in paths]
    return {crd["names"]["kind"]: crd["versions"][0]["schema"]["openAPIV3Schema"] for crd in crds}


def type_of(name: str, schema: Schema) -> str:
    if "items" in schema:
        return f"list of {type_of(name, schema['items'])}"
    if "enum" in schema:
        return ", ".join(f"`{choice}`" for choice in schema["enum"])
    if "properties" in schema and name not in OPAQUE:
        return f"`{{{', '.join(schema['properties'])}}}`"
    if "minimum" in schema:
        return f"{schema['minimum']} to {schema['maximum']}" if "maximum" in schema else f"{schema['minimum']} or more"
    return "map" if "additionalProperties" in schema else schema["type"]


def fields(path: str) -> Iterator[list[str]]:
    """path: a kind and the fields that lead to an object, separated by dots."""
    kind, *steps = path.split(".")
    parent = kinds()[kind]
    for step in steps:
        parent = parent["properties"][step]
        parent = parent.get("items", parent)
    for name, schema in sorted(parent["properties"].items()):
        if steps == ["status"] and name in COMMON_STATUS:
            continue
        required = "; required" if name in parent.get("required", ()) else ""
        default = f"; default `{json.dumps(schema['default'])}`" if "default" in schema else ""
        yield [f"`{name}`", type_of(name, schema) + required + default]


def shared_fields(paths: dict[str, str]) -> Iterator[list[str]]:
    """One row for each field of these objects, unless its type differs between them."""
    found: dict[tuple[str, str], list[str]] = {}
    for owner, path in paths.items():
        for name, kind in fields(path):
            found.setdefault((name, kind), []).append(owner)
    return ([name, "All" if len(owners) == len(paths) else ", ".join(owners), kind] for (name, kind), owners in sorted(found.items()))


def table(paths: list[str]) -> Iterator[list[str]]:
    return fields(paths[0]) if len(paths) == 1 else shared_fields({path.partition(".")[0]: path for path in paths})


def role_fields() -> Iterator[list[str]]:
    for name, roles, kind in shared_fields(ROLES):
        yield [name, roles.replace("FE, BE, CN, warehouse", "Not proxy"), "as in Kubernetes" if name.strip("`") in KUBERNETES else kind]
