"""Known accounts and journal entries, in the layouts of accounting systems' reports."""
import csv
import datetime
import io
import random
from decimal import Decimal

Cell = str | int | Decimal | datetime.date | None
Amounts = list[Decimal]


class Report:
    """`rows` is what the file shows, `expected` what the table must hold, and `totals` the positions of the totals in `rows`."""

    def __init__(self, seed: int) -> None:
        self.dice = random.Random(seed)
        self.rows: list[list[Cell]] = []
        self.expected: list[tuple[Cell, ...]] = []
        self.totals: list[int] = []
        self.titles = 0
        self.label = self.dice.choice(["Total for {}", "Total {}", "{} Total", "Summe {}"])

    def amount(self) -> Decimal:
        """Round amounts recur, so that lines add up by chance."""
        return Decimal(self.dice.choice([5000, 10000, 15000]) if self.dice.random() < 0.3 else self.dice.randint(100, 900000)).scaleb(-2)

    def day(self) -> datetime.date:
        return datetime.date(2026, self.dice.randint(1, 12), self.dice.randint(13, 28))

    def total(self, *cells: Cell) -> None:
        self.totals.append(len(self.rows))
        self.rows.append(list(cells))

    def falsify(self) -> None:
        row = self.rows[self.dice.choice(self.totals)]
        column, amount = next((i, cell) for i, cell in enumerate(row) if isinstance(cell, Decimal))
        row[column] = amount + Decimal("7.31")

    def text(self) -> str:
        out = io.StringIO()
        for row in self.rows:
            shown = [f"{cell:,.2f}" if isinstance(cell, Decimal) else cell for cell in row]
            csv.writer(out).writerow(shown + [None] * (len(self.rows[0]) - len(row)))
        return out.getvalue()


class ProfitAndLoss(Report):
    """Nested accounts in one column. A parent can have amounts of its own, and results subtract one section from another."""

    def __init__(self, seed: int) -> None:
        super().__init__(seed)
        self.months = ["January", "February", "March"][:self.dice.randint(1, 3)]
        self.rows.append(["Account", *self.months])
        result = self.section(["Income"])
        for costs, name in ("Cost of Sales", "Gross Profit"), ("Expenses", "Net Income"):
            result = [a - b for a, b in zip(result, self.section([costs]), strict=True)]
            self.total(name, *result)

    def line(self, name: str, path: list[str]) -> Amounts:
        amounts = [self.amount() if not n or self.dice.random() < 0.6 else None for n in range(len(self.months))]
        self.rows.append([name, *amounts])
        self.expected.append((name, *amounts, " > ".join(path)))
        return [amount or Decimal(0) for amount in amounts]

    def section(self, path: list[str]) -> Amounts:
        parts = [self.line(path[-1], path)] if len(path) > 1 and self.dice.random() < 0.5 else []
        if not parts:
            self.rows.append([path[-1]])
        for _ in range(self.dice.randint(1, 4)):
            name = f"Account {len(self.rows)}"
            parts.append(self.section([*path, name]) if len(path) < 4 and self.dice.random() < 0.3 else self.line(name, path))
        sums = [sum(column, Decimal(0)) for column in zip(*parts, strict=True)]
        self.total(self.label.format(path[-1]), *sums)
        return sums


class GeneralLedger(Report):
    """Each account is a heading, in a column of its own or among the dates. A total may repeat the running balance."""

    def __init__(self, seed: int) -> None:
        super().__init__(seed)
        own, closing = self.dice.randrange(2), self.dice.randrange(2)
        self.rows.append([*["Account"] * own, "Date", "Payee", "Amount", "Balance"])
        for n in range(self.dice.randint(2, 6)):
            account = f"Account {n}"
            balance = opening = self.amount()
            self.rows.append([account])
            for _ in range(self.dice.randint(1, 8)):
                amount = self.amount() * self.dice.choice([1, -1])
                balance += amount
                line: list[Cell] = [self.day(), self.dice.choice(["Alder", "Birch", "Total Energies"]), amount, balance]
                self.rows.append([*[None] * own, *line])
                self.expected.append((account, *line) if own else (*line, account))
            self.total(self.label.format(account), *[None] * (1 + own), balance - opening, balance if closing else None)


class Journal(Report):
    """The number and date of an entry are in a heading, or only in its first line."""

    def __init__(self, seed: int) -> None:
        super().__init__(seed)
        headed, subtotal = self.dice.choice([(True, None), (True, self.label), (True, ""), (False, "")])
        self.rows.append(["Entry", "Date", "Account", "Debit", "Credit"])
        grand = Decimal(0)
        for number in range(1, self.dice.randint(5, 20)):
            key: list[Cell] = [number, self.day()]
            debits = [self.amount() for _ in range(self.dice.randint(1, 3))]
            credit = sum(debits, Decimal(0))
            lines: list[list[Cell]] = [["Costs", debit, None] for debit in debits]
            self.rows += [key] * headed
            for n, line in enumerate([*lines, ["Bank", None, credit]]):
                self.rows.append([None, None, *line] if n or headed else key + line)
                self.expected.append((*key, *line))
            if subtotal is not None:
                self.total(subtotal.format(number), None, None, credit, credit)
            grand += credit
        self.total("TOTAL", None, None, grand, grand)


class Statement(Report):
    """A bank's lines without any total."""

    def __init__(self, seed: int) -> None:
        super().__init__(seed)
        sides, signs = self.dice.randrange(2), self.dice.choice([[1], [1, -1]])
        self.rows.append(["Date", "Payee", "Memo", *(["Debit", "Credit"] if sides else ["Amount"])])
        for _ in range(self.dice.choice([5, 20, 100])):
            amount = self.amount() * self.dice.choice(signs)
            payee = self.dice.choice(["Alder", "Birch", "Cedar", "Elm", "TOTAL", "Total Energies", "Net Services"])
            cells: list[Cell] = [amount] if not sides else [None, amount] if amount > 0 else [-amount, None]
            self.rows.append([self.day(), payee, self.dice.choice(["Card", "Transfer", None]), *cells])


class Budget(Report):
    """A tree whose totals have no label. They are above or below their lines, and at most one thing marks their level."""

    MARKS = ("nothing", "indent", "dots", "prefix", "zeros", "level", "number", "columns", "gaps")
    WORDS = (("Code", "Item", "Plan", "Actual"), ("Kapitel", "Zweck", "Soll", "Ist"), ("Kód", "Ukazatel", "Rozpočet", "Skutečnost"),
             ("Раздел", "Статья", "План", "Факт"), ("编码", "项目", "预算数", "决算数"))

    def __init__(self, seed: int) -> None:
        super().__init__(seed)
        dice = self.dice
        self.mark, self.above = self.MARKS[seed % len(self.MARKS)], dice.random() < 0.7
        self.depth = 2 if self.mark == "number" else dice.randint(2, 4)
        self.width, self.places, self.rounds = dice.randint(1, 2), dice.choice([0, 2]), dice.random() < 0.3
        self.uneven = self.mark not in ("columns", "gaps", "number") and dice.random() < 0.5
        code, self.item, *amounts = dice.choice(self.WORDS)
        keys = len(self.keys([1]))
        names = [f"{self.item} {c}" for c in "ABCD"[:keys]] if self.mark in ("columns", "gaps") else [code, self.item][-keys:]
        self.rows.append([*names, *amounts[:self.width]])
        sums, entries = self.children([])
        grand = [(True, [*[None] * (keys - 1), "Everything", *sums])]
        for is_total, cells in dice.choice([entries, entries + grand, grand + entries if self.above else entries]):
            self.totals += [len(self.rows)] * is_total
            self.rows.append(cells)

    def keys(self, path: list[int]) -> list[Cell]:
        names = [f"{self.item} {''.join(chr(96 + n) for n in reversed(path[:i + 1]))}." for i in range(len(path))]
        name, digits, rest = names[-1], "".join(map(str, path)), [None] * (self.depth - len(path))
        forms: dict[str, list[Cell]] = {
            "nothing": [name], "indent": ["  " * (len(path) - 1) + name], "dots": [f"{'.'.join(digits)} {name}"],
            "prefix": ["0".join(digits), name], "zeros": [digits.ljust(5, "0"), name], "level": [len(path), name],
            "number": [300 + path[0] if rest else None, name], "columns": [*[None] * (len(path) - 1), name, *rest],
            "gaps": [*names, *rest]}
        return forms[self.mark]

    def children(self, path: list[int]) -> tuple[Amounts, list[tuple[bool, list[Cell]]]]:
        parts, entries = [], []
        for n in range(1, 1 + self.dice.randint(1 if len(path) > 1 or path > [2] else 2, 5)):
            if len(path) + 1 == self.depth or (self.uneven and n > 2 and self.dice.random() < 0.4):
                amounts = [self.figure(self.rounds and n > 1) for _ in range(self.width)]
                entries.append((False, [*self.keys([*path, n]), *amounts]))
            else:
                amounts, lines = self.children([*path, n])
                total = [(True, [*self.keys([*path, n]), *amounts])]
                entries += total + lines if self.above else lines + total
            parts.append(amounts)
        return [sum(column, Decimal(0)) for column in zip(*parts, strict=True)], entries

    def figure(self, may_be_round: bool) -> Decimal:
        return (self.amount().scaleb(2) if may_be_round else Decimal(self.dice.randint(10000, 9000000))).scaleb(-self.places)

    def text(self) -> str:
        return "".join(",".join("" if cell is None else str(cell) for cell in row) + "\n" for row in self.rows)


class Postings(Report):
    """A journal without totals. Its amounts have no sign, so the first or last line of each entry is the sum of the others."""

    def __init__(self, seed: int) -> None:
        super().__init__(seed)
        dice = self.dice
        first, dated, once, numbers = (dice.randrange(2) for _ in range(4))
        taxed, splits = dice.choice([0, 0.5, 1]), dice.choice([0, 0.2, 1])
        self.rows.append(["Entry", *["Date"] * dated, "Account", "Side", "Amount"])
        for entry in range(dice.choice([4, 20, 100])):
            parts = [self.amount() for _ in range(dice.randint(2, 4) if dice.random() < splits else 1)]
            parts += [round(parts[0] * Decimal("0.19"), 2)] * (dice.random() < taxed)
            lines: list[list[Cell]] = [[dice.choice([1576, 4200, 6815] if numbers else ["Rent", "Fuel", "Fees"]), "D", a] for a in parts]
            lines.insert(0 if first else len(lines), [1200 if numbers else "Bank", "C", sum(parts, Decimal(0))])
            key: list[Cell] = [f"J{entry}", *[self.day()] * dated]
            self.rows += [[None if n and once else cell for cell in key] + line for n, line in enumerate(lines)]


class Balances(Report):
    """A flat list of accounts, whose numbers and names suggest levels that it does not have."""

    def __init__(self, seed: int) -> None:
        super().__init__(seed)
        dice, prices = self.dice, seed % 3 == 0
        self.rows.append(["Account", "Name", "Amount"])
        for number in sorted(dice.sample(range(1000, 9000, 100), dice.choice([6, 20, 70]))):
            amount = Decimal("19.99") * dice.randint(1, 9) if prices else self.amount()
            self.rows.append([number, dice.choice(["", "", "  "]) + dice.choice(["Rent", "Fuel", "VAT", "Fees"]), amount])


class Ranking(Report):
    """Skewed amounts without totals: a large one is often near the sum of its small neighbours."""

    def __init__(self, seed: int) -> None:
        super().__init__(seed)
        dice = self.dice
        scale, gross = dice.choice([3, 100, 3000, 100000]), dice.randrange(2)
        amounts = [1 + int(scale * dice.lognormvariate(0, 1.5)) for _ in range(dice.choice([8, 30, 150]))]
        self.rows.append(["Customer", "Net", *["Gross"] * gross])
        for n, amount in enumerate(dice.choice([amounts, sorted(amounts, reverse=True)])):
            self.rows.append([f"C{n}", amount, *[round(amount * 1.2)] * gross])


class Printout(Report):
    """A trial balance below titles as wide as the table, with a header of up to three rows."""

    def __init__(self, seed: int) -> None:
        super().__init__(seed)
        titles: list[list[Cell]] = [["Elm", None, None, "4:05 PM"], ["Balances", None, None, "03/14/2026"], ["March", None, None, "Cash"]]
        headers: list[list[list[Cell]]] = [
            [["Code", "Name", "Debit", "Credit"]], [["Code", "Name", 2025, 2026]],
            [["Code", "Name", "Debit", "Credit"], [None, None, "EUR", "EUR"]],
            [[None, None, "North", "South"], ["Code", "Name", "Saldo", "Saldo"]],
            [[None, None, "North", "South"], ["Code", "Name", "Plan", "Plan"], [None, None, "EUR", "EUR"]]]
        self.rows += titles[:self.dice.randrange(4)]
        self.rows += [[]] * (self.dice.randrange(2) if self.rows else 0)
        self.titles = len(self.rows)
        self.rows += self.dice.choice(headers)
        amounts = [(self.amount(), self.amount()) for _ in range(self.dice.randint(4, 30))]
        self.rows += [[f"A{n}", "Account", *pair] for n, pair in enumerate(amounts)]
        if self.dice.randrange(2):
            self.total("TOTAL", None, *(sum(side, Decimal(0)) for side in zip(*amounts, strict=True)))


class OpenedLedger(Report):
    """The row that names an account has its opening balance."""

    def __init__(self, seed: int) -> None:
        super().__init__(seed)
        memo, totals = self.dice.choice([None, "Opening balance", "Saldovortrag"]), self.dice.randrange(2)
        self.rows.append(["Account", "Name", "Date", "Memo", "Amount", "Balance"])
        for n in range(self.dice.randint(2, 5)):
            key: list[Cell] = [1000 + 7 * n, f"Account {n}"]
            balance = opening = self.amount()
            self.rows.append([*key, None, memo, None, balance])
            self.expected.append(tuple(self.rows[-1]))
            for _ in range(self.dice.randint(2, 5)):
                balance += (amount := self.amount())
                self.rows.append([None, None, self.day(), "Sale", amount, balance])
                self.expected.append((*key, *self.rows[-1][2:]))
            if totals:
                self.total(None, None, None, "Total", balance - opening, None)


class Register(Report):
    """The first column has a status or a project, which belongs only to its own line. Void payments have no amount."""

    def __init__(self, seed: int) -> None:
        super().__init__(seed)
        void, totals, again = (self.dice.randrange(2) for _ in range(3))
        self.rows.append(["Tag", "Date", "Cheque", "Payee", "Amount"])
        for month in range(4):
            amounts = [self.amount() for _ in range(self.dice.randint(2, 5))]
            tag = self.dice.choice(["Void", "Storno"] if void else ["Annex", "Roof"]) if month in (0, 2 * again) else None
            for n, amount in enumerate([*[None] * bool(void and tag), *amounts]):
                self.rows.append([None if n else tag, self.day(), 100 + len(self.rows), "Elm" if amount else None, amount])
                self.expected.append(tuple(self.rows[-1]))
            if totals:
                self.total(None, None, None, "Subtotal", sum(amounts, Decimal(0)))
