"""What a real FE tells the scaler about the sessions that use CNs."""

import time

from lake_fixture import Lake


def test_only_queries_of_cns_are_measured():
    with Lake(cn=1) as engine, engine.connect() as session, session.cursor() as cursor:
        engine.sql("CREATE DATABASE d")
        for table in "d.near", "glue.d.far":
            engine.sql(f"CREATE TABLE {table} AS SELECT 1 AS k")
        before = engine.load_document()["cn"]
        for _ in range(3):
            cursor.execute("SELECT k + rand() FROM d.near")
        assert engine.load_document()["cn"] == before
        began = time.monotonic()
        for pause in 0, 0.3, 0.3:
            time.sleep(pause)
            cursor.execute("SELECT k + rand() FROM glue.d.far")
        after = engine.load_document()["cn"]
        assert 299 <= after["think_ms"] == after["idle_ms"] <= 1000 * (time.monotonic() - began)
        assert (after["think_samples"], after["expected_think_ms"]) == (1, after["think_ms"])
        assert after["service_time_s"]["p50"] > 0
