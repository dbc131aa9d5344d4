"""Seeded star reports, spelled as BI tools generate them for MySQL. Each fragment has a second spelling for DuckDB where they differ."""
import dataclasses
import random

Spelling = tuple[str, str]


def both(sql: str) -> Spelling:
    return sql, sql


def tables(rows: int) -> dict[str, str]:
    """DuckDB's SELECT for each. The sales span both changes of daylight saving time. FLOATs are eighths, whose sums are exact."""
    return {
        "sales": f"""SELECT k::INT AS k, CASE WHEN k % 997 > 0 THEN TIMESTAMP '2024-03-01' + to_seconds(k * 21000000 // {rows}) END AS ts,
            's' || hash(k, 1) % 200 AS store, (hash(k, 2) % 3000)::INT AS product, (hash(k, 3) % 20000)::INT AS customer,
            ['web', 'shop', 'phone'][1 + k % 3] AS channel, (hash(k, 4) % 12)::INT - 1 AS units,
            CASE WHEN k % 53 > 0 THEN ((hash(k, 5) % 900000)::INT * 0.01 - 500)::DECIMAL(12, 2) END AS amount,
            CASE WHEN k % 31 > 0 THEN ((hash(k, 6) % 801)::INT / 8 - 9)::FLOAT END AS weight, (hash(k, 7) % 64000)::INT / 16 AS cost
            FROM range({rows}) r(k)""",
        "stores": "SELECT 's' || n AS id, 'region ' || n % 6 AS region, 'city ' || n % 40 AS city FROM range(200) r(n)",
        "products": "SELECT n::INT AS id, 'category ' || n % 12 AS category, 'brand ' || n % 90 AS brand, "
                    "(n % 50 * 0.25)::DECIMAL(9, 2) AS price FROM range(3000) r(n)",
    }


DAY, MONTH, HOUR = "ts::DATE", "date_trunc('month', ts)::DATE", "date_trunc('hour', ts)"
SUNDAY, SECONDS = "ts::DATE - dayofweek(ts)::INT", "epoch(ts)::BIGINT"
BERLIN = "timezone('Europe/Berlin', timezone('UTC', ts))"
TIMES = {
    "Superset": [
        ("DATE(ts)", DAY), ("DATE(DATE_SUB(ts, INTERVAL DAYOFMONTH(ts) - 1 DAY))", MONTH),
        ("DATE(DATE_SUB(ts, INTERVAL DAYOFWEEK(ts) - 1 DAY))", SUNDAY), ("DATE_ADD(DATE(ts), INTERVAL HOUR(ts) HOUR)", HOUR),
        ("DATE(DATE_SUB(ts, INTERVAL DAYOFWEEK(DATE_SUB(ts, INTERVAL 1 DAY)) - 1 DAY))", "date_trunc('week', ts)::DATE"),
        ("MAKEDATE(YEAR(ts), 1) + INTERVAL QUARTER(ts) QUARTER - INTERVAL 1 QUARTER", "date_trunc('quarter', ts)::TIMESTAMP")],
    "Metabase": [
        ("STR_TO_DATE(CONCAT(DATE_FORMAT(ts, '%Y-%m'), '-01'), '%Y-%m-%d')", MONTH),
        ("DATE(CONVERT_TZ(ts, 'UTC', 'Europe/Berlin'))", f"{BERLIN}::DATE"),
        ("HOUR(CONVERT_TZ(ts, 'Europe/Berlin', 'Asia/Kathmandu')) DIV 12",
         "hour(timezone('Asia/Kathmandu', timezone('Europe/Berlin', ts))) // 12"),
        ("DATE(CONVERT_TZ(ts, '+00:00', '+05:30'))", "(ts + INTERVAL 330 MINUTE)::DATE"), ("DAYOFWEEK(ts)", "dayofweek(ts) + 1")],
    "Grafana": [
        ("UNIX_TIMESTAMP(ts) DIV 3600 * 3600", f"{SECONDS} // 3600 * 3600"),
        ("FLOOR(UNIX_TIMESTAMP(ts) / 21600) * 21600", f"{SECONDS} // 21600 * 21600"),
        ("CAST(CAST(UNIX_TIMESTAMP(ts) / 86400 AS SIGNED) * 86400 AS SIGNED)", f"{SECONDS} // 86400 * 86400"),
        ("UNIX_TIMESTAMP(ts) - UNIX_TIMESTAMP(ts) % 5400", f"{SECONDS} // 5400 * 5400"),
        ("time_slice(ts, INTERVAL 2 HOUR)", "time_bucket(INTERVAL 2 HOUR, ts)"),
        ("date_format(ts, 'yyyy-MM-dd')", "strftime(ts, '%Y-%m-%d')")],
    "Tableau": [
        ("ADDDATE(DATE_FORMAT(ts, '%Y-%m-01 00:00:00'), INTERVAL 0 SECOND)", "date_trunc('month', ts)::TIMESTAMP"),
        ("FROM_DAYS(TO_DAYS(ts) - (DAYOFWEEK(ts) - 1))", SUNDAY), both("YEAR(ts) * 100 + MONTH(ts)"),
        ("QUARTER(DATE_ADD(ts, INTERVAL 9 MONTH))", "quarter(ts + INTERVAL 9 MONTH)")],
    "Power BI": [both("CAST(ts AS DATE)"), both("EXTRACT(MONTH FROM ts)"),
                 ("DATE(ts - INTERVAL 90 MINUTE)", "(ts - INTERVAL 90 MINUTE)::DATE"),
                 ("DATEDIFF(ts, '2024-01-01') DIV 7", "(ts::DATE - DATE '2024-01-01') // 7")],
}
GROUPS = [*map(both, ["channel", "region", "city", "category", "brand", "upper(channel)", "coalesce(region, 'none')", "units",
                      "CASE WHEN amount < 100 THEN 'small' WHEN amount < 2000 THEN 'medium' ELSE 'large' END"]),
          ("FLOOR(amount / 500) * 500", "floor(amount / 500)::BIGINT * 500"), ("FLOOR(cost / 250)", "floor(cost / 250)::BIGINT")]
MEASURES = [
    *map(both, ["COUNT(*)", "SUM(1)", "SUM(amount)", "SUM(units * price)", "SUM(amount - units * price)", "AVG(weight)", "SUM(weight)",
                "MAX(weight)", "SUM(weight * units)", "SUM(ROUND(cost, 1))", "SUM(COALESCE(amount, 0))",
                "COUNT(DISTINCT customer)", "MIN(ts)",
                "SUM(CASE WHEN channel IN ('web', 'phone') THEN amount ELSE -amount END)", "SUM(CAST(units AS DOUBLE))",
                "SUM(CASE WHEN NOT (channel = 'web') AND units NOT IN (1, 2) THEN cost END)", "STDDEV_SAMP(amount)", "VAR_POP(units)",
                "SUM(CASE region WHEN 'region 0' THEN amount WHEN 'region 1' THEN -amount WHEN 'region 2' THEN amount * 2 "
                "WHEN 'region 3' THEN amount WHEN 'region 4' THEN 0 END)", "SUM(units % 5)", "SUM(CEIL(amount))",
                "STDDEV_SAMP(cost)", "VAR_POP(weight)", "COVAR_POP(amount, amount + units)", "MAX_BY(store, k)"]),
    ("CORR(weight, weight * units)", "nullif(corr(weight, weight * units), 'nan'::DOUBLE)"),  # Roost returns NULL without variance
    ("SUM(IF(units > 5, 1, 0))", "count(CASE WHEN units > 5 THEN 1 END)"), ("SUM(CEIL(cost))", "sum(ceil(cost)::BIGINT)"),
]


@dataclasses.dataclass(frozen=True)
class Report:
    tool: str
    roost: str
    duckdb: str


def conditions(chance: random.Random) -> list[Spelling]:
    day, n = f"2024-0{chance.randint(3, 5)}-{chance.randint(10, 28)}", chance.randrange(6)
    return [*map(both, [f"ts >= '{day}' AND ts < '2024-10-{n + 20}'", f"DATE(ts) > '{day}'", f"region <> 'region {n}'", f"weight > {n}",
                        f"category IN ('category {n}', 'category 7', 'category 8', 'category 9')",
                        f"lower(city) NOT LIKE '%{n}'", f"amount > {n}"]),
            (f"CONVERT_TZ(ts, 'UTC', 'Europe/Berlin') >= '{day}'", f"{BERLIN} >= '{day}'")]


def scopes(chance: random.Random) -> list[Spelling]:
    """What restricts one reader to a few rows: filters on the facts, and then on their dimensions."""
    def some(prefix: str, values: int) -> str:
        return ", ".join(f"'{prefix}{n}'" for n in chance.sample(range(values), chance.randint(1, 4)))
    return [*map(both, [f"store IN ({some('s', 200)})", f"store = 's{chance.randrange(200)}'", f"customer = {chance.randrange(20000)}",
                        f"product IN ({', '.join(map(str, chance.sample(range(3000), 20)))})",
                        f"city IN ({some('city ', 40)})", f"brand = 'brand {chance.randrange(90)}'",
                        f"region = 'region {chance.randrange(6)}' AND category = 'category {chance.randrange(12)}'"])]


def report(chance: random.Random, tool: str) -> Report:
    groups = [chance.choice(TIMES[tool]), *chance.sample(GROUPS, chance.randrange(2))]
    groups = groups if chance.random() < 0.7 else chance.sample(GROUPS, 2)
    measures = chance.sample(MEASURES, chance.randint(1, 3))
    where = chance.sample(conditions(chance), chance.randrange(3)) + chance.sample(scopes(chance), chance.choice([0, 0, 0, 1, 1, 2]))
    join = "LEFT JOIN" if tool in ("Metabase", "Power BI") else "INNER JOIN"

    def spelled(side: int) -> str:
        items = ", ".join(f"{item[side]} AS c{i}" for i, item in enumerate(groups + measures))
        condition = " AND ".join(f"({c[side]})" for c in where) or "1 = 1"
        used = items + condition
        source = "sales" + (f" {join} stores ON stores.id = store" if "region" in used or "city" in used else "")
        source += f" {join} products ON products.id = product" if any(word in used for word in ("category", "brand", "price")) else ""
        by = ", ".join(g[side] if tool in ("Superset", "Metabase") else str(i) for i, g in enumerate(groups, 1))
        select = f"SELECT {items} FROM {source} WHERE {condition} GROUP BY {by}"
        return {"Power BI": f"SELECT * FROM ({select}) ITBL WHERE NOT c{len(groups)} IS NULL LIMIT 1000001",
                "Tableau": f"{select} HAVING COUNT(1) > 0"}.get(tool, f"{select} ORDER BY 1")
    return Report(tool, spelled(0), spelled(1))
