"""A table and its expected rows, for fault tests."""

from faults_fixture import Clients

ROWS = 30000


def plain(value):
    return float(value) if isinstance(value, (int, float)) or type(value).__name__ == "Decimal" else value


class Rows(Clients):
    """Compares by value: MySQL's DECIMAL of a sum is DuckDB's HUGEINT."""

    def ask(self, query):
        return [tuple(map(plain, row)) for row in super().ask(query)]
