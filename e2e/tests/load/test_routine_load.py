"""Routine Load from a real Kafka broker, on three FEs and two BEs."""
import base64
import contextlib
import decimal
import itertools
import json
import pathlib
import re
import signal
import subprocess
import tempfile
import time

import pymysql
import pytest
from engine_fixture import BUILD, PATIENCE, REPO, free_ports
from faults_fixture import call, rng, rounds
from files_fixture import pairs
from kafka_fixture import PASSWORD, Kafka
from kafka_services import AWS, SECRET
from quorum_fixture import Quorum
from remote_servers import postgres


@pytest.fixture(scope="module")
def kafka(tmp_path_factory):
    broker = Kafka(tmp_path_factory.mktemp("kafka"))
    yield broker
    broker.kill()
    broker.services.shutdown()
    broker.services.server_close()


@pytest.fixture(scope="module")
def engine(kafka):
    with Quorum(be=2) as e:
        e.sql("CREATE DATABASE d")
        yield e


class Job:
    """A topic, and a table and a job of its name."""

    def __init__(self, engine, kafka, keys="", partitions=1, columns="v STRING, n INT DEFAULT '5'"):
        self.engine, self.kafka, self.topic = engine, kafka, kafka.topic(partitions)
        self.name = f"d.{self.topic}"
        engine.sql(f"CREATE TABLE {self.name} (k INT NOT NULL, {columns}) {keys}")

    def create(self, clauses="", source=None, user="root", **properties):
        source = {"kafka_broker_list": self.kafka.plain, "kafka_topic": self.topic, "property.kafka_default_offsets": "OFFSET_BEGINNING",
                  **(source or {})}
        self.engine.sql(f"CREATE ROUTINE LOAD {self.name} ON {self.topic} {clauses} "
                        f"PROPERTIES ({pairs({'max_batch_interval': 1, **properties})}) FROM KAFKA ({pairs(source)})", user=user)

    def send(self, *lines, partition=0):
        self.kafka.produce(self.topic, list(lines), partition)

    def do(self, verb, rest=""):
        self.engine.sql(f"{verb} ROUTINE LOAD FOR {self.name} {rest}")

    def show(self):
        return self.engine.rows(f"SHOW ALL ROUTINE LOAD FOR {self.name}")[0]

    def wait(self, probe):
        try:
            self.engine.wait("the job gets there", probe, PATIENCE)
        finally:
            print(self.show())

    def reaches(self, state):
        self.wait(lambda: self.show()["State"] == state)
        return self.show()["ReasonOfStateChanged"]

    def skip(self, *offsets):
        for offset in offsets:
            assert f"offset {offset}: " in self.reaches("PAUSED")
            self.do("RESUME", "SKIP MESSAGE")

    def has(self, *rows, select="k, v"):
        self.wait(lambda: self.engine.sql(f"SELECT {select} FROM {self.name} ORDER BY 1") == rows)


def test_csv_from_the_end_and_new_partitions(engine, kafka):
    job = Job(engine, kafka)
    job.send("9,old")
    job.create("COLUMNS TERMINATED BY ',', COLUMNS (k, x, v = upper(x)), WHERE k > 0", {"property.kafka_default_offsets": "OFFSET_END"})
    job.reaches("RUNNING")
    kafka.admin("grow", job.topic, 2)
    job.send("1,a", "0,unselected")
    job.send("2,b", partition=1)
    job.has((1, "A"), (2, "B"))
    assert json.loads(job.show()["Progress"]) == {"0": "2", "1": "0"}
    job.do("STOP")
    with pytest.raises(pymysql.MySQLError, match="already ended"):
        job.do("RESUME")


def test_json_changes_and_bad_messages(engine, kafka):
    job = Job(engine, kafka, "PRIMARY KEY (k)")
    job.send('{"k": 1, "v": 1.10}', '{"k": 2, "v', '{"k": 3}', '{"k": 3, "__op": 1}')
    job.create("COLUMNS (k, v)", format="json", max_error_number=1, partial_update="true")
    job.has((1, "1.10", 5), select="*")
    job.send('{"v": "no key"}')
    assert "partition 0, offset 4: column k" in job.reaches("PAUSED")
    job.send('{"k": 4, "v": "later"}')
    lag = f'roost_fe_routine_load_lag_messages{{db="d",job_name="{job.topic}"}} 2'
    job.wait(lambda: any(lag in call(int(fe["HttpPort"]), "GET", "/metrics")[2] for fe in engine.rows("SHOW FRONTENDS")))
    job.do("RESUME")
    job.has((1, "1.10"), (4, "later"))
    engine.sql(f"DROP TABLE {job.name}")
    assert "was dropped" in job.reaches("CANCELLED")


def test_a_job_pauses_before_a_row_whose_generated_column_fails(engine, kafka):
    job = Job(engine, kafka, columns="v STRING, n INT AS CAST(v AS INT)")
    job.send(*(f"{k}\t{'x' if k == 6 else k}" for k in range(9)))
    job.create()
    assert re.match("partition 0, offset 6: .*column n", job.reaches("PAUSED"))
    job.skip(6)
    job.has(*((k,) for k in range(9) if k != 6), select="n")
    assert json.loads(job.show()["Statistic"])["skippedMessages"][0]["value"] == "6\tx"
    job.do("STOP")


@pytest.mark.parametrize("clauses", ["", "COLUMNS (k, v, x, n = x + 1)"])
def test_a_job_pauses_before_an_invalid_value(engine, kafka, clauses):
    job = Job(engine, kafka, partitions=2)
    job.send("1\ta\t0", "2\tb\t1.234,50", "3\tc\t0")
    job.send(*numbered(4, 5), partition=1)
    job.create(clauses, max_error_number=100, desired_concurrent_number=1)
    for _ in range(2):
        assert re.match("partition 0, offset 1: .*column n", job.reaches("PAUSED"))
        assert engine.sql(f"SELECT k FROM {job.name} WHERE k < 4") == ((1,),)
        job.do("RESUME")
    job.skip(1)
    job.has((1,), (3,), (4,), (5,), select="k")
    kept, = json.loads(job.show()["Statistic"])["skippedMessages"]
    assert (kept["partition"], kept["offset"], kept["value"]) == (0, 1, "2\tb\t1.234,50")
    job.do("PAUSE")
    with pytest.raises(pymysql.MySQLError, match="not paused before a bad message"):
        job.do("RESUME", "SKIP MESSAGE")
    job.do("STOP")


def test_a_row_without_a_partition_and_a_redistributed_table(engine, kafka):
    job = Job(engine, kafka, "PARTITION BY RANGE (k) (PARTITION p VALUES LESS THAN ('10'))")
    job.send("1\ta\t0", "10\tb\t0")
    job.create()
    assert "partition 0, offset 1: The row is out of partition ranges" in job.reaches("PAUSED")
    engine.sql(f"ALTER TABLE {job.name} DISTRIBUTED BY HASH (k) BUCKETS 3")
    job.send("2\tc\t0")
    job.skip(1)
    job.has((1, "a"), (2, "c"))
    job.do("STOP")


def test_an_offset_that_is_gone(engine, kafka):
    job = Job(engine, kafka)
    job.send("1\ta\t0", "2\tb\t0", "3\tc\t0")
    kafka.admin("trim", job.topic, 2)
    job.create(source={"kafka_partitions": 0, "kafka_offsets": 1})
    assert "partition 0, offset 1: Offset out of range" in job.reaches("PAUSED")
    job.do("ALTER", "FROM KAFKA ('kafka_partitions' = '0', 'kafka_offsets' = 'OFFSET_BEGINNING')")
    job.do("RESUME")
    job.has((3, "c"))
    job.do("PAUSE")
    job.do("RESUME")
    job.send("4\td\t0")
    job.has((3, "c"), (4, "d"))
    job.do("STOP")


def test_sasl_over_tls_and_privileges(engine, kafka):
    job = Job(engine, kafka)
    job.send("1\ta\t0")
    source = {"kafka_broker_list": kafka.secure, "property.security.protocol": "SASL_SSL", "property.sasl.mechanism": "PLAIN",
              "property.sasl.username": "app", "property.sasl.password": "wrong", "property.ssl.ca.pem": kafka.certificate}
    engine.sql("CREATE USER ann")
    engine.sql(f"GRANT SELECT ON {job.name} TO ann")
    with pytest.raises(pymysql.MySQLError, match="INSERT"):
        job.create(source=source, user="ann")
    engine.sql(f"GRANT INSERT ON {job.name} TO ann")
    for name, words in ("plugin.library.paths", "not supported"), ("ssl.ca.location", "OPERATE"):
        with pytest.raises(pymysql.MySQLError, match=words):
            job.create(source={f"property.{name}": kafka.folder / "ca.pem"}, user="ann")
    job.create(source=source, user="ann")
    assert "Invalid username or password" in job.reaches("PAUSED")
    job.do("ALTER", f"FROM KAFKA ('property.sasl.password' = '{PASSWORD}')")
    job.do("RESUME")
    job.has((1, "a"))
    assert PASSWORD not in str(job.show())
    engine.sql(f"REVOKE INSERT ON {job.name} FROM ann")
    assert "Access denied" in job.reaches("PAUSED")


@pytest.mark.parametrize("bits", [256, 512])
def test_scram(engine, kafka, bits):
    kafka.add_scram_user(bits)
    job = Job(engine, kafka)
    job.send("1\ta\t0")
    job.create(source={"kafka_broker_list": kafka.secure, "property.security.protocol": "SASL_SSL",
                       "property.ssl.ca.pem": kafka.certificate, "property.sasl.mechanism": f"SCRAM-SHA-{bits}",
                       "property.sasl.username": "app", "property.sasl.password": PASSWORD})
    job.has((1, "a"))


def test_a_client_certificate_from_an_intermediate_ca(engine, kafka):
    key, chain = kafka.client_chain()
    job = Job(engine, kafka)
    job.send("1\ta\t0")
    job.create(source={"kafka_broker_list": kafka.mutual, "property.security.protocol": "SSL", "property.ssl.ca.pem": kafka.certificate,
                       "property.ssl.certificate.pem": chain, "property.ssl.key.pem": key})
    job.has((1, "a"))


@pytest.mark.parametrize("codec", ["gzip", "snappy", "lz4", "zstd"])
def test_compressed_batches(engine, kafka, codec):
    job = Job(engine, kafka)
    kafka.produce(job.topic, [f"{k}\tv\t0" for k in range(100)], codec=codec)
    job.create()
    job.has(*((k, "v") for k in range(100)))


def numbered(*keys):
    return [f"{k}\tv\t0" for k in keys]


@pytest.mark.long("variants")
@pytest.mark.parametrize(("start", "partitions", "paused"), [("BEGINNING", 1, True), ("END", 1, True), ("BEGINNING", 2, True),
                                                             ("BEGINNING", 1, False)])
def test_a_recreated_topic_pauses_the_job(engine, kafka, start, partitions, paused):
    job = Job(engine, kafka, partitions=partitions)
    job.send(*numbered(1, 2))
    job.create(source={"property.kafka_default_offsets": f"OFFSET_{start}"})
    job.wait(lambda: json.loads(job.show()["Statistic"])["committedTaskNum"] >= 2)
    if paused:
        job.do("PAUSE")
    kafka.admin("delete", job.topic)
    kafka.admin("create", job.topic, 1)
    job.send(*numbered(3, 4, 5))
    if paused:
        job.do("RESUME")
    assert "was recreated" in job.reaches("PAUSED")
    job.do("ALTER", "FROM KAFKA ('kafka_partitions' = '0', 'kafka_offsets' = 'OFFSET_BEGINNING')")
    job.do("RESUME")
    job.has(*((k, "v") for k in range(3 if start == "END" else 1, 6)))
    job.do("STOP")


def test_retention_is_no_new_topic_and_losses_add_up(engine, kafka):
    job = Job(engine, kafka)
    job.send("1\ta\tx")
    job.create(strict_mode="false")
    job.has((1, "a"))
    kafka.admin("trim", job.topic, 1)
    job.send("2\tb\ty")
    job.has((1, "a"), (2, "b"))
    assert [(loss["Count"], loss["FirstValue"]) for loss in json.loads(job.show()["Statistic"])["unreadValues"]] == [(2, "x")]
    job.do("STOP")


def oauth(kafka, prefix, properties):
    return {"kafka_broker_list": kafka.secure, "property.security.protocol": "SASL_SSL", "property.sasl.mechanism": "OAUTHBEARER",
            "property.ssl.ca.pem": kafka.certificate} | {prefix + name: value for name, value in properties.items()}


@pytest.mark.long("variants")
def test_oauth_tokens_are_renewed(engine, kafka):
    job, prefix = Job(engine, kafka), "property.sasl.oauthbearer."
    job.send(*numbered(1))
    job.create(source=oauth(kafka, prefix, {"method": "oidc", "token.endpoint.url": kafka.services.url, "client.id": "app",
                                            "client.secret": "wrong", "scope": "kafka read", "extensions": "a=b,logicalCluster=c2"}))
    for reason, name, value in ("HTTP status 401", "client.secret", SECRET), ("unknown cluster", "extensions", "logicalCluster=c1"):
        assert reason in job.reaches("PAUSED")
        job.do("ALTER", f"FROM KAFKA ('{prefix}{name}' = '{value}')")
        job.do("RESUME")
    job.has((1, "v"))
    time.sleep(kafka.services.lifetime)
    job.send(*numbered(2))
    job.has((1, "v"), (2, "v"))
    assert SECRET not in str(job.show())
    job.do("STOP")


@pytest.mark.long("variants")
def test_msk_iam(engine, kafka):
    job = Job(engine, kafka)
    job.send(*numbered(1))
    engine.sql("CREATE USER bob")
    engine.sql(f"GRANT INSERT ON {job.name} TO bob")
    borrowed = {"region": AWS["region"], "use_web_identity_token_file": "true", "sts.endpoint": kafka.services.url}
    with pytest.raises(pymysql.MySQLError, match="FILE"):
        job.create(source=oauth(kafka, "aws.msk.", borrowed), user="bob")
    job.create(source=oauth(kafka, "aws.msk.", AWS | {"secret_key": "wrong"}), user="bob")
    assert "invalid_token" in job.reaches("PAUSED")
    job.do("ALTER", f"FROM KAFKA ('aws.msk.secret_key' = '{SECRET}')")
    job.do("RESUME")
    job.has((1, "v"))
    assert SECRET not in str(job.show())
    job.do("STOP")


REGISTRY = "confluent.schema.registry.url"


def test_incomplete_sources_are_rejected(engine, kafka):
    job = Job(engine, kafka)
    for words, source, properties in [
            ("requires either", oauth(kafka, "aws.msk.", {"region": "x"}), {}), ("require a SASL", {"aws.msk.region": "x"}, {}),
            ("require each other", {}, {"format": "avro"}), ("Primary Key", {}, {"format": "json", "envelope": "debezium"}),
            ("without a query", {REGISTRY: kafka.services.url + "?"}, {"format": "avro"}), ("debezium or", {}, {"envelope": "canal"})]:
        with pytest.raises(pymysql.MySQLError, match=words):
            job.create(source=source, **properties)


def record(name, **fields):
    return {"type": "record", "name": name, "fields": [{"name": field, "type": kind} for field, kind in fields.items()]}


def unscaled(n):
    return n.to_bytes(n.bit_length() // 8 + 1, signed=True)


def texts(*columns):
    return ", ".join(["k", *(f"CAST({column} AS STRING)" for column in columns)])


MONEY = {"type": "bytes", "logicalType": "decimal", "precision": 38, "scale": 2}
AVRO_VALUES = [
    ("STRING", ["null", "string"], {"string": 'é"\n'}, 'é"\n'), ("INT", ["null", "int"], None, None), ("BOOLEAN", "boolean", True, "1"),
    ("BIGINT", "long", -2**63, str(-2**63)), ("DOUBLE", "double", 0.1 + 0.2, "0.30000000000000004"), ("FLOAT", "float", 0.1, "0.1"),
    ("DECIMAL(38, 2)", MONEY, unscaled(1 - 10**38).decode("latin1"), f"-{'9' * 36}.99"),
    ("DECIMAL(9, 2)", MONEY | {"type": "fixed", "name": "Cents", "size": 2, "precision": 4}, "\0\5", "0.05"),
    ("DECIMAL(9, 2)", "bank.Cents", "\xff\0", "-2.56"), ("DATE", {"type": "int", "logicalType": "date"}, 10101, "1997-08-28"),
    ("DATETIME", {"type": "long", "logicalType": "timestamp-micros"}, -1, "1970-01-01 08:59:59.999999"),
    ("DATETIME", {"type": "long", "logicalType": "local-timestamp-millis"}, 1000, "1970-01-01 00:00:01"),
    ("STRING", {"type": "int", "logicalType": "time-millis"}, 3723000, "01:02:03"),
    ("STRING", {"type": "enum", "name": "Side", "symbols": ["debit", "credit"]}, "credit", "credit"),
    ("JSON", {"type": "map", "values": {"type": "array", "items": record("x.Side", s="bank.Side")}}, {"a": [{"s": "debit"}], "b": []},
     '{"a": [{"s": "debit"}], "b": []}'),
]


def test_avro_types_schema_changes_and_bad_messages(engine, kafka):
    columns, kinds, values, expected = ({f"c{i}": item for i, item in enumerate(part)} for part in zip(*AVRO_VALUES, strict=True))
    job = Job(engine, kafka, columns="b VARBINARY, " + ", ".join(map(" ".join, columns.items())))
    whole = kafka.avro(record("bank.Entry", k="int", b="bytes", **kinds), {"k": 1, "b": '\0\\x41"\xff', **values})
    kafka.produce_bytes(job.topic, whole, whole[:-1], b"{}")
    job.create(source={REGISTRY: kafka.services.registry}, format="avro", timezone="Asia/Tokyo")
    assert "partition 0, offset 1: the message does not match" in job.reaches("PAUSED")
    assert engine.sql(f"SELECT {texts(*columns)}, b FROM {job.name}") == ((1, *expected.values(), b'\0\\x41"\xff'),)
    kafka.produce_bytes(job.topic, kafka.avro(record("bank.Entry", extra="string", k="long"), {"extra": "x", "k": 2}))
    withheld = kafka.services.schemas.pop()
    job.do("RESUME", "SKIP MESSAGE")
    assert "schema registry: HTTP status 404" in job.reaches("PAUSED")
    assert "app:" not in str(job.show())
    kafka.services.schemas.append(withheld)
    job.do("RESUME")
    job.skip(2)
    job.has((1,), (2,), select="k")
    job.do("STOP")


@pytest.mark.long("variants")
@pytest.mark.parametrize("derived", [False, True])
def test_avro_values_keep_their_types(engine, kafka, derived):
    job = Job(engine, kafka, columns="at DATETIME, day DATE, body STRING, hr INT, cents BIGINT, loud STRING, raw VARBINARY")
    instant = {"type": "long", "logicalType": "timestamp-millis"}
    schema = record("Entry", k="int", AT=instant, day=instant, body="bytes", amount=MONEY | {"precision": 20}, blob="bytes")
    job.kafka.produce_bytes(job.topic, kafka.avro(schema, {
        "k": 1, "AT": 72_000_000, "day": 72_000_000, "body": "ö\\x41\n".encode().decode("latin1"),
        "amount": unscaled(2**53 + 1).decode("latin1"), "blob": "\xff"}))
    job.create("COLUMNS (k, at, day, body, amount, `blob`, hr = hour(at), cents = amount * 100, loud = upper(body), raw = `blob`)"
               * derived, source={REGISTRY: kafka.services.registry}, format="avro", timezone="Asia/Tokyo")
    job.has((1, "1970-01-02 05:00:00", "1970-01-02", "ö\\x41\n", *((5, 2**53 + 1, "Ö\\X41\n", b"\xff") if derived else [None] * 4)),
            select=texts("at", "day") + ", body, hr, cents, loud, raw")
    job.do("STOP")


@pytest.mark.long("variants")
@pytest.mark.parametrize("derived", [False, True])
def test_nested_avro_values_keep_their_types(engine, kafka, derived):
    job = Job(engine, kafka, columns="notes ARRAY<STRING>, parts MAP<STRING, STRUCT<day DATE, amount DECIMAL(38, 2)>>, "
                                     "raw VARBINARY, rate DOUBLE, paid BOOLEAN, shown STRING")
    line = record("Line", note="bytes")
    part = record("Part", day={"type": "long", "logicalType": "timestamp-millis"}, amount=MONEY)
    entry = record("Entry", k="int", lines={"type": "array", "items": line}, parts={"type": "map", "values": part},
                   rate="double", paid="boolean")
    kafka.produce_bytes(job.topic, kafka.avro(record("Batch", entries={"type": "array", "items": entry}), {"entries": [{
        "k": k, "lines": [{"note": "ö\\x41".encode().decode("latin1")}, {"note": "\xff"}][:k],
        "parts": {"a": {"day": 54_000_000, "amount": unscaled(10**37 + 1).decode("latin1")}}, "rate": 9.5, "paid": True} for k in (1, 2)]}))
    job.create(f"COLUMNS (k, notes, parts, raw, rate, paid{', shown = concat(greatest(rate, 10), paid + 1)' * derived})",
               source={REGISTRY: kafka.services.registry}, format="avro", timezone="Asia/Tokyo", json_root="$.entries",
               strip_outer_array="true",
               jsonpaths=json.dumps(["$.k", "$.lines[0:1].note", "$.parts", "$.lines[1].note", "$.rate", "$.paid"]))
    job.has(*((k, "ö\\x41", "1970-01-02", f"{10**35}.01", raw, 9.5, 1, "102" if derived else None) for k, raw in ((1, None), (2, b"\xff"))),
            select=texts("notes[1]", "parts['a'].day", "parts['a'].amount") + ", raw, rate, paid, shown")
    job.do("STOP")


def test_avro_fields_in_two_cases_promoted_or_compared_as_text(engine, kafka):
    job = Job(engine, kafka, columns="amount INT, most DOUBLE, shown STRING")
    kafka.produce_bytes(job.topic, *(
        kafka.avro(record("Entry", k="int", Amount="int", amount="int", rate=kind, paid="boolean"),
                   {"k": k, "Amount": 5, "amount": 7, "rate": 9, "paid": k == 1}) for k, kind in ((1, "int"), (2, "double"))))
    job.create("COLUMNS (k, amount, rate, paid, most = greatest(rate, 10), shown = if(paid = 'true', 'Y', 'N'))",
               source={REGISTRY: kafka.services.registry}, format="avro")
    job.has((1, 7, 10, "Y"), (2, 7, 10, "N"), select="*")
    job.do("STOP")


@pytest.mark.long("variants")
def test_an_avro_boolean_that_is_used_as_a_string_is_true_or_false(engine, kafka):
    uses = {"a": "concat({})", "b": "upper(ifnull({}, false))", "c": "if(k = 1, {}, 'no')", "d": "concat(if(k = 1, {}, NULL))",
            "e": "CAST({} AS STRING)", "f": "concat({} + 1)", "g": "if({} = concat(a), 'Y', 'N')"}
    job = Job(engine, kafka, columns=", ".join(f"{c}2 STRING" for c in uses))
    kafka.produce_bytes(job.topic, kafka.avro(record("Flags", k="int", **dict.fromkeys(uses, "boolean")),
                                              {"k": 1, **dict.fromkeys(uses, True)}))
    job.create(f"COLUMNS (k, {', '.join(uses)}, {', '.join(f'{c}2 = {use.format(c)}' for c, use in uses.items())})",
               source={REGISTRY: kafka.services.registry}, format="avro")
    job.has((1, "true", "TRUE", "true", "true", "true", "2", "Y"), select="*")
    job.do("STOP")


def event(op, before=None, after=None):
    return json.dumps({"op": op, "before": before, "after": after})


@pytest.mark.long("variants")
def test_debezium_deletes_despite_merge_condition(engine, kafka):
    job = Job(engine, kafka, "PRIMARY KEY (k)", columns="v INT NOT NULL")
    job.send(*(event("c", after={"k": k, "v": 5}) for k in range(4)))
    job.create(format="json", envelope="debezium", merge_condition="v")
    job.has(*((k, 5) for k in range(4)))
    job.send(event("u", after={"k": 0, "v": 6}), event("d", {"k": 0, "v": 0}), event("d", {"k": 1, "v": 0}),
             event("c", after={"k": 1, "v": 1}), event("u", {"k": 2, "v": 3}, {"k": 2, "v": 4}), event("u", after={"k": 3, "v": 7}))
    job.has((1, 1), (2, 5), (3, 7))
    job.do("STOP")


@pytest.mark.parametrize(("field", "clauses"), [("day", ""), ("at", "COLUMNS (k, at, day = date(at))")])
def test_debezium_removes_the_row_of_a_changed_key(engine, kafka, field, clauses):
    job = Job(engine, kafka, "PRIMARY KEY (k, day)", columns="day DATE NOT NULL")
    old, new = ({"k": 1, field: day} for day in ("2026-01-31", "2026-02-01"))
    job.send(event("c", after=old), event("u", old, new))
    job.create(clauses, format="json", envelope="debezium")
    job.has((1, "2026-02-01"), select=texts("day"))
    job.do("STOP")


def test_debezium_removes_a_row_whose_key_was_made_of_null(engine, kafka):
    job = Job(engine, kafka, "PRIMARY KEY (k, day)", columns="day DATE NOT NULL, v INT")
    old, new = ({"k": 1, "closed": day, "v": None} for day in (None, "2026-02-01"))
    job.send(event("c", after=old), event("u", old, new))
    job.create("COLUMNS (k, closed, v, day = coalesce(closed, '9999-12-31'))", format="json", envelope="debezium")
    job.has((1, "2026-02-01"), select=texts("day"))
    job.do("STOP")


@pytest.mark.long("variants")
@pytest.mark.parametrize("clauses", ["", "COLUMNS (k, day, v, day = date(day))"])
def test_the_halves_of_a_key_change_fail_together(engine, kafka, clauses):
    job = Job(engine, kafka, "PRIMARY KEY (k, day) PARTITION BY RANGE (day) (PARTITION p VALUES LESS THAN ('2027-01-01'))",
              columns="day DATE NOT NULL, v INT")
    n = 1101  # one update straddles row 2,048, where the executor's first batch would end
    old = [{"k": k, "day": "2026-01-31", "v": 1} for k in range(n)]
    faults = [{"day": "2026-02-01", "v": "x"}, {"day": "2027-02-01"}]
    job.send(*(event("c", after=row) for row in old), *(event("u", row, row | faults[row["k"] % 2]) for row in old),
             *(event("u", {"k": n + i, "day": day, "v": None}, old[0] | {"k": n + i}) for i, day in enumerate([None, "2027-02-01"])))
    job.create(clauses, format="json", envelope="debezium", max_error_number=n, strict_mode="true")
    job.wait(lambda: json.loads(job.show()["Progress"] or "{}") == {"0": str(2 * n + 1)})
    assert engine.sql(f"SELECT count(*), count(v) FROM {job.name} WHERE day = '2026-01-31'") == ((n + 2, n + 2),)
    assert json.loads(job.show()["Statistic"])["errorRows"] == n
    job.do("STOP")


CHANGED = "day DATE, at DATETIME, amount DECIMAL(38, 2)"
TIMES = {"day": "io.debezium.time.Date", "at": "io.debezium.time.MicroTimestamp"}


def change(kafka, form, op, k, cents):
    image, row = "before" if op == "d" else "after", {"k": k, "day": 10101, "at": 86400_000001}
    event = {"before": None, "after": None, "op": op}
    if form == "avro":
        value = record("Value", k="int", **{field: {"type": "long", "connect.name": name} for field, name in TIMES.items()}, amount=MONEY)
        return kafka.avro(record("db.t.Envelope", before=["null", value], after=["null", "Value"], op="string"),
                          event | {image: {"db.t.Value": row | {"amount": unscaled(cents).decode("latin1")}}})
    fields = [{"field": "k", "type": "int32"}, *({"field": field, "type": "int64", "name": name} for field, name in TIMES.items()),
              {"field": "amount", "type": "bytes", "name": "org.apache.kafka.connect.data.Decimal", "parameters": {"scale": "2"}}]
    amount = base64.b64encode(unscaled(cents)).decode()
    if k % 2:
        fields[-1] = {"field": "amount", "type": "struct", "name": "io.debezium.data.VariableScaleDecimal"}
        amount = {"scale": 2, "value": amount}
    schema = {"type": "struct", "fields": [{"field": name, "type": "struct", "fields": fields} for name in ("before", "after")]}
    return json.dumps({"schema": schema, "payload": event | {image: row | {"amount": amount}}}).encode()


@pytest.mark.parametrize("form", ["json", "avro"])
def test_debezium_changes_match_a_model(engine, kafka, form):
    job, dice, model, messages = Job(engine, kafka, "PRIMARY KEY (k)", columns=CHANGED), rng("debezium"), {}, []
    for op in "crud" * 20:
        k, cents = dice.randrange(20), dice.choice((-1, 1)) * dice.getrandbits(dice.randrange(120))
        messages.append(change(kafka, form, op, k, cents))
        model[k] = (k, "1997-08-28", "1970-01-02 00:00:00.000001", decimal.Decimal(f"{cents}e-2"))
        if op == "d":
            del model[k]
            messages.append(b"")
    kafka.produce_bytes(job.topic, *messages, change(kafka, form, "t", 0, 0))
    job.create(source={REGISTRY: kafka.services.registry} if form == "avro" else {}, format=form, envelope="debezium",
               timezone="Asia/Tokyo", max_batch_rows=30)
    assert "offset 100: the source table was truncated" in job.reaches("PAUSED")
    job.has(*sorted(model.values()), select=texts("day", "at") + ", amount")
    assert json.loads(job.show()["Statistic"])["tombstones"] == 20
    job.do("STOP")


@pytest.mark.long("variants")
@pytest.mark.parametrize("clauses", ["", "COLUMNS (k, day, at, amount, twice = k * 2)"])
def test_debezium_without_a_schema_guesses_no_unit(engine, kafka, clauses):
    job = Job(engine, kafka, "PRIMARY KEY (k)", columns=CHANGED + ", twice INT")
    rows = {"day": 10101, "amount": "1.25"}, {"at": 20240101120000}, {"amount": "AQ=="}, {"v": "__debezium_unavailable_value"}, {}
    job.send(*(json.dumps({"op": "c", "after": {"k": k, **row}}) for k, row in enumerate(rows)), '{"op": "d", "before": {"k": 4}}')
    job.create(clauses, format="json", envelope="debezium")
    job.skip(1, 2, 3)
    job.wait(lambda: json.loads(job.show()["Progress"]) == {"0": "5"})
    job.has((0, "1997-08-28", "1.25"), select=texts("day", "amount"))
    job.do("STOP")


@pytest.mark.long("variants")
def test_debezium_stores_no_placeholder_of_any_type(engine, kafka):
    job, word = Job(engine, kafka, "PRIMARY KEY (k)", columns="v STRING"), "__debezium_unavailable_value"
    compact = json.JSONEncoder(separators=(",", ":")).encode
    values = "kept", [word], list(word.encode()), {word: word}, compact({word: word})
    values += base64.b64encode(word.encode()).decode(), word.encode().hex()
    job.send(*(compact({"op": "u", "after": {"k": 1, "v": value}}) for value in values))
    job.create(format="json", envelope="debezium")
    job.skip(*range(1, 7))
    job.has((1, "kept"))
    job.do("STOP")


@pytest.mark.long("variants")
def test_debezium_deletes_by_key_despite_a_condition(engine, kafka):
    job = Job(engine, kafka, "PRIMARY KEY (k)", columns="v STRING")
    job.send(*(json.dumps({"op": "c", "after": {"k": k, "v": v}}) for k, v in enumerate(["a", "b", "z", None])),
             '{"op": "d", "before": {"k": 0, "v": null}}')
    job.create("WHERE v != 'z'", format="json", envelope="debezium")
    job.has((1, "b"))
    job.do("STOP")


@pytest.mark.long("variants")
def test_a_batch_with_colliding_ids_is_repeated(engine, kafka):
    job = Job(engine, kafka, columns="id BIGINT AUTO_INCREMENT")
    job.send('{"k": 1}', '{"k": 2, "id": 1}')
    job.create(format="json")
    job.has((1,), (2,), select="k")
    assert engine.sql(f"SELECT count(DISTINCT id) FROM {job.name}") == ((2,),)
    job.do("STOP")


@pytest.mark.long("variants")
def test_an_offline_partition_does_not_stop_the_others(engine, kafka):
    running, late = Job(engine, kafka), Job(engine, kafka)
    kafka.admin("start", "second")
    for job in running, late:
        kafka.admin("grow-on-second", job.topic, 2)
        job.send(*numbered(1), partition=1)
    running.create()
    running.has((1, "v"))
    kafka.admin("stop", "second")
    late.create(source={"property.kafka_default_offsets": "OFFSET_END"})
    for job in running, late:
        job.wait(lambda job=job: job.show()["OtherMsg"] == "Offline Kafka partitions: 1")
        job.send(*numbered(2))
    running.has((1, "v"), (2, "v"))
    late.has((2, "v"))
    late.do("PAUSE")
    kafka.admin("start", "second")
    for job in running, late:
        job.send(*numbered(3), partition=1)
    late.do("RESUME")
    running.has((1, "v"), (2, "v"), (3, "v"))
    late.has((2, "v"), (3, "v"))
    for job in running, late:
        job.do("STOP")
    kafka.admin("stop", "second")


@pytest.mark.long("variants")
def test_each_message_is_loaded_once_across_kills(engine, kafka):
    job, dice, sent = Job(engine, kafka, partitions=2), rng("routine load"), 0
    job.create(max_batch_rows=50)
    for kill in range(rounds(3, 100)):
        before = engine.sql(f"SELECT count(*) FROM {job.name}")
        for partition in 0, 1:
            job.send(*(f"{k}\tv\t0" for k in range(sent, sent + 400)), partition=partition)
            sent += 400
        engine.wait("rows arrive", lambda before=before: engine.sql(f"SELECT count(*) FROM {job.name}") > before, PATIENCE)
        time.sleep(dice.random() / 10)
        if kill % 10 == 2:  # a broker is slow to start
            kafka.kill()
            kafka.start()
            kafka.topic()
        elif kill % 2 == 0:
            engine.kill_fe(leader := engine.leader())
            engine.run_fe(leader)
            engine.wait_together()
        else:
            engine.processes.pop(name := f"be{dice.randrange(2)}").stop(signal.SIGKILL)
            engine.start(name, BUILD / "roost-be", "--role", "be", "--conf", engine.folder / f"{name}.conf")
        engine.wait_alive()
    job.wait(lambda: json.loads(job.show()["Progress"]) == dict.fromkeys("01", str(sent // 2 - 1)))
    assert engine.sql(f"SELECT count(*), count(DISTINCT k) FROM {job.name}") == ((sent, sent),)


SOURCE_COLUMNS = [  # in PostgreSQL, in Roost, a random value, and its text in PostgreSQL
    ("DATE NOT NULL", "DATE NOT NULL", "DATE '2026-01-01' + (random() * 3)::int", "to_char({}, 'YYYY-MM-DD')"),
    ("BIGINT", "BIGINT", "((random() - 0.5) * 9e18)::bigint + 1", "{}"), ("BOOLEAN", "BOOLEAN", "random() < 0.5", "{}::int"),
    ("NUMERIC(30, 4)", "DECIMAL(30, 4)", "(random() - 0.5)::numeric * 1e25 + 0.0001", "{}"),
    ("NUMERIC", "DECIMAL(38, 6)", "round(random()::numeric * 99, (random() * 6)::int)", "{}::numeric(38, 6)"),
    ("FLOAT8", "DOUBLE", "(random() * 999)::int + 0.125", "{}"), ("TEXT", "STRING", "'é\"' || md5(random()::text)", "{}"),
    ("BYTEA", "STRING", "convert_to('ö' || random(), 'UTF8')", "convert_from({}, 'UTF8')"),
    ("TIMESTAMP", "DATETIME", "TIMESTAMP '1969-01-01' + (random() * 1e9)::int * INTERVAL '1 s' + '1 us'",
     "to_char({}, 'YYYY-MM-DD HH24:MI:SS.US')"),
    ("TIMESTAMPTZ", "DATETIME", "to_timestamp((random() * 1e9)::int)", "to_char({}, 'YYYY-MM-DD HH24:MI:SS')"),
    ("TIME", "STRING", "TIME '00:00' + (random() * 86000)::int * INTERVAL '1 s'", "{}"), ("UUID", "STRING", "gen_random_uuid()", "{}"),
    ("JSONB", "JSON", "(ARRAY[jsonb_build_object('a', random()::int), '7', 'true', '\"7\"', '[1.10]'])[1 + (random() * 4)::int]", "{}"),
    ("SMALLINT", "SMALLINT", "((random() - 0.5) * 65000)::int", "{}"), ("REAL", "FLOAT", "(random() * 999)::int + 0.1", "{}"),
    ("VARCHAR(9)", "VARCHAR(9)", "(ARRAY['', 'null', '007', ' a '])[1 + (random() * 3)::int]", "{}"),
    ("MONEY", "DECIMAL(19, 2)", "(random() * 1e6 - 5e5)::numeric::money", "{}::numeric"),
    ("NUMERIC(9, 2)[]", "ARRAY<DECIMAL(9, 2)>", "ARRAY[random() * 99, NULL]", "to_json({})"),
    ("TEXT", "STRING", "(SELECT string_agg(md5(random()::text), '') FROM generate_series(1, 200))", "{}"),  # TOAST
    ("INT[]", "ARRAY<INT>", "ARRAY[1, (random() * 9)::int]", "to_json({})")]


@pytest.mark.soak
def test_debezium_keeps_a_table_equal_to_postgres(engine, kafka):
    """Roost's key has a column that PostgreSQL's lacks."""
    jars, dice = subprocess.check_output([REPO / "e2e/tools/drivers", "debezium"], text=True).strip() + "/debezium", rng("postgres")
    theirs, ours, values, shown = ({f"c{i}": item for i, item in enumerate(part)} for part in zip(*SOURCE_COLUMNS, strict=True))
    jobs = [Job(engine, kafka, "PRIMARY KEY (k, c0)", columns=", ".join(map(" ".join, ours.items())) + ", hr INT") for _ in range(2)]

    def change():
        k, name = dice.randrange(30), dice.choice(list(values))
        return dice.choice([f"INSERT INTO t VALUES ({k}, {', '.join(values.values())}) ON CONFLICT DO NOTHING"] * 3 + [
            f"UPDATE t SET {name} = {values[name]} WHERE k = {k}", f"UPDATE t SET c0 = {values['c0']} WHERE k = {k}",
            f"UPDATE t SET c{dice.randrange(1, len(values))} = NULL WHERE k = {k}", f"DELETE FROM t WHERE k = {k}",
            f"UPDATE t SET k = (SELECT max(k) + 30 FROM t) WHERE k = {k}"]) + ";"

    with contextlib.ExitStack() as stack:
        folder, (port,) = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(dir="/tmp"))), free_ports(1)
        folder.chmod(0o777)
        source = postgres(stack, folder, port)
        engine.wait("PostgreSQL answers", lambda: source("ALTER USER admin PASSWORD 'plum'; SELECT 1"))
        source(f"CREATE TABLE t (k INT PRIMARY KEY, {', '.join(map(' '.join, theirs.items()))}); ALTER TABLE t REPLICA IDENTITY FULL;"
               + "".join(change() for _ in range(40)))
        capture = stack.enter_context(subprocess.Popen(
            ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", f"{jars}/*:{jars}/classes", "Capture",
             "name=capture", "topic.prefix=pg",
             "connector.class=io.debezium.connector.postgresql.PostgresConnector", "plugin.name=pgoutput", "database.hostname=127.0.0.1",
             f"database.port={port}", "database.user=admin", "database.password=plum", "database.dbname=postgres",
             f"offset.storage.file.filename={folder}/offsets"], stdout=subprocess.PIPE))
        stack.callback(capture.kill)
        messages = [capture.stdout.readline().strip()]  # the snapshot has begun
        source("".join(change() for _ in range(400)) + "INSERT INTO t (k, c0) VALUES (-1, '2026-01-01')")
        messages += itertools.takewhile(lambda line: b'"k":-1' not in line, map(bytes.strip, capture.stdout))
        selected = ", ".join(f"coalesce(({form.format(name)})::text, 'None')" for name, form in shown.items())
        expected = source(f"SELECT k, {selected} FROM t WHERE k >= 0 ORDER BY k").splitlines()
        hours = source("SELECT coalesce(sum(extract(HOUR FROM c9)), 0) FROM t")
    for job, clauses in zip(jobs, ["", f"COLUMNS (k, {', '.join(ours)}, hr = hour(c9))"], strict=True):
        kafka.produce_bytes(job.topic, *messages)
        job.create(clauses, format="json", envelope="debezium", timezone="Asia/Tokyo", max_batch_rows=100)
        job.wait(lambda job=job: json.loads(job.show()["Progress"]) == {"0": str(len(messages) - 1)} or job.show()["State"] == "PAUSED")
        selected = ", ".join(name if kind.startswith(("ARRAY", "JSON")) else f"CAST({name} AS STRING)" for name, kind in ours.items())
        found = engine.sql(f"SELECT k, {selected} FROM {job.name} ORDER BY k")
        assert [list(map(str, row)) for row in found] == [line.split("\t") for line in expected] and len(found) > 10
        job.do("STOP")
    assert engine.sql(f"SELECT sum(hr) FROM {job.name}") == ((int(hours),),)
