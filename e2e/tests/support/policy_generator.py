"""Random policies, each with a model in Python, and random statements on a ledger that has them."""
import dataclasses
import datetime
import random
from collections.abc import Callable, Iterable
from typing import Any, NamedTuple

ENTITIES = ["DE", "FR", "US", "it's", "Ö", None]
COLUMNS = "id INT NOT NULL, day DATE NOT NULL, entity STRING, unit INT, amount BIGINT, iban STRING, note STRING"
MINE = "FROM rights WHERE login = current_user()"


class Row(NamedTuple):
    id: int
    day: datetime.date
    entity: str | None
    unit: int
    amount: int
    iban: str | None
    note: str


Rights = list[tuple[str | None, int]]  # a user's entities and units


def has_entity(row: Row, rights: Rights) -> bool:
    return row.entity is not None and row.entity in dict(rights)


FILTERS: dict[str, Callable[[Row, Rights], bool]] = {
    f"e IN (SELECT entity {MINE})": has_entity,
    f"EXISTS (SELECT 1 {MINE} AND entity = e)": has_entity,
    f"CASE WHEN e IN (SELECT entity {MINE}) THEN TRUE ELSE FALSE END": has_entity,
    f"EXISTS (SELECT * {MINE} AND entity = e AND unit <= u)": lambda r, m: any(e and e == r.entity and u <= r.unit for e, u in m),
    f"u IN (SELECT unit {MINE}) OR e IS NULL": lambda r, m: r.unit in [u for _, u in m] or r.entity is None,
    f"u NOT IN (SELECT unit {MINE})": lambda r, m: r.unit not in [u for _, u in m],
    f"u = (SELECT max(unit) {MINE})": lambda r, m: r.unit == max((u for _, u in m), default=None),
    f"if(EXISTS (SELECT 1 {MINE} AND unit = 0), u < 2, lower(e) = 'de')":
        lambda r, m: r.unit < 2 if 0 in [u for _, u in m] else r.entity == "DE",
    f"EXISTS (SELECT 1 {MINE} AND u BETWEEN unit AND unit + 1)": lambda r, m: any(u <= r.unit <= u + 1 for _, u in m),
    f"NOT EXISTS (SELECT 1 {MINE} AND e LIKE concat(entity, '%'))": lambda r, m: not has_entity(r, m),
    f"(SELECT count(*) {MINE} AND entity = e) > 0": has_entity,
}
MASKS: dict[str, Callable[[Row, Rights], str | None]] = {
    "'***'": lambda r, m: "***",
    "NULL": lambda r, m: None,
    "concat('..', right(v, 1))": lambda r, m: r.iban and ".." + r.iban[-1],
    f"CASE WHEN u IN (SELECT unit {MINE}) THEN v ELSE 'none' END": lambda r, m: r.iban if r.unit in [u for _, u in m] else "none",
}
CONDITIONS = ["TRUE", "l.day >= '2025-02-01'", "l.id = {n}", "l.id BETWEEN 5 AND {n}", "l.entity = 'FR' OR l.unit = 1", "l.entity IS NULL",
              "l.amount > {n}", "assert_true(l.amount < 1000, l.note)", "l.amount * 4000000 > {n}", "abs(l.amount) > {n}",
              "assert_true(l.id < 0, 'fails for any row')"]
MASKED_CONDITIONS = ["l.iban LIKE 'IBAN1%'", "l.iban = '***'", "l.iban IS NULL", "l.iban > 'IBAN{n}'"]
QUERIES = [
    "SELECT * FROM {t} l WHERE {c}",
    "SELECT count(*), min(amount), max(iban), max(id) FROM {t} l",
    "SELECT count(*) FROM {t} l",
    "SELECT iban, note FROM {t} l WHERE id = {n}",
    "SELECT entity, sum(amount), count(*) FROM {t} l WHERE {c} GROUP BY entity",
    "SELECT iban, unit, sum(abs(amount)) FROM {t} l WHERE {c} GROUP BY ROLLUP (iban, unit)",
    "SELECT id, iban FROM {t} l WHERE {c} ORDER BY iban, id LIMIT 3",
    "SELECT name, sum(amount * 4000000) FROM {t} l JOIN units USING (unit) WHERE {c} GROUP BY name",
    "SELECT name, l.id, l.iban FROM units d {j} JOIN {t} l ON l.id = d.unit + {n}",
    "SELECT name, count(l.id) FROM units d LEFT JOIN {t} l ON l.unit = d.unit AND ({c}) GROUP BY name",
    "SELECT l.id, r.id, r.iban FROM {t} l {j} JOIN {t} r ON l.id = r.id + 1",
    "SELECT name FROM units d LEFT ANTI JOIN {t} l ON l.id = d.unit + {n}",
    "SELECT name, (SELECT max(iban) FROM {t} l WHERE l.unit = d.unit) AS m FROM units d ORDER BY concat(m, name)",
    "SELECT id FROM {t} l WHERE EXISTS (SELECT 1 FROM units d WHERE d.name > l.iban AND d.unit = l.unit)",
    "WITH rights AS (SELECT current_user() login, 'US' entity, 1 unit) SELECT id FROM {t} l WHERE {c} UNION ALL SELECT unit FROM rights",
    "SELECT id, lag(iban) OVER (ORDER BY id), sum(amount) OVER () FROM {t} l WHERE {c}",
    "SELECT * FROM (SELECT unit, entity, amount FROM {t} l) s PIVOT (sum(amount) FOR entity IN ('DE', 'FR'))",
    "SELECT id, array_map(x -> concat(x, iban), ['a']), shout(iban) FROM {t} l WHERE {c}",
    "SELECT * FROM everything l WHERE {c}",
    "SELECT * FROM totals",
]
WRITES = [
    "UPDATE ledger l SET amount = amount + 1 WHERE {c}",
    "UPDATE ledger l SET note = d.name FROM units d WHERE d.unit = l.unit AND ({c})",
    "MERGE INTO ledger l USING units d ON d.unit = l.unit WHEN MATCHED AND l.id % 5 = 0 THEN DELETE "
    "WHEN MATCHED THEN UPDATE SET amount = {n}",
    "DELETE FROM ledger l WHERE l.id % 2 = 0 AND ({c})",
    "DELETE FROM ledger WHERE TRUE",
]


@dataclasses.dataclass
class World:
    chance: random.Random
    filter: str
    mask: str

    def rights(self) -> Rights:
        return [(entity, self.chance.randrange(-1, 3)) for entity in self.chance.sample(ENTITIES, 3)]

    def rows(self, ids: Iterable[int]) -> list[Row]:
        pick = self.chance
        return [Row(i, datetime.date(2025, 1 + i % 3, 1), pick.choice(ENTITIES), pick.randrange(-1, 4), pick.randrange(100),
                    f"IBAN{pick.randrange(99)}" if i % 7 else None, f"note {i}") for i in ids]

    def permits(self, row: Row, rights: Rights) -> bool:
        return FILTERS[self.filter](row, rights)

    def visible(self, rows: list[Row], rights: Rights) -> list[Row]:
        return [row._replace(iban=MASKS[self.mask](row, rights)) for row in rows if self.permits(row, rights)]

    def poison(self, rights: Rights) -> list[Row]:
        """More hidden rows, for which the statements' expressions fail or overflow."""
        return [row._replace(amount=(2**63 - 1, -2**63)[row.id % 2], note="secret")
                for row in self.rows(range(100, 160)) if not self.permits(row, rights)]

    def statements(self, forms: list[str], conditions: list[str]) -> list[str]:
        def fill(form: str) -> str:
            values: dict[str, Any] = {"n": self.chance.randrange(40), "j": self.chance.choice(["LEFT", "RIGHT", "FULL"]), "t": "{t}"}
            return form.format(c=self.chance.choice(conditions).format(**values), **values)
        return [fill(form) for form in forms]


def world(seed: int) -> World:
    chance = random.Random(seed)
    return World(chance, list(FILTERS)[seed % len(FILTERS)], chance.choice(list(MASKS)))
