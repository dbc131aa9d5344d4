"""A certificate authority and its Secret."""

import itertools
import json
import ssl

from scaler_double import certificates

TURN = itertools.count(1)


def authority(folder, name):
    """A CA and certificates for that name: {good, expired} as contexts of a server, and ca as text."""
    folder.mkdir()
    certificates(folder, f"DNS:{name}")
    made = {"ca": (folder / "ca.pem").read_text()}
    for which in ("good", "expired"):
        made[which] = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        made[which].load_cert_chain(folder / f"{which}.pem")
    return made


def put(w, ca):
    """The CA under a new name, so that the FE is asked at once; the old one stays."""
    name = f"ca-{next(TURN)}"
    w.plane.apply([{"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name}, "stringData": {"ca.crt": ca}}], w.namespace)
    w.plane.kubectl("-n", w.namespace, "patch", "src", "c", "--type=merge", "-p", json.dumps({"spec": {"tls": {"caSecretName": name}}}))
    return name
