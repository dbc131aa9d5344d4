"""Queries at random over tables with NULLs, empty and skewed ones, in a spelling that Roost and DuckDB share.

Generator(random.Random(seed)).query() is one query: joins of every kind, derived tables, groups and grouping sets,
subqueries, windows, set operations, WITH, ORDER BY and LIMIT. Its answer is defined: sums are exact, ties do not show.
"""
import decimal

COLUMNS = {"k": "BIGINT", "a": "INTEGER", "b": "INTEGER", "z": "SMALLINT", "h": "HUGEINT", "d": "DECIMAL(10,2)", "f": "DOUBLE",
           "s": "VARCHAR", "dt": "DATE", "ts": "TIMESTAMP", "g": "BOOLEAN"}
INT, NUMBER, TEXT = ["a", "b", "z"], ["k", "a", "b", "a", "d", "z", "h"], ["s"]
KEYS = ["k", "a", "b", "z", "h"]
# name: (storage, buckets, rows); with one replica no backend has all of a local table. In t8 nine rows of ten have one z.
TABLES = {"t1": ("local", 3, 400), "t2": ("bucket", 1, 300), "t3": ("local", 1, 25), "t4": ("bucket", 1, 0), "t5": ("local", 2, 0),
          "t6": ("bucket", 1, 15), "t7": ("local", 4, 60), "t8": ("local", 4, 500)}
CHOSEN = ["t1", "t2", "t3", "t6", "t7", "t8"] * 3 + ["t4", "t5"]


def value(rng, table, column, i):
    kind = COLUMNS[column]
    if kind == "BIGINT":
        return i
    if table == "t8" and column == "z" and rng.random() < 0.9:
        return 3
    if rng.random() < 0.15:
        return None
    day = f"2021-0{rng.randrange(1, 4)}-{rng.randrange(1, 29):02}"
    return {"INTEGER": rng.randrange(-3, 12), "SMALLINT": rng.randrange(-2, 9), "HUGEINT": rng.choice([0, 1, 5, 10**12, -7]),
            "DECIMAL(10,2)": decimal.Decimal(rng.randrange(-300, 900)) / 100,
            "DOUBLE": rng.choice([0.0, 1.5, -2.25, rng.random() * 10]),
            "VARCHAR": rng.choice(["", "a", "ab", "b", "B", "é", "x''y", "10", "%", "a_b"]), "DATE": day,
            "TIMESTAMP": f"{day} {rng.randrange(24):02}:15:00", "BOOLEAN": rng.random() < 0.5}[kind]


class Generator:
    """One query; relations have aliases of their own, so that every column is relation.column."""

    def __init__(self, rng):
        self.rng, self.relations = rng, 0

    def pick(self, *choices):
        return self.rng.choice(choices)

    def chance(self, share):
        return self.rng.random() < share

    def table(self):
        self.relations += 1
        return self.pick(*CHOSEN), f"r{self.relations}"

    def relation(self):
        """A table, or a derived one with the same columns."""
        table, r = self.table()
        x = self.rng.random()
        if x < 0.1:
            table = f"(select * from {table} where {self.predicate([table], 1)})"
        elif x < 0.14:
            other = self.pick(*CHOSEN)
            table = f"(select * from {table} union all select * from {other} where {self.predicate([other], 1)})"
        elif x < 0.2:
            by = self.pick("a", "b", "z")
            rest = ", ".join(f"{self.pick('min', 'max')}({c}) {c}" for c in COLUMNS if c != by)
            table = f"(select {by}, {rest} from {table} group by {by})"
        elif x < 0.23:
            table = f"(select * from {table} order by k{self.pick('', ' desc')} limit {self.pick(1, 7, 50)})"
        elif x < 0.28:  # one column under two names
            table = f"(select {', '.join('a b' if c == 'b' else c for c in COLUMNS)} from {table})"
        return table, r

    def column(self, rels, names):
        return f"{self.rng.choice(rels)}.{self.rng.choice(names)}"

    # Quotients and averages of decimals are decimals in StarRocks and doubles in DuckDB.
    def number(self, rels, depth=0):
        if depth > 2 or self.chance(0.5):
            return self.column(rels, NUMBER)
        x, y = self.number(rels, depth + 1), self.number(rels, depth + 1)
        return self.pick(str(self.rng.randrange(-3, 8)), f"({x} + {y})", f"({x} - {y})", f"({x} * {y})",
                         f"(cast({x} as double) / nullif({y}, 0))",
                         f"coalesce({x}, {y})", f"case when {y} > 1 then {x} end", f"abs({x})",
                         f"nullif({x}, 2)", f"month({self.column(rels, ['dt', 'ts'])})")

    def text(self, rels):
        s = self.column(rels, TEXT)
        return self.pick(s, s, f"upper({s})", f"substr({s}, 1, 1)", f"coalesce({s}, 'none')",
                         f"concat(coalesce({s}, ''), '-', coalesce({self.column(rels, INT)}, 0))")

    def any(self, rels):
        return self.pick(self.number(rels), self.number(rels), self.text(rels), self.column(rels, ["dt", "ts", "g", "f"]))

    def predicate(self, rels, depth=0):
        if depth < 2 and self.chance(0.3):
            p = self.predicate(rels, depth + 1)
            return self.pick(f"({p} and {self.predicate(rels, depth + 1)})", f"({p} or {self.predicate(rels, depth + 1)})", f"not {p}")
        i, n = self.column(rels, INT), self.pick("", "not ")
        return self.pick(f"{self.number(rels, 2)} {self.pick('=', '<', '>=', '<>')} {self.number(rels, 1)}",
                         f"{self.column(rels, ['a', 's', 'dt', 'd'])} is {n}null", f"{i} {n}in (1, {self.pick('2', 'null')}, 5)",
                         f"{i} between {self.rng.randrange(-2, 3)} and {self.rng.randrange(3, 9)}",
                         f"{self.text(rels)} {n}like '{self.pick('a', 'b%', '%')}'", self.column(rels, ["g"]),
                         f"{self.column(rels, ['dt'])} > date '2021-02-10'", f"{i} is not distinct from {self.column(rels, INT)}",
                         f"{self.column(rels, ['k'])} {self.pick('<', '<', '>', '=')} {self.rng.randrange(40)}")

    def scalar(self, rels):
        table, r = self.table()
        inner = f"from {table} {r} where {self.predicate([r], 1)}"
        tied = f"{inner} and {r}.{self.pick('a', 'z', 'k')} = {self.column(rels, INT)}"
        if self.chance(0.25):  # without an aggregate: a second match is an error, except by k
            by = self.pick("k", "k", "k", "k", "a")
            first = self.pick("", None, f" order by {r}.k, {r}.b limit 1")
            outer = self.column(rels, INT)
            if first is None:  # uncorrelated; the sum keeps tablets from being pruned
                return f"(select {r}.b from {table} {r} where {r}.k + {r}.k = 14)"
            return f"(select {r}.b {inner} and {r}.{by} = {outer}{first})"
        return f"(select {self.pick('max', 'min', 'sum', 'count', 'avg')}({r}.a) {self.pick(inner, tied, tied)})"

    def subquery(self, rels):
        table, r = self.table()
        inner = f"from {table} {r} where {self.predicate([r], 1)}"
        tied = f"{inner} and {r}.a = {self.column(rels, INT)}"
        more = f"{tied} and {r}.b {self.pick('<>', '<', '>=')} {self.column(rels, INT)}"
        return self.pick(f"{self.column(rels, INT)} {self.pick('', 'not ')}in (select {r}.b {self.pick(inner, tied)})",
                         f"{self.pick('', 'not ')}exists (select 1 {self.pick(tied, more)})",
                         f"({self.column(rels, INT)}, {self.column(rels, INT)}) {self.pick('', 'not ')}in (select {r}.a, {r}.z {inner})",
                         f"{self.column(rels, INT)} {self.pick('=', '<>', '<', '>=')} {self.pick('any', 'all')} "
                         f"(select {r}.b {self.pick(inner, tied)})",
                         f"{self.number(rels, 2)} < {self.scalar(rels)}")

    def membership(self):
        """A correlated IN over totals, whose subquery may hold a check or a random number; and the same query in terms of EXISTS."""
        outer, inner = (f"(select a, b, s, sum(k) k from {self.pick(*CHOSEN)} group by a, b, s)" for _ in range(2))
        by, negated = self.pick("a", "s"), self.pick("", "not ", "not ")
        lookup = self.pick("1", "(select l.z from t3 l where l.k = i.a)",
                           f"(select l.z from t3 l where l.{by} = i.{by} order by l.k limit 1)")
        rows = (f"from (select i.*, {lookup} z from {inner} i) r where r.{by} {self.pick('=', '=', '<', 'is not distinct from')} o.{by}"
                + self.pick("", " and coalesce(r.z, 0) < 7"))
        tests = (f"o.b {negated}in (select r.b {rows}{self.pick('', '', ' and random() < 2')})",
                 f"{negated}case when exists (select 1 {rows} and r.b = o.b) then true "
                 f"when not exists (select 1 {rows} and r.b + o.b is null) then false end")
        shape = self.pick("select o.* from {} o where {}", "select o.*, {1} from {0} o")
        return [shape.format(outer, test) for test in tests]

    def tables(self):
        table, r = self.relation()
        sql, rels = f"{table} {r}", [r]
        for _ in range(self.pick(0, 0, 1, 1, 1, 2, 3)):
            table, r = self.relation()
            kind = self.pick("join", "join", "left join", "left join", "right join", "full join", "cross join", "semi join", "anti join")
            if kind == "cross join":
                sql += f" cross join {self.pick('t3', 't6')} {r}"
            elif kind in ("join", "left join") and self.chance(0.08):  # k is unique in a table, so the nearest row is too
                equal = self.pick("", f"{self.column(rels, INT)} = {self.column([r], INT)} and ")
                sql += f" asof {kind} {self.pick(*CHOSEN)} {r} on {equal}{self.column(rels, ['k'])} {self.pick('<', '<=', '>', '>=')} {r}.k"
            else:
                sql += f" {kind} {table} {r} on {self.column(rels, KEYS)} = {self.column([r], KEYS)}"
                sql += f" and {self.column(rels, KEYS)} = {self.column([r], KEYS)}" if self.chance(0.15) else ""
                sql += f" and {self.predicate([*rels, r], 1)}" if self.chance(0.4) else ""
            if kind not in ("semi join", "anti join"):
                rels.append(r)
        return sql, rels

    def exact(self, rels):
        """What sums and averages are taken of: the order of additions must not show, or ties sort differently."""
        x, y = self.column(rels, NUMBER), self.column(rels, NUMBER)
        return self.pick(x, x, f"({x} + {y})", f"({x} * {y})", f"coalesce({x}, 2)", f"case when {self.predicate(rels, 2)} then {x} end")

    def aggregate(self, rels):
        call = self.pick("count(*)", f"count({self.any(rels)})", f"sum({self.exact(rels)})", f"avg(cast({self.exact(rels)} as double))",
                         f"{self.pick('min', 'max')}({self.any(rels)})", f"count(distinct {self.any(rels)})",
                         f"sum(distinct {self.column(rels, INT)})")
        return call + (f" filter (where {self.predicate(rels, 1)})" if self.chance(0.12) else "")

    def groups(self, rels):
        """The items of a grouped SELECT, and its GROUP BY."""
        groups = [self.any(rels) for _ in range(self.pick(0, 1, 1, 2))]
        aggregates = [self.aggregate(rels) for _ in range(self.pick(1, 2, 3))]
        if self.chance(0.15):
            x, y = self.rng.sample([f"{r}.{c}" for r in rels for c in ("a", "b", "z", "s", "g")], 2)
            by = self.pick(f"rollup({x}, {y})", f"cube({x}, {y})", f"grouping sets (({x}), ({y}))",
                           f"grouping sets (({x}, {y}), ({y}), ())")
            return [x, y, f"grouping({x}, {y})" if "cube" in by else f"grouping({x})", *aggregates], f" group by {by}"
        by = groups if self.chance(0.7) else [str(i + 1) for i in range(len(groups))]
        return groups + aggregates, f" group by {', '.join(by)}" if groups else ""

    def window(self, rels):
        by = f"partition by {self.column(rels, INT + TEXT)}"
        every = ", ".join(f"{r}.k" for r in rels)  # all columns that tell rows apart, so that equal rows are equal in full
        return self.pick(f"sum({self.exact(rels)}) over ({by})", f"rank() over (order by {self.number(rels)})",
                         f"count(*) over ({by} order by {self.column(rels, INT)})",
                         f"dense_rank() over ({by} order by {every})",
                         f"sum({self.column(rels, INT)}) over ({by} order by {self.column(rels, INT)} "
                         f"range between {self.pick('2 preceding', 'current row')} and {self.pick('1', 'unbounded')} following)",
                         f"max({self.number(rels, 2)}) over ({by} order by {self.column(rels, INT)} desc)")

    def select(self):
        sql, rels = self.tables()
        where = [self.predicate(rels)] if self.chance(0.6) else []
        where += [self.subquery(rels)] if self.chance(0.2) else []
        sql += f" where {' and '.join(where)}" if where else ""
        kind = self.pick("groups", "groups", "rows", "rows", "window")
        if kind == "groups":
            items, by = self.groups(rels)
            sql += by + (f" having {self.pick('count(*) > 1', f'sum({rels[0]}.b) > 3')}" if self.chance(0.3) else "")
        elif kind == "rows":
            items = [self.any(rels) for _ in range(self.pick(1, 2, 3))] + ([self.scalar(rels)] if self.chance(0.12) else [])
            items += [f"({self.subquery(rels)})"] if self.chance(0.12) else []  # shows NULL apart from FALSE
        else:
            items = [self.any(rels), self.window(rels), self.window(rels)]
        distinct = self.pick("", "", "distinct ") if kind == "rows" else ""
        return f"select {distinct}{', '.join(items)} from {sql}", len(items)

    def twice(self):
        """WITH whose table is read more than once."""
        sql, rels = self.tables()
        key = self.column(rels, INT)
        body = f"select {key} x, {self.aggregate(rels)} y, count(*) n from {sql} group by {key}"
        kind = self.pick("join", "left join", "full join", "semi join")
        return (f"with w as ({body}) select p.x, p.y, p.n from w p {kind} w q on p.x = q.n "
                f"where p.n >= (select {self.pick('min', 'avg')}(n) from w) order by 1, 2, 3")

    def set_operand(self):
        sql, rels = self.tables()
        return f"select {self.column(rels, INT)}, {self.column(rels, TEXT)} from {sql}"

    def query(self):
        x = self.rng.random()
        if x < 0.05:
            return self.twice()
        if x > 0.93:
            kind = self.pick("union", "except", "intersect") + self.pick("", " all")
            return f"{self.set_operand()} {kind} {self.set_operand()}"
        sql, n = self.select()
        if x < 0.12:
            return (f"select count(*) from ({sql}) x {self.pick('union', 'union all', 'except', 'intersect')} "
                    f"select count(*) from ({self.select()[0]}) y order by 1")
        if x < 0.2:
            return f"with w({', '.join(f'c{i}' for i in range(n))}) as ({sql}) select c0, count(*) from w group by c0 order by 1, 2"
        if x < 0.6:
            order = self.rng.sample(range(1, n + 1), n)
            sql += " order by " + ", ".join(f"{i}{self.pick('', ' desc')}" for i in order)
            sql += self.pick("", f" limit {self.pick(0, 1, 3, 3, 10, 10)}", f" limit {self.pick(3, 100)} offset {self.rng.randrange(5)}")
        return sql
