"""The definitions that the samples in testdata/levels have, for their maker and their tests."""

SKETCHES = "(k INT, b BITMAP BITMAP_UNION NOT NULL, h HLL HLL_UNION) AGGREGATE KEY (k) DISTRIBUTED BY HASH (k) BUCKETS 2"
PARTIAL = "(k INT NOT NULL, v INT, b BITMAP NOT NULL, d BITMAP DEFAULT '[7]', h HLL) PRIMARY KEY (k)"
GENERATED = {"months BIGINT": "date_diff('month', a, b)", "units BIGINT": "date_diff(unit, a, b)",
             "doc JSON": "json_object('a', s, 'b', json_array(s, date_diff('day', a, b)))", "padded STRING": "lpad(s, 3, '0')"}
JSON_COLUMN = "g JSON AS json_array(j)"
AMOUNT = "900719925474099.37"  # the nearest DOUBLE prints as .4
ZONE = "SET time_zone = '+05:30'"
EXACT_TIMES = ["from_unixtime(k * 9000000, '%Y%m%d %T', 'CST')", "to_datetime(k, 3)", "unix_timestamp(t)",
               "convert_tz(t, '-03:30', 'Europe/Paris')"]
CORRECTED_TIMES = ["convert_tz(t, 'Europe/Paris', 'UTC')", "str2date(s, '%Y-%m-%d')", "time_format(concat(-k, ':00:00'), '%H')"]
SORTED_ROWS = 100_000
VARIANCE = "SELECT g, variance(n) AS v FROM variance GROUP BY g"


def visits(age: str) -> list[str]:
    return [f"CREATE TABLE {age}_visits (site INT, day INT, who BIGINT)",
            f"CREATE MATERIALIZED VIEW {age}_view REFRESH MANUAL AS SELECT site, day, bitmap_union(to_bitmap(who)) b, "
            f"hll_union(hll_hash(who)) h FROM {age}_visits GROUP BY site, day"]
