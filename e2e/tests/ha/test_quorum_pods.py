"""Three front ends as pods start them: by the image's entrypoint, each under an address of its own with the same ports."""

import os
import shutil
import signal
import subprocess

import pymysql
import pytest

from conftest import privileged, wait_until
from engine_fixture import BUILD
from formats_fixture import in_own_network
from image_layout import lay_out
from mysql_shim import MYSQL

pytestmark = pytest.mark.long("faults")


class Pod:
    def __init__(self, folder, number):
        self.top, self.number, self.address = folder / f"c-fe-{number}", number, f"127.0.0.{11 + number}"
        lay_out(self.top)
        (self.top / "lib").symlink_to(BUILD)
        with open(self.top / "fe/conf/fe.conf", "a") as conf:
            conf.write(f"roost_bind_address = {self.address}\nroost_token_file = {folder}/token\nmin_graceful_exit_time_second = 1\n")
        self.process = None

    def start(self, service, **more):
        env = {**os.environ, "PATH": f"{self.top.parent}:{os.environ['PATH']}", "STARROCKS_ROOT": str(self.top), "HOST_TYPE": "IP",
               "POD_IP": self.address, "POD_NAME": self.top.name, **more}
        self.process = subprocess.Popen([self.top / "fe_entrypoint.sh", service], env=env, stdin=subprocess.DEVNULL)

    def stop(self, how=signal.SIGTERM):
        self.process.send_signal(how)
        self.process.wait(60)

    def sql(self, statement):
        with pymysql.connect(host=self.address, port=9030, user="root", autocommit=True) as c, c.cursor() as cursor:
            cursor.execute(statement)
            return cursor.fetchall()

    def sees(self, *addresses):
        """Whether it names these, all alive and well."""
        try:
            return {row[1] for row in self.sql("SHOW FRONTENDS") if row[9] == "true" and not row[13]} == set(addresses)
        except pymysql.MySQLError:
            return False


@pytest.mark.skipif(not privileged(), reason="needs a network of its own")
def test_found_join_restart_and_lose_a_disk(tmp_path):
    (tmp_path / "mysql").write_text(MYSQL)
    (tmp_path / "mysql").chmod(0o755)
    (tmp_path / "token").write_text("0123456789abcdef\n")
    pods = [Pod(tmp_path, number) for number in range(3)]
    addresses = [pod.address for pod in pods]

    def play():
        for pod in pods:  # all at once, as a StatefulSet does
            pod.start(addresses[0])
        wait_until("three are one", lambda: all(pod.sees(*addresses) for pod in pods))
        pods[2].sql("CREATE DATABASE kept")
        for pod in pods:
            pod.stop()
        for pod in pods:
            pod.start(addresses[0])
        wait_until("they are back", lambda: all(pod.sees(*addresses) for pod in pods))
        # The first one's disk is lost: it joins the others instead of founding a second cluster.
        pods[0].stop(signal.SIGKILL)
        shutil.rmtree(pods[0].top / "fe/meta")
        pods[0].start(addresses[1])
        wait_until("it is back", lambda: all(pod.sees(*addresses) for pod in pods))
        assert ("kept",) in pods[0].sql("SHOW DATABASES")
        # One leaves, and is added again with what it had.
        leader = next(row[1] for row in pods[0].sql("SHOW FRONTENDS") if row[6] == "LEADER")
        gone = next(pod for pod in reversed(pods) if pod.address != leader)
        stay = [pod for pod in pods if pod is not gone]
        stay[0].sql(f'ALTER SYSTEM DROP FOLLOWER "{gone.address}:9010"')
        wait_until("two are left", lambda: all(pod.sees(*(p.address for p in stay)) for pod in stay))
        gone.stop()
        gone.start(leader)
        wait_until("three again", lambda: all(pod.sees(*addresses) for pod in pods))
        # Two disks are lost, so nobody leads. The first pod founds nothing, whether the survivor answers or not.
        for pod in pods[:2]:
            pod.stop(signal.SIGKILL)
            shutil.rmtree(pod.top / "fe/meta")
        wait_until("no leader", lambda: all(row[6] != "LEADER" for row in pods[2].sql("SHOW FRONTENDS")))
        for service, founded in ((addresses[2], ""), (addresses[1], "true")):
            pods[0].start(service, REGISTER_TIMEOUT="0", ROOST_CLUSTER_FOUNDED=founded)
            assert pods[0].process.wait(60) == 1
            assert not list(pods[0].top.glob("fe/meta/log-*"))

    try:
        in_own_network(play)
    finally:
        for pod in pods:
            if pod.process and pod.process.poll() is None:
                pod.stop()
