"""Time zones, against Python's zoneinfo on the files that zic compiles from the same database."""
import datetime
import random
import shutil
import struct
import subprocess
import zoneinfo

import pytest

from engine_fixture import REPO
from faults_fixture import Faulty

DATABASE = REPO / "lib/data/tzdata.zi"
EPOCH, SECOND = datetime.datetime(1970, 1, 1), datetime.timedelta(seconds=1)
CYCLE = 146097 * 86400  # 400 years


def transitions(tzif: bytes) -> list[int]:
    """RFC 8536: the 64-bit times follow the second header."""
    header = tzif.index(b"TZif", 4)
    count, = struct.unpack_from(">I", tzif, header + 32)
    return [t for t in struct.unpack_from(f">{count}q", tzif, header + 44) if abs(t) < 2**34]


def to_local(zone, utc):
    return utc + (EPOCH + utc * SECOND).replace(tzinfo=datetime.UTC).astimezone(zone).utcoffset() // SECOND


def to_utc(zone, local, transition):
    first = local - (EPOCH + local * SECOND).replace(tzinfo=zone, fold=0).utcoffset() // SECOND
    return first if to_local(zone, first) == local else transition


@pytest.fixture(scope="module")
def cases(tmp_path_factory):
    """(zone, UTC time, its local time, another local time, its UTC time) on both sides of each transition."""
    directory = tmp_path_factory.mktemp("zones")
    subprocess.run([shutil.which("zic") or "/usr/sbin/zic", "-b", "fat", "-d", directory, DATABASE], check=True)
    rows = []
    for name in (line.split()[1] for line in DATABASE.read_text().splitlines() if line.startswith("Z ")):
        with (directory / name).open("rb") as file:
            zone = zoneinfo.ZoneInfo.from_file(file)
        times = transitions((directory / name).read_bytes())
        for at in [*times, *(t + n * CYCLE for t in times[-3:] for n in (1, 2, 19))]:
            before, after = to_local(zone, at - 1), to_local(zone, at)
            for utc, local in ((at - 1, before), (at, before + 1), (at + 1, after - 1), (at + 7200, after)):
                rows.append((name, utc, to_local(zone, utc), local, to_utc(zone, local, at)))
    return rows


@pytest.fixture(scope="module")
def engine(cases):
    with Faulty() as e:
        e.sql("CREATE DATABASE d")
        e.sql("CREATE TABLE d.t (zone STRING, utc DATETIME, shown DATETIME, wall DATETIME, instant DATETIME)")
        lines = ("\t".join([name, *(str(EPOCH + t * SECOND) for t in times)]) for name, *times in cases)
        assert e.stream_load("d", "t", "\n".join(lines))["NumberLoadedRows"] == len(cases) > 50000
        yield e


def test_every_transition_of_every_zone(engine):
    assert engine.sql("SELECT * FROM d.t WHERE NOT convert_tz(utc, 'UTC', zone) <=> shown "
                      "OR NOT convert_tz(wall, lower(zone), 'UTC') <=> instant LIMIT 5") == ()
    assert engine.sql("SELECT * FROM d.t WHERE year(utc) >= 1970 "
                      "AND NOT from_unixtime(unix_timestamp(utc), '%Y-%m-%d %T', zone) <=> CAST(shown AS STRING) LIMIT 5") == ()


@pytest.mark.parametrize("zone", ["Europe/Berlin", "America/Sao_Paulo", "Australia/Lord_Howe", "Pacific/Apia"])
def test_constants_and_the_zone_of_the_session(engine, cases, zone):
    setting = {"init_command": f"SET time_zone = '{zone}'"}
    seconds = "timestampdiff(SECOND, '1970-01-01', {})".format
    assert engine.sql(f"""SELECT * FROM d.t WHERE zone = '{zone}' AND year(utc) >= 1970 AND NOT (
        unix_timestamp(wall) <=> {seconds('instant')} AND from_unixtime({seconds('utc')}) <=> shown
        AND to_datetime({seconds('utc')} * 1000, 3) <=> shown)""", **setting) == ()
    sample = random.Random(1).sample([c for c in cases if c[0] == zone], 24)
    calls = ", ".join(f"convert_tz('{EPOCH + c[3] * SECOND}', '{zone}', '+00:00')" for c in sample)
    assert engine.sql(f"SELECT {calls}")[0] == tuple(EPOCH + c[4] * SECOND for c in sample)


def test_a_name_means_the_same_in_a_constant_a_column_and_the_session(engine):
    minutes = {"CST": 480, "prc": 480, "Z": 0, "JST": 540, "SystemV/EST5EDT": -240, "Etc/GMT+8": -480, "GMT+8": 480, "utc-03:30": -210,
               "+5:45": 345, "-0100": -60, "+14:00": 840, "US/Eastern": -240}
    minutes |= dict.fromkeys(["", " ", "Europe/Bern", "Europe", "+14:01", "+1:60", "+1:5", "+", "+:30", "GMT+", "08:00", "x" * 100])
    offset = "minutes_diff(convert_tz('2024-07-01 12:00:00.25', 'UTC', {}), '2024-07-01 12:00:00.25')".format
    engine.sql("CREATE TABLE d.names (name STRING)")
    engine.sql("INSERT INTO d.names VALUES " + ", ".join(f"('{name}')" for name in minutes))
    assert dict(engine.sql(f"SELECT name, {offset('name')} FROM d.names")) == minutes
    assert engine.sql("SELECT " + ", ".join(offset(f"'{name}'") for name in minutes))[0] == tuple(minutes.values())
    for name in (name for name in minutes if minutes[name] is not None):
        assert engine.sql("SELECT minutes_diff(from_unixtime(1719835200), '2024-07-01 12:00:00')",
                          init_command=f"SET time_zone = '{name}'") == ((minutes[name],),), name
