"""Everyday calls of a DB-API connection. Each step's docstring is its title."""

from expectations import expect_equal, expect_error

INSERT = "INSERT INTO planets (name) VALUES (?)"


def rows(db, sql, *args):
    return [tuple(row) for row in db.execute(sql, args).fetchall()]


def names(db):
    return [name for (name,) in rows(db, "SELECT name FROM planets ORDER BY id")]


def script(db):
    """a script runs"""
    db.executescript("""
        CREATE TABLE planets (id INTEGER PRIMARY KEY, name TEXT UNIQUE, mass REAL, photo BLOB, meters INTEGER);
        INSERT INTO planets (id, name) VALUES (2, 'Venus');
    """)

    expect_equal(names(db), ["Venus"])


def values(db):
    """values of every type come back unchanged"""
    earth = ("Earth 🌍", 5.97, b"\x00\xff", 149_597_870_700)

    cursor = db.execute("INSERT INTO planets (name, mass, photo, meters) VALUES (?, ?, ?, ?)", earth)
    expect_equal(cursor.lastrowid, 3)
    db.commit()

    expect_equal(rows(db, "SELECT name, mass, photo, meters FROM planets WHERE id = ?", 3), [earth])
    # libsql binds large integers as floats, so this one is a literal.
    expect_equal(rows(db, "SELECT NULL, 4611686018427387905"), [(None, 2**62 + 1)])


def description(db):
    """an empty result has its columns"""
    cursor = db.execute("SELECT id, name AS title FROM planets WHERE id < 0")

    expect_equal([column[0] for column in cursor.description], ["id", "title"])


def rollback(db):
    """a transaction sees its writes, and is rolled back"""
    db.execute("DELETE FROM planets")
    expect_equal(db.in_transaction, True)
    expect_equal(names(db), [])

    db.rollback()

    expect_equal(db.in_transaction, False)
    expect_equal(names(db), ["Venus", "Earth 🌍"])


def returning(db):
    """an insert returns its row"""
    returned = rows(db, f"{INSERT} RETURNING id", "Mars")
    db.commit()

    expect_equal(returned, [(4,)])


def many(db):
    """executemany inserts every row, and an update counts them"""
    db.cursor().executemany(INSERT, [("Jupiter",), ("Saturn",)])
    cursor = db.execute("UPDATE planets SET mass = 0 WHERE id > 4")
    db.commit()

    expect_equal(cursor.rowcount, 2)
    expect_equal(names(db)[3:], ["Jupiter", "Saturn"])


def duplicate(db):
    """a duplicate fails, and its transaction goes on"""
    db.execute(INSERT, ("Uranus",))

    with expect_error("UNIQUE"):
        db.execute(INSERT, ("Mars",))
    db.commit()

    expect_equal(names(db)[5:], ["Uranus"])


STEPS = [script, values, description, rollback, returning, many, duplicate]
