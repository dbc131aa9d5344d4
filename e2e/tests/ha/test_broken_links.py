"""Half-broken networks: FEs, CNs and MinIO each in a network namespace, with single links cut.

With -s the tests print how long each fault lasted.
"""

import contextlib
import http.client
import itertools
import json
import signal
import socket
import time

import pymysql
import pytest

from conftest import privileged
from engine_fixture import BUILD, PATIENCE
from faults_fixture import S3_PASSWORD, S3_USER, minio
from partition_fixture import CutQuorum

pytestmark = [pytest.mark.long("faults"), pytest.mark.skipif(not privileged(), reason="it creates network namespaces")]
FES, CNS, STORE = (0, 1, 2), (3, 4, 5), 6
TOTALS = ((5000, 20000),)


class Network(CutQuorum):
    def __init__(self):
        super().__init__(cn=len(CNS))
        self.spaces = STORE + 1
        self.numbers = itertools.count(1)
        self.fe_conf = ("run_mode = shared_data\nroost_everywhere_rows = 1000\nmin_graceful_exit_time_second = 1\n"
                        f"aws_s3_path = roost\naws_s3_endpoint = http://{self.host(STORE)}:9000\naws_s3_region = us-east-1\n"
                        f"aws_s3_access_key = {S3_USER}\naws_s3_secret_key = {S3_PASSWORD}\n")

    def start_fe(self):
        (self.folder / "s3/roost").mkdir(parents=True)
        self.start("s3", "ip", "netns", "exec", self.space(STORE), "env", f"MINIO_ROOT_USER={S3_USER}",
                   f"MINIO_ROOT_PASSWORD={S3_PASSWORD}", "MINIO_BROWSER=off", "MINIO_UPDATE=off", f"HOME={self.folder}", minio(),
                   "server", self.folder / "s3")
        self.wait("MinIO listens", lambda: socket.create_connection((self.host(STORE), 9000)).close() or True)
        super().start_fe()

    def start_worker(self, role, name):
        at = CNS[int(name[2:])]
        conf = self.folder / f"{name}.conf"
        conf.write_text(f"storage_root_path = {self.folder}/{name}\nmem_limit = 512M\nroost_bind_address = {self.host(at)}\n"
                        f"roost_token_file = {self.token}\n")
        self.start(name, "ip", "netns", "exec", self.space(at), BUILD / "roost-be", "--role", role, "--conf", conf)
        self.addresses[name] = f"{self.host(at)}:9050"
        self.join(role, name)

    @contextlib.contextmanager
    def apart(self, these, those):
        for sender in these:
            self.cut(sender, *those)
        try:
            yield
        finally:
            self.heal()
            self.wait_together()
            self.wait("all FEs are ready", lambda: all(self.health(fe) == "OK" for fe in FES))
            self.wait("all CNs serve", lambda: not any(any(self.errors(fe).values()) for fe in FES))

    def errors(self, fe=0):
        rows = self.sql("SHOW COMPUTE NODES", fe=fe, cursorclass=pymysql.cursors.DictCursor)
        return {at: next(row["ErrMsg"] or row["Alive"] != "true" for row in rows if row["IP"] == self.host(at)) for at in CNS}

    def node_id(self, at):
        return next(row["ComputeNodeId"] for row in self.nodes("cn") if row["IP"] == self.host(at))

    def blacklist(self, fe=0):
        return {row[0]: row[1] for row in self.sql("SHOW COMPUTE NODE BLACKLIST", fe=fe)}

    def get(self, at, port, path, **headers):
        with contextlib.closing(http.client.HTTPConnection(self.host(at), port, timeout=PATIENCE)) as connection:
            connection.request("GET", path, headers=headers)
            reply = connection.getresponse()
            return reply.status, reply.read().decode()

    def health(self, fe):
        status, body = self.get(fe, self.fe_ports[fe][0], "/api/health")
        assert (status == 200) == (json.loads(body)["status"] == "OK")
        return json.loads(body)["status"]

    def report(self, fe=0):
        """A query that reads object storage on every CN, and exchanges rows. Returns the number of its retries and its seconds."""
        log = self.folder / f"{self.name(fe)}.log"
        before, began = log.read_text().count("event=retry"), time.monotonic()
        assert self.sql(f"SELECT count(*), sum(n) FROM (SELECT v, count(*) n FROM d.t WHERE k > -{next(self.numbers)} GROUP BY v) x",
                        fe=fe, init_command="SET query_goal = 'fast'") == TOTALS
        return log.read_text().count("event=retry") - before, time.monotonic() - began

    def refuses(self, fe):
        try:
            self.sql("SELECT 1", fe=fe)
        except pymysql.MySQLError as error:
            return "cut off from the majority" in str(error)
        return False


@pytest.fixture(scope="module")
def net():
    with Network() as n:
        n.sql("CREATE DATABASE d")
        # The end of each object is cached as its footer. The padding keeps the other columns out of it.
        n.sql('CREATE TABLE d.t (p INT, k BIGINT, v BIGINT, padding STRING) PARTITION BY (p) PROPERTIES ("datacache.enable" = "false")')
        padding = ", ".join(f"sha2(concat(range, '{salt}'), 256)" for salt in "abc")
        n.sql(f"INSERT INTO d.t SELECT range % 9, range, range % 5000, concat({padding}) FROM range(20000)")
        n.report()
        yield n


@pytest.mark.parametrize(("others", "what"), [((STORE,), "object storage"), (CNS[1:], "the worker")])
def test_a_worker_that_is_cut_off_is_blacklisted_until_its_links_work(net, others, what):
    with net.apart(CNS[:1], others):
        _, seconds = net.report()
        print(f"\ncut off from {what}: the first query took {seconds:.1f} s")
        net.wait("only that one is blamed", lambda: all(net.blacklist(fe) == {net.node_id(CNS[0]): "AUTO"} for fe in FES))
        assert net.errors()[CNS[0]].startswith(f"cut off from {what} at ")
        assert [net.report(fe)[0] for fe in FES] == [0, 0, 0]
    assert net.blacklist() == {}


def test_a_leader_without_workers_hands_over(net):
    leader = net.wait_together()
    other = (leader + 1) % len(FES)
    with net.apart([leader], CNS):
        net.wait("another FE leads", lambda: net.leader(fe=other) not in {leader, None})
        net.report(other)
        net.wait("it is not ready", lambda: net.health(leader) == "NO_WORKERS")


@pytest.mark.parametrize("fault", ["follower", "zone"])
def test_an_fe_in_a_minority_refuses_clients(net, fault):
    leader = net.wait_together()
    alone = leader if fault == "zone" else (leader + 1) % len(FES)
    others = [fe for fe in FES if fe != alone]
    inside, outside = ([alone, CNS[0]], [*others, *CNS[1:]]) if fault == "zone" else ([alone], others)
    with net.connect(fe=alone) as session, net.apart(inside, outside):
        began = time.monotonic()
        net.wait("it refuses logins", lambda: net.refuses(alone))
        print(f"\n{fault}: clients were refused after {time.monotonic() - began:.1f} s")
        net.wait("it is not ready", lambda: net.health(alone) == "MINORITY")
        with pytest.raises(pymysql.MySQLError, match="cut off from the majority"):
            session.query("SELECT count(*) FROM d.t")
        assert net.get(alone, net.fe_ports[alone][0], "/api/d/get_load_state?label=x", Authorization="Basic cm9vdDo=")[0] == 503
        net.wait("the majority writes", lambda: net.sql(f"CREATE DATABASE IF NOT EXISTS {fault}s", fe=others[0]) is not None)


@pytest.mark.parametrize("workers", [CNS[:2], CNS, pytest.param((), marks=pytest.mark.soak)])
def test_a_leader_that_is_cut_off_answers_no_query(net, workers):
    """With two CNs its side has half of the nodes, and all of them seem alive for some seconds."""
    alone = net.wait_together()
    inside = [alone, *workers]
    outside = [at for at in FES + CNS if at not in inside]
    with net.connect(fe=alone) as session, net.apart(inside, outside):
        time.sleep(1)  # its lease
        with pytest.raises(pymysql.MySQLError, match="cut off from the majority"):
            session.query("SHOW DATABASES")


def test_fes_without_any_leader_answer_queries(net):
    """The leader loses both followers at once and last: an FE that is cut off while another still leads is in a minority."""
    leader = net.wait_together()
    followers = [fe for fe in FES if fe != leader]
    with net.apart(followers[:1], followers[1:]), net.apart([leader], followers):
        net.wait("no FE leads", lambda: all(net.leader(fe=fe) is None for fe in FES))
        assert [net.health(fe) for fe in FES] == ["OK"] * 3
        net.report(1)


def test_an_administrator_blacklists_a_node(net):
    def tasks():
        metrics = net.get(CNS[1], 8040, "/metrics")[1].splitlines()
        return sum(float(line.split()[-1]) for line in metrics if line.startswith("roost_tasks_total"))

    node = net.node_id(CNS[1])
    with pytest.raises(pymysql.MySQLError, match=f"no backend with the id {node}"):
        net.sql(f"ADD BACKEND BLACKLIST {node}")
    net.sql(f"ADD COMPUTE NODE BLACKLIST {node}", fe=1)
    assert net.blacklist(2) == {node: "MANUAL"}
    before = tasks()
    net.report(2)
    assert tasks() == before
    net.sql(f"DELETE COMPUTE NODE BLACKLIST {node}")
    assert net.blacklist(2) == {}
    net.wait("it runs tasks again", lambda: net.report(2) and tasks() > before)


@pytest.mark.soak
def test_a_worker_is_not_blacklisted_in_favor_of_one_with_the_same_fault(net):
    stalled, idle, witness = map(net.node_id, CNS)
    net.sql("ANALYZE TABLE d.t")  # in the background it would stall on any CN
    net.sql(f"ADD COMPUTE NODE BLACKLIST {idle}, {witness}")
    with net.apart(CNS[:2], [STORE]):
        with pytest.raises(pymysql.MySQLError):
            net.sql("SELECT sum(v) FROM d.t", init_command="SET query_timeout = 4")
        net.wait("it is blamed", lambda: str(net.errors()[CNS[0]]).startswith("cut off"))
        net.sql(f"DELETE COMPUTE NODE BLACKLIST {idle}")
        time.sleep(3)
        listed = net.blacklist()
        net.sql(f"DELETE COMPUTE NODE BLACKLIST {witness}")
        net.wait("a better one takes over", lambda: net.blacklist() == {stalled: "AUTO"})
    assert listed == {witness: "MANUAL"}


@pytest.mark.soak
def test_the_leader_stays_when_it_is_first_to_notice_a_dead_worker():
    """A deleted pod refuses connections for a moment, and then its address is silent."""
    with Network() as net:
        leader = net.wait_together()
        for fe in set(FES) - {leader}:
            net.wait("it sees all CNs", lambda fe=fe: not any(net.errors(fe).values()))
        for fe in set(FES) - {leader}:
            net.cut(fe, CNS[0])
        net.processes.pop("cn0").stop(signal.SIGKILL)
        time.sleep(8)
        assert net.wait_together() == leader


@pytest.mark.soak
def test_an_observer_answers_when_the_machine_of_the_only_voter_is_lost():
    net = Network()
    net.fes, net.want["cn"] = 1, 1
    with net:
        net.add_fe(1, "OBSERVER")
        net.wait_together()
        net.cut(1, 0)
        net.kill_fe(0)
        assert net.sql("SELECT 1", fe=1) == ((1,),)
