"""Tables that take a protected name by recovery or with their database."""
import pymysql
import pytest
from engine_fixture import Engine

OWN_TABLE = ["CREATE DATABASE {d}_own", "CREATE TABLE {d}_own.t (entity STRING)", "INSERT INTO {d}_own.t VALUES ('FR')"]
PROTECT = "ALTER TABLE {d}.t ADD ROW ACCESS POLICY rules.german ON (entity)"
EARLIER_TABLE = ["CREATE DATABASE {d}", "CREATE TABLE {d}.t (entity STRING)", "INSERT INTO {d}.t VALUES ('FR')"]
PROTECTED_TABLE = ["CREATE DATABASE IF NOT EXISTS {d}", "CREATE TABLE {d}.t (entity STRING)", PROTECT]
HISTORIES = {
    "rename": [*PROTECTED_TABLE, *OWN_TABLE, "ALTER DATABASE {d} RENAME {d}_old", "ALTER DATABASE {d}_own RENAME {d}"],
    "recover_table": [*EARLIER_TABLE, "DROP TABLE {d}.t", *PROTECTED_TABLE, "DROP TABLE {d}.t FORCE", "RECOVER TABLE {d}.t"],
    "recover_database": [*EARLIER_TABLE, "DROP DATABASE {d}", *PROTECTED_TABLE, "ALTER DATABASE {d} RENAME {d}_old",
                         "RECOVER DATABASE {d}"],
}


@pytest.fixture(scope="module")
def engine():
    with Engine(be=1) as e:
        for statement in ("CREATE DATABASE rules", "CREATE USER owner", "GRANT CREATE DATABASE ON CATALOG default_catalog TO owner",
                          "GRANT ALL ON ALL DATABASES TO owner", "GRANT ALL ON ALL TABLES IN ALL DATABASES TO owner",
                          "CREATE ROW ACCESS POLICY rules.german AS (e STRING) RETURNS BOOLEAN -> e = 'DE' OR is_role_in_session('root')"):
            e.sql(statement)
        yield e


@pytest.mark.parametrize("history", HISTORIES)
def test_a_restricted_user_cannot_move_unchecked_rows_to_a_protected_name(engine, history):
    *steps, last = HISTORIES[history]
    for step in steps:
        engine.sql(step.format(d=history), user="root" if step == PROTECT else "owner")
    with pytest.raises(pymysql.MySQLError, match=r"1142.*cannot move unchecked rows"):
        engine.sql(last.format(d=history), user="owner")
    engine.sql(last.format(d=history))
    assert engine.sql(f"SELECT * FROM {history}.t") == (("FR",),)
    assert engine.sql(f"SELECT * FROM {history}.t", user="owner") == ()


def test_other_names_are_free(engine):
    for step in [*PROTECTED_TABLE, "DROP TABLE {d}.t"]:
        engine.sql(step.format(d="mixed"))
    for step in ("CREATE TABLE mixed.u (id INT)", "DROP TABLE mixed.u", "RECOVER TABLE mixed.u", "ALTER DATABASE mixed RENAME renamed"):
        engine.sql(step, user="owner")
    assert engine.sql("SHOW TABLES FROM renamed") == (("u",),)
