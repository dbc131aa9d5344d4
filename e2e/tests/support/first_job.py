"""A user's first session with the `roost` in PATH, for the tests of each way to install it."""

# A Windows encoding needs glibc's converters, and convert_tz() needs time zone data inside the executor's sandbox.
JOB = r"""
roost local "my data"
trap 'roost local --stop "my data"' EXIT
printf 'city;amount;at\r\nK\366ln;1.204,50;2026-07-01 12:00:00\r\nK\366ln;-0,25;2026-01-01 12:00:00\r\n' >export.csv
roost load --encoding windows-1252 export.csv shop.sales
roost sql -e "CREATE TABLE shop.shared PROPERTIES ('storage_volume' = 'builtin_storage_volume') AS SELECT * FROM shop.sales"
roost local --stop "my data"
roost local "my data"
for table in sales shared; do
  roost sql --format csv -e "SELECT city, sum(amount), max(convert_tz(at, 'UTC', 'Europe/Berlin')) FROM shop.$table GROUP BY city"
done
grep -rh seccomp=none "my data/log" || true
"""


def check(output, seccomp=True):
    assert output.count("\nKöln,1204.25,2026-07-01 14:00:00\n") == 2, output
    assert not seccomp or "seccomp=none" not in output
