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
OPAQUE = {path.rpartition(".")[2] for path in ROLES.values()} | {"roostAutoscaling", "keda", "forecast", "closes", "conditions",
                                                                "sidecars", "initContainers"}


@functools.cache
def kinds() -> dict[str, Schema]:
    paths = (pathlib.Path(__file__).resolve().parents[2] / "crds").glob("*.yaml")
    crds = [yaml.load(path.read_text(), yaml.CSafeLoader)["spec"] for path in paths]
    return {crd["names"]["kind"]: crd["versions"][0]["schema"]["openAPIV3Schema"] for crd in crds}


def type_of(name: str, schema: Schema) -> str:
    if "items" in schema:
        return f"list of {type_of(name, schema['items'])}"
    if "enum" in schema:
        return " or ".join(f"`{choice}`" for choice in schema["enum"])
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
        required = "; required" if name in parent.get("required", ()) else ""
        default = f"; default `{json.dumps(schema['default'])}`" if "default" in schema else ""
        yield [f"`{name}`", type_of(name, schema) + required + default]


def role_fields() -> Iterator[list[str]]:
    """One row for each field, unless its type differs between roles."""
    found: dict[tuple[str, str], list[str]] = {}
    for role, path in ROLES.items():
        for name, kind in fields(path):
            found.setdefault((name, kind), []).append(role)
    return ([name, "All" if len(roles) == len(ROLES) else ", ".join(roles), kind] for (name, kind), roles in sorted(found.items()))
