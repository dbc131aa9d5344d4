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
