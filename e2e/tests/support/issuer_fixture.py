"""A local issuer of JSON Web Tokens, with a JWKS URL."""
import base64
import http.server
import json
import threading
import time
from typing import Any, Self

from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec, padding, rsa, utils


def encoded(value: bytes | dict[str, Any]) -> str:
    return base64.urlsafe_b64encode(value if isinstance(value, bytes) else json.dumps(value).encode()).decode().rstrip("=")


class Key:
    def __init__(self, kid: str, alg: str = "RS256") -> None:
        self.kid, self.alg = kid, alg
        self.private = rsa.generate_private_key(65537, 2048) if alg == "RS256" else ec.generate_private_key(ec.SECP256R1())

    def public(self) -> dict[str, str]:
        n = self.private.public_key().public_numbers()
        if isinstance(n, rsa.RSAPublicNumbers):
            return {"kid": self.kid, "kty": "RSA", "use": "sig", "n": encoded(n.n.to_bytes(256)), "e": "AQAB"}
        return {"kid": self.kid, "kty": "EC", "crv": "P-256", "x": encoded(n.x.to_bytes(32)), "y": encoded(n.y.to_bytes(32))}

    def token(self, user: str, **claims: Any) -> str:
        """A claim that is None is left out."""
        claims = {"sub": user, "iss": "local", "aud": "roost", "exp": int(time.time()) + 3600} | claims
        text = encoded({"alg": self.alg, "kid": self.kid}) + "." + encoded({k: v for k, v in claims.items() if v is not None})
        if isinstance(self.private, rsa.RSAPrivateKey):
            return f"{text}.{encoded(self.private.sign(text.encode(), padding.PKCS1v15(), hashes.SHA256()))}"
        r, s = utils.decode_dss_signature(self.private.sign(text.encode(), ec.ECDSA(hashes.SHA256())))
        return f"{text}.{encoded(r.to_bytes(32) + s.to_bytes(32))}"


class Issuer:
    @property
    def conf(self) -> str:
        """The lines of fe.conf that accept this issuer's tokens."""
        return f"jwt_jwks_url = {self.url}\njwt_required_issuer = local\njwt_required_audience = roost"

    def __init__(self) -> None:
        self.keys = [Key("first")]
        issuer = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self) -> None:
                self.send_response(200)
                self.end_headers()
                self.wfile.write(issuer.jwks().encode())

        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server.server_port}/keys"

    def jwks(self) -> str:
        return json.dumps({"keys": [key.public() for key in self.keys]})

    def __enter__(self) -> Self:
        threading.Thread(target=self.server.serve_forever, daemon=True).start()
        return self

    def __exit__(self, *_: object) -> None:
        self.server.shutdown()
        self.server.server_close()
