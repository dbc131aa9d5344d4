"""ccache must not return an object that was compiled with another version of a library's header."""

import os
import subprocess

from conftest import REPO

OBJECT = "build/obj/gcc/lib/base/a.o"


def test_a_changed_system_header_is_a_miss(tmp_path):
    subprocess.run(["cp", "--parents", "Makefile", "lib/base/banned.h", tmp_path], cwd=REPO, check=True)
    (tmp_path / "system").mkdir()
    (tmp_path / "lib/base/a.c").write_text("#include <library.h>\nconst char version[] = VERSION;\n")
    env = {"PATH": os.environ["PATH"], "CCACHE_DIR": tmp_path / "cache"}
    for version in "first version", "other version", "first version":
        (tmp_path / "system/library.h").write_text(f'#define VERSION "{version}"\n')
        for source in tmp_path.rglob("*.[ch]"):
            os.utime(source, (0, 0))  # ccache does not trust a file that has just changed
        subprocess.run(["make", "--always-make", "CFLAGS=-isystem system", OBJECT], cwd=tmp_path, check=True, timeout=600,
                       env=env | {"CCACHE_SLOPPINESS": "include_file_ctime"})
        assert version.encode() in (tmp_path / OBJECT).read_bytes()
    assert "direct_cache_hit\t1\n" in subprocess.check_output(["ccache", "--print-stats"], env=env, text=True)
