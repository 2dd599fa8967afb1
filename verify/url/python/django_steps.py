"""Django's own migrations and models, with django-libsql-backend. Each step's docstring is its title."""

import django
from django.conf import settings
from django.core.management import call_command
from django.db import connection, migrations, models, transaction
from django.db.migrations.loader import MigrationLoader

from expectations import expect_equal, expect_error


def open_connection(url, token):
    settings.configure(
        DATABASES={"default": {"ENGINE": "django_libsql", "NAME": url, "AUTH_TOKEN": token}},
        INSTALLED_APPS=["django.contrib.auth", "django.contrib.contenttypes", "django.contrib.sessions"],
    )
    django.setup()
    return connection


def user_model():
    from django.contrib.auth.models import User

    return User


def alter_user(db, name, field):
    """Runs a migration that rebuilds the table of users."""
    migration = migrations.Migration("rebuild", "auth")
    migration.operations = [migrations.AlterField("user", name, field)]

    with db.schema_editor() as editor:
        migration.apply(MigrationLoader(db).project_state(), editor)


def migrate(db):
    """the migrations run"""
    call_command("migrate", verbosity=0)

    loader = MigrationLoader(db)
    expect_equal(set(loader.applied_migrations), set(loader.disk_migrations))


def orm(db):
    """models are saved and found, and a duplicate is refused"""
    ann = user_model().objects.create(username="ann")
    ann.groups.create(name="editors")

    with expect_error("UNIQUE constraint failed"):
        user_model().objects.create(username="ann")
    expect_equal(user_model().objects.get(groups__name="editors").username, "ann")


def atomic(db):
    """a transaction with a failed statement is reported, and leaves nothing"""
    users = user_model().objects

    with expect_error("NOT NULL constraint failed"), transaction.atomic():
        users.update(first_name="Ann")
        users.update(last_name=None)
    expect_equal(users.get().first_name, "")


def rebuild(db):
    """a rebuild keeps the rows that refer to its table"""
    alter_user(db, "email", models.EmailField(null=True))

    user_model().objects.update(email=None)
    expect_equal(user_model().objects.get(groups__name="editors").email, None)


def failed_rebuild(db):
    """a rebuild whose copy fails is reported, and keeps the table"""
    with expect_error("NOT NULL constraint failed"):
        alter_user(db, "last_login", models.DateTimeField())

    expect_equal(user_model().objects.count(), 1)


STEPS = [migrate, orm, atomic, rebuild, failed_rebuild]
