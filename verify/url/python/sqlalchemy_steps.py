"""Everyday calls of SQLAlchemy's ORM. Each step's docstring is its title."""

from sqlalchemy import ForeignKey, create_engine, inspect, select
from sqlalchemy.orm import DeclarativeBase, Mapped, Session, mapped_column, relationship

from expectations import expect_equal, expect_error


class Base(DeclarativeBase):
    pass


class Moon(Base):
    __tablename__ = "moons"
    id: Mapped[int] = mapped_column(primary_key=True)
    planet_id: Mapped[int] = mapped_column(ForeignKey("planets.id"))


class Planet(Base):
    __tablename__ = "planets"
    id: Mapped[int] = mapped_column(primary_key=True)
    name: Mapped[str] = mapped_column(unique=True)
    moons: Mapped[list[Moon]] = relationship(cascade="all, delete")


def open_engine(url, token):
    address = url.removeprefix("https://")
    return create_engine(f"sqlite+libsql://{address}?secure=true", connect_args={"auth_token": token})


def column(engine, attribute):
    with Session(engine) as session:
        return list(session.scalars(select(attribute).order_by(attribute)))


def create_all(engine):
    """create_all creates the tables, and reflection finds their foreign key"""
    Base.metadata.create_all(engine)

    (foreign_key,) = inspect(engine).get_foreign_keys("moons")
    expect_equal(foreign_key["referred_table"], "planets")


def add(engine):
    """an object is added with its children"""
    with Session(engine) as session, session.begin():
        session.add(Planet(name="Ares", moons=[Moon(), Moon()]))

    expect_equal(column(engine, Moon.planet_id), [1, 1])


def update(engine):
    """a changed object is stored"""
    with Session(engine) as session, session.begin():
        session.get_one(Planet, 1).name = "Mars"

    expect_equal(column(engine, Planet.name), ["Mars"])


def rollback(engine):
    """a flushed object is rolled back"""
    with Session(engine) as session:
        session.add(Planet(name="Pluto"))
        session.flush()
        session.rollback()

    expect_equal(column(engine, Planet.name), ["Mars"])


def duplicate(engine):
    """a duplicate fails"""
    with expect_error("UNIQUE"), Session(engine) as session, session.begin():
        session.add(Planet(name="Mars"))


def savepoint(engine):
    """a savepoint after a write is rolled back alone"""
    with Session(engine) as session, session.begin():
        session.add(Planet(name="Venus"))
        session.flush()

        nested = session.begin_nested()
        session.add(Planet(name="Pluto"))
        session.flush()
        nested.rollback()

    expect_equal(column(engine, Planet.name), ["Mars", "Venus"])


def first_savepoint(engine):
    """a savepoint before the first write is refused, because the driver would commit what follows it"""
    with expect_error("SAVEPOINT"), Session(engine) as session, session.begin_nested():
        session.add(Planet(name="Pluto"))

    expect_equal(column(engine, Planet.name), ["Mars", "Venus"])


def delete(engine):
    """a deletion cascades"""
    with Session(engine) as session, session.begin():
        session.delete(session.get_one(Planet, 1))

    expect_equal(column(engine, Moon.id), [])


STEPS = [create_all, add, update, rollback, duplicate, savepoint, first_savepoint, delete]
