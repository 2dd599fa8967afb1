"""main.py CLIENT steps|session: uses a Python client at DATABASE_URL. ../sessions.ts and ../scenarios read its output."""

import os
import sys

import dbapi_steps

URL = os.environ["DATABASE_URL"]
TOKEN = os.environ["DATABASE_TOKEN"]


def connect(client, **options):
    if client == "python-libsql":
        import libsql

        return libsql.connect(URL, auth_token=TOKEN, **options)

    import turso_serverless

    return turso_serverless.connect(URL, auth_token=TOKEN, **options)


def outcome_of(call, *args):
    """Returns `ok`, or the error on one line."""
    try:
        call(*args)
        return "ok"
    except Exception as error:
        return " ".join(f"{type(error).__name__}: {error}".split())


def run_steps(client):
    if client == "sqlalchemy":
        import sqlalchemy_steps

        steps, db = sqlalchemy_steps.STEPS, sqlalchemy_steps.open_engine(URL, TOKEN)
    elif client == "python-libsql-client":
        import libsql_client_steps

        steps, db = libsql_client_steps.STEPS, libsql_client_steps.open_client(URL, TOKEN)
    elif client == "django":
        import django_steps

        steps, db = django_steps.STEPS, django_steps.open_connection(URL, TOKEN)
    else:
        steps, db = dbapi_steps.STEPS, connect(client)

    for step in steps:
        print(f"{step.__doc__}\t{outcome_of(step, db)}", flush=True)


def run_session(client):
    # Without an isolation level, only BEGIN starts a transaction.
    db = connect(client, isolation_level=None)

    def run(sql):
        if sql == "COMMIT":
            db.commit()
        elif sql == "ROLLBACK":
            db.rollback()
        else:
            db.execute(sql).fetchall()

    for number, line in enumerate(sys.stdin, start=1):
        print(f"{number}: {outcome_of(run, line.strip())}", flush=True)


if __name__ == "__main__":
    chosen_client, mode = sys.argv[1:]
    {"steps": run_steps, "session": run_session}[mode](chosen_client)
