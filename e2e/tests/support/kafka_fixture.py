"""A real Kafka broker on loopback, with a plain listener, one for SASL over TLS and one for client certificates."""
import json
import pathlib
import subprocess
import uuid

from engine_fixture import PATIENCE, REPO, free_ports
from kafka_services import Services

PASSWORD = "broker-pass"
JAVA = "java", "-Xmx256m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"
SETTINGS = """process.roles=broker,controller
node.id=1
controller.quorum.voters=1@{2}
listeners=PLAINTEXT://{0},SASL_SSL://{1},SSL://{3},CONTROLLER://{2}
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SASL_SSL:SASL_SSL,SSL:SSL,CONTROLLER:PLAINTEXT
controller.listener.names=CONTROLLER
log.dirs={folder}/data
log.cleaner.dedupe.buffer.size=4194304
broker.heartbeat.interval.ms=300
broker.session.timeout.ms=3000
initial.broker.registration.timeout.ms=600000
auto.create.topics.enable=false
ssl.keystore.type=PEM
ssl.keystore.location={folder}/both.pem
ssl.truststore.type=PEM
ssl.truststore.location={folder}/ca.pem
listener.name.ssl.ssl.client.auth=required
sasl.enabled.mechanisms=PLAIN,OAUTHBEARER,SCRAM-SHA-256,SCRAM-SHA-512
listener.name.sasl_ssl.scram-sha-256.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
listener.name.sasl_ssl.oauthbearer.connections.max.reauth.ms=3600000
listener.name.sasl_ssl.oauthbearer.sasl.server.callback.handler.class=Tokens
listener.name.sasl_ssl.oauthbearer.sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required \
    unsecuredLoginStringClaim_sub="broker" validator="{services}/validate/";
listener.name.sasl_ssl.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_app="{password}";
"""
SECOND = """process.roles=broker
node.id=2
listeners=PLAINTEXT://{0}
log.dirs=second
"""


class Kafka:
    def __init__(self, folder: pathlib.Path) -> None:
        self.folder = folder
        self.jars = subprocess.check_output([REPO / "e2e/tools/drivers", "kafka"], text=True).strip() + "/kafka"
        self.plain, self.secure, self.mutual, controller, second = (f"127.0.0.1:{port}" for port in free_ports(5))
        subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=127.0.0.1", "-addext",
                        "subjectAltName=IP:127.0.0.1", "-keyout", "key.pem", "-out", "ca.pem"], cwd=folder, check=True, capture_output=True)
        self.certificate = (folder / "ca.pem").read_text()
        (folder / "both.pem").write_text((folder / "key.pem").read_text() + self.certificate)
        self.services = Services()
        settings = SETTINGS.format(self.plain, self.secure, controller, self.mutual, folder=folder, password=PASSWORD,
                                   services=self.services.url)
        (folder / "broker.properties").write_text(settings)
        (folder / "second.properties").write_text(settings + SECOND.format(second))
        self.start()

    def start(self) -> None:
        self.process = subprocess.Popen(
            [*JAVA, "-cp", f"{self.jars}/*:{self.jars}/classes", "Broker",
             "broker.properties", "data", self.plain], cwd=self.folder, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def kill(self) -> None:
        self.process.kill()
        self.process.communicate()

    def admin(self, verb: str, topic: str, n: int = 0) -> None:
        print(verb, topic, n, file=self.process.stdin, flush=True)
        assert "done\n" in (self.process.stdout or ()), "the broker has ended"

    def add_scram_user(self, bits: int) -> None:
        self.admin("scram-sha", PASSWORD, bits)

    def client_chain(self) -> tuple[str, str]:
        """A key, and its certificate followed by that of an intermediate CA. The broker trusts only the root."""
        for name, issuer, issuer_key in ("middle", "ca.pem", "key.pem"), ("client", "middle.pem", "middle.key"):
            subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                            "-subj", f"/CN={name}", "-CA", issuer, "-CAkey", issuer_key, "-keyout", f"{name}.key", "-out", f"{name}.pem"],
                           cwd=self.folder, check=True, capture_output=True)
        key, client, middle = ((self.folder / name).read_text() for name in ("client.key", "client.pem", "middle.pem"))
        return key, client + middle

    def topic(self, partitions: int = 1) -> str:
        name = f"t{uuid.uuid4().hex[:8]}"
        self.admin("create", name, partitions)
        return name

    def avro(self, schema: object, record: object) -> bytes:
        """Registers the schema, and has Avro's Java library encode a record that is given in Avro's JSON encoding."""
        self.services.schemas.append(json.dumps(schema))
        (self.folder / "record.avsc").write_text(json.dumps(schema))
        (self.folder / "record.json").write_text(json.dumps(record))
        self.admin("encode", "record", len(self.services.schemas))
        return (self.folder / "record").read_bytes()

    def produce_bytes(self, topic: str, *messages: bytes) -> None:
        """An empty message is a tombstone."""
        subprocess.run(["kcat", "-P", "-b", self.plain, "-t", topic, "-p", "0", "-D", "<end>", "-K", "=", "-Z", "-X", "max.in.flight=1"],
                       input=b"".join(b"key=" + m + b"<end>" for m in messages), check=True, timeout=PATIENCE)

    def produce(self, topic: str, lines: list[str], partition: int = 0, idempotent: bool = True, codec: str = "none") -> None:
        subprocess.run(["kcat", "-P", "-b", self.plain, "-t", topic, "-p", str(partition), "-X", f"enable.idempotence={idempotent}",
                        "-z", codec], input="\n".join(lines) + "\n", text=True, check=True, timeout=PATIENCE)
