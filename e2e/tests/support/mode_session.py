"""The body of a fixture that runs statements in database d, in one session with an sql_mode."""


def session(engine, mode):
    with engine.connect(database="d", sql_mode=mode) as connection, connection.cursor() as cursor:
        def run(statement):
            cursor.execute(statement)
            return list(cursor.fetchall())
        yield run
