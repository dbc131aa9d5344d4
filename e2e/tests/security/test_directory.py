"""Security integrations, group providers and locked accounts, with slapd."""
import concurrent.futures
import contextlib
import json
import re
import subprocess
import time

import pymysql
import pytest
from access_denied import refused
from adbc_driver_flightsql import dbapi
from engine_fixture import free_ports
from faults_fixture import Faulty
from issuer_fixture import Issuer
from ldap_fixture import BASE, SECRET, USERS, Directory, dn, properties
from query_tls import certificate
from quorum_fixture import Quorum

REMOTE = "127.0.0.2"  # not localhost, for which TLS is optional
SQL = "/api/v1/catalogs/default_catalog/sql"


@pytest.fixture(scope="module")
def directory(tmp_path_factory):
    with Directory(tmp_path_factory.mktemp("slapd")) as d:
        yield d


def tls_conf(directory):
    return f"roost_tls_dir = {directory.folder}\nroost_tls_server_name = 127.0.0.1\nroost_tls_mode = preferred\n"


@pytest.fixture(scope="module")
def cluster(directory):
    (port,), key, tls = free_ports(1), directory.folder / "catalog.key", tls_conf(directory)
    key.write_text("k" * 40)
    with Faulty(s3=False, fe_conf=f"{tls}arrow_flight_port = {port}\nroost_catalog_key_file = {key}", worker_conf=tls) as e:
        e.flight_port = port
        for statement in ("CREATE DATABASE d", "CREATE TABLE d.t (k INT)", "CREATE ROLE writers",
                          "GRANT SELECT, INSERT ON TABLE d.t TO ROLE writers", "GRANT writers TO EXTERNAL GROUP finance"):
            e.sql(statement)
        yield e


def chain(engine, names):
    engine.sql(f"ADMIN SET FRONTEND CONFIG ('authentication_chain' = '{names}')")


@pytest.fixture
def engine(cluster, directory):
    cluster.sql(f"CREATE GROUP PROVIDER teams PROPERTIES {properties(directory.provider())}")
    own = {"group_provider": "teams", "permitted_groups": "finance, staff"}
    cluster.sql(f"CREATE SECURITY INTEGRATION corp PROPERTIES {properties(directory.integration() | own)}")
    chain(cluster, "native, corp")
    yield cluster
    for name, *_ in cluster.sql("SHOW SECURITY INTEGRATIONS"):
        cluster.sql(f"DROP SECURITY INTEGRATION {name}")
    cluster.sql("DROP GROUP PROVIDER IF EXISTS teams")


def alter(engine, values):
    engine.sql(f"ALTER SECURITY INTEGRATION corp SET {properties({USERS + 'bind_root_pwd': SECRET} | values)}")


def curl(port, path, who, *more, scheme="https"):
    login = ["-u", f"{who['user']}:{who['password']}"] if isinstance(who, dict) else ["--oauth2-bearer", who]
    return subprocess.check_output(["curl", "-sk", "--noproxy", "*", "--interface", REMOTE, "--location-trusted", "-w", "\n%{http_code}",
                                    *login, *more, f"{scheme}://127.0.0.1:{port}{path}"], text=True)


def ask(port, who, query="SELECT current_user(), count(*) FROM d.t", **options):
    return curl(port, SQL, who, "--json", json.dumps({"query": query}), **options)


def load(port, who, **options):
    return curl(port, "/api/d/t/_stream_load", who, "-XPUT", "-H", "Expect: 100-continue", "-d", "1", **options)


def web_session(port, who):
    return json.loads(curl(port, "/api/roost/session", who, "-XPOST").splitlines()[0])["token"]


def flight(engine, directory, who):
    return dbapi.connect(f"grpc+tls://127.0.0.1:{engine.flight_port}", autocommit=True,
                         db_kwargs={"username": who["user"], "password": who["password"],
                                    "adbc.flight.sql.client_option.tls_root_certs": (directory.folder / "ca.crt").read_text()})


def lock_of(engine, name):
    return next((reason for user, _, reason in engine.sql("SHOW LOCKED USERS") if user == f"'{name}'@'%'"), "")


def test_every_interface_admits_a_person_without_create_user(engine, directory):
    ann, bob, cat, dan, eve, fay = (directory.hire(name, "finance") for name in ("Ann", "bob", "cat", "dan", "eve", "fay"))
    query = "SELECT current_user(), count(*) FROM d.t"
    assert engine.sql(query, **ann | {"user": "ANN"}, bind_address=REMOTE)[0][0] == "'ann'@'%'"
    assert "'bob'@'%'" in ask(engine.http_port, bob)
    assert "'cat'@'%'" in ask(engine.http_port, web_session(engine.http_port, cat))
    assert "Success" in load(engine.http_port, dan)
    with flight(engine, directory, eve) as link, link.cursor() as cursor:
        cursor.execute(query)
        assert cursor.fetchone()[0] == "'eve'@'%'"
    for options in ["--ssl"], ["--ssl", "--default-auth=mysql_clear_password"], ["--skip-ssl"]:
        assert b"'fay'@'%'" in subprocess.check_output(["mysql", "-h127.0.0.1", f"-P{engine.query_port}", "-ufay", f"-p{fay['password']}",
                                                        *options, "-e", query])
    assert engine.sql("SHOW AUTHENTICATION FOR ann")[0][2:] == ("SECURITY_INTEGRATION", "corp")
    for statement in "SET PASSWORD = PASSWORD('x')", "ALTER USER ann IDENTIFIED BY 'x'", "ALTER USER ann ACCOUNT UNLOCK":
        refused(engine, statement, ann)


def test_refused_logins_create_no_account(engine, directory):
    gus = directory.hire("gus", "finance")
    engine.sql("CREATE USER 'Hal'@'10.%' IDENTIFIED BY 'local'")
    before = engine.sql("SHOW USERS")
    attempts = [gus | {"password": ""}, gus | {"password": "wrong"}, *(gus | {"user": name} for name in ("gu*", "gus ", "gus)(", "")),
                directory.hire("hal", "finance"), directory.hire("Root", "finance")]
    for i, who in enumerate(attempts):
        refused(engine, "SELECT 1", who | {"bind_address": f"127.0.1.{i + 1}"}, 1045)
    assert ask(engine.http_port, attempts[0]).endswith("401")
    assert "permitted groups" in refused(engine, "SELECT 1", directory.hire("ida"), 1045)
    assert engine.sql("SHOW USERS") == before


def test_clients_need_tls_unless_the_operator_opts_out(engine, directory):
    jon, plain = directory.hire("jon", "finance"), {"bind_address": REMOTE, "ssl_disabled": True}
    worker = engine.conf("be0")["be_http_port"]
    assert "requires TLS" in refused(engine, "SELECT 1", jon | plain, 1045)
    for send, port in (ask, engine.http_port), (load, engine.http_port), (load, worker):
        assert "requires TLS" in send(port, jon, scheme="http")
    assert f'BIND dn="{dn("jon")}' not in directory.log()
    alter(engine, {"roost_allow_insecure_clients": "true"})
    assert engine.sql("SELECT 1", **jon, **plain)
    assert "Success" in load(worker, jon, scheme="http")


def test_the_server_is_verified_unless_the_operator_opts_out(engine, directory, tmp_path):
    kim, store = directory.hire("kim", "finance"), USERS + "ssl_conn_trust_store_path"
    start_tls = {USERS + "server_host": "ldap://127.0.0.1", USERS + "server_port": directory.port}
    other = {store: certificate(tmp_path) / "ca.crt"}
    for wrong in other, start_tls | other, {store: ""}, {store: tmp_path / "absent"}, {USERS + "server_host": REMOTE}:
        alter(engine, directory.integration() | wrong)
        assert "trust store" in refused(engine, "SELECT 1", kim, 1105), wrong
    for values in start_tls, start_tls | other | {USERS + "ssl_conn_allow_insecure": "true"}:
        alter(engine, directory.integration() | values)
        assert engine.sql("SELECT 1", **kim)
    assert [int(n) > 0 for n in re.findall(rf'BIND dn="{dn("kim")}" mech=.* ssf=(\d+)', directory.log())] == [True, False]


@pytest.mark.long("variants", cases="(?!lea)")
@pytest.mark.parametrize(("name", "values"), [
    ("lea", {"comment": "by DN"}), ("leo", {"ldap_user_search_attr": "uid"}), ("lia", {"ldap_user_search_attr": "UID=([^,]+)"}),
    ("lou", {"ldap_group_member_attr": "memberUid"}),
    ("luz", {"ldap_group_filter": "", "ldap_group_dn": f"cn=gone,{BASE};cn=finance,{BASE}; cn=staff,{BASE}"})])
def test_an_open_session_follows_its_groups(engine, directory, name, values):
    engine.sql(f"ALTER GROUP PROVIDER teams SET {properties(values)}")
    with engine.connect(**directory.hire(name, "staff", "finance")) as link, link.cursor() as cursor:
        cursor.execute("SELECT count(*) FROM d.t")
        directory.member("delete", name, "finance")
        engine.wait("the refresh", lambda: "finance" not in str(engine.sql(f"SHOW GRANTS FOR {name}")))
        with pytest.raises(pymysql.MySQLError, match="5203"):
            cursor.execute("SELECT count(*) FROM d.t")


@pytest.mark.long("variants", cases="(?!removed)")
@pytest.mark.parametrize("how", ["removed", "disabled", "moved", "locked", "unchained"])
def test_a_leaver_loses_sessions_tokens_and_tasks(engine, directory, how):
    who = directory.hire(how, "finance")
    session = web_session(engine.http_port, who)
    task = f"SELECT state, error_message FROM information_schema.task_runs WHERE task_name = '{how}'"
    engine.sql(f"SUBMIT TASK `{how}` AS INSERT INTO d.t SELECT sleep(200)", database="d", **who)
    with contextlib.ExitStack() as stack:
        stack.enter_context(contextlib.suppress(dbapi.Error))  # of closing an ended session
        arrow = stack.enter_context(stack.enter_context(flight(engine, directory, who)).cursor())
        idle = engine.connect(**who)
        running = stack.enter_context(concurrent.futures.ThreadPoolExecutor()).submit(engine.sql, "SELECT sleep(200)", **who)
        engine.wait("both run", lambda: "sleep" in str(engine.sql("SHOW PROCESSLIST")) and engine.sql(task)[0][0] == "RUNNING")
        {"removed": lambda: directory.remove(how), "moved": lambda: directory.member("delete", how, "finance"),
         "disabled": lambda: directory.change(f"dn: {dn(how)}\nchangetype: modify\nadd: userAccountControl\nuserAccountControl: 514"),
         "locked": lambda: engine.sql("ALTER USER locked ACCOUNT LOCK"), "unchained": lambda: chain(engine, "native")}[how]()
        assert isinstance(running.exception(60), pymysql.MySQLError)
        with pytest.raises(dbapi.Error):
            arrow.execute("SELECT 1")
    with pytest.raises(pymysql.MySQLError):
        idle.query("SELECT 1")
    assert lock_of(engine, how)
    assert ask(engine.http_port, session).endswith("401")
    engine.wait("the task fails", lambda: engine.sql(task)[0][0] == "FAILED")
    assert "Account is locked" in engine.sql(task)[0][1]
    refused(engine, "SELECT 1", who | {"bind_address": "127.0.0.3"}, 3118 if how == "locked" else 1045)


def test_a_namesake_does_not_inherit_an_account(engine, directory):
    engine.sql("CREATE USER max IDENTIFIED BY 'local'")
    engine.sql("ALTER USER max IDENTIFIED WITH corp")
    assert engine.sql("SELECT 1", **directory.hire("max", "staff"))
    directory.remove("max")
    second = directory.hire("max")
    assert "earlier directory entry" in refused(engine, "SELECT 1", second, 1045)
    engine.sql("DROP USER max")
    assert engine.sql("SELECT 1", **second)


def test_members_match_by_their_unescaped_names(engine, directory):
    engine.sql("ALTER GROUP PROVIDER teams SET ('ldap_user_search_attr' = 'uid')")
    for escaped in r"tom\+fin@example.com", r"Roe\, Tia", "zoë":
        who = directory.hire(escaped) | {"user": escaped.replace("\\", "")}
        directory.change(f"dn: cn=finance,{BASE}\nchangetype: modify\nadd: member\nmember: {dn(escaped)}")
        assert ask(engine.http_port, who).endswith("200"), escaped
    assert "permitted groups" in ask(engine.http_port, directory.hire("roe"))


def test_property_names_ignore_case(engine):
    engine.sql(f"ALTER GROUP PROVIDER teams SET ('LDAP_BIND_ROOT_PWD' = '{SECRET}', 'Comment' = 'rotated')")
    assert engine.sql("SHOW GROUP PROVIDERS")[0][2] == "rotated"
    assert "without the credentials" in refused(engine, f"ALTER GROUP PROVIDER teams SET ('LDAP_CONN_URL' = 'ldap://{REMOTE}')", {}, 1064)


def test_automatic_changes_of_an_account_are_audited(engine, directory):
    engine.sql("SELECT 1", **directory.hire("uma", "finance"))
    query = "SELECT stmt FROM information_schema.audit_log WHERE stmt LIKE '(account)%uma%'"
    assert len(engine.sql(query)) == 2
    for verb, last in ("delete", "left"), ("add", "unlocked"):
        directory.member(verb, "uma", "finance")
        engine.wait("the refresh", lambda last=last: last in str(engine.sql(query)))
    assert {line.removeprefix("(account) 'uma'@'%' ") for line, in engine.sql(query)} == {
        "created by integration 'corp'", "joined group 'finance'", "locked because 'the user is in none of the permitted groups'",
        "left group 'finance'", "unlocked because 'its security integration admits it again'"}


def test_extending_the_chain_needs_grant_once_groups_have_roles(engine):
    engine.sql("CREATE USER val DEFAULT ROLE security_admin")
    change, val = "ADMIN SET FRONTEND CONFIG ('authentication_chain' = '{}')", {"user": "val"}
    with engine.connect(**val) as link:
        link.query(change.format("corp, mine"))
        assert "GRANT" in link.show_warnings()[0][2]
    assert engine.sql("ADMIN SHOW FRONTEND CONFIG LIKE 'authentication_chain'")[0][2] == "native, corp"
    engine.sql(change.format("corp"), **val)
    engine.sql(change.format("native"), **val)
    assert "GRANT" in refused(engine, change.format("corp"), val)
    engine.sql("GRANT user_admin TO val")
    engine.sql(change.format("corp"), **val)


def test_an_auditor_sees_the_grants_of_groups_and_no_key(engine):
    engine.sql("CREATE USER wes")
    engine.sql("GRANT AUDIT ON SYSTEM TO wes")
    engine.sql("CREATE SECURITY INTEGRATION sso PROPERTIES ('type' = 'authentication_jwt', 'jwks_url' = 'https://127.0.0.1/?api_key=fig', "
               "'required_issuer' = 'local', 'required_audience' = 'roost')")
    assert '"jwks_url" = "******"' in engine.sql("SHOW CREATE SECURITY INTEGRATION sso", user="wes")[0][1]
    assert "writers" in str(engine.sql("SHOW GRANTS FOR EXTERNAL GROUP finance", user="wes"))


def test_a_local_account_is_locked_and_unlocked(engine):
    ned = {"user": "ned", "password": "plum"}
    engine.sql("CREATE USER ned IDENTIFIED BY 'plum' DEFAULT ROLE writers")
    session = web_session(engine.http_port, ned)
    engine.sql("ALTER USER IF EXISTS nobody, ned ACCOUNT LOCK")
    refused(engine, "SELECT 1", ned, 3118)
    refused(engine, "SELECT 1", ned | {"password": "wrong"}, 1045)
    refused(engine, "EXECUTE AS ned WITH NO REVERT", {}, 3118)
    assert "Account is locked" in load(engine.conf("be0")["be_http_port"], ned)
    engine.sql("ALTER USER ned ACCOUNT UNLOCK")
    assert (ask(engine.http_port, ned)[-3:], ask(engine.http_port, session)[-3:]) == ("200", "401")
    refused(engine, "ALTER USER root ACCOUNT LOCK", {}, 1396)
    refused(engine, "ALTER USER nobody ACCOUNT LOCK", {}, 1133)


@pytest.mark.long("variants", cases="down")
@pytest.mark.parametrize("how", ["down", "frozen"])
def test_an_outage(engine, directory, how):
    who = directory.hire(how, "finance")
    link = engine.connect(**who)
    alter(engine, {"ldap_conn_read_timeout": 500})
    if how == "down":
        directory.stop()
    else:
        directory.freeze()
    try:
        assert "Could not log in through security integration 'corp'" in refused(engine, "SELECT 1", who, 1105)
        answer = ask(engine.http_port, who)
        assert answer.endswith("503")
        assert ("could not connect" if how == "down" else "does not respond") in answer
        assert ask(engine.http_port, {"user": "root", "password": ""}).endswith("200")
        link.query("SELECT count(*) FROM d.t")
        alter(engine, {"ldap_cache_max_stale_time": 0})
        engine.wait("the lock", lambda: "unavailable" in lock_of(engine, how))
    finally:
        directory.stop()
        directory.start()
    alter(engine, {"ldap_conn_read_timeout": ""})
    engine.wait("the refresh", lambda: not lock_of(engine, how))
    engine.wait("a login", lambda: engine.sql("SELECT count(*) FROM d.t", **who))


def test_tokens(engine, directory):
    with Issuer() as issuer:
        token, now, port = issuer.keys[0].token, int(time.time()), engine.http_port
        own = {"type": "authentication_jwt", "jwks_url": issuer.url, "required_issuer": "local", "required_audience": "roost",
               "permitted_groups": "finance,staff"}
        engine.sql(f"CREATE SECURITY INTEGRATION sso PROPERTIES {properties(own)}")
        chain(engine, "corp,sso")
        first = token("Ola", groups=["finance"], iat=now - 9)
        assert engine.sql("SELECT current_user(), count(*) FROM d.t", user="ola", password=first)[0][0] == "'ola'@'%'"
        assert "Success" in load(port, first)
        assert "SELECT privilege" in ask(port, token("ola", groups=["staff"], iat=now - 8))
        assert "permitted groups" in ask(port, token("ola", groups=[], iat=now - 7))
        assert "Account is locked" in ask(port, first)
        engine.sql("SELECT 1", **directory.hire("pam", "staff"))
        for other in token("pam", groups="finance"), token("root", groups="finance"), token("pia", groups="finance", aud="other"):
            assert ask(port, other).endswith("401")
        engine.sql("ALTER GROUP PROVIDER teams SET ('ldap_user_search_attr' = 'uid')")
        engine.sql("ALTER SECURITY INTEGRATION sso SET ('group_provider' = 'teams', 'roost_token_grace_second' = '0')")
        assert "permitted groups" in ask(port, token("pia", groups="finance"))
        directory.member("add", "pia", "finance")
        engine.wait("a login", lambda: "'pia'@'%'" in ask(port, token("pia", exp=time.time() + 2)))
        engine.wait("the token lapses", lambda: "has expired" in lock_of(engine, "pia"))
        assert ask(port, token("pia")).endswith("200")


def test_secrets_and_invalid_properties(engine, directory):
    for values, message in [({USERS + "server_host": REMOTE}, "without the credentials"), ({"type": "authentication_jwt"}, "type"),
                            ({USERS + "ssl_conn_allow_insecure": "true"}, "without the credentials"), ({"jwks_url": "x"}, "unknown"),
                            ({USERS + "server_port": "many"}, "integer"), ({USERS + "bind_root_pwd": ""}, "together"),
                            ({"group_provider": ""}, "requires"), ({USERS + "user_search_attr": "a)(b"}, "attribute")]:
        assert message in refused(engine, f"ALTER SECURITY INTEGRATION corp SET {properties(values)}", {}, 1064)
    refused(engine, "CREATE GROUP PROVIDER other PROPERTIES ('type' = 'unix')", {}, 1235)
    shown = str([engine.sql("SHOW CREATE SECURITY INTEGRATION corp"), engine.sql("SHOW CREATE GROUP PROVIDER teams"),
                 refused(engine, f"ALTER GROUP PROVIDER teams SETT ('ldap_bind_root_pwd' = '{SECRET}')", {}, 1064)])
    files = [engine.processes["fe"].log, *(path for path in (engine.folder / "meta").rglob("*") if path.is_file())]
    for text in shown.encode(), b"".join(path.read_bytes() for path in files):
        assert (BASE.encode() in text, SECRET.encode() in text, b"plum of" in text) == (True, False, False)
    engine.sql("DROP GROUP PROVIDER teams")
    assert "'teams': it does not exist" in refused(engine, "SELECT 1", directory.hire("quin", "finance"), 1105)


@pytest.mark.long("variants")
def test_settings_from_files_on_followers_and_after_a_failover(directory, tmp_path):
    mount = tmp_path / "integrations/corp"
    mount.mkdir(parents=True)
    values = directory.integration() | {"ldap_cache_refresh_interval": 1, "comment": "first"}
    values["ca.crt"] = values.pop(USERS + "ssl_conn_trust_store_path").read_text()
    for name, value in values.items():
        (mount / name).write_text(f"{value}\n")
    rae, sam = directory.hire("rae"), directory.hire("sam")
    with Quorum(be=0, fe_conf=f"{tls_conf(directory)}roost_security_dir = {tmp_path}\nauthentication_chain = corp") as q:
        leader = q.wait_together()
        fe = (leader + 1) % 3
        q.wait("the files are read", lambda: q.sql("SHOW SECURITY INTEGRATIONS", fe=fe))
        assert "its Secret" in refused(q, "DROP SECURITY INTEGRATION corp", {}, 1064)
        assert q.sql("SELECT current_user()", fe=fe, bind_address=REMOTE, **rae) == (("'rae'@'%'",),)
        q.sql("GRANT db_admin TO rae")
        q.sql("CREATE DATABASE forwarded", fe=fe, **rae)
        assert "requires TLS" in ask(q.fe_ports[fe][0], sam, "SELECT 1", scheme="http")
        assert "'sam'@'%'" in ask(q.fe_ports[fe][0], sam, "SELECT current_user()")
        q.kill_fe(leader)
        directory.remove("rae")
        (mount / "comment").unlink()
        q.wait("the new leader refreshes", lambda: "rae" in str(q.sql("SHOW LOCKED USERS", fe=fe)))
        q.wait("and reads the files", lambda: q.sql("SHOW SECURITY INTEGRATIONS", fe=fe)[0][2] is None)
        assert q.sql("SELECT 1", fe=fe, **sam)


def test_a_policy_follows_the_roles_of_groups(engine, directory):
    for statement in ("CREATE ROW ACCESS POLICY d.p AS (k INT) RETURNS BOOLEAN -> is_role_in_session('writers')",
                      "CREATE TABLE d.guarded AS SELECT 1 AS k", "ALTER TABLE d.guarded ADD ROW ACCESS POLICY d.p",
                      "GRANT SELECT ON TABLE d.guarded TO ROLE public"):
        engine.sql(statement)
    with engine.connect(**directory.hire("xena", "finance", "staff"), autocommit=True) as link, link.cursor() as xena:
        assert {xena.execute("SELECT k FROM d.guarded") for _ in range(3)} == {1}
        directory.member("delete", "xena", "finance")
        engine.wait("the refresh", lambda: xena.execute("SELECT k FROM d.guarded") == 0)
