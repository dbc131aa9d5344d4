"""Random histories of several clients must be those of snapshot isolation with one commit order (support/history_*.py).

ROOST_SEED picks another sample, and ROOST_SOAK=1 runs 100,000 operations.
ROOST_HISTORY=17 replays one history, and ROOST_HISTORY=0-49,80 several.
ROOST_HISTORY_WITHOUT=merge,faults switches features off (history_generator.FEATURES). A replay needs the same list.
ROOST_HISTORY_SURVEY=1 continues after violations and counts them by class. ROOST_HISTORY_REDUCE is the time for reducing one, in seconds.
On an overloaded machine, lower ROOST_HISTORY_LANES or raise ROOST_HISTORY_BLOCKED, so that slow steps do not overlap by accident.
"""

import itertools
import os
import time
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import pytest
from faults_fixture import SEED, SOAK
from history_cluster import PausingCluster
from history_generator import History, generate, is_replicated
from history_runner import Result, reduced, report, run, signature

CHOSEN = os.environ.get("ROOST_HISTORY", "")
WITHOUT = frozenset(filter(None, os.environ.get("ROOST_HISTORY_WITHOUT", "").split(",")))
SURVEY = os.environ.get("ROOST_HISTORY_SURVEY") == "1"
REDUCE = float(os.environ.get("ROOST_HISTORY_REDUCE", "0" if SURVEY else "60"))
LANES = int(os.environ.get("ROOST_HISTORY_LANES", "4"))  # histories at once, each in its own database


def seeds(replicated: bool) -> Iterator[int]:
    ranges = [range(int(part.split("-")[0]), int(part.split("-")[-1]) + 1) for part in CHOSEN.split(",") if part]
    candidates = itertools.chain(*ranges) if ranges else itertools.count((SEED - 1) * 1_000_000)
    return (seed for seed in candidates if is_replicated(seed) == replicated)


def results(cluster: PausingCluster, histories: Iterator[History]) -> Iterator[Result]:
    """A history with faults has the cluster to itself."""
    with ThreadPoolExecutor(LANES) as lanes:
        while batch := list(itertools.islice(histories, 1 if cluster.fes > 1 else 9)):
            faulty = [history for history in batch if any(step.operation.kind == "fault" for step in history.steps)]
            yield from list(lanes.map(lambda history: run(cluster, history), [history for history in batch if history not in faulty]))
            yield from (run(cluster, history) for history in faulty)


@pytest.mark.long("variants", cases="one_fe")
@pytest.mark.parametrize(("replicated", "seconds", "operations"), [(False, 25, 92_000), (True, 15, 8_000)], ids=["one_fe", "three_fes"])
def test_histories(replicated, seconds, operations):
    if next(seeds(replicated), None) is None:
        pytest.skip("the chosen histories run on the other cluster")
    counts, classes, deadline = Counter(), {}, time.monotonic() + seconds
    switches = f"ROOST_HISTORY_WITHOUT={','.join(sorted(WITHOUT))} " * bool(WITHOUT)
    with PausingCluster(replicated) as cluster:
        for result in results(cluster, (generate(seed, WITHOUT) for seed in seeds(replicated))):
            counts.update(histories=1, operations=len(result.events), paused=sum(event.paused for event in result.events),
                          errors=sum(bool(event.error) for event in result.events))
            counts.update(event.operation.kind for event in result.events)
            if result.violation:
                classes.setdefault(signature(result), []).append(result.history.seed)
                text = f"{report(reduced(cluster, result, REDUCE))}\nreplay: {switches}ROOST_HISTORY={result.history.seed}"
                if not SURVEY:
                    pytest.fail(text, pytrace=False)
                print(text, end="\n\n", flush=True)
            if counts["histories"] % 50 == 0:
                print(dict(counts), flush=True)
            if not CHOSEN and (counts["operations"] >= operations if SOAK else time.monotonic() > deadline):
                break
    print(dict(counts))
    if classes:
        pytest.fail("\n".join(f"{len(found):3} {name}; seeds {found[:5]}" for name, found in sorted(classes.items())), pytrace=False)
    assert CHOSEN or "pauses" in WITHOUT or counts["paused"], "no statement reached a pause point"
