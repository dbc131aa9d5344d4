"""A generated web log of 30 columns, with long strings, many distinct values, NULLs and doubles, and ten queries over it."""
import pathlib

import duckdb

ROWS = 3_000_000  # at scale 1
TABLE = """
CREATE MACRO pick(i, salt, n) AS CAST(hash(i * 64 + salt) % n AS BIGINT);
CREATE MACRO skewed(i, salt, n) AS CAST(floor(pow(pick(i, salt, 1000000) / 1e6, 3) * n) AS BIGINT);
CREATE MACRO word(n) AS ['shop', 'news', 'sport', 'travel', 'music', 'search', 'cart', 'video', 'help', 'blog', 'login'][1 + n % 11];
CREATE VIEW hits AS SELECT
    TIMESTAMP '2025-01-01' + to_seconds(i * 7776000 // {rows}) AS event_time, i AS hit_id,
    pick(skewed(i, 1, 1000000), 2, 4000000000000000000) AS user_id, md5(CAST(i // 7 AS VARCHAR)) AS session_id,
    concat('https://www.site', skewed(i, 3, 5000), '.example/', word(pick(i, 4, 11)), '/', md5(CAST(skewed(i, 5, 200) AS VARCHAR)),
           '?page=', skewed(i, 6, 20)) AS url,
    CASE WHEN pick(i, 7, 10) < 6 THEN concat('https://', word(pick(i, 8, 11)), '.example/?q=', md5(CAST(i AS VARCHAR))) END AS referer,
    concat('Mozilla/5.0 (', ['Windows NT 10.0', 'Macintosh', 'X11; Linux', 'Android 14; Mobile'][1 + skewed(i, 9, 4)],
           ') AppleWebKit/537.36 (KHTML, like Gecko) Chrome/', 100 + skewed(i, 10, 40), '.0.', skewed(i, 11, 30)) AS user_agent,
    CASE WHEN pick(i, 12, 10) = 0 THEN concat(word(pick(i, 13, 11)), ' ', skewed(i, 14, 50000)) END AS phrase,
    concat('country ', skewed(i, 15, 120)) AS country, ['GET', 'POST', 'PUT'][1 + skewed(i, 16, 3)] AS method,
    [200, 200, 200, 304, 302, 404, 500][1 + skewed(i, 17, 7)] AS status, skewed(i, 18, 2000000) AS bytes_sent,
    -ln((1 + pick(i, 19, 1000000)) / 1e6) * 80 AS latency, CASE WHEN pick(i, 20, 20) = 0 THEN pick(i, 21, 50000) / 100 END AS revenue,
    {more} FROM range({rows}) AS t(i)"""
SINCE = "event_time >= '2025-01-01'"
QUERIES = [
    f"SELECT count(*) FROM hits WHERE url LIKE '%/cart/a%' AND {SINCE}",
    f"SELECT url, count(*) AS n FROM hits WHERE {SINCE} GROUP BY url ORDER BY n DESC, url LIMIT 10",
    f"SELECT user_id, count(*) AS n, sum(bytes_sent) FROM hits WHERE {SINCE} GROUP BY user_id ORDER BY n DESC, user_id LIMIT 10",
    f"SELECT country, count(DISTINCT user_id) FROM hits WHERE {SINCE} GROUP BY country",
    f"SELECT phrase, count(*) AS n FROM hits WHERE phrase IS NOT NULL AND {SINCE} GROUP BY phrase ORDER BY n DESC, phrase LIMIT 10",
    f"SELECT status, avg(latency), max(latency), sum(revenue), count(revenue) FROM hits WHERE {SINCE} GROUP BY status",
    f"SELECT * FROM hits WHERE referer LIKE '%music%ff%' AND {SINCE} ORDER BY latency DESC, hit_id LIMIT 10",
    f"SELECT method, avg(length(url)), count(referer) FROM hits WHERE user_agent NOT LIKE '%Mobile%' AND {SINCE} GROUP BY method",
    "SELECT CAST(event_time AS DATE) AS d, count(DISTINCT session_id) FROM hits "
    "WHERE event_time >= '2025-02-01' AND event_time < '2025-02-15' GROUP BY d",
    f"SELECT user_agent, count(*) AS n FROM hits WHERE latency > 50 AND {SINCE} GROUP BY user_agent ORDER BY n DESC, user_agent LIMIT 10",
]


def generate(scale: str, folder: pathlib.Path) -> None:
    for part in ("parquet", "queries"):
        (folder / part).mkdir(parents=True)
    more = ", ".join(f"CAST(nullif(skewed(i, {22 + n}, {2 ** (n + 2)}), 1) AS INTEGER) AS metric{n}" for n in range(16))
    with duckdb.connect() as con:
        con.execute(TABLE.format(rows=int(ROWS * float(scale)), more=more))
        con.execute(f"COPY hits TO '{folder}/parquet/hits.parquet'")
    for n, sql in enumerate(QUERIES, 1):
        (folder / f"queries/q{n:02}.sql").write_text(sql + "\n")
