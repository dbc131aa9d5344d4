"""Generated stars with the types of a lake: DOUBLE factors, decimals beyond 64 bits, and tags in maps."""
from typing import Any

from star_generator import Dimension, Query, Star

# As FACT of star_generator. Only one row group has the large values of `rare`.
COLUMNS = {
    "spark": ("DECIMAL(38, 18)", "CASE WHEN h % 11 > 0 THEN (h % 2000001 - 900000)::DECIMAL(20, 0) * 0.012500000000000001 END"),
    "rare": ("DECIMAL(38, 10)", "(h % 9001 - 4000)::DECIMAL(30, 0) * 0.01 * CASE WHEN k // 9 = 2000 THEN 1000000000000 ELSE 1 END"),
    "tags": ("MAP(VARCHAR, VARCHAR)",
             "CASE WHEN h % 9 > 0 THEN MAP {'team': 'team ' || nullif(h % 7, 0), 'Team': 'other', 'key' || h % 40: 'v' || h % 3} END"),
    "counts": ("MAP(VARCHAR, INTEGER)", "CASE WHEN h % 5 > 0 THEN MAP {'cores': h % 17 - 3, 'key' || h % 40: h % 1000} ELSE MAP {} END"),
}
# The values to aggregate, by shape. Divisors are powers of two or zero, so that sums are exact.
VALUES = {
    "doubles": ["f.weight * {real}", "{real} * f.weight * {real}", "-(f.weight * {real}) / 4", "f.units * {real}", "f.weight * {exact}",
                "f.weight / nullif({power}, 0)", "CASE WHEN {condition} THEN f.weight ELSE -f.weight END * {real}"],
    "decimals": ["f.spark", "f.spark", "f.rare", "-f.spark", "abs(f.rare)", "f.spark - f.amount", "f.spark + 100", "f.rare + 1",
                 "coalesce(f.spark, 25)", "f.spark * f.units", "f.spark * {whole}", "f.rare * {exact}", "round(f.spark, 2)",
                 "round(f.spark * f.fee, 1)", "CAST(f.spark AS DECIMAL(18, 2))", "CASE WHEN f.spark > 100 THEN f.spark ELSE 0 END",
                 "CASE WHEN f.rare < -10 THEN f.fee END", "greatest(f.rare, 20)"],
    "maps": ["f.amount", "f.counts['cores']", "f.counts['key7']", "f.counts['cores'] * f.fee", "f.counts['cores'] * {exact}"],
}
TAGS = ["f.tags['team']", "f.tags['Team']", "f.tags['key3']", "f.tags['absent']", "f.counts['cores']", "upper(f.tags['team'])"]
TAG_CONDITIONS = ["f.tags['team'] = 'team 2'", "f.tags['team'] IS NULL", "f.tags['key3'] <> 'v1'", "f.counts['cores'] > 4"]


class TypedStar(Star):
    def fact_columns(self) -> dict[str, tuple[str, str]]:
        return {**super().fact_columns(), **COLUMNS}


class TypedQuery(Query):
    """A report that aggregates the values of one shape."""

    def __init__(self, star: TypedStar, table: str, shape: str) -> None:
        self.shape = shape
        self.reals, self.wholes = ["CAST(month(f.posted) AS DOUBLE)"], ["month(f.posted)"]
        super().__init__(star, table)

    def fact(self, table: str) -> Any:
        if self.shape == "maps":
            self.groups += TAGS * 4
            self.conditions += TAG_CONDITIONS * 4
        return super().fact(table)

    def join(self, d: Dimension) -> None:
        super().join(d)
        if f"{d.name}.band" in self.factors:
            self.reals += [f"{d.name}.share"] * 3
            self.wholes += [f"{d.name}.band"] * 3

    def first_rows(self) -> Any:
        return self.select()

    def membership(self, _star: Star) -> Any:
        return self.select()

    def aggregate(self) -> str:
        value = self.pick(VALUES[self.shape]).format(
            real=self.pick(self.reals), exact=self.pick(self.factors), whole=self.pick(self.wholes),
            power=f"{self.pick(self.wholes)} % 3", condition=self.pick(self.conditions))
        if self.chance.random() < 0.25:
            value = f"CASE WHEN {self.pick(self.conditions)} THEN {value} END"
        return f"{self.pick(['sum'] * 4 + ['min', 'max', 'count'])}({value})"
