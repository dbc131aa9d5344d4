"""Generates histories of everything that a cached statement may depend on. In a statement, ~ stands for the database."""
import random
from collections.abc import Callable

USERS = ("~_ada", "~_bob", "~_cy")
ROLES = ("~_readers", "~_auditors")
LAKE = "glue.d.~"
LOCAL = "PROPERTIES ('storage_volume' = 'local', 'replication_num' = '1')"
ENTITLED = "IN (SELECT entity FROM rights WHERE login = current_user())"
FILTERS = (f"e {ENTITLED}", f"is_role_in_session('~_auditors') OR e {ENTITLED}", "e IN (SELECT entity FROM own_rights)",
           "EXISTS (SELECT 1 FROM rights WHERE login = current_user() AND e >= entity)", "e <> concat('E', day(current_date()) % 4)",
           "e IN (SELECT entity FROM rights WHERE login = current_user() AND entity <> concat('E', day(current_date()) % 4))",
           "current_role() LIKE '%auditors%' OR e = 'E1'", "e IN (SELECT entity FROM rights)")
MASKS = ("0", "if(is_role_in_session('~_auditors'), v, -1)", "length(current_user())", "if(current_user() LIKE '%ada%', v, NULL)")
VIEWS = ("SELECT * FROM t", "SELECT * FROM u", f"SELECT * FROM {LAKE}", f"SELECT * FROM u WHERE entity {ENTITLED}",
         "SELECT k, current_user() AS entity, amount FROM t", "SELECT * FROM u WHERE k > day(current_date()) % 7",
         "SELECT * FROM u WHERE is_role_in_session('~_auditors') OR k < 5")
QUERIES = ("SELECT entity, sum(amount) FROM {t} GROUP BY entity", "SELECT * FROM {t} WHERE k = {n}",
           "SELECT count(*), sum(amount), current_date() FROM {t} WHERE k > {n}", "SELECT sum(amount), from_unixtime(max(k)) FROM {t}",
           "SELECT a.entity, sum(b.amount) FROM {t} a JOIN u b ON a.k = b.k WHERE a.k > {n} GROUP BY 1",
           "SELECT current_user(), current_role(), max(amount) FROM {t}", "SELECT k, k > {n}, entity || '1' FROM {t} ORDER BY k",
           "SELECT f(max(k)), coalesce(@x, 0) FROM {t}")
# The policy of the table `days` compares several values of each account, which are parameters of a shared plan.
SPANS = "EXISTS (SELECT 1 FROM rights WHERE login = current_user() AND e <= entity AND n >= ascii(substr(login, -7, 1)) % 5)"
RECENT = "SELECT k FROM days WHERE day BETWEEN current_date() - INTERVAL {n} WEEK AND current_date()"
OBJECTS = ("TABLE t", "TABLE u", "VIEW v", "VIEW outer_view", "MATERIALIZED VIEW totals", f"TABLE {LAKE}")
MIDNIGHT = "midnight"  # This step moves the clock to the other side of it.
Step = list[tuple[str, str]]  # Each statement has its user.


def as_root(*statements: str) -> Step:
    return [("root", statement) for statement in statements]


class History:
    def __init__(self, seed: int, zone: str) -> None:
        self.chance, self.zone = random.Random(seed), zone
        self.pick = self.chance.choice
        relations = ("t", "t", "v", "outer_view", LAKE)
        self.queries = [query.replace("{t}", t) for query, t in zip(self.chance.sample(QUERIES, len(relations)), relations, strict=True)]
        self.queries += ["SELECT * FROM totals", QUERIES[0].format(t="u"), RECENT]

    def rows(self) -> str:
        return (f"SELECT CAST(n AS INT) AS k, concat('E', n % 4) AS entity, CAST(n * {self.chance.randrange(2, 999)} AS INT) AS amount "
                "FROM TABLE(generate_series(0, 11)) g(n)")

    def setup(self) -> Step:
        rights = " UNION ALL ".join(f"""SELECT "'{user}'@'%'" AS login, 'E{1 + i // 2}' AS entity""" for i, user in enumerate(USERS))
        return as_root(
            *(f"CREATE ROLE {role}" for role in ROLES), *(f"CREATE USER {user}" for user in USERS),
            *(f"CREATE TABLE {table} {LOCAL} AS {self.rows()}" for table in "tu"), f"CREATE TABLE {LAKE} AS {self.rows()}",
            f"CREATE TABLE rights {LOCAL} AS {rights}", "CREATE VIEW own_rights AS SELECT entity FROM rights WHERE login = current_user()",
            f"CREATE VIEW v AS {self.pick(VIEWS)}", "CREATE VIEW outer_view SECURITY INVOKER AS SELECT * FROM v",
            f"CREATE MATERIALIZED VIEW totals REFRESH MANUAL {LOCAL} AS SELECT entity, sum(amount) AS total FROM u GROUP BY entity",
            "REFRESH MATERIALIZED VIEW totals WITH SYNC MODE", "CREATE FUNCTION f(x INT) RETURNS x + 1",
            f"CREATE ROW ACCESS POLICY p AS (e STRING) RETURNS BOOLEAN -> {self.filter()}",
            f"CREATE MASKING POLICY m AS (v INT) RETURNS INT -> {self.mask()}",
            *(f"ALTER TABLE {table} ADD ROW ACCESS POLICY ~.p ON (entity)" for table in ("t", LAKE)),
            f"CREATE TABLE days {LOCAL} AS SELECT k, entity, CAST(current_date() - INTERVAL k DAY AS DATE) AS day FROM u",
            f"CREATE ROW ACCESS POLICY spans AS (e STRING, n INT) RETURNS BOOLEAN -> {SPANS}",
            "ALTER TABLE days ADD ROW ACCESS POLICY spans ON (entity, k)",
            *(f"GRANT SELECT ON {name} TO ROLE ~_readers" for name in (*OBJECTS, "TABLE days")),
            "GRANT USAGE ON ALL FUNCTIONS IN DATABASE ~ TO ROLE ~_readers",
            *(f"GRANT {what} TO {user}" for user in USERS for what in ("~_readers", "CREATE TABLE ON DATABASE ~")))

    def filter(self) -> str:
        return f"is_role_in_session('root') OR {self.pick(FILTERS)}"

    def mask(self) -> str:
        return f"if(is_role_in_session('root'), v, {self.pick(MASKS)})"

    def grant(self) -> list[Step]:
        name, user = self.pick(OBJECTS), self.pick(USERS)
        return [as_root(f"GRANT SELECT ON {name} TO {user}", f"REVOKE SELECT ON {name} FROM ROLE ~_readers"),
                as_root(f"REVOKE SELECT ON {name} FROM {user}"), as_root(f"GRANT SELECT ON {name} TO ROLE ~_readers")]

    def role(self) -> list[Step]:
        user = self.pick(USERS)
        grantee = self.pick((user, user, "ROLE ~_readers"))
        return [as_root(f"GRANT ~_auditors TO {grantee}"), [(user, f"SET ROLE {self.pick((*ROLES, 'NONE'))}")],
                [(user, "SET ROLE DEFAULT"), *as_root(f"REVOKE ~_auditors FROM {grantee}")]]

    def account(self) -> list[Step]:
        user = self.pick(USERS)
        return [as_root(f"DROP USER {user}", f"CREATE USER {user}", f"GRANT CREATE TABLE ON DATABASE ~ TO {user}"),
                as_root(f"GRANT ~_readers TO {user}")]

    def attachment(self) -> list[Step]:
        table = self.pick(("t", "u", LAKE))
        changes = self.pick((("DROP ALL ROW ACCESS POLICIES", "ADD ROW ACCESS POLICY ~.p ON (entity)"),
                             ("MODIFY COLUMN amount SET MASKING POLICY ~.m", "MODIFY COLUMN amount UNSET MASKING POLICY")))
        return [as_root(f"ALTER TABLE {table} {change}") for change in changes]

    def body(self) -> list[Step]:
        return [as_root(f"ALTER ROW ACCESS POLICY p SET BODY -> {self.filter()}", f"ALTER MASKING POLICY m SET BODY -> {self.mask()}")]

    def entitlement(self) -> list[Step]:
        entity = f"'E{self.chance.randrange(4)}'"
        return [as_root(f"""INSERT INTO rights VALUES ("'{self.pick(USERS)}'@'%'", {entity})"""),
                as_root(self.pick((f"DELETE FROM rights WHERE entity = {entity}",
                                   "ALTER VIEW own_rights AS SELECT entity FROM rights "
                                   f"WHERE login = current_user() OR entity = {entity}")))]

    def rebuild(self) -> list[Step]:
        t = self.pick("tu")
        ways = ((f"ALTER TABLE {t} SWAP WITH fresh", "DROP TABLE fresh FORCE"), (f"DROP TABLE {t}", f"ALTER TABLE fresh RENAME {t}"),
                (f"ALTER TABLE {t} RENAME old", f"ALTER TABLE fresh RENAME {t}", "DROP TABLE old"))
        return [as_root(f"CREATE TABLE fresh {LOCAL} AS {self.rows()}", *self.pick(ways), f"GRANT SELECT ON TABLE {t} TO ROLE ~_readers")]

    def ddl(self) -> list[Step]:
        t = self.pick("tu")
        ways = ((f"ALTER TABLE {t} ADD COLUMN extra INT", f"ALTER TABLE {t} DROP COLUMN extra"), ("DROP TABLE t", "RECOVER TABLE t"),
                (f"ALTER TABLE {t} RENAME COLUMN amount TO cost", f"ALTER TABLE {t} RENAME COLUMN cost TO amount"),
                ("DROP FUNCTION f(INT)", f"CREATE FUNCTION f(x INT) RETURNS x + {self.chance.randrange(99)}"))
        return [as_root(statement) for statement in self.pick(ways)]

    def view(self) -> list[Step]:
        return [as_root(f"{self.pick(('ALTER', 'CREATE OR REPLACE'))} VIEW v AS {self.pick(VIEWS)}")]

    def temporary(self) -> list[Step]:
        user, t = self.pick(USERS), self.pick("tu")
        return [[(user, f"CREATE TEMPORARY TABLE other {LOCAL} AS SELECT 1 AS k")],
                [(user, f"CREATE TEMPORARY TABLE {t} {LOCAL} AS {self.rows()}")], [(user, f"DROP TEMPORARY TABLE {t}")]]

    def load(self) -> list[Step]:
        t = self.pick(("t", "u", LAKE))
        ways = (f"INSERT INTO {t} (k, entity) VALUES (20, 'E1')", f"TRUNCATE TABLE {t}", f"DELETE FROM {t} WHERE k % 3 = 1")
        return [as_root(ways[0] if t == LAKE else self.pick(ways)),
                as_root(f"INSERT OVERWRITE {t} {self.rows()}", "REFRESH MATERIALIZED VIEW totals WITH SYNC MODE")]

    def setting(self) -> list[Step]:
        user = self.pick(USERS)
        name, value = self.pick((("sql_select_limit", "4"), ("sql_mode", "'PIPES_AS_CONCAT'")))
        return [[(user, f"SET {name} = {value}, @x = {self.chance.randrange(9)}")], [(user, f"SET {name} = DEFAULT")]]

    def time_zone(self) -> list[Step]:
        user, scope = self.pick((("root", "GLOBAL"), (self.pick(USERS), "SESSION")))
        return [[(user, f"SET {scope} time_zone = '{zone}'")] for zone in (self.pick(("+13:00", "-11:00")), self.zone)]

    def date(self) -> list[Step]:
        return [as_root(MIDNIGHT)]

    def steps(self) -> list[Step]:
        """Each kind of episode occurs once, and two at a time are interleaved."""
        kinds: list[Callable[[], list[Step]]] = [
            self.grant, self.role, self.account, self.attachment, self.attachment, self.body, self.entitlement, self.rebuild, self.ddl,
            self.view, self.temporary, self.load, self.setting, self.time_zone, self.date]
        episodes, steps = [kind() for kind in self.chance.sample(kinds, len(kinds))], []
        while episodes := [episode for episode in episodes if episode]:
            steps.append(self.pick(episodes[:2]).pop(0))
        return steps
