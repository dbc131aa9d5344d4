#!/usr/bin/env python3
"""Builds the relocatable tarball and the wheel. This module is also pip's build backend (PEP 517).

Both contain the programs, every library that they load except glibc, the licenses and the manual.
The libraries, their licenses and the minimum glibc version are derived from the programs.
"""
import argparse
import base64
import csv
import hashlib
import io
import os
import platform
import re
import shutil
import stat
import subprocess
import sys
import tempfile
import zipfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
VERSION = re.findall(r'ROOST_VERSION "(.*)"', (ROOT / "lib/base/version.h").read_text("utf-8"))[0]
COMMANDS = {name: name for name in ("roost", "roost-fe", "roost-be", "roost-operator", "roost-scaler")} | {"kubectl-roost": "roost"}
PROGRAMS = sorted({*COMMANDS.values(), "roost-duck"})
DIST_INFO = f"roost-{VERSION}.dist-info"
METADATA = f"""Metadata-Version: 2.1
Name: roost
Version: {VERSION}
Summary: Elastic SQL analytics: the Roost engine and its command-line tool
License: Apache-2.0; roost/licenses has the licenses of the bundled libraries
Requires-Python: >=3.9
"""
LEVEL = 6


def output(*argv: object) -> str:
    # Without LD_LIBRARY_PATH, so that ldd reports the libraries that the programs were linked with.
    env = {"PATH": os.environ["PATH"], "LC_ALL": "C"}
    return subprocess.run([str(a) for a in argv], env=env, check=True, text=True, stdout=subprocess.PIPE).stdout


def installed(package: str, pattern: str) -> list[Path]:
    return sorted(Path(name) for name in output("dpkg-query", "-L", package).splitlines() if re.search(pattern, name))


def libraries(binaries: list[Path]) -> dict[str, Path]:
    """By soname, including indirect dependencies."""
    listed = output("ldd", *binaries)
    if missing := re.search(r"(\S+) => not found", listed):
        sys.exit(f"bundle: could not find the library {missing[1]}")
    architecture = output("dpkg", "--print-architecture").strip()
    glibc = {path.name for path in installed(f"libc6:{architecture}", r"\.so")}
    # A newer GCC shadows these with its own builds. Debian's suffice, and have a known source and license.
    runtimes = {"libgcc_s.so.1": installed(f"libgcc-s1:{architecture}", r"\.so\.1$")[0],
                "libstdc++.so.6": installed(f"libstdc++6:{architecture}", r"\.so\.6\.[\d.]+$")[0]}
    found = re.findall(r"(\S+) => (.*) \(0x", listed)
    return {name: Path(runtimes.get(name, path)).resolve() for name, path in found if name not in glibc}


def owners(files: list[Path]) -> set[str]:
    """Fails for a file of no Debian package, whose license would be unknown. dpkg may list a file with or without /usr."""
    found = output("dpkg-query", "-S", *("*" + str(path).removeprefix("/usr") for path in files))
    return set(re.findall(r"^(\S+): /(?:usr/)?lib/", found, re.M))


def write_licenses(directory: Path, packages: set[str]) -> None:
    # Debian's copyright files refer to these texts.
    shutil.copytree("/usr/share/common-licenses", directory / "common-licenses")
    for name in ("LICENSE", "NOTICE", "NOTICE.duckdb"):
        shutil.copy(ROOT / name, directory)
    shutil.copy(ROOT / "build/third_party/rdkafka/LICENSES.txt", directory / "copyright.librdkafka")
    rows = output("dpkg-query", "-W", "-f", "${Package} ${source:Package} ${source:Version}\n", *packages).splitlines()
    sources = set()
    for package, source, version in map(str.split, sorted(rows)):
        shutil.copy(f"/usr/share/doc/{package}/copyright", directory / f"copyright.{source}")
        sources.add(f"{source}={version}\n")
    (directory / "SOURCES").write_text("# The bundled libraries are unmodified builds of these packages, and you can replace the\n"
                                       "# shared ones. `apt-get source NAME=VERSION` fetches the source code.\n" + "".join(sorted(sources)))


def stage(programs: Path, top: Path) -> None:
    lib = top / "lib"
    (lib / "mariadb-plugins").mkdir(parents=True)
    for name in PROGRAMS:
        if not (programs / name).exists():
            sys.exit(f"bundle: {programs / name} is missing: run make first")
        output("strip", "--strip-debug", "-o", lib / name, programs / name)
        # Unlike RUNPATH, RPATH also applies to indirect dependencies, and takes precedence over LD_LIBRARY_PATH.
        output("patchelf", "--force-rpath", "--set-rpath", "$ORIGIN", lib / name)
    # Authentication methods, loaded on demand; MySQL 8 requires one of them.
    plugins = installed("libmariadb3", r"/plugin/.*\.so$")
    for path in plugins:
        shutil.copy(path, lib / "mariadb-plugins")
    shared = libraries([programs / name for name in PROGRAMS] + plugins)
    for name, path in shared.items():
        shutil.copy(path, lib / name)
    # Not the build machine's trust store, which may contain private CAs.
    (lib / "ca-certificates.crt").write_bytes(b"\n".join(path.read_bytes() for path in installed("ca-certificates", r"/mozilla/.*\.crt$")))
    # The build dependencies cover static libraries and embedded files, and NOTICE covers build/third_party.
    linked = {name for name in (ROOT / "tools/packages.build").read_text().split() if name.startswith("lib")}
    packaged = owners([path for name, path in shared.items() if not name.startswith("libduckdb")])
    write_licenses(top / "licenses", linked | packaged | {"ca-certificates"})
    shutil.copytree(ROOT / "docs", top / "docs")
    shutil.copy(ROOT / "README.md", top)


def tarball(programs: Path, dist: Path, level: int) -> Path:
    path = dist / f"roost-{VERSION}-linux-{platform.machine()}.tar.gz"
    with tempfile.TemporaryDirectory() as work:
        top = Path(work, f"roost-{VERSION}")
        stage(programs, top)
        (top / "bin").mkdir()
        for command, program in COMMANDS.items():
            (top / "bin" / command).symlink_to(f"../lib/{program}")
        output("tar", "-cf", path, "-I", f"gzip -n -{level}", "--sort=name", "--owner=0", "--group=0", "--numeric-owner",
               "--mode=u=rwX,go=rX", f"--mtime=@{os.environ.get('SOURCE_DATE_EPOCH', '1700000000')}", "-C", work, top.name)
    return path


def wheel_tag(lib: Path) -> str:
    """PEP 600: the newest version of glibc that any file requires."""
    headers = output("objdump", "-p", *lib.glob("roost*"), *lib.rglob("*.so*"))
    minor = max(map(int, re.findall(r"\bGLIBC_2\.(\d+)", headers)))
    return f"py3-none-manylinux_2_{minor}_{platform.machine()}"


def write_wheel(top: Path, path: Path, level: int) -> None:
    record = io.StringIO()
    with zipfile.ZipFile(path, "w") as archive:
        def add(name: str, data: bytes, mode: int) -> None:
            info = zipfile.ZipInfo(name)
            info.external_attr = (stat.S_IFREG | mode) << 16
            archive.writestr(info, data, zipfile.ZIP_DEFLATED, level)

        for file in sorted(filter(Path.is_file, top.rglob("*"))):
            name, data = str(file.relative_to(top)), file.read_bytes()
            add(name, data, 0o755 if file.stat().st_mode & stat.S_IXUSR else 0o644)
            digest = base64.urlsafe_b64encode(hashlib.sha256(data).digest()).decode().rstrip("=")
            csv.writer(record).writerow([name, f"sha256={digest}", len(data)])
        csv.writer(record).writerow([f"{DIST_INFO}/RECORD", "", ""])
        add(f"{DIST_INFO}/RECORD", record.getvalue().encode(), 0o644)


def wheel(programs: Path, dist: Path, level: int) -> Path:
    with tempfile.TemporaryDirectory() as work:
        top = Path(work, "roost")
        stage(programs, top)
        (top / "__init__.py").touch()
        shutil.copy(ROOT / "tools/wheel_main.py", top / "__main__.py")
        tag = wheel_tag(top / "lib")
        info = Path(work, prepare_metadata_for_build_wheel(work))
        (info / "WHEEL").write_text(f"Wheel-Version: 1.0\nGenerator: roost\nRoot-Is-Purelib: false\nTag: {tag}\n")
        path = dist / f"roost-{VERSION}-{tag}.whl"
        write_wheel(Path(work), path, level)
    return path


def prepare_metadata_for_build_wheel(metadata_directory: str, config_settings: object = None) -> str:
    info = Path(metadata_directory, DIST_INFO)
    info.mkdir()
    (info / "METADATA").write_text(METADATA)
    (info / "entry_points.txt").write_text("[console_scripts]\n" + "".join(f"{name} = roost.__main__:main\n" for name in COMMANDS))
    return DIST_INFO


def build_wheel(wheel_directory: str, config_settings: object = None, metadata_directory: object = None) -> str:
    if not shutil.which("dpkg-query"):
        sys.exit("Cannot build Roost on this system: the build requires Debian or Ubuntu. Install a wheel that was built there.")
    env = {name: value for name, value in os.environ.items() if name not in ("MAKEFLAGS", "MAKELEVEL", "MFLAGS")}
    for command in (["tools/deps", "build", "bundle"], ["make", "CC=gcc", "SAN=", "all"]):
        if code := subprocess.run(command, cwd=ROOT, env=env).returncode:
            sys.exit(code)
    return wheel(ROOT / "build", Path(wheel_directory), LEVEL).name


class UnsupportedOperation(Exception):
    """Makes a build frontend build the wheel directly."""


def build_sdist(sdist_directory: str, config_settings: object = None) -> str:
    raise UnsupportedOperation("Roost has no source distribution; build the wheel from a Git checkout")


def main() -> None:
    formats = {"tarball": tarball, "wheel": wheel}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("format", choices=formats)
    parser.add_argument("--programs", type=Path, default=ROOT / "build", help="the directory of the built programs")
    parser.add_argument("--dist", type=Path, default=ROOT / "build/dist", help="the output directory")
    parser.add_argument("--level", type=int, choices=range(1, 10), default=LEVEL, help="the compression level")
    args = parser.parse_args()
    args.dist.mkdir(parents=True, exist_ok=True)
    print(formats[args.format](args.programs.resolve(), args.dist.resolve(), args.level))


if __name__ == "__main__":
    main()
