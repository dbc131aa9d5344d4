"""New literals for each run of a query, so that no run repeats the text of an earlier one. Selectivity stays about the same."""
import datetime
import re

NATIONS = ["FRANCE", "GERMANY", "CANADA", "SAUDI ARABIA", "UNITED STATES", "JAPAN", "KENYA", "PERU", "INDIA", "EGYPT", "CHINA"]
# Run n replaces each member of a family with the n-th after it.
FAMILIES = [[f"'{value}'" for value in family] for family in (
    NATIONS,
    ["AFRICA", "AMERICA", "ASIA", "EUROPE", "MIDDLE EAST"],
    [f"Brand#{a}{b}" for a in range(1, 6) for b in range(1, 6)],
    [f"MFGR#{a}{b}" for a in range(1, 6) for b in range(1, 6)],
    [f"UNITED KI{n}" for n in range(10)],
    [f"%{colour}%" for colour in ("green", "blue", "black", "brown", "coral", "cream", "ivory", "khaki", "lemon")],
    [f"%{a}%{b}%" for a in ("special", "pending", "unusual", "express") for b in ("requests", "packages")],
    ["%google%", "%googl%", "%goog%", "%oogle.%", "%google.%", "%oogle.e%", "%google.e%"],
    ["%Google%", "%Googl%", "%Goog%", "% Google%", "% Googl%", "% Goog%", "%Google %"],
    [str(code) for code in range(10, 35)],
)]


def vary(sql: str, run: int) -> str:
    def literal(m: re.Match[str]) -> str:
        if re.fullmatch(r"'\d{4}-\d\d-\d\d'", m[0]):
            return f"'{datetime.date.fromisoformat(m[0][1:-1]) + datetime.timedelta(days=run)}'"
        family = next((f for f in FAMILIES if m[0] in f), [m[0]])
        return family[(family.index(m[0]) + run) % len(family)]

    sql = re.sub(r"(p_size = |\(l_quantity\) > |lo_quantity < |lo_quantity BETWEEN \d+ AND )(\d+)", lambda m: f"{m[1]}{int(m[2]) + run}",
                 re.sub(r"'[^']*'", literal, sql))
    # A query without a literal to vary still gets a text of its own.
    sql, limited = re.subn(r"\b(limit )(\d+)(?=( offset \d+)?\W*$)", lambda m: f"{m[1]}{int(m[2]) + run}", sql, flags=re.I)
    return sql if limited or not run else f"{sql.rstrip('; ')} LIMIT {10**9 + run}"
