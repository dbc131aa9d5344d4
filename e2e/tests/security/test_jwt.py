"""Logins by JWT, external groups, and the sessions of the web UI."""
import base64
import concurrent.futures
import hmac
import http.client
import json
import signal
import socket
import time

import pymysql
import pytest
from access_denied import refused
from engine_fixture import PATIENCE
from faults_fixture import Faulty, call
from freezing import freeze
from issuer_fixture import Issuer, Key, encoded
from quorum_fixture import Quorum
from workbench_fixture import Page


@pytest.fixture(scope="module")
def issuer():
    with Issuer() as i:
        yield i


@pytest.fixture(scope="module")
def engine(issuer):
    with Faulty(be=1, s3=False,
                fe_conf=f"jwt_jwks_url = {issuer.url}\njwt_required_issuer = other, local\njwt_required_audience = roost") as e:
        for statement in ("CREATE DATABASE d", "CREATE TABLE d.t (k INT)", "CREATE USER ann IDENTIFIED WITH authentication_jwt",
                          "CREATE ROLE writers", "GRANT SELECT, INSERT ON TABLE d.t TO ROLE writers",
                          "GRANT writers TO EXTERNAL GROUP finance"):
            e.sql(statement)
        yield e


def login(user, token):
    """PyMySQL's options for the plugin authentication_openid_connect_client."""
    class Plugin:
        def __init__(self, link):
            self.link = link

        def authenticate(self, _):
            self.link.write_packet(b"\x01\xfc" + len(token).to_bytes(2, "little") + token.encode())
            return self.link._read_packet()

    return {"user": user, "auth_plugin_map": {"authentication_openid_connect_client": Plugin}}


def basic(user, password):
    return {"Authorization": "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()}


def bearer(token):
    return {"Authorization": f"Bearer {token}"}


def ui_user(engine, headers):
    status, _, body = call(engine.http_port, "GET", "/api/roost/ui", headers=headers)
    return json.loads(body)["user"] if status == 200 else status


def test_groups_follow_the_token_on_every_protocol(engine, issuer):
    member = issuer.keys[0].token("ann", groups=["staff", "finance"])
    former = issuer.keys[0].token("ann", groups="root", aud=["x", "roost"])
    assert engine.sql("SELECT current_user(), count(*) FROM d.t", **login("ann", member)) == (("'ann'@'%'", 0),)
    refused(engine, "SELECT * FROM d.t", login("ann", former))
    assert ui_user(engine, bearer(member)) == ui_user(engine, basic("ann", member)) == "ann"
    assert engine.stream_load("d", "t", "1\n", user="ann", password=member)["Status"] == "Success"
    assert engine.stream_load("d", "t", "2\n", user="ann", password=former)["Status"] == "Fail"
    assert "Success" in call(int(engine.conf("be0")["be_http_port"]), "PUT", "/api/d/t/_stream_load", "3\n", bearer(member))[2]
    engine.sql("REVOKE writers FROM EXTERNAL GROUP finance")
    refused(engine, "SELECT * FROM d.t", login("ann", member))


def test_bad_tokens_are_refused_with_a_logged_reason(engine, issuer):
    key = issuer.keys[0]
    header, claims, signature = key.token("ann").split(".")
    symmetric = f"{encoded({'alg': 'HS256', 'kid': 'first'})}.{claims}"
    for token, reason in [(key.token("ann", exp=int(time.time()) - 1), "has expired"), (key.token("ann", exp=None), "no expiration"),
                          (key.token("ann", nbf=int(time.time()) + 3000), "not valid yet"),
                          (key.token("ann", aud="else"), "another audience"),
                          (key.token("ann", aud=None), "another audience"), (key.token("ann", iss="loc"), "another issuer"),
                          (key.token("bob"), "another user"), (f"{encoded({'alg': 'none'})}.{claims}.", "not signed"),
                          (f"{symmetric}.{encoded(hmac.digest(issuer.jwks().encode(), symmetric.encode(), 'sha256'))}", "not signed"),
                          (Key("first").token("ann"), "no key"), (f"{header}.{claims}.", "no key"),
                          (f"{header}.{key.token('ann', groups='x').split('.')[1]}.{signature}", "no key"), ("", "not a JWT")]:
        before = len(engine.processes["fe"].log.read_text())
        refused(engine, "SELECT 1", login("ann", token), 1045)
        assert ui_user(engine, basic("ann", token)) == 401
        assert engine.processes["fe"].log.read_text()[before:].count(reason) == 2, reason
        assert ui_user(engine, bearer(token)) == 401
    assert claims not in engine.processes["fe"].log.read_text()


def test_a_user_cannot_leave_single_sign_on(engine, issuer):
    for statement in ("SET PASSWORD = PASSWORD('x')", "ALTER USER ann IDENTIFIED BY 'x'",
                      "ALTER USER ann IDENTIFIED WITH authentication_jwt"):
        refused(engine, statement, login("ann", issuer.keys[0].token("ann")))
    refused(engine, "ALTER USER root IDENTIFIED WITH authentication_jwt", {}, 1396)
    refused(engine, """CREATE USER x IDENTIFIED WITH authentication_jwt AS '{"required_audiences": "a"}'""", {}, 1064)


@pytest.mark.parametrize("place", ["file", "url"])
def test_keys_rotate(engine, place):
    with Issuer() as own:
        old, new = own.keys[0], Key("second", "ES256")
        (engine.folder / "keys.json").write_text(own.jwks())
        settings = {"jwks_url": own.url if place == "url" else "keys.json", "principal_field": "name", "required_audience": ["roost"]}
        engine.sql(f"CREATE USER by_{place} IDENTIFIED WITH authentication_jwt AS '{json.dumps(settings)}'")
        assert ui_user(engine, bearer(old.token("17", name=f"by_{place}"))) == f"by_{place}"
        own.keys = [new]
        (engine.folder / "keys.json").write_text(own.jwks())
        engine.wait("the new key", lambda: ui_user(engine, bearer(new.token("17", name=f"by_{place}"))) == f"by_{place}")
        assert ui_user(engine, bearer(old.token("17", name=f"by_{place}"))) == 401


def test_a_silent_issuer_does_not_block_passwords(engine, issuer):
    token = issuer.keys[0].token("late")
    with socket.create_server(("127.0.0.1", 0)) as silent, concurrent.futures.ThreadPoolExecutor() as pool:
        silent.settimeout(PATIENCE)
        settings = json.dumps({"jwks_url": f"http://127.0.0.1:{silent.getsockname()[1]}/"})
        engine.sql(f"CREATE USER late IDENTIFIED WITH authentication_jwt AS '{settings}'")
        waiting = pool.submit(engine.sql, "SELECT 1", **login("late", token))
        with silent.accept()[0]:
            assert engine.sql("SELECT 1") == ((1,),)
            assert ui_user(engine, basic("root", "")) == "root"
            assert not waiting.done()
            assert ui_user(engine, bearer(token)) == 503
        with pytest.raises(pymysql.MySQLError, match="Access denied"):
            waiting.result()
    assert "could not read the JWKS" in engine.processes["fe"].log.read_text()


def open_session(engine, user, password):
    status, _, body = call(engine.http_port, "POST", "/api/roost/session", headers=basic(user, password))
    assert status == 200, body
    return bearer(json.loads(body)["token"])


def status_of(engine, headers, query):
    return call(engine.http_port, "POST", "/api/v1/catalogs/default_catalog/sql", json.dumps({"query": query}),
                {**headers, "Content-Type": "application/json"})[0]


def test_each_session_has_the_groups_of_its_own_token(engine, issuer):
    for statement in ("CREATE USER eve IDENTIFIED WITH authentication_jwt", "CREATE ROLE auditors", "CREATE ROLE idle",
                      "GRANT SELECT ON TABLE d.t TO ROLE auditors", "GRANT auditors TO EXTERNAL GROUP audit", "GRANT idle TO eve",
                      "SET DEFAULT ROLE idle TO eve"):
        engine.sql(statement)
    now, query = int(time.time()), "SELECT count(*) FROM d.t"
    old, new = issuer.keys[0].token("eve", groups=["audit"], iat=now - 60), issuer.keys[0].token("eve", iat=now)
    member, former = open_session(engine, "eve", old), open_session(engine, "eve", new)
    assert engine.sql("SELECT current_role()", **login("eve", old)) == (("group:audit, idle",),)
    statuses = [status_of(engine, who, query) for who in (member, former, bearer(old), former, bearer(new), member)]
    assert statuses == [200, 500] * 2 + [500, 200]
    assert status_of(engine, bearer(old), query) == 200
    assert "group:audit" not in str(engine.sql("SHOW GRANTS FOR eve"))  # which eve's jobs would have


def test_groups_never_reach_a_session_without_a_token(issuer):
    with Faulty(be=0, s3=False, fe_conf=issuer.conf) as e:
        for statement in "CREATE USER max IDENTIFIED BY 'plum'", "GRANT db_admin TO EXTERNAL GROUP admins":
            e.sql(statement)
        password = {"user": "max", "password": "plum"}
        with e.connect(**password) as earlier:
            e.sql("ALTER USER max IDENTIFIED WITH authentication_jwt")
            e.sql("CREATE DATABASE allowed", **login("max", issuer.keys[0].token("max", groups=["admins"])))
            with pytest.raises(pymysql.MySQLError, match="Access denied"):
                earlier.query("CREATE DATABASE denied")
        refused(e, "CREATE DATABASE denied", {"init_command": "EXECUTE AS max WITH NO REVERT"})
        e.sql("ALTER USER max IDENTIFIED BY 'plum'")
        refused(e, "CREATE DATABASE denied", password)
        assert "group:admins" not in str(e.sql("SHOW GRANTS FOR max"))


@pytest.mark.parametrize("claim", ["iat", "exp"])
def test_only_the_newest_token_sets_the_groups_of_jobs(engine, issuer, claim):
    user, start = f"joe_{claim}", int(time.time()) + (1000 if claim == "exp" else -1000)
    for statement in (f"CREATE USER {user} IDENTIFIED WITH authentication_jwt", "CREATE ROLE IF NOT EXISTS payers",
                      "GRANT payers TO EXTERNAL GROUP pay"):
        engine.sql(statement)
    for age, member, expected in [(2, 0, False), (1, 1, False), (3, 1, True), (5, 1, True), (4, 0, True), (6, 0, False), (5, 1, False)]:
        assert ui_user(engine, bearer(issuer.keys[0].token(user, groups=["pay"] * member, **{claim: start + age}))) == user
        assert ("group:pay" in str(engine.sql(f"SHOW GRANTS FOR {user}"))) == expected, age


def test_a_name_matches_in_any_case_unless_another_user_has_it(engine, issuer):
    token = issuer.keys[0].token("Ann")
    assert ui_user(engine, bearer(token)) == ui_user(engine, basic("ann", token)) == "ann"
    engine.sql("CREATE USER Ann")
    assert ui_user(engine, bearer(token)) == ui_user(engine, basic("ann", token)) == 401
    engine.sql("DROP USER Ann")


def test_a_login_waits_for_slow_keys(engine):
    with Issuer() as slow:
        keys = slow.jwks()
        slow.jwks = lambda: time.sleep(1.5) or keys
        engine.sql(f"CREATE USER slow IDENTIFIED WITH authentication_jwt AS '{json.dumps({'jwks_url': slow.url})}'")
        assert ui_user(engine, bearer(slow.keys[0].token("slow"))) == "slow"


def test_a_session_ends_with_a_logout_or_a_new_password(engine):
    engine.sql("CREATE USER bob IDENTIFIED BY 'plum'")
    engine.sql("GRANT OPERATE ON SYSTEM TO USER bob")
    first, second = open_session(engine, "bob", "plum"), open_session(engine, "bob", "plum")
    live = "/api/roost/live?key=" + json.loads(call(engine.http_port, "GET", "/api/roost/ui", headers=first)[2])["key"]
    assert call(engine.http_port, "GET", live)[0] == 400  # the key is valid, but this is no WebSocket
    assert call(engine.http_port, "POST", "/api/roost/session", headers=first)[0] == 403
    assert call(engine.http_port, "DELETE", "/api/roost/session", headers=first)[0] == 200
    assert (ui_user(engine, first), ui_user(engine, second), call(engine.http_port, "GET", live)[0]) == (401, "bob", 403)
    engine.sql("ALTER USER bob IDENTIFIED BY 'pear'")
    assert ui_user(engine, second) == 401


def test_a_lagging_follower_ends_a_session():
    with Quorum(fes=1, be=0) as q:
        q.add_fe(1, "OBSERVER")
        follower = q.processes["fe1"].popen
        for _ in range(5):
            link = http.client.HTTPConnection("127.0.0.1", q.fe_ports[1][0], timeout=PATIENCE)
            freeze(follower.pid)
            try:
                session = open_session(q, "root", "")
                link.request("DELETE", "/api/roost/session", headers=session)
            finally:
                follower.send_signal(signal.SIGCONT)
            assert link.getresponse().status == 200
            link.close()
            assert ui_user(q, session) == 401


def test_a_session_expires():
    with Faulty(be=0, s3=False, fe_conf="roost_web_session_second = 3") as e:
        session = open_session(e, "root", "")
        assert ui_user(e, session) == "root"
        e.wait("it expires", lambda: ui_user(e, session) == 401)


@pytest.mark.long("clients")
def test_the_login_page(engine, issuer):
    with Page(credentials=("ann", "wrong")) as page:
        page.open(f"http://127.0.0.1:{engine.http_port}/")
        page.log_in()
        page.shows("sign-in-status", "Access denied")
        page.credentials = ("ann", issuer.keys[0].token("ann"))
        page.log_in()
        page.shows("about", "ann")
        session = {"Authorization": page.run("authorization")}
        assert ui_user(engine, session) == "ann"
        page.run("""editor.setValue("SET PASSWORD = 'quince'"); useDatabase("d"); location.hash = "/queries/17"; window.stale = true""")
        page.click("#logout:not([hidden])", "Sign out")
        engine.wait("the session ends", lambda: ui_user(engine, session) == 401)
        engine.wait("the page is reloaded", lambda: page.run("!window.stale && document.readyState === 'complete'"))
        assert page.run("[editor.getValue(), $('db').value, location.hash, ...Object.values(sessionStorage)].join('')") == ""


def test_a_definition_needs_an_issuer_and_an_audience(issuer):
    with Faulty(be=0, s3=False, fe_conf=issuer.conf + "\nauthentication_chain = sso") as e:
        def admitted(user, **claims):
            return ui_user(e, bearer(issuer.keys[0].token(user, **claims))) == user

        user, integration = "CREATE USER {} IDENTIFIED WITH authentication_jwt", "CREATE SECURITY INTEGRATION {} PROPERTIES ({})"
        for statement in user.format("ann"), user.format("idle"), integration.format("sso", "'type' = 'authentication_jwt'"):
            e.sql(statement)
        assert admitted("ann") and admitted("bob")
        e.fe_conf = e.fe_conf.replace("jwt_required_", "#")
        e.kill("fe")
        e.back("fe")
        for given in "required_issuer", "required_audience":
            refused(e, user.format("new") + f" AS '{json.dumps({given: 'x'})}'", {}, 1064)
            refused(e, integration.format("new", f"'type' = 'authentication_jwt', '{given}' = 'x'"), {}, 1064)
        assert admitted("ann") and admitted("bob")
        assert not any([admitted("ann", iss="tenant"), admitted("bob", iss="tenant"), admitted("idle"), admitted("stranger")])
        assert "stranger" not in str(e.sql("SHOW USERS"))
        e.sql("ALTER SECURITY INTEGRATION sso SET ('required_issuer' = 'local', 'required_audience' = 'roost')")
        assert admitted("stranger")
