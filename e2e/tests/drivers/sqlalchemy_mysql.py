"""Column types through SQLAlchemy's MySQL dialect: sqlalchemy_mysql.py PORT. Prints "what: what it saw"."""

import sys

import sqlalchemy as sa

blobs, clocks = (sa.Table(name, sa.MetaData(), sa.Column("k", sa.Integer), sa.Column("v", kind))
                 for name, kind in (("blobs", sa.LargeBinary), ("clocks", sa.Time)))
print("version:", sa.__version__)
with sa.create_engine(f"mysql+pymysql://root@127.0.0.1:{sys.argv[1]}/shop").begin() as link:
    blobs.create(link)
    link.execute(blobs.insert(), {"k": 1, "v": bytes(range(256))})
    print("blob:", link.execute(blobs.select()).one().v.hex())
    blobs.drop(link)
    try:
        clocks.create(link)
    except sa.exc.DBAPIError as error:
        print("time:", error.orig)
