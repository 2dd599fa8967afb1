"""Everyday calls of libsql-client, which uses version 1 of the protocol. Each step's docstring is its title."""

import libsql_client

from expectations import expect_equal, expect_error

INSERT = "INSERT INTO planets (name, mass, photo) VALUES (?, ?, ?)"


def open_client(url, token):
    return libsql_client.create_client_sync(url, auth_token=token)


def rows(db, sql, args=None):
    return [row.astuple() for row in db.execute(sql, args).rows]


def values(db):
    """values of every type come back unchanged"""
    earth = ("Earth 🌍", 5.97, b"\x00\xff")
    db.execute("CREATE TABLE planets (id INTEGER PRIMARY KEY, name TEXT UNIQUE, mass REAL, photo BLOB)")

    expect_equal(db.execute(INSERT, earth).last_insert_rowid, 1)
    expect_equal(rows(db, "SELECT name, mass, photo FROM planets WHERE id = :id", {"id": 1}), [earth])


def batch(db):
    """a batch is one transaction"""
    mars = (INSERT, ("Mars", None, None))
    with expect_error("SQLITE_CONSTRAINT_UNIQUE"):
        db.batch([mars, mars])

    _, count = db.batch([mars, "SELECT count(*) FROM planets"])
    expect_equal(count.rows[0][0], 2)


def error(db):
    """an error has its code and message"""
    with expect_error("SQLITE_ERROR: no such table: moons"):
        db.execute("SELECT * FROM moons")


def close(db):
    """the client closes, and with it its thread"""
    db.close()

    expect_equal(db.closed, True)


STEPS = [values, batch, error, close]
