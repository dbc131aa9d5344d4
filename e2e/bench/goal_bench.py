"""The time and cost of TPC-H queries under each kind of query_goal, on the tables and CNs of newnodes_bench.py."""
import json
import math
import os
import statistics
from typing import Any, NamedTuple

import crowd_bench
import scaleout_cluster
import ssb_oracle
from newnodes_bench import NODES, set_up
from scaleout_bench import Run
from scaleout_cluster import CORES, Cluster

GOALS = ("`fast`", "`cheap`", "A deadline", "A budget")
STEADY_RUNS, WARM_RUNS_MAX = 4, 12


class Outcome(NamedTuple):
    """As on nodes with a whole core."""
    seconds: float
    dollars: float
    tasks: int
    rows: list[tuple]
    met: bool | None = None


def last_profile(engine: Cluster, cursor: Any) -> Any:
    cursor.execute("SELECT last_query_id()")
    return json.loads(crowd_bench.get(engine.http_port, f"/api/roost/profile?query_id={cursor.fetchone()[0]}"))


def tasks(profile: Any) -> int:
    return max(int(stage["tasks"]) for stage in profile["stages"])


def warm(engine: Cluster, cursor: Any, sql: str) -> None:
    """The planner chooses the number of CNs from earlier runs, and each number has other caches to fill."""
    widths = []
    for _ in range(WARM_RUNS_MAX):
        cursor.execute(sql)
        widths.append(tasks(last_profile(engine, cursor)))
        if widths[-STEADY_RUNS:] == widths[-1:] * STEADY_RUNS:
            break
    print("  tasks while warming:", *widths, flush=True)


def run(engine: Cluster, sql: str, goal: str) -> Outcome:
    cursor = engine.cursor(False, f"query_goal = '{goal}'", "enable_profile = true", "roost_enable_result_cache = false")
    warm(engine, cursor, sql)
    engine.settle()
    engine.limits.limit_all(True)
    timed = Run.of(engine, cursor, sql)
    engine.limits.limit_all(False)
    profile = last_profile(engine, cursor)
    money = profile["cost"]["money"]
    outcome = Outcome(timed.seconds * CORES, money["requests"] + money["bytes"] + money["nodes"] * CORES,
                      tasks(profile), timed.rows)
    print(f"  {goal}: {outcome.tasks} tasks, {outcome.seconds:.3f} s, ${outcome.dollars:.8f}", flush=True)
    return outcome


def measure(engine: Cluster, name: str, sql: str) -> tuple[Outcome, ...]:
    """One for each of GOALS."""
    print(name, flush=True)
    fast, cheap = run(engine, sql, "fast"), run(engine, sql, "cheap")
    deadline, budget = math.sqrt(fast.seconds * cheap.seconds), math.sqrt(fast.dollars * cheap.dollars)
    timely, frugal = run(engine, sql, f"{deadline:.3f}s"), run(engine, sql, f"${budget:.9f}")
    for other in cheap, timely, frugal:
        assert ssb_oracle.difference(other.rows, fast.rows) is None, name
    return fast, cheap, timely._replace(met=timely.seconds <= deadline), frugal._replace(met=frugal.dollars <= budget)


def means(outcomes: tuple[Outcome, ...]) -> tuple[float, float]:
    return statistics.geometric_mean(one.seconds for one in outcomes), statistics.geometric_mean(one.dollars for one in outcomes)


def row(goal: str, outcomes: tuple[Outcome, ...], fast: tuple[Outcome, ...]) -> str:
    ratios = " | ".join(f"{ours / base:.2f}" for ours, base in zip(means(outcomes), means(fast), strict=True))
    met = "" if outcomes[0].met is None else f"{sum(bool(one.met) for one in outcomes)} of {len(outcomes)} "
    return f"| {goal} | {statistics.mean(one.tasks for one in outcomes):.1f} | {ratios} | {met}|\n"


def main() -> None:
    args, suite = set_up(__doc__, ["q01", "q03", "q05", "q06", "q12", "q14"])
    with scaleout_cluster.cluster(suite, NODES) as engine:
        engine.settle()
        by_goal = list(zip(*(measure(engine, name, suite.queries()[name]) for name in args.queries), strict=True))
    seconds, dollars = means(by_goal[0])
    args.out.write_text(f"""# Cost and latency goals
`make bench PART=goal`, as root on {os.cpu_count()} cores. TPC-H's {", ".join(args.queries).upper()} at scale {suite.scale} run under each
kind of [`query_goal`](../exchange.md), on the {NODES} CNs of [the section above](#new-cns-with-default-settings). A query is timed once,
without summaries and the query and result caches. Its results are equal under all goals.
Before that it runs up to {WARM_RUNS_MAX} times, until {STEADY_RUNS} runs in a row use the same number of CNs. The first run on another
number has caches to fill, and can miss its goal by far.

The planner assumes at least one core for each node, and these have {CORES}, so all times and node seconds are multiplied by {CORES}.
The cost is that of the query's profile, at the default prices. A query's deadline is the geometric mean of its times under `fast` and
`cheap`, and its budget that of its costs. Under `fast`, a query takes {seconds:.2f} s, and 1,000 cost ${1000 * dollars:.3f}.
These figures and the ratios are geometric means.

| Goal | Tasks of the widest stage, mean | Time relative to `fast` | Cost relative to `fast` | Queries that met the goal |
|---|---|---|---|---|
{"".join(row(goal, outcomes, by_goal[0]) for goal, outcomes in zip(GOALS, by_goal, strict=True))}""")


if __name__ == "__main__":
    main()
