"""`roost-scaler sim`: its figures over a sample of seeds (20 in `make bench`), its files and its refusals."""

import json
import subprocess
import xml.etree.ElementTree as ET

import pytest

from conftest import REPO

PROGRAM = REPO / "build" / "roost-scaler"


def sim(*args):
    return subprocess.run([str(PROGRAM), "sim", *map(str, args)], capture_output=True, text=True, timeout=900)


@pytest.fixture(scope="module")
def run(tmp_path_factory):
    """Three seeds of the CAB-like mix: (JSON, table, SVG)."""
    out = tmp_path_factory.mktemp("sim")
    done = sim("--seeds", 3, "--json", out / "out.json", "--plot", out / "out.svg")
    assert done.returncode == 0, done.stderr
    return json.loads((out / "out.json").read_text()), done.stdout, out


def means(report):
    return {s["name"]: {k: v["mean"] for k, v in s["measures"].items()} for s in report["scalers"]}


def test_what_it_prints(run):
    report, table, out = run
    assert report["v"] == 1 and report["seeds"] == 3
    names = [s["name"] for s in report["scalers"]]
    assert names[0] == "roost" and {"data-on-eks", "HPA on CPU 70%", "oracle"} <= set(names)
    for s in report["scalers"]:
        assert s["name"] in table
        for m in s["measures"].values():
            assert len(m["runs"]) == 3 and m["half"] >= 0
    svg = ET.parse(out / "out.svg").getroot()
    assert svg.tag.endswith("svg") and len(list(svg.iter())) > 100
    assert "NaN" not in (out / "out.svg").read_text() and "nan" not in (out / "out.svg").read_text()


def test_same_flags_same_bytes(run, tmp_path):
    assert sim("--seeds", 3, "--json", tmp_path / "a.json", "--plot", tmp_path / "a.svg").stdout == run[1]
    for name in ("json", "svg"):
        assert (tmp_path / f"a.{name}").read_bytes() == (run[2] / f"out.{name}").read_bytes()


def test_nobody_is_killed_and_nothing_is_lost(run):
    of = means(run[0])
    assert of["roost"]["killed"] == 0 and of["roost"]["unfinished"] == 0
    assert of["roost"]["hpa_disagreements"] == 0
    assert of["data-on-eks"]["killed"] > 0


def test_the_figures(run):
    """Against AWS' ScaledObject: p95 halved at no more node hours (20 seeds: docs/benchmarks/autoscaling.md), two turns an hour."""
    of = means(run[0])
    ours, aws = of["roost"], of["data-on-eks"]
    assert ours["wait_p95_s"] <= aws["wait_p95_s"] * 0.6
    assert ours["node_hours"] <= aws["node_hours"] * 1.05
    assert ours["reversals_per_hour"] <= 2.2
    assert next(s for s in run[0]["scalers"] if s["name"] == "roost")["pareto"]


@pytest.mark.parametrize("setting", ["--headroom=2", "--spare=1"])
def test_more_machines_shorten_the_waits(run, tmp_path, setting):
    assert sim("--seeds", 3, setting, "--target=0.8", "--json", tmp_path / "a.json").returncode == 0
    before, after = means(run[0]), means(json.loads((tmp_path / "a.json").read_text()))
    for name in "roost", "HPA on CPU 70%":
        assert after[name]["slo_violation_min"] < before[name]["slo_violation_min"]
        assert before[name]["node_hours"] < after[name]["node_hours"] < 1.4 * before[name]["node_hours"]


def test_a_trace_of_ones_own(tmp_path):
    trace = tmp_path / "t.csv"
    trace.write_text("# a night, then a morning\narrive_s,service_s,slots\n" +
                     "".join(f"{3600 + i * 2},{1 + i % 7},{1 + i % 3}\n" for i in range(900)))
    done = sim("--trace", trace, "--seeds", 2, "--json", tmp_path / "o.json")
    assert done.returncode == 0, done.stderr
    assert "trace from CSV, 900 queries" in done.stdout
    of = means(json.loads((tmp_path / "o.json").read_text()))
    assert of["roost"]["unfinished"] == 0 and 0 < of["roost"]["node_hours"] < 10


@pytest.mark.parametrize("text, says", [
    ("", "line 1: no header"),
    ("arrive_s,service_s\n1,2\nx,2\n", 'line 3, column arrive_s: "x" is not a number from 0'),
    ("arrive_s,service_s,slots\n1,2,99\n", "line 2, column slots"),
    ("arrive,service_s\n", 'unknown column "arrive"; allowed: arrive_s, service_s, slots'),
])
def test_a_wrong_trace_is_named(tmp_path, text, says):
    trace = tmp_path / "t.csv"
    trace.write_text(text)
    done = sim("--trace", trace)
    assert done.returncode == 2 and says in done.stderr and str(trace) in done.stderr


@pytest.mark.parametrize("args, says", [
    (["--seeds", "0"], '--seeds "0" is not a whole number from 1 to 1000'),
    (["--pattern", "x"], "allowed: cab, sines"),
    (["--boot", "9-3"], "LOW-HIGH"),
    (["--min", "5", "--max", "2"], "--min is more than --max"),
    (["--only", "x"], 'allowed: "roost"'),
    (["--only", "roost", "--plot", "x.svg"], "--plot cannot be combined with --only"),
    (["--think", "3"], "needs --users"),
    (["--users", "9", "--pattern", "cab"], "--users cannot be combined"),
    (["--users", "9", "--connections", "2", "--reconnect"], "--connections cannot be combined"),
    (["--users", "9", "--remain", "2"], "--remain needs --stay"),
    (["--users", "10000"], "lower --hours"),
    (["x"], 'unexpected argument "x"'),
])
def test_wrong_flags(args, says):
    done = sim(*args)
    assert done.returncode == 2 and says in done.stderr


def test_a_file_that_cannot_be_written(tmp_path):
    done = sim("--seeds", 1, "--hours", 0.1, "--json", tmp_path / "no" / "x.json")
    assert done.returncode == 1 and "no/x.json" in done.stderr


def test_scale_in_keeps_bursts_of_short_queries_within_the_wait_target(tmp_path):
    rows = (f"{t + i * 0.002:.3f},0.5\n" for t in range(10, 3 * 3600, 120) for i in range(200))
    (tmp_path / "trace.csv").write_text("arrive_s,service_s\n" + "".join(rows))
    done = sim("--trace", tmp_path / "trace.csv", "--seeds=1", "--spot-hours=0", "--wait-target=2", "--only=roost",
               "--json", tmp_path / "out.json")
    assert done.returncode == 0, done.stderr
    assert json.loads((tmp_path / "out.json").read_text())["scalers"][0]["measures"]["wait_p95_s"]["mean"] <= 2


def of_roost(folder, *flags):
    done = sim("--only=roost", "--spot-hours=0", *flags, "--json", folder / "out.json")
    assert done.returncode == 0, done.stderr
    return means(json.loads((folder / "out.json").read_text()))["roost"]


@pytest.mark.long("operator", cases=".*restart")
@pytest.mark.parametrize("least", [0, 1], ids=["after a boot", "after a restart"])
@pytest.mark.parametrize("think, needed", [(1, 10), (5, 6), (10, 5)])
def test_a_crowd_gets_its_nodes_in_one_boot(tmp_path, least, think, needed):
    crowd = ("--users=1000", f"--think={think}", "--slots=16", "--boot=90-90", "--pod-start=0-0", "--cold=1", "--hours=0.25")
    waits = [of_roost(tmp_path, *crowd, "--seeds=1", f"--min={n}", f"--max={n}")["wait_p95_s"] for n in (needed - 1, needed)]
    assert waits[0] > 5 >= waits[1]
    scaled = of_roost(tmp_path, *crowd, "--seeds=5", f"--min={least}", "--max=30")
    assert 90 < scaled["settled_s"] <= 150
    assert scaled["most_nodes"] >= needed


@pytest.mark.parametrize("crowd, busy_nodes", [
    ("--report=0.5 --think=10 --users=600", 600 * 0.5 / 10.5 / 16),
    ("--report=2 --think=20 --users=700 --connections=80", 700 * 2 / 22 / 16),
    ("--report=2 --think=20 --users=700 --connections=700", 700 * 2 / 22 / 16),
    ("--report=2 --think=20 --users=700 --reconnect", 700 * 2 / 22 / 16),
    ("--report=2 --think=20 --users=1400 --stay=300 --remain=350", 350 * 2 / 22 / 16),
], ids=["own sessions", "small pool", "large pool", "reconnecting", "falling"])
def test_a_crowd_is_served_and_the_surplus_leaves(tmp_path, crowd, busy_nodes):
    flags = (*crowd.split(), "--slots=16", "--boot=90-90", "--pod-start=0-0", "--seeds=1", "--min=1", "--max=40")
    half, whole = (of_roost(tmp_path, *flags, f"--hours={hours}") for hours in (0.5, 1))
    assert whole["settled_s"] <= 180
    assert busy_nodes <= 2 * (whole["pod_hours"] - half["pod_hours"]) <= 1.15 * busy_nodes + 2


def test_capacity_that_is_there_shortens_the_waits(tmp_path):
    flags = ("--users=300", "--slots=16", "--boot=90-90", "--pod-start=0-0", "--seeds=1", "--min=1", "--hours=0.4")
    calm, lent, noticed, drained = (of_roost(tmp_path, *flags, *more) for more in (
        [], ["--lent=8"], ["--reclaim=1000"], ["--reclaim=1000", "--drain-at-notice"]))
    assert lent["person_hours"] < 0.8 * calm["person_hours"] and lent["unfinished"] == 0
    assert noticed["person_hours"] < 1.1 * calm["person_hours"] < drained["person_hours"] and noticed["retried"] == 0


def test_waits_for_a_connection_count(tmp_path):
    """Ten users without pauses share one connection, so nine wait at any time."""
    flags = ("--users=10", "--think=0", "--ramp=0", "--stay=3600", "--hours=1.5", "--seeds=1", "--min=2", "--max=2")
    assert of_roost(tmp_path, *flags)["person_hours"] == 0
    assert of_roost(tmp_path, *flags, "--connections=1")["person_hours"] == pytest.approx(9, rel=0.01)


@pytest.mark.parametrize("before", ["--early=5", "--scripts=1"])
def test_earlier_sessions_do_not_distort_the_order(tmp_path, before):
    crowd = ("--users=100", "--report=5", "--think=30", "--dashboard=2", "--spread=0.8", "--slots=4", "--boot=90-90", "--pod-start=0-0",
             "--cold=1", "--hours=0.25", "--seeds=8", "--min=1", "--max=60")
    alone, after = of_roost(tmp_path, *crowd), of_roost(tmp_path, *crowd, before)
    assert after["settled_s"] <= 1.15 * alone["settled_s"]
    assert after["most_nodes"] <= 1.3 * alone["most_nodes"]


def test_short_queries_do_not_hide_the_waits_of_long_ones(tmp_path):
    short = (f"{i / 3:.3f},0.05\n" for i in range(3 * 7200))
    long = (f"{t + i / 10},15\n" for t in range(60, 7200, 200) for i in range(12))
    (tmp_path / "trace.csv").write_text("arrive_s,service_s\n" + "".join([*short, *long]))
    flags = ("--trace", tmp_path / "trace.csv", "--seeds=1", "--min=1")
    assert of_roost(tmp_path, *flags)["slo_violation_min"] < of_roost(tmp_path, *flags, "--max=1")["slo_violation_min"] / 3


ANALYSTS = ("--users=30", "--cpu=300", "--report=0.3", "--spread=0.7", "--think=90", "--ramp=600", "--slots=16", "--min=1", "--max=20",
            "--boot=120-120", "--pod-start=0-0", "--hours=6", "--seeds=1")


def test_large_reports_cost_less_than_under_an_hpa_on_each_engine(tmp_path):
    assert sim("--only=HPA on CPU 70%", "--spot-hours=0", *ANALYSTS, "--json", tmp_path / "hpa.json").returncode == 0
    hpa, ours = means(json.loads((tmp_path / "hpa.json").read_text()))["HPA on CPU 70%"], of_roost(tmp_path, *ANALYSTS)
    assert ours["pod_hours"] <= 0.7 * hpa["pod_hours"] and ours["response_p95_s"] <= 2.5 * hpa["response_p95_s"]
    # Orders for random peaks start machines that outlive their pods.
    assert ours["reversals_per_hour"] <= 5 and ours["node_hours"] <= 1.05 * ours["pod_hours"]
    for release in "4.1", "3.5":
        theirs = of_roost(tmp_path, *ANALYSTS, f"--engine=starrocks-{release}", "--graceful-exit=110")
        assert theirs["pod_hours"] <= 1.2 * ours["pod_hours"] and theirs["response_p95_s"] <= 2 * ours["response_p95_s"]


def test_a_saturated_pool_grows_nearly_as_fast_as_under_an_hpa(tmp_path):
    morning = (*ANALYSTS, "--hours=2", "--seeds=2")
    assert sim("--only=HPA on CPU 70%", "--spot-hours=0", *morning, "--json", tmp_path / "hpa.json").returncode == 0
    hpa = means(json.loads((tmp_path / "hpa.json").read_text()))["HPA on CPU 70%"]
    assert of_roost(tmp_path, *morning)["response_p95_s"] <= 2 * hpa["response_p95_s"]


def test_analysts_who_arrive_at_once_get_their_cns_sooner_than_under_an_hpa(tmp_path):
    rush = (*ANALYSTS, "--ramp=60", "--hours=0.85", "--seeds=10")
    assert sim("--only=HPA on CPU 70%", "--spot-hours=0", *rush, "--json", tmp_path / "hpa.json").returncode == 0
    hpa, ours = means(json.loads((tmp_path / "hpa.json").read_text()))["HPA on CPU 70%"], of_roost(tmp_path, *rush)
    assert ours["response_p95_s"] <= hpa["response_p95_s"] and ours["pod_hours"] <= 0.7 * hpa["pod_hours"]


def test_endless_work_grows_to_its_ceiling_unless_cns_do_not_speed_it_up(tmp_path):
    batch = ("--users=4", "--cpu=600", "--think=0", "--slots=16", "--min=1", "--max=12", "--hours=1.5", "--seeds=1")
    limits = ([], ["--max-without-queue=3"], ["--max-without-queue=0"], ["--width=1"])
    assert [of_roost(tmp_path, *batch, *more)["most_nodes"] for more in limits] == [12, 3, 1, 3]
