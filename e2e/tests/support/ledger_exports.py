"""A known ledger, exported as spreadsheets and accounting systems write it."""
import csv
import dataclasses
import datetime
import functools
import importlib
import io
import itertools
import random
import subprocess
import sys
from decimal import Decimal
from types import ModuleType

from engine_fixture import REPO

Cell = str | Decimal | datetime.date | None
AREAS = ["Premises", "People", "Travel", "Vehicles", "Licences", "Fees"]
ACCOUNTS = ["Rent", "Power", "Wages", "Meals", "Fuel", "Total Energies", "Repairs", "Postage"]
LABELS = ["{} Total", "Summe {}", "{} yhteensä", "Σύνολο {}", "{} 計", "{}", ""]


@functools.cache
def xlsxwriter() -> ModuleType:
    package = subprocess.check_output([REPO / "e2e/tools/unpacked", "python3-xlsxwriter"], text=True).strip()
    sys.path.append(f"{package}/usr/lib/python3/dist-packages")
    return importlib.import_module("xlsxwriter")


@dataclasses.dataclass(frozen=True)
class Locale:
    separator: str
    thousands: str
    point: str
    day: str
    negative: str
    encoding: str


LOCALES = [Locale(",", ",", ".", "%m/%d/%Y", "({})", "utf-8-sig"), Locale(";", ".", ",", "%d.%m.%Y", "{}-", "utf-8"),
           Locale(";", "\u202f", ",", "%d/%m/%Y", "\u2212{}", "utf-8"), Locale("\t", "'", ".", "%Y-%m-%d", "-{}", "utf-16"),
           Locale("|", "", ".", "%d-%b-%Y", "-{}", "utf-8")]


@dataclasses.dataclass
class Row:
    cells: dict[str, Cell]
    adds: int = 0  # a total: of how many rows above it


class Export:
    """`entries` is the truth; `rows` is what the file shows."""

    def __init__(self, seed: int) -> None:
        dice = self.dice = random.Random(seed)
        self.columns = dice.choice([["account", "net"], ["area", "account", "net"], ["area", "day", "account", "vat", "net"],
                                    ["area", "day", "account", "net", "gross"]])
        self.locale, self.label, self.titles = dice.choice(LOCALES), dice.choice(LABELS), dice.random() < 0.4
        self.subtotals, grand = dice.choice([(False, False), (False, True), (True, False), (True, True)])
        self.blank_rows, signed = self.subtotals and dice.random() < 0.3, dice.random() < 0.5
        self.entries: list[dict[str, Cell]] = []
        self.rows: list[Row] = []
        for n, area in enumerate(AREAS[:dice.randint(2, len(AREAS))]):
            group = [self.entry(area, signed) for _ in range(dice.randint(1 if n else 2, 7))]
            self.entries += group
            self.rows += map(Row, group)
            if self.subtotals:
                self.rows.append(self.total(area, group, len(group)))
        if grand:
            self.rows.append(self.total("2026", self.entries, len(self.rows)))
        self.totals = len(self.rows) - len(self.entries)

    def entry(self, area: str, signed: bool) -> dict[str, Cell]:
        net = Decimal(self.dice.randint(-200000 if signed else 100, 900000)).scaleb(-2)
        vat = self.dice.choice([Decimal("0.19"), Decimal("0.07")])
        return {"area": area, "day": datetime.date(2026, 1, self.dice.randint(13, 28)), "account": self.dice.choice(ACCOUNTS), "vat": vat,
                "net": net, "gross": round(net * (1 + vat), 2)}

    def total(self, name: str, entries: list[dict[str, Cell]], adds: int) -> Row:
        cells: dict[str, Cell] = {column: self.sum(column, entries) for column in ("net", "gross")}
        return Row(cells | {self.columns[0]: self.label.format(name) or None}, adds)

    @staticmethod
    def sum(column: str, entries: list[dict[str, Cell]]) -> Decimal:
        return sum((Decimal(str(entry[column])) for entry in entries), Decimal(0))

    def expected(self) -> list[tuple[Cell, ...]]:
        return sorted(tuple(entry[column] for column in self.columns) for entry in self.entries)

    def shown(self, column: str, cell: Cell) -> str:
        if isinstance(cell, datetime.date):
            return cell.strftime(self.locale.day)
        if not isinstance(cell, Decimal):
            return cell or ""
        if column == "vat":
            return f"{cell * 100:.0f}%"
        digits = f"{abs(cell):,.2f}".translate({ord(","): self.locale.thousands, ord("."): self.locale.point})
        return self.locale.negative.format(digits) if cell < 0 else digits

    def text(self) -> bytes:
        out = io.StringIO()
        writer = csv.writer(out, delimiter=self.locale.separator)
        writer.writerows([["Cost report"], []] * self.titles + [self.columns])
        for row in self.rows:
            writer.writerow(self.shown(column, row.cells.get(column)) for column in self.columns)
            writer.writerows([[]] * (self.blank_rows and row.adds > 0))
        return out.getvalue().encode(self.locale.encoding)

    def workbook(self) -> bytes:
        out, formulas, merges = io.BytesIO(), self.dice.random() < 0.5, self.dice.random() < 0.5
        with xlsxwriter().Workbook(out, {"in_memory": True}) as book:
            sheet, top = book.add_worksheet(), 1 + 2 * self.titles
            styles = {column: book.add_format({"num_format": code}) for column, code in
                      {"day": "dd.mm.yyyy", "vat": "0%", "net": "#,##0.00;[Red](#,##0.00)", "gross": '#,##0.00 "€"'}.items()}
            if self.titles:
                sheet.merge_range(0, 0, 0, len(self.columns) - 1, "Cost report")
            sheet.write_row(top - 1, 0, self.columns)
            for (y, row), (x, column) in itertools.product(enumerate(self.rows, top), enumerate(self.columns)):
                cell, letter = row.cells.get(column), chr(ord("A") + x)
                if row.adds and formulas and isinstance(cell, Decimal):
                    sheet.write_formula(y, x, f"=SUBTOTAL(9,{letter}{y - row.adds + 1}:{letter}{y})", styles[column], float(cell))
                elif cell is not None:
                    sheet.write(y, x, cell, styles.get(column))
            for area in AREAS if merges and "area" in self.columns else ():
                lines = [y for y, row in enumerate(self.rows, top) if row.cells.get("area") == area and not row.adds]
                if len(lines) > 1:
                    sheet.merge_range(lines[0], 0, lines[-1], 0, area)
        return out.getvalue()
