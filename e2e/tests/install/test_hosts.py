"""The engine on hosts with several volumes or with IPv6, and what it logs when it crashes."""

import signal

from faults_fixture import Faulty


def test_rowsets_are_spread_over_volumes(tmp_path):
    a, b = tmp_path / "a", tmp_path / "b"
    with Faulty(s3=False, worker_conf=f"storage_root_path = {a},medium:ssd; {b};") as e:
        e.sql("CREATE DATABASE d")
        e.sql("CREATE TABLE d.t (k INT) DISTRIBUTED BY HASH(k) BUCKETS 4")
        for _ in range(2):
            e.sql("INSERT INTO d.t SELECT * FROM TABLE(generate_series(1, 100))")
        assert list(a.glob("data/*/*.sum")) and list(b.glob("data/*/*.sum"))
        process = e.processes["be0"]
        assert e.kill("be0", signal.SIGABRT) == -signal.SIGABRT
        assert "crashed with SIGABRT" in process.tail()
        with open(e.folder / "be0.conf", "a") as conf:
            conf.write(f"storage_root_path = {b};{tmp_path}/new;{a}\n")
        e.back("be0")
        e.wait_alive()
        assert e.scalar("SELECT sum(k) FROM d.t") == 10100


class Six(Faulty):
    def join(self, role, name):
        self.addresses[name] = self.addresses[name].replace("127.0.0.1", "[::1]")
        super().join(role, name)


def test_ipv6_needs_no_setting(tmp_path):
    (tmp_path / "token").write_text("token")
    defaults = f"roost_bind_address =\nroost_token_file = {tmp_path}/token\n"
    with Six(be=2, s3=False, fe_conf=defaults + "roost_fe_host = ::1", worker_conf=defaults) as e:
        e.sql("CREATE DATABASE d", host="::1")
        e.sql("CREATE TABLE d.t (k INT) PROPERTIES ('replication_num' = '2')")
        assert e.stream_load("d", "t", "1\n2\n")["Status"] == "Success"
        assert e.scalar("SELECT sum(k) FROM d.t", host="::1") == 3
