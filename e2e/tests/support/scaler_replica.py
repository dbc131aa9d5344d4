"""Starts scaler replicas and reads their shared state."""

import json

from conftest import wait_until
from scaler_process import Scaler, healthy


def start(folder, plane, namespace, fe, *flags):
    folder.mkdir()
    entry = {**fe.config("c"), "namespace": namespace, "tokenFile": str(fe.folder / "fe-token"), "scaleInWindow": 3600}
    scaler = Scaler(folder, {"clusters": [entry], "maxAge": "10s"}, "--kubeconfig", plane.kubeconfig, *flags)
    wait_until("the scaler answers", lambda: healthy(scaler), 120)
    scaler.path = f"/v1/namespaces/{namespace}/clusters/c/pools/cn"
    return scaler


def document(scaler):
    status, _, body = scaler.get(scaler.path)
    return json.loads(body) if status == 200 else None
