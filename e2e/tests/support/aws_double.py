"""Glue and Lake Formation on loopback. Each request, response and error must be valid by botocore's models."""
import base64
import collections
import json
import re
import time
from collections.abc import Callable
from typing import Any

import botocore.session
from botocore.validate import validate_parameters

from store_proxy import Request, StoreProxy

ACCOUNT, REGION = "111122223333", "us-east-1"
Json = dict[str, Any]


class AwsError(Exception):
    """Its argument is the name of the error."""


class AwsDouble(StoreProxy):
    """`vend` returns S3 credentials for a location, and whether they may write."""

    def __init__(self, vend: Callable[[str, bool], Json]) -> None:
        super().__init__(0)
        self.models = {name: botocore.session.get_session().get_service_model(name) for name in ("glue", "lakeformation")}
        self.vend, self.key_seconds = vend, 3600.0
        self.tables: dict[str, Json] = {}  # by ARN
        self.resolves: dict[str, str] = {}  # by the ARN of a resource link that Glue resolves itself: that of its target
        self.databases: dict[str, Json] = {"d": {"Name": "d", "LocationUri": "s3://lake/aws"}}
        self.partitions: dict[str, list[Json]] = collections.defaultdict(list)
        self.grants: dict[str, str] = {}  # by ARN: SELECT, ALL or FILTERED
        self.faults: dict[str, list[tuple[str, bool]]] = collections.defaultdict(list)  # by action: the error, and whether it takes effect
        self.calls: collections.Counter[str] = collections.Counter()
        self.violations: list[Exception] = []
        self.reset(lambda request: setattr(request, "reply", lambda body: self.answer(request, json.loads(body))))

    def answer(self, request: Request, body: Json) -> tuple[int, dict[str, str], bytes]:
        region, service = re.findall(r"/([^/]+)/(\w+)/aws4_request", request.headers["Authorization"])[0]
        action = request.headers["X-Amz-Target"].removeprefix("AWSGlue.") if service == "glue" else request.path[1:]
        model = self.models[service].operation_model(action)
        self.calls[action] += 1
        try:
            assert (request.method, request.path) == (model.http["method"], model.http["requestUri"])
            validate_parameters(body, model.input_shape)
            result = self.run(action, body, region)
            validate_parameters(result, model.output_shape)
            return 200, {}, json.dumps(result).encode()
        except AwsError as error:
            name = f"{error}Exception"
            if name not in {"AccessDeniedException", "ThrottlingException", *(shape.name for shape in model.error_shapes)}:
                self.violations.append(error)
            text = json.dumps({"Message": "refused"} | ({"__type": name} if service == "glue" else {})).encode()
            return 500 if "Internal" in name else 400, {} if service == "glue" else {"x-amzn-ErrorType": f"{name}:urn:errors"}, text
        except Exception as error:
            self.violations.append(error)
            raise

    def run(self, action: str, body: Json, region: str) -> Json:
        fault, applies = self.faults[action].pop(0) if self.faults[action] else ("", True)
        result = {}
        if applies:
            result = (self.credentials(body, region) if "TableArn" in body else
                      self.database_action(action, body) if "Database" in action else self.table_action(action, body, region))
        if fault:
            raise AwsError(fault)
        return result

    def credentials(self, body: Json, region: str) -> Json:
        table, writes = body["TableArn"], body["Permissions"] != ["SELECT"]
        grant = self.grants.get(table) if f":{region}:" in table else None
        if not grant or (writes and grant != "ALL"):
            raise AwsError("AccessDenied")
        if grant == "FILTERED" and "CELL_FILTER_PERMISSION" not in body.get("SupportedPermissionTypes", []):
            raise AwsError("PermissionTypeMismatch")
        found = self.tables[table]
        if "Partition" in body:
            found = next(p for p in self.partitions[table] if p["Values"] == body["Partition"]["Values"])
        return self.vend(found["StorageDescriptor"]["Location"], writes) | {"Expiration": time.time() + self.key_seconds}

    def database_action(self, action: str, body: Json) -> Json:
        if action == "GetDatabases":
            return {"DatabaseList": list(self.databases.values())}
        name = body.get("DatabaseInput", body)["Name"].lower()
        if (name in self.databases) == (action == "CreateDatabase"):
            raise AwsError("AlreadyExists" if name in self.databases else "EntityNotFound")
        if action == "CreateDatabase":
            self.databases[name] = {"Name": name}
        if action == "DeleteDatabase":
            del self.databases[name]
        return {"Database": {"CatalogId": ACCOUNT} | self.databases[name]} if action == "GetDatabase" else {}

    def table_action(self, action: str, body: Json, region: str) -> Json:
        place = {"db": body["DatabaseName"].lower(), "account": body.get("CatalogId", ACCOUNT), "region": region}
        key = arn(body.get("TableName") or body.get("TableInput", body).get("Name", ""), **place)
        if action == "GetTables":
            return {"TableList": [{k: t[k] for k in ("Name", "TableType") if k in t} for a, t in self.tables.items() if a.startswith(key)]}
        if (key in self.tables) == (action == "CreateTable"):
            raise AwsError("AlreadyExists" if key in self.tables else "EntityNotFound")
        if action == "UpdateTable" and body["VersionId"] != self.tables[key]["VersionId"]:
            raise AwsError("ConcurrentModification")
        if "TableInput" in body:
            self.register(body["TableInput"], **place)
        if action == "DeleteTable":
            del self.tables[key]
        if action == "GetTable":
            return {"Table": self.resolved(key) | {"IsRegisteredWithLakeFormation": key in self.grants}}
        return {"Partitions": self.partitions[key]} if action == "GetPartitions" else {}

    def resolved(self, key: str) -> Json:
        return self.tables.get(self.resolves.get(key, ""), {}) | self.tables[key]

    def register(self, table: Json, db: str = "d", account: str = ACCOUNT, region: str = REGION) -> None:
        key = arn(table["Name"], db, account, region)
        version = int(self.tables.get(key, {}).get("VersionId", 0)) + 1
        self.tables[key] = table | {"Name": table["Name"].lower(), "DatabaseName": db, "CatalogId": account, "VersionId": str(version)}

    def view(self, name: str, query: str, columns: dict[str, str], **more: str | None) -> None:
        definition = {"originalSql": query, "catalog": "awsdatacatalog", "schema": "d",
                      "columns": [{"name": n, "type": t} for n, t in columns.items()], **more}
        self.register({"Name": name, "TableType": "VIRTUAL_VIEW", "Parameters": {"presto_view": "true"},
                       "ViewOriginalText": f"/* Presto View: {base64.b64encode(json.dumps(definition).encode()).decode()} */"})


def arn(name: str, db: str = "d", account: str = ACCOUNT, region: str = REGION) -> str:
    return f"arn:aws:glue:{region}:{account}:table/{db}/{name.lower()}"
