"""roost-scaler as a process."""

import json
import urllib.error
import urllib.request

from engine_fixture import BUILD, Process, free_ports


class Scaler:
    def __init__(self, folder, config, *flags):
        (folder / "scaler.json").write_text(json.dumps(config))
        (folder / "caller-token").write_text("caller\n")
        self.port = free_ports(1)[0]
        self.process = Process("scaler", [BUILD / "roost-scaler", "--config", folder / "scaler.json", "--token-file",
                                          folder / "caller-token", "--listen", f"127.0.0.1:{self.port}", *flags], folder)

    def get(self, path, token="caller"):
        """(status, headers, body)."""
        request = urllib.request.Request(f"http://127.0.0.1:{self.port}{path}", headers={"Authorization": f"Bearer {token}"})
        try:
            with urllib.request.urlopen(request, timeout=10) as answer:
                return answer.status, answer.headers, answer.read()
        except urllib.error.HTTPError as error:
            return error.code, error.headers, error.read()

    def pool(self, name):
        return self.get(f"/v1/namespaces/ns/clusters/{name}/pools/cn")


def healthy(scaler):
    try:
        return scaler.get("/healthz")[0] == 200
    except OSError:
        return False
