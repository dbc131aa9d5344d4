"""A dump by mysqldump restores the same objects and rows, whatever their names contain."""

import subprocess

from engine_fixture import Engine

OBJECTS = {
    "`a``b`": """TABLE `a``b` (`k``1` INT NOT NULL, `s, t` STRING DEFAULT "it's \\\\", x VARBINARY, l ARRAY<INT>, j JSON,
        INDEX `i``x` (`s, t`))
        DUPLICATE KEY (`k``1`) PARTITION BY RANGE (`k``1`) (PARTITION `p 1` VALUES LESS THAN ('9'))
        DISTRIBUTED BY HASH (`k``1`) ORDER BY (`k``1`)""",
    "fields": "TABLE fields (k INT, s STRUCT<`a b` INT, `1` MAP<INT, STRUCT<`c>` DECIMAL(5, 1)>>, d INT>)",
    "many": "TABLE many AS SELECT generate_series n, concat('v', generate_series) s FROM TABLE(generate_series(1, 10500))",
    "early": "MATERIALIZED VIEW early REFRESH MANUAL AS SELECT n % 2 AS odd, count(*) AS c FROM many GROUP BY 1",
    "`v``w`": "VIEW `v``w` AS SELECT `k``1` + 1 FROM `a``b`",
}


def test_dump_and_restore():
    with Engine(be=1, cn=0) as engine:
        def contents(db):
            return [(engine.sql(f"SHOW CREATE TABLE {name}", database=db), engine.sql(f"SELECT * FROM {name} ORDER BY 1", database=db))
                    for name in OBJECTS]

        def client(program, db, *options, given=None):
            with engine.connect() as c:
                command = [program, "--no-defaults", "-h", c.host, "-P", str(c.port), "-u", "root", *options, db]
            done = subprocess.run(command, input=given, capture_output=True, timeout=120, check=False)
            assert (done.returncode, done.stderr) == (0, b"")
            return done.stdout

        engine.sql("CREATE DATABASE source")
        for definition in OBJECTS.values():
            engine.sql(f"CREATE {definition}", database="source")
        engine.sql("""INSERT INTO source.`a``b` VALUES (1, 'é;\\n*/', x'00ff27', [1, NULL], '{"a": "b"}'), (2, DEFAULT, 'x', NULL, NULL)""")
        for copy, options in (("locked", []), ("single", ["--single-transaction"])):
            engine.sql(f"CREATE DATABASE {copy}")
            client("mysql", copy, given=client("mysqldump", "source", *options))
            assert contents(copy) == contents("source")
