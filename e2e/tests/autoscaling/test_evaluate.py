"""roost-scaler evaluate: on logs in StarRocks' format, on that of Roost's own FE, and in shadow mode."""

import bz2
import datetime
import gzip
import html.parser
import json
import signal
import subprocess
import time
import zoneinfo

import pytest
import yaml

from double_fixture import DEFAULT, FeDouble
from engine_fixture import BUILD, Engine

START = 1799049600  # Monday, 2027-01-04, 08:00 UTC
POOL = "--nodes=8", "--cores=16"


def line(at, seconds=2.0, cpu=8.0, module="query", more=""):
    figures = f"|ScanBytes=9|CpuCostNs={int(cpu * 1e9)}" if cpu else "|ScanBytes=9"
    return (f"2027-01-04 08:00:00.000Z [{module}] |Timestamp={int(at * 1000)}|Client=c|User=ann|State=EOF|Time={int(seconds * 1000)}"
            f"{figures}|QueryId=q{at}|IsQuery=true|feIp=fe-{int(at) % 2}|Stmt=SELECT 'salary'|Digest={more}\n")


def hour(**options):
    return [line(START + second, **options) for second in range(0, 3600, 3)]


def evaluate(folder, *args, status=0, stdin=None):
    """The figures, or the message of a failure, which leaves no file."""
    for name in "roost-evaluation.html", "figures.json":
        (folder / name).unlink(missing_ok=True)
    done = subprocess.run([BUILD / "roost-scaler", "evaluate", "--json=figures.json", *args], cwd=folder, input=stdin, capture_output=True,
                          text=True, check=False)
    assert done.returncode == status, done.stderr
    if status:
        assert not done.stdout and not (folder / "roost-evaluation.html").exists() and not (folder / "figures.json").exists()
        return done.stderr
    return json.loads((folder / "figures.json").read_text())


def of_lines(folder, lines, *args, **options):
    return evaluate(folder, *POOL, *args, "-", stdin="".join(lines), **options)


class Page(html.parser.HTMLParser):
    def __init__(self, folder):
        super().__init__()
        self.tags, self.attributes, self.text = set(), set(), ""
        self.feed((folder / "roost-evaluation.html").read_text())

    def handle_starttag(self, tag, attrs):
        self.tags.add(tag)
        self.attributes |= {name for name, _ in attrs}

    def handle_data(self, data):
        self.text += data


def test_rotated_files_of_several_fes_give_the_figures_of_one_clean_log(tmp_path):
    lines = hour()
    clean = of_lines(tmp_path, lines)
    assert clean["fixed"]["low"]["node_hours"] == pytest.approx(8, rel=0.01)
    assert clean["fixed"]["low"]["response_p95_s"] == pytest.approx(clean["measured"]["response_p95_s"], rel=0.1)
    assert 0.99 < clean["roost"]["low"]["node_hours"] < 2 and clean["roost"]["low"]["finished"] == len(lines)

    slow = [text.replace("[query]", "[slow_query]") for text in lines[::10]]
    odd = "fe-1/<img src=x onerror=alert(1)>audit.log"
    for name, content in {"fe-0/fe.audit.log.20270104-1.gz": gzip.compress("".join(lines[:600:2] + slow).encode()),
                          "fe-0/fe.audit.log": "".join(lines[600::2]).encode(), "fe-0/fe.log": b"not an audit log\n",
                          "fe-1/fe.audit.log.1": bz2.compress("".join(lines[:0:-2]).encode()),
                          odd: (lines[0] + "\0\0\0\n" + lines[1][:90]).encode()}.items():
        (tmp_path / "logs" / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / "logs" / name).write_bytes(content)
    found = evaluate(tmp_path, *POOL, "logs")
    assert all(found[key] == clean[key] for key in ("queries", "fixed", "hpa", "roost", "measured"))
    page = Page(tmp_path)
    assert found["unreadable_lines"] == 2 and f"logs/{odd}, lines 2, 3: " in page.text and "FEs: 2." in page.text
    assert {"svg", "polyline", "table"} <= page.tags and not page.tags & {"img", "script", "link"} and not page.attributes & {"src", "href"}
    assert "salary" not in page.text


def test_doubtful_cpu_times_give_a_range(tmp_path):
    def hpa(lines, *args):
        return [estimate["node_hours"] for estimate in of_lines(tmp_path, lines, *args)["hpa"].values()]

    low, high = sorted(hpa(hour(seconds=4, cpu=60)))
    assert high > 2 * low
    assert hpa(hour(seconds=4, cpu=60), "--measured-cpu=15.6") == [pytest.approx(low, rel=0.1)] * 2
    low, high = sorted(hpa(hour(seconds=12, cpu=None)))
    assert high > 2 * low and "Queries without a CPU time: 1200." in Page(tmp_path).text


def test_the_close_is_found_in_the_users_time_zone(tmp_path):
    lines = [line(START - 15 * 86400)]
    for day in range(-14, 10):
        date = datetime.datetime(2027, 1, 4, 9, tzinfo=zoneinfo.ZoneInfo("Asia/Tokyo")) + datetime.timedelta(day)
        if date.weekday() < 5:
            cpu = 6000 if (date.month, date.day) in ((12, 31), (1, 1), (1, 4)) else 600
            lines += [line(date.timestamp() + second, seconds=100, cpu=cpu) for second in range(0, 7200, 120)]
    found = of_lines(tmp_path, lines, "--time-zone=Asia/Tokyo", "--engine=roost", "--measured-cpu=0.61")
    assert yaml.safe_load(found["manifest"])["spec"]["starRocksCnSpec"]["roostAutoscaling"]["forecast"] == {
        "timeZone": "Asia/Tokyo",
        "closes": [{"firstWorkingDay": -1, "lastWorkingDay": 2, "from": "09:00", "until": "11:00", "replicas": 5}]}
    assert found["roost"]["low"]["most_nodes"] >= 5 and found["manifest"] in Page(tmp_path).text


def test_a_long_read_reports_its_progress(tmp_path):
    text = "".join(hour())
    with subprocess.Popen([BUILD / "roost-scaler", "evaluate", *POOL, "-"], cwd=tmp_path, text=True, stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE, stderr=subprocess.PIPE) as run:
        run.stdin.write(text * 2)  # This exceeds the pipe's buffer, so reading has begun.
        time.sleep(5.1)
        out, err = run.communicate(text)
    assert run.returncode == 0 and "Reading file 1" in err and "Reading" not in out


def test_nothing_is_written_for_a_part(tmp_path):
    (tmp_path / "cut.gz").write_bytes(gzip.compress("".join(hour()).encode())[:-2000])
    assert "cut.gz" in evaluate(tmp_path, *POOL, "cut.gz", status=1)
    assert "none.log" in evaluate(tmp_path, *POOL, "none.log", status=1)
    assert "line 1: it is not a complete audit record" in of_lines(tmp_path, ["a,b\n"], status=1)
    years = [line(START - 500 * 86400), line(START)]
    assert "--from and --until" in of_lines(tmp_path, years, status=1)
    assert of_lines(tmp_path, years, "--from=2027-01-01")["queries"] == 1
    assert "too small" in of_lines(tmp_path, hour(seconds=10, cpu=1000)[:600], "--nodes=1", "--engine=roost", status=1)


@pytest.mark.parametrize("flag", ["--nodes=2.5", "--cores=0", "--min=201", "--time-zone=Mars", "--from=now", "--engine=mysql", "--hours=1"])
def test_an_invalid_flag_is_named(tmp_path, flag):
    assert flag.split("=")[0] in of_lines(tmp_path, hour(), flag, status=2)


def test_the_log_of_roosts_fe(tmp_path):
    with Engine(be=1, fe_conf=f"audit_log_dir = {tmp_path}/audit") as e:
        e.sql("CREATE DATABASE d")
        e.sql("CREATE TABLE d.t (a BIGINT)")
        e.sql("INSERT INTO d.t SELECT generate_series FROM TABLE(generate_series(1, 100000))")
        for n in range(5):
            e.sql(f"SELECT max(md5(concat(a, '|\n{n}'))) FROM d.t")
        e.sql("SHOW DATABASES")
    records = [json.loads(text) for text in (tmp_path / "audit/fe.audit.log").read_text().splitlines()]
    took = [record["Time"] / 1000 for record in records if "CpuCostNs" in record]
    found = evaluate(tmp_path, "--nodes=1", "--cores=2", "audit")
    assert len(records) > found["queries"] == len(took) >= 5 and found["unreadable_lines"] == 0
    assert found["measured"]["response_p95_s"] == max(took) and found["roost"]["low"] == found["roost"]["high"]
    assert "Roost's engine" in Page(tmp_path).text


def shadow_config(folder, **cluster):
    (folder / "shadow.yaml").write_text(json.dumps({"clusters": [{"namespace": "n", "name": "c", "maxReplicas": 9, **cluster}]}))
    return "--shadow=shadow.yaml"


def test_shadow_mode_watches_roosts_fe_until_a_signal(tmp_path):
    with Engine(be=0, cn=1) as e:
        flag = shadow_config(tmp_path, fe=f"127.0.0.1:{e.http_port}", tokenFile=str(e.folder / "meta/token"))
        with subprocess.Popen([BUILD / "roost-scaler", "evaluate", flag, "--json=figures.json"], cwd=tmp_path, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE) as shadow:
            try:
                assert "watching 1 CNs" in shadow.stderr.readline()
                e.sql("SELECT max(md5(generate_series)) FROM TABLE(generate_series(1, 500000))")
            finally:
                shadow.send_signal(signal.SIGINT)
            assert "The live load" in shadow.communicate()[0] and shadow.returncode == 0
    found = json.loads((tmp_path / "figures.json").read_text())
    assert found["measured"]["node_hours"] == pytest.approx(found["hours"]) == pytest.approx(found["fixed"]["low"]["node_hours"])


def test_shadow_mode_only_reads_starrocks(tmp_path):
    class Fe(FeDouble):
        def node(self, n):
            return ["12.5 %" if cell == "0.0 %" else cell for cell in super().node(n)]  # of 32 CPUs, which are all four of the CN

    fe = Fe("127.0.0.1", 0, shared_data=True)
    try:
        fe.open_web(0)
        fe.heartbeat, fe.queued, fe.warehouses[DEFAULT].running = 0.001, True, 2
        fe.started(fe.frontends, ("127.0.0.1", 9010), role="LEADER")
        for i in range(3):
            fe.started(fe.nodes, (f"127.0.1.{i + 1}", 9050), running=2)
        (tmp_path / "user").write_text("root")
        cluster = {"fe": f"127.0.0.1:{fe.web.server_port}", "queryPort": fe.port, "userFile": "user"}
        assert "hostCpus" in evaluate(tmp_path, shadow_config(tmp_path, **cluster), status=1)
        flag = shadow_config(tmp_path, hostCpus=32, **cluster)
        assert "--cores cannot be used" in evaluate(tmp_path, flag, "--cores=4", status=2)
        found = evaluate(tmp_path, flag, "--hours=0.0005")
        assert found["measured"]["node_hours"] == pytest.approx(3 * 0.0005) and "saturated" in found["notes"][1]
        assert fe.asks and not fe.log and not fe.violations
    finally:
        fe.close()
