"""The manual's recipe for restricting users to the rows of their entities."""
import re

import pymysql
import pytest
from engine_fixture import REPO
from faults_fixture import Faulty


def test_the_recipe():
    recipe = re.search(r"## Restricting rows.*?```sql\n(.*?);\n```", (REPO / "docs/security.md").read_text(), re.S)[1]
    with Faulty(be=1, s3=False) as e:
        def total(user):
            return e.scalar("SELECT sum(amount) FROM accounting.my_ledger", user=user, password="plum 7",
                            init_command="SET enable_query_cache = true, roost_enable_result_cache = true")

        for statement in recipe.split(";\n"):
            e.sql(statement)
        e.sql("INSERT INTO accounting.ledger VALUES ('DE01', 1), ('FR01', 20), ('US01', 300)")
        e.sql("CREATE USER luc IDENTIFIED BY 'plum 7' DEFAULT ROLE controllers")
        assert [total(user) for user in ("eva", "luc") * 3] == [1, None] * 3  # also from the caches
        e.sql("""INSERT INTO accounting.entitlements VALUES ("'luc'@'%'", 'FR01'), ("'luc'@'%'", 'FR01'), ("'luc'@'%'", 'DE01')""")
        assert [total(user) for user in ("eva", "luc") * 3] == [1, 21] * 3
        e.sql("DELETE FROM accounting.entitlements WHERE entity = 'DE01'")
        assert (total("eva"), total("luc")) == (None, 20)
        for statement in "SELECT * FROM accounting.ledger", "DELETE FROM accounting.entitlements WHERE true":
            with pytest.raises(pymysql.MySQLError, match="Access denied"):
                e.sql(statement, user="luc", password="plum 7")
        e.sql("CREATE VIEW accounting.guarded AS SELECT * FROM accounting.my_ledger LIMIT 1000000000000")
        e.sql("GRANT SELECT ON VIEW accounting.guarded TO ROLE controllers")
        assert e.sql("SELECT entity FROM accounting.guarded WHERE assert_true(amount < 300)", user="luc", password="plum 7") == (("FR01",),)
        # DuckDB postpones the conditions that it knows can fail, so only the plan shows the effect of LIMIT.
        # In a transaction, the entitlements stay a join.
        plain, guarded = (e.sql(f"EXPLAIN SELECT * FROM accounting.{view} WHERE amount = 300", init_command="BEGIN")[0][-1]
                          for view in ("my_ledger", "guarded"))
        assert plain.index("JOIN") < plain.index("300")
        assert guarded.rindex("300") < guarded.index("JOIN")
