"""Alembic upgrades a database and downgrades it: alembic_migration.py URL FOLDER. Prints "what: what it saw"."""

import pathlib
import sys

import alembic
import sqlalchemy as sa
from alembic import command, config

ENVIRONMENT = """
import starrocks.alembic
from alembic import context
context.configure(connection=context.config.attributes["link"])
with context.begin_transaction():
    context.run_migrations()
"""
REVISION = """
import sqlalchemy as sa
from alembic import op
revision, down_revision = "first", None
def upgrade():
    op.create_table("account", sa.Column("id", sa.BigInteger, primary_key=True), sa.Column("name", sa.String(9)),
                    sa.Column("created", sa.DateTime, server_default=sa.func.now()))
    op.execute("INSERT INTO account (id, name) VALUES (1, 'a')")
    op.add_column("account", sa.Column("n", sa.Integer, server_default="3"))
    op.alter_column("account", "name", new_column_name="title", existing_type=sa.String(9))
    op.alter_column("account", "n", server_default="4", existing_type=sa.Integer)
    op.execute("INSERT INTO account (id, title) VALUES (2, 'b')")
def downgrade():
    op.drop_table("account")
"""

folder = pathlib.Path(sys.argv[2])
(folder / "versions").mkdir()
(folder / "env.py").write_text(ENVIRONMENT)
(folder / "versions/first.py").write_text(REVISION)
print("version:", alembic.__version__)
with sa.create_engine(sys.argv[1]).begin() as link:
    settings = config.Config(attributes={"link": link})
    settings.set_main_option("script_location", str(folder))
    command.upgrade(settings, "head")
    query = "SELECT title, n, version_num FROM account, alembic_version WHERE created IS NOT NULL ORDER BY n"
    print("rows:", link.execute(sa.text(query)).all())
    command.downgrade(settings, "base")
    print("tables:", sa.inspect(link).get_table_names())
