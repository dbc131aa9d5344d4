"""Directories as companies run them, with slapd: BI tools, size limits, replicas, nested groups, proxies and reused names."""
import contextlib
import json
import random
import selectors
import shutil
import signal
import socket
import socketserver
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pymysql
import pytest
from access_denied import refused
from engine_fixture import PATIENCE
from issuer_fixture import Issuer
from ldap_fixture import ADMIN, BASE, SECRET, USERS, Directory, dn, properties
from pymysql.constants import CLIENT
from quorum_fixture import Quorum

WHO = "SELECT current_user()"


@pytest.fixture(scope="module")
def cluster():
    with Quorum(be=1) as q:
        q.wait_together()
        yield q


def run(engine, *statements):
    for statement in statements:
        engine.sql(statement)


@pytest.fixture
def engine(cluster):
    run(cluster, "CREATE USER bi", "CREATE ROLE readers", "GRANT readers TO EXTERNAL GROUP finance",
        "ADMIN SET FRONTEND CONFIG ('authentication_chain' = 'corp')")
    yield cluster
    run(cluster, *(f"DROP USER {user}" for user, in cluster.sql("SHOW USERS") if user != "'root'@'%'"), "DROP ROLE IF EXISTS readers",
        "DROP SECURITY INTEGRATION IF EXISTS corp", "DROP GROUP PROVIDER IF EXISTS teams")


@pytest.fixture
def directory(tmp_path):
    with Directory(tmp_path) as d:
        yield d


def refreshes(engine):
    return engine.sql("SELECT coalesce(sum(runs), 0) FROM information_schema.job_runs WHERE job_type = 'directory_refresh'",
                      fe=engine.leader())[0][0]


def connect(engine, directory, integration=None, **provider):
    """Waits for the refresh that new settings cause. No periodic refresh follows."""
    provider = directory.provider() | {"ldap_cache_refresh_interval": 3600} | provider
    integration = directory.integration() | {"group_provider": "teams", "roost_allow_insecure_clients": "true"} | (integration or {})
    before = refreshes(engine)
    run(engine, f"CREATE GROUP PROVIDER teams PROPERTIES {properties(provider)}",
        f"CREATE SECURITY INTEGRATION corp PROPERTIES {properties(integration)}")
    engine.wait("the first refresh", lambda: refreshes(engine) > before)


@contextlib.contextmanager
def relayed(directory, on_reply):
    """Yields a group provider's settings for a relay, which calls on_reply before it passes on each reply."""
    class Relay(socketserver.BaseRequestHandler):
        def handle(self):
            with (contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", directory.port)) as server,
                  selectors.DefaultSelector() as ready):
                ready.register(self.request, selectors.EVENT_READ, server)
                ready.register(server, selectors.EVENT_READ, self.request)
                while data := (source := ready.select()[0][0]).fileobj.recv(1 << 16):
                    if source.fileobj is server:
                        on_reply(data)
                    source.data.sendall(data)

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Relay) as relay:
        relay.daemon_threads = True
        threading.Thread(target=relay.serve_forever, daemon=True).start()
        try:
            yield {"ldap_conn_url": f"ldap://127.0.0.1:{relay.server_address[1]}", "ldap_ssl_conn_allow_insecure": "true",
                   "ldap_conn_read_timeout": 60000}
        finally:
            relay.shutdown()


def acting(name):
    return {"user": "bi", "init_command": f'EXECUTE AS "{name}" WITH NO REVERT'}


def group(name, *members):
    return f"dn: cn={name},{BASE}\nobjectClass: groupOfNames\n" + "".join(f"member: {member}\n" for member in (ADMIN, *members))


def groups_of(engine, who):
    return {role.strip().removeprefix("group:") for role in engine.sql("SELECT current_role()", **who)[0][0].split(",") if "group:" in role}


def set_attribute(directory, name, attribute, value):
    directory.change(f"dn: {dn(name)}\nchangetype: modify\nreplace: {attribute}\n{attribute}: {value}")


def test_execute_as_finds_a_person_who_has_never_logged_in(engine, directory):
    connect(engine, directory, {"permitted_groups": "finance"})
    for name in "Ann", "bob", "Local":
        directory.hire(name, "finance")
    directory.hire("outsider")
    refused(engine, WHO, acting("ann"))
    assert "(uid=ann)" not in directory.log()
    run(engine, "GRANT IMPERSONATE ON ALL USERS TO bi", "CREATE USER bob IDENTIFIED WITH corp", "CREATE USER local")
    for fe, name in (1, "ANN"), (2, "ann"), (0, "Bob"):
        assert engine.sql(f"{WHO}, is_role_in_session('readers')", fe=fe, **acting(name)) == ((f"'{name.lower()}'@'%'", 1),)
    for name in "nobody", "a*", "Local", "ROOT", "x" * 200, "":
        refused(engine, WHO, acting(name), 1133)
    assert "permitted groups" in refused(engine, WHO, acting("outsider"), 3118)
    assert len(engine.sql("SHOW USERS")) == 5
    engine.sql("ALTER USER ann ACCOUNT LOCK")
    assert "an administrator" in refused(engine, WHO, acting("Ann"), 3118)
    directory.remove("bob")
    directory.hire("bob")
    assert "earlier directory entry" in refused(engine, WHO, acting("bob"), 3118)
    directory.stop()
    for name in "bob", "nobody":
        assert "could not connect" in refused(engine, WHO, acting(name), 1105)
    assert engine.sql(WHO, **acting("local"))


def test_locks_and_expiry_apply_at_once(engine, directory):
    connect(engine, directory)
    engine.sql("GRANT IMPERSONATE ON ALL USERS TO bi")
    now = int(time.time())
    windows, day = (now + 11644473600) * 10**7, now // 86400
    for name, attribute, reason, ended, valid in [("ann", "accountExpires", "expired", windows, (0, 2**63 - 1, windows + 3600 * 10**7)),
                                                  ("bob", "shadowExpire", "expired", day, (-1, day + 2)),
                                                  ("cat", "userAccountControl", "disabled", 514, (512, 66048))]:
        who = directory.hire(name)
        for value in valid:
            set_attribute(directory, name, attribute, ended)
            assert reason in refused(engine, WHO, acting(name), 3118)
            refused(engine, WHO, who | {"bind_address": "127.0.5.1"}, 1045)
            set_attribute(directory, name, attribute, value)
            assert engine.sql(WHO, **acting(name))


@pytest.mark.parametrize("scope", ["ROLE 'readers'", "EXTERNAL GROUP 'finance'"])
def test_a_grant_on_a_role_or_group_covers_only_members(engine, directory, scope):
    connect(engine, directory)
    directory.hire("ann", "finance")
    directory.hire("bob", "staff")
    grant = f"GRANT IMPERSONATE ON {scope} TO USER 'bi'@'%'"
    engine.sql(grant)
    assert engine.sql("SHOW GRANTS FOR bi")[0][2] == grant
    refused(engine, grant, {"user": "bi"})
    assert engine.sql(WHO, **acting("Ann"))[0][0] == "'ann'@'%'"
    assert len({refused(engine, WHO, acting(name)).replace(name, "") for name in ("bob", "nobody", "root")}) == 1
    assert "bob" not in str(engine.sql("SHOW USERS"))
    directory.member("delete", "ann", "finance")
    refused(engine, WHO, acting("ann"))
    directory.member("add", "ann", "finance")
    assert engine.sql(WHO, **acting("ann"))
    engine.sql(f"REVOKE IMPERSONATE ON {scope} FROM bi")
    refused(engine, WHO, acting("ann"))


def test_a_grant_on_a_role_excludes_administrators(engine, directory):
    connect(engine, directory)
    run(engine, "CREATE ROLE tools, spare", "GRANT tools TO bi", "GRANT IMPERSONATE ON ROLE public TO ROLE tools",
        "CREATE USER ann", "GRANT spare TO ann", "SET DEFAULT ROLE NONE TO ann", "GRANT db_admin TO EXTERNAL GROUP dba")
    for power in "db_admin", "user_admin", "root", "OPERATE ON SYSTEM", "IMPERSONATE ON USER root", "IMPERSONATE ON ROLE readers":
        for holder in "USER ann", "ROLE spare":
            link = engine.connect(**acting("ann"))
            engine.sql(f"GRANT {power} TO {holder}")
            assert "administrator" in refused(engine, WHO, acting("ann"))
            with pytest.raises(pymysql.MySQLError, match="administrator"):
                link.query(WHO)
            engine.sql(f"REVOKE {power} FROM {holder}")
    for statement in "SET PASSWORD = PASSWORD('x')", "ALTER USER ann IDENTIFIED BY 'x'":
        refused(engine, statement, acting("ann"))
    directory.hire("dan")
    directory.change(group("dba", dn("dan")))
    for name in "root", "dan":
        assert "administrator" in refused(engine, WHO, acting(name))
    engine.sql("GRANT IMPERSONATE ON USER dan TO bi")
    assert engine.sql(WHO, **acting("Dan"))
    engine.sql("SET DEFAULT ROLE NONE TO bi")
    refused(engine, WHO, acting("ann"))


def test_a_promotion_ends_a_batch_of_statements(engine):
    """The batch waits at its first result, which exceeds the sockets' buffers."""
    run(engine, "CREATE USER ann", "GRANT IMPERSONATE ON ROLE public TO bi")
    with engine.connect(**acting("ann"), client_flag=CLIENT.MULTI_STATEMENTS) as link, link.cursor(pymysql.cursors.SSCursor) as cursor:
        cursor.execute("SELECT repeat('x', 500000) FROM TABLE(generate_series(1, 100)); GRANT readers TO bi")
        engine.sql("GRANT GRANT ON SYSTEM TO ann")
        assert len(cursor.fetchall()) == 100
        with pytest.raises(pymysql.MySQLError, match="administrator"):
            cursor.nextset()


def test_tasks_and_views_do_not_inherit_a_promotion(engine):
    run(engine, "CREATE DATABASE pay", "CREATE TABLE pay.secret AS SELECT 7 AS k", "CREATE TABLE pay.open (k INT)", "CREATE USER ann",
        "GRANT SELECT, INSERT ON pay.open TO ann", "GRANT CREATE MATERIALIZED VIEW ON DATABASE pay TO ann",
        "GRANT IMPERSONATE ON ROLE public TO bi")
    for statement in ("CREATE MATERIALIZED VIEW pay.v REFRESH DEFERRED MANUAL AS SELECT k FROM pay.open",
                      "SUBMIT TASK pay SCHEDULE EVERY (INTERVAL 10 SECOND) AS INSERT INTO pay.open SELECT k FROM pay.secret"):
        engine.sql(statement, **acting("ann"))
    run(engine, "GRANT db_admin TO ann", "SET DEFAULT ROLE ALL TO ann")
    runs = "SELECT 1 FROM information_schema.task_runs WHERE task_name = 'pay' AND (state = 'SUCCESS' OR error_message LIKE '%excludes%')"
    engine.wait("a run after the promotion", lambda: engine.sql(runs))
    engine.sql("DROP TASK pay")
    assert not engine.sql("SELECT k FROM pay.open")
    with pytest.raises(pymysql.MySQLError, match="excludes administrators"):
        engine.sql("REFRESH MATERIALIZED VIEW pay.v WITH SYNC MODE")


def test_the_life_of_a_grant_on_a_role(engine):
    for wrong, code in ("IMPERSONATE ON ROLE absent", 3530), ("IMPERSONATE ON ROLE db_admin", 1064), ("SELECT ON ROLE readers", 1064):
        refused(engine, f"GRANT {wrong} TO bi", {}, code)
    run(engine, "CREATE USER ann", "GRANT IMPERSONATE ON ROLE readers TO ann WITH GRANT OPTION")
    engine.sql("GRANT IMPERSONATE ON ROLE readers TO bi", user="ann")
    refused(engine, "GRANT IMPERSONATE ON ROLE public TO bi", {"user": "ann"})
    run(engine, "DROP ROLE readers", "CREATE ROLE readers", "CREATE DATABASE role", "GRANT SELECT ON role.* TO ann")
    grant = "GRANT IMPERSONATE ON EXTERNAL GROUP 'CORP\\\\CFO''s office' TO USER 'bi'@'%'"
    engine.sql(grant)
    assert [row[2] for row in engine.sql("SHOW GRANTS FOR bi")] == [grant]


@pytest.mark.long("variants", cases="(?!size=30)")
@pytest.mark.parametrize(("limits", "whole"), [
    ("size=1000 size.prtotal=unlimited", True), ("size=30 size.pr=30 size.prtotal=unlimited", True),
    ("size=2000 size.prtotal=disabled", True), ("size=1000", False), ("size=1000 size.prtotal=disabled", False)])
def test_size_limits(engine, tmp_path, limits, whole):
    with Directory(tmp_path, f"sizelimit {limits}\n") as directory:
        ann, some = directory.hire("ann"), {"g0", "g499", "g500", "g1199"}
        directory.change("\n".join(group(f"g{i}", dn("ann")) for i in range(1200)))
        run(engine, *(f"GRANT readers TO EXTERNAL GROUP {name}" for name in some))
        connect(engine, directory, ldap_bind_root_dn=dn("search"), ldap_bind_root_pwd=directory.hire("search")["password"])
        for attribute in "", "uid":
            engine.sql(f"ALTER GROUP PROVIDER teams SET ('ldap_user_search_attr' = '{attribute}')")
            if whole:
                assert groups_of(engine, ann) == some
            else:
                assert "Size limit exceeded" in refused(engine, WHO, ann, 1105)


def test_a_slow_refusal_is_no_outage(engine, tmp_path):
    with Directory(tmp_path, "sizelimit 1\n") as directory:
        ann = directory.hire("ann", "finance", "staff")
        connect(engine, directory, {"ldap_conn_read_timeout": 10000},
                ldap_bind_root_dn=dn("search"), ldap_bind_root_pwd=directory.hire("search")["password"])
        directory.freeze()
        threading.Timer(1.3, directory.process.send_signal, [signal.SIGCONT]).start()
        for _ in range(2):
            assert "Size limit exceeded" in refused(engine, WHO, ann, 1105)


def test_a_slow_rejection_of_the_service_account_is_no_outage(engine, directory):
    ann = directory.hire("ann", "finance")
    with relayed(directory, lambda _: time.sleep(1.3)) as relay:
        connect(engine, directory, ldap_bind_root_pwd="expired", **relay)
        for _ in range(2):
            assert "rejected bind_root_dn" in refused(engine, WHO, ann, 1105)


@pytest.mark.parametrize(("provider", "changes"), [
    ({}, [("delete", "staff")]), ({"ldap_user_search_attr": "uid"}, [("delete", "staff")]),
    ({"ldap_cache_max_stale_time": 0}, [("delete", "staff"), ("add", "staff")])], ids=["dn", "name", "during-every-read"])
def test_a_slow_refresh_does_not_restore_a_group_that_a_login_revoked(engine, directory, provider, changes):
    armed, held, released = threading.Semaphore(0), threading.Semaphore(0), threading.Semaphore(0)

    def hold_if_armed(reply):
        if b"finance" in reply and armed.acquire(blocking=False):
            held.release()
            released.acquire(timeout=PATIENCE)

    ann = directory.hire("ann", "finance", "staff")
    engine.sql("GRANT readers TO EXTERNAL GROUP staff")
    logged = {name: len(p.log.read_text()) for name, p in engine.processes.items()}
    with relayed(directory, hold_if_armed) as relay:
        connect(engine, directory, **relay, **provider)
        assert groups_of(engine, ann) == {"finance", "staff"}
        armed.release()
        engine.sql("ALTER SECURITY INTEGRATION corp SET ('ldap_cache_refresh_interval' = '3599')")
        assert held.acquire(timeout=PATIENCE)
        before = refreshes(engine)
        for verb, name in changes:
            directory.member(verb, "ann", name)
            assert (name in groups_of(engine, ann)) == (verb == "add")
            armed.release()
            released.release()
            assert held.acquire(timeout=PATIENCE), "the refresh did not read the groups again"
        directory.member("delete", "ann", "finance")
        with engine.connect(**ann) as session, session.cursor() as cursor:
            released.release()
            engine.wait("the refresh ends", lambda: refreshes(engine) > before)
            cursor.execute("SELECT current_role()")
            assert "group:finance" not in cursor.fetchone()[0]
        assert not any("account locked: user='ann'" in p.log.read_text()[logged[name]:] for name, p in engine.processes.items())


@pytest.mark.long("variants", cases="(?!dn)")
@pytest.mark.parametrize("provider", [
    {}, {"ldap_user_search_attr": "uid"},
    {"ldap_group_filter": "", "ldap_group_dn": ";".join(f"cn=n{i},{BASE}" for i in range(0, 200, 10))}], ids=["dn", "name", "listed"])
def test_nested_groups_equal_a_model(engine, directory, provider):
    """The provider has every tenth group, so paths lead through others. n5 has a role, but is not the provider's."""
    dice, names = random.Random(7), [f"n{i}" for i in range(200)]
    people = {f"p{count}": set(dice.sample(names, count)) for count in (0, 1, 2, 5, 70)} | {"loop": {"n1"}}
    parents = {name: set(dice.sample(names, dice.choice([0, 1, 1, 2]))) for name in names}
    parents |= {"n1": {"n1", "n5"}, "n5": {"n10"}, "n10": {"n1"}}
    directory.change("\n".join(group(name, *(dn(p) for p in people if name in people[p]),
                                     *(f"CN={child},{BASE}" for child in names if name in parents[child])) for name in names))
    provided = set(names[::10])
    run(engine, *(f"GRANT readers TO EXTERNAL GROUP {name}" for name in (*provided, "n5")))
    connect(engine, directory, **{"ldap_group_filter": "(cn=n*0)"} | provider)
    logins = {name: directory.hire(name) for name in people}
    for name, direct in people.items():
        assert groups_of(engine, logins[name]) == direct & provided
    engine.sql("ALTER GROUP PROVIDER teams SET ('roost_nested_groups' = 'true')")
    for name, reached in people.items():
        for _ in names:
            reached.update(*[parents[one] for one in reached])
        assert groups_of(engine, logins[name]) == reached & provided


@pytest.mark.long("variants")
def test_too_many_nested_groups_deny_only_that_person(engine, directory):
    directory.change("\n".join(group(f"many{i}", dn("ann")) for i in range(5001)))
    connect(engine, directory, roost_nested_groups="true")
    engine.sql("GRANT IMPERSONATE ON ALL USERS TO bi")
    refused(engine, WHO, directory.hire("ann"), 1045)
    assert "more than 5000" in refused(engine, WHO, acting("ann"), 3118)
    assert groups_of(engine, directory.hire("bob", "finance")) == {"finance"}


def test_invalid_properties(engine, directory):
    nested, url = {"roost_nested_groups": "true"}, "ldap://127.0.0.1"
    for values, message in [({"roost_nested_groups": "deep"}, "true or false"),
                            (nested | {"ldap_group_member_attr": "memberUid"}, "memberUid"),
                            (nested | {"ldap_bind_base_dn": "", "ldap_group_filter": "", "ldap_group_dn": BASE}, "requires"),
                            *(({"ldap_conn_url": urls}, "1 to 16") for urls in (",", f"{url},http://127.0.0.1", f"{url} " * 17))]:
        assert message in refused(engine, f"CREATE GROUP PROVIDER teams PROPERTIES {properties(directory.provider() | values)}", {}, 1064)


@pytest.mark.long("variants", cases="frozen")
@pytest.mark.parametrize(("how", "secret"), [(Directory.stop, SECRET), (Directory.freeze, SECRET), (Directory.freeze, "")],
                         ids=["dead", "frozen-at-bind", "frozen-at-search"])
def test_a_replica_replaces_the_first_server(engine, directory, tmp_path_factory, request, how, secret):
    ann, replica = directory.hire("ann", "finance"), Directory(tmp_path_factory.mktemp("replica"))
    shutil.copy(directory.folder / "data.mdb", replica.folder)
    replica.start()
    request.addfinalizer(replica.stop)
    urls = [f"ldap://127.0.0.1:{server.port}" for server in (directory, replica)]
    both = {"ssl_conn_allow_insecure": "true", "bind_root_dn": secret and ADMIN, "bind_root_pwd": secret}
    connect(engine, directory, {USERS + k: v for k, v in (both | {"server_host": ", ".join(urls), "server_port": ""}).items()},
            ldap_conn_url=" ".join(urls), **{"ldap_" + k: v for k, v in both.items()})
    refused(engine, WHO, ann | {"password": "wrong"}, 1045)
    assert (dn("ann") in directory.log()) != (dn("ann") in replica.log())
    how(directory)
    assert groups_of(engine, ann) == {"finance"}
    directory.stop()
    directory.start()
    assert groups_of(engine, ann) == {"finance"}
    assert f'BIND dn="{dn("ann")}' not in directory.log()
    replica.stop()
    assert groups_of(engine, ann) == {"finance"}
    directory.stop()
    assert "could not connect" in refused(engine, WHO, ann, 1105)


def test_a_stale_password_does_not_refuse_colleagues(engine, directory):
    connect(engine, directory)
    stale, *colleagues = (directory.hire(f"person{i}") | {"bind_address": "127.0.6.1"} for i in range(41))
    began = time.monotonic()
    for name in "person0", "Person0", "pErson0", "peRson0", "perSon0", "persOn0", "persoN0", "PERSON0":
        refused(engine, WHO, stale | {"user": name, "password": "old"}, 1045)
    assert time.monotonic() - began > 0.99
    with ThreadPoolExecutor(len(colleagues)) as pool:
        assert all(pool.map(lambda who: engine.sql(WHO, **who), colleagues))


class Token:
    """PyMySQL's side of authentication_openid_connect_client."""

    def __init__(self, link):
        self.link = link

    def authenticate(self, _):
        self.link.write_packet(b"\1\xfc" + len(self.link.password).to_bytes(2, "little") + self.link.password)
        return self.link._read_packet()


@pytest.fixture(params=["integration", "user"])
def sso(engine, request):
    """Yields the IDENTIFIED clause of ann, and a function that returns the options of her login."""
    with Issuer() as issuer:
        settings = {"jwks_url": issuer.url, "principal_field": "name", "required_issuer": "local,https://sso.example.com/v2.0",
                    "required_audience": "roost"}
        method = f"authentication_jwt AS '{json.dumps(settings)}'"
        if request.param == "integration":
            own = settings | {"type": "authentication_jwt", "permitted_groups": "finance"}
            engine.sql(f"CREATE SECURITY INTEGRATION corp PROPERTIES {properties(own)}")
            method = "corp"
        engine.sql(f"CREATE USER ann IDENTIFIED WITH {method}")
        yield f"IDENTIFIED WITH {method}", lambda sub, **claims: {
            "user": "ann", "password": issuer.keys[0].token(sub, **{"name": "ann", "groups": ["finance"]} | claims),
            "auth_plugin_map": {"authentication_openid_connect_client": Token}}


def test_an_account_has_one_subject_for_each_issuer(engine, sso):
    identified, login = sso
    other = "https://sso.example.com/v2.0"
    for who in login(None), login("first", oid="one"), login(None), login(7, iss=other), login("other app", oid="one"):
        assert engine.sql(WHO, **who)
    for who in login("second"), login("FIRST", oid="two"), login("first", iss=other), login("second", groups=[], exp=2**32):
        refused(engine, WHO, who, 1045)
    assert "finance" in str(engine.sql("SHOW GRANTS FOR ann"))
    assert engine.sql(WHO, **login("first"))
    engine.sql("GRANT IMPERSONATE ON EXTERNAL GROUP finance TO bi")
    assert engine.sql(WHO, **acting("ANN"))[0][0] == "'ann'@'%'"
    engine.sql(f"ALTER USER ann {identified}")
    assert engine.sql(WHO, **login("second"))
    refused(engine, WHO, login("first"), 1045)
    run(engine, "DROP USER ann", f"CREATE USER ann {identified}")
    assert engine.sql(WHO, **login("third"))


def test_one_subject_wins_concurrent_first_logins(engine, sso):
    identified, login = sso

    def admitted(i):
        with contextlib.suppress(pymysql.MySQLError):
            return engine.sql(WHO, fe=i % 3, **logins[i % 2]) and "ab"[i % 2]
        return ""

    logins = [login("a"), login("b")]
    with ThreadPoolExecutor(12) as pool:
        for _ in range(3):
            assert all(engine.sql("SHOW USERS", fe=fe) for fe in range(3))
            assert "".join(pool.map(admitted, range(12))) in ("a" * 6, "b" * 6)
            engine.sql(f"ALTER USER ann {identified}")
