"""Random DDL, writes and expiry change no row unasked (support/history_schema.py, support/history_expiry.py).

ROOST_SEED picks another sample, and ROOST_SOAK=1 runs 100,000 statements. ROOST_HISTORY=17 replays one history, and 0-49,80 several.
ROOST_HISTORY_SURVEY=1 continues after violations and counts them by class. ROOST_HISTORY_LANES histories run at once.
"""

import itertools
import os
from concurrent.futures import ThreadPoolExecutor

import pytest
from clock_fixture import Simulated
from faults_fixture import SEED, SOAK, rounds
from history_cluster import PausingCluster
from history_expiry import run_expiry
from history_schema import REPOSITORY, History

CHOSEN = [range(int(part.split("-")[0]), int(part.split("-")[-1]) + 1) for part in os.environ.get("ROOST_HISTORY", "").split(",") if part]
SURVEY = os.environ.get("ROOST_HISTORY_SURVEY") == "1"
LANES = int(os.environ.get("ROOST_HISTORY_LANES", "3" if SOAK else "1"))


def run(cluster, seed):
    history = History(cluster, seed)
    return seed, history.run(), history.log


def results(cluster, seeds):
    with ThreadPoolExecutor(LANES) as lanes:
        while batch := list(itertools.islice(seeds, 1 if LANES == 1 else 4 * LANES)):
            yield from list(lanes.map(lambda seed: run(cluster, seed), batch))


def test_schema_histories():
    statements, classes = 0, {}
    cluster = PausingCluster(replicated=False)
    cluster.worker_conf += "num_cores = 1\n"  # for a few rows, more threads only cost CPU time
    with cluster:
        cluster.sql(f"CREATE REPOSITORY {REPOSITORY} ON LOCATION 's3://roost/saved'")
        for seed, violation, log in results(cluster, itertools.chain(*CHOSEN) if CHOSEN else itertools.count((SEED - 1) * 1_000_000)):
            if violation:
                kind, details = violation.args
                classes.setdefault(kind, []).append(seed)
                lines = log[:1] + log[1:][-4:] if SURVEY else log
                print(f"ROOST_HISTORY={seed}: {kind}: {details}", *(line[:600] for line in lines), sep="\n  ", flush=True)
            statements += len(log)
            if seed % 50 == 49:
                print(f"{statements} statements up to history {seed}", flush=True)
            if (classes and not SURVEY) or (not CHOSEN and statements >= rounds(600, 100_000)):
                break
    print(f"{statements} statements")
    if classes:
        pytest.fail("\n".join(f"{len(seeds):3} {kind}; seeds {seeds[:5]}" for kind, seeds in sorted(classes.items())), pytrace=False)


def test_expiry_histories():
    engine = Simulated()
    (engine.folder / "buckets/roost").mkdir(parents=True)
    engine.worker_conf = f"roost_bucket_path = {engine.folder}/buckets"
    engine.fe_conf = f"{engine.worker_conf}\naws_s3_path = roost"
    with engine:
        violations = run_expiry(engine, SEED, tables=rounds(16, 60), jumps=rounds(2, 20))
    assert not violations, "\n".join(": ".join(violation.args) for violation in violations)
