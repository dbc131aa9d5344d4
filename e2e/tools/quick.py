"""The tests of `make test-quick`, which must stay under 3 minutes on 2 cores and need neither Go nor Kubernetes."""

# Files of e2e/tests. MinIO is built with Go, so they must do without it.
INTEGRATION = {
    "acceleration": "plan_cache",
    "clients": "administration cli_load cli_sql wire",
    "install": "docs manual",
    "load": "load_relay",
    "security": "audit",
    "sql": "cases functions literals prepare user_functions values views",
    "storage": "local_object_storage",
    "tables": "defaults write_settings",
    "workload": "stages tasks",
}

# Every unit test runs except these, which take over 2 s each on an idle machine.
SLOW_UNITS = {
    "engine/catalog": "log/log meta/quorum meta/snapshot meta/txn raft/sim state/partition/partition",
    "engine/common": "exec/exec exec/start",
    "engine/executor": "input/input input/prepared output/bucket output/stats",
    "engine/parser": "dialect/lex",
    "engine/worker": "server/load",
    "lib": "net/http_client net/http_push",
    "operator": "act/fe plan/change/change plan/everyday/switches plan/safety plan/status",
    "scaler": "policy/log serve/serve sim/sim source/share",
}


def integration_files() -> list[str]:
    return [f"e2e/tests/{part}/test_{name}.py" for part, names in INTEGRATION.items() for name in names.split()]


def slow_units() -> set[str]:
    return {f"{group}/{name}_test.c" for group, names in SLOW_UNITS.items() for name in names.split()}
