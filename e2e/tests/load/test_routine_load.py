"""Routine Load from a real Kafka broker, on three FEs and two BEs."""
import json
import signal
import time

import pymysql
import pytest
from engine_fixture import BUILD, PATIENCE
from faults_fixture import call, rng, rounds
from files_fixture import pairs
from kafka_fixture import PASSWORD, Kafka
from quorum_fixture import Quorum


@pytest.fixture(scope="module")
def kafka(tmp_path_factory):
    broker = Kafka(tmp_path_factory.mktemp("kafka"))
    yield broker
    broker.kill()


@pytest.fixture(scope="module")
def engine(kafka):
    with Quorum(be=2) as e:
        e.sql("CREATE DATABASE d")
        yield e


class Job:
    """A topic, and a table and a job of its name."""

    def __init__(self, engine, kafka, keys="", partitions=1):
        self.engine, self.kafka, self.topic = engine, kafka, kafka.topic(partitions)
        self.name = f"d.{self.topic}"
        engine.sql(f"CREATE TABLE {self.name} (k INT NOT NULL, v STRING, n INT DEFAULT '5') {keys}")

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
    lag = f'roost_fe_routine_load_lag_messages{{db="d",job_name="{job.topic}"}} 1'
    job.wait(lambda: any(lag in call(int(fe["HttpPort"]), "GET", "/metrics")[2] for fe in engine.rows("SHOW FRONTENDS")))
    job.do("RESUME")
    job.has((1, "1.10"), (4, "later"))
    engine.sql(f"DROP TABLE {job.name}")
    assert "was dropped" in job.reaches("CANCELLED")


def test_a_row_without_a_partition_and_a_redistributed_table(engine, kafka):
    job = Job(engine, kafka, "PARTITION BY RANGE (k) (PARTITION p VALUES LESS THAN ('10'))")
    job.send("1\ta\t0", "10\tb\t0")
    job.create()
    assert "partition 0, offset 1: The row is out of partition ranges" in job.reaches("PAUSED")
    engine.sql(f"ALTER TABLE {job.name} DISTRIBUTED BY HASH (k) BUCKETS 3")
    job.send("2\tc\t0")
    job.do("RESUME")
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
