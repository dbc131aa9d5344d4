"""A mysql command for the image's entrypoints."""

import sys

# What the scripts use of the client.
MYSQL = f"""#!{sys.executable}
import sys, pymysql
host, port, statement = (sys.argv[sys.argv.index(f) + 1] for f in ("-h", "-P", "-e"))
try:
    with pymysql.connect(host=host, port=int(port), user="root", connect_timeout=2) as c, c.cursor() as cursor:
        cursor.execute(statement)
        for row in cursor.fetchall():
            print(*row, sep="\\t")
except pymysql.MySQLError as error:
    sys.exit(f"ERROR {{error}}")
"""
