"""What surrounds a Kafka broker: a schema registry, an OAuth token endpoint, and the validation of its tokens and MSK's."""
import base64
import datetime as dt
import http.server
import json
import threading
import time
import urllib.parse
import uuid

from botocore.auth import SigV4QueryAuth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

SECRET = "s3/cr+et"
AWS = {"region": "eu-west-1", "access_key": "AKIDKAFKA", "secret_key": SECRET, "session_token": "a+b/c=="}


def msk_expiry(token: str) -> float:
    """Verifies the signature with botocore, on which AWS' own signer is built. 0 if it is invalid."""
    url = urllib.parse.urlsplit(base64.urlsafe_b64decode(token + "==").decode())
    query = dict(urllib.parse.parse_qsl(url.query))
    request = AWSRequest("GET", f"https://kafka.{AWS['region']}.amazonaws.com/", params={"Action": "kafka-cluster:Connect"})
    request.context["timestamp"] = query["X-Amz-Date"]
    signer = SigV4QueryAuth(Credentials(AWS["access_key"], SECRET, AWS["session_token"]), "kafka-cluster", AWS["region"], 900)
    signer._modify_request_before_signing(request)
    signature = signer.signature(signer.string_to_sign(request, signer.canonical_request(request)), request)
    expected = urllib.parse.urlsplit(f"{request.url}&X-Amz-Signature={signature}&User-Agent=roost")
    valid = url[:3] == expected[:3] and query == dict(urllib.parse.parse_qsl(expected.query)) and not set(token) & set("+/=")
    return dt.datetime.fromisoformat(query["X-Amz-Date"]).timestamp() + 900 if valid else 0


class Handler(http.server.BaseHTTPRequestHandler):
    server: Services

    def respond(self, status: int, body: object = None) -> None:
        self.send_response(status)
        self.end_headers()
        self.wfile.write(json.dumps(body).encode())

    def authorized(self) -> bool:
        return self.headers["Authorization"] == "Basic " + base64.b64encode(f"app:{SECRET}".encode()).decode()

    def do_GET(self) -> None:
        route, name = self.path.rsplit("/", 1)
        if route == "/validate":
            expiry = self.server.tokens.get(name) or msk_expiry(name)
            self.respond(200 if expiry > time.time() else 401, int(expiry * 1000))
        elif not self.authorized():
            self.respond(401)
        elif route == "/schemas/ids" and 0 < int(name) <= len(self.server.schemas):
            self.respond(200, {"schema": self.server.schemas[int(name) - 1]})
        else:
            self.respond(404, {"error_code": 40403, "message": "Schema not found"})

    def do_POST(self) -> None:
        form = dict(urllib.parse.parse_qsl(self.rfile.read(int(self.headers["Content-Length"])).decode()))
        if self.authorized() and form == {"grant_type": "client_credentials", "scope": "kafka read"}:
            token = uuid.uuid4().hex
            self.server.tokens[token] = time.time() + self.server.lifetime
            self.respond(200, {"access_token": token, "token_type": "Bearer", "expires_in": self.server.lifetime})
        else:
            self.respond(401, {"error": "invalid_client"})


class Services(http.server.ThreadingHTTPServer):
    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.schemas: list[str] = []
        self.tokens: dict[str, float] = {}
        self.lifetime = 20
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.registry = self.url.replace("//", f"//app:{urllib.parse.quote(SECRET, safe='')}@")
        threading.Thread(target=self.serve_forever, daemon=True).start()
