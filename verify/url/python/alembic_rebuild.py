"""Makes the column authors.name required at DATABASE_URL, with Alembic. ../scenarios/rebuilds.ts runs it."""

import os

from alembic.migration import MigrationContext
from alembic.operations import Operations

from sqlalchemy_steps import open_engine

engine = open_engine(os.environ["DATABASE_URL"], os.environ["DATABASE_TOKEN"])

with engine.begin() as connection:
    operations = Operations(MigrationContext.configure(connection))
    with operations.batch_alter_table("authors") as batch:
        batch.alter_column("name", nullable=False)
