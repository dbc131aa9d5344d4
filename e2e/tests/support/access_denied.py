"""Asserts that a statement is denied."""

import pymysql
import pytest


def refused(engine, statement, who, code=5203):
    with pytest.raises(pymysql.MySQLError) as error:
        engine.sql(statement, **who)
    assert error.value.args[0] == code, (statement, error.value)
    return error.value.args[1]
