import assert from 'node:assert/strict'
import { Subprocess } from '../../../scripts/subprocess.ts'
import { column, type Scenario, type Site } from '../scenario.ts'
import { migratorOf, type MigrationTool } from '../toolchains.ts'
import { timeLimitMs } from '../waiting.ts'

// A migration tool changes a column of a table to which other rows refer.

const library = `
  CREATE TABLE authors (id INTEGER PRIMARY KEY, name TEXT);
  CREATE TABLE books (id INTEGER PRIMARY KEY, author INTEGER REFERENCES authors (id) ON DELETE CASCADE);
  INSERT INTO authors VALUES (1, 'Austen');
  INSERT INTO books VALUES (7, 1)`

const isNameRequired = `SELECT "notnull" FROM pragma_table_info('authors') WHERE name = 'name'`

function start(tool: MigrationTool, { env }: Site, token: string): Subprocess {
  const [program, ...args] = migratorOf(tool)
  return new Subprocess(program, args, { env: { ...env, DATABASE_TOKEN: token }, waitTimeoutMs: timeLimitMs })
}

export function rebuilds(tool: MigrationTool): Scenario {
  return async (site, check) => {
    await site.client.executeMultiple(library)

    await check('with the ordinary token, a rebuild is refused, and the refusal names the other token', async () => {
      await using migrating = start(tool, site, site.authToken)
      await migrating.ended()

      assert.deepEqual(await column(site, 'SELECT id FROM books'), [7], 'the book has been deleted')
      assert.deepEqual(await column(site, isNameRequired), [0])
      assert.match(migrating.output, /DROP TABLE authors would delete.*--http-migration-token-file/)
    })

    // A tool that has created its copy outside a transaction leaves it behind.
    await site.client.executeMultiple('DROP TABLE IF EXISTS new_authors; DROP TABLE IF EXISTS _alembic_tmp_authors')

    await check('with the migration token, it keeps the rows that refer to the table', async () => {
      await using migrating = start(tool, site, site.cluster.migrationToken)
      await migrating.succeeded()

      assert.deepEqual(await column(site, 'SELECT name FROM books JOIN authors ON authors.id = author'), ['Austen'])
      assert.deepEqual(await column(site, isNameRequired), [1])
    })
  }
}
