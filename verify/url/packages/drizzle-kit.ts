import assert from 'node:assert/strict'
import { readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Subprocess } from '../../../scripts/subprocess.ts'
import { freePorts } from '../../free-ports.ts'
import { column, type Scenario, type Site } from '../scenario.ts'
import { timeLimitMs } from '../waiting.ts'

type Dialect = 'sqlite' | 'turso'

const installed = join(import.meta.dirname, '../node_modules')
const optionalName = 'name: text()'
const requiredName = "name: text().notNull().default('')"

/** A project whose books are deleted with their author. */
class Project {
  private readonly site: Site

  constructor(site: Site) {
    this.site = site
    symlinkSync(installed, join(site.folder, 'node_modules'))
  }

  /** The dialect `sqlite` has no option for the token, so it is part of the URL. */
  configure(dialect: Dialect, authToken: string = this.site.authToken): void {
    const { url, folder } = this.site
    const dbCredentials = dialect === 'sqlite' ? { url: `${url}?authToken=${authToken}` } : { url, authToken }

    const config = { dialect, schema: './schema.ts', out: './drizzle', dbCredentials }
    writeFileSync(join(folder, 'drizzle.config.json'), JSON.stringify(config))
  }

  writeSchema(authorColumns: string): void {
    const schema = `import { integer, sqliteTable, text } from 'drizzle-orm/sqlite-core'
      export const authors = sqliteTable('authors', { id: integer().primaryKey(), ${authorColumns} })
      export const books = sqliteTable('books', {
        id: integer().primaryKey(),
        author: integer().references(() => authors.id, { onDelete: 'cascade' }),
      })`
    writeFileSync(join(this.site.folder, 'schema.ts'), schema)
  }

  start(...args: readonly string[]): Subprocess {
    const options = { cwd: this.site.folder, env: this.site.env, waitTimeoutMs: timeLimitMs }
    return new Subprocess(process.execPath, [join(installed, 'drizzle-kit/bin.cjs'), ...args], options)
  }

  /** drizzle-kit prints some errors, and still exits with 0. */
  async run(...args: readonly string[]): Promise<void> {
    await using running = this.start(...args)
    const output = await running.succeeded()
    assert.doesNotMatch(output, /Error/)
  }
}

async function assertBookRemains(site: Site): Promise<void> {
  assert.deepEqual(await column(site, 'SELECT id FROM books'), [7], 'the book has been deleted')
}

async function isNameRequired(site: Site): Promise<boolean> {
  const [notNull] = await column(site, `SELECT "notnull" FROM pragma_table_info('authors') WHERE name = 'name'`)
  return notNull === 1
}

/** Sends what Studio's page would send to its local server. The page itself is on the web, and is not loaded. */
async function askStudio(port: number, request: object): Promise<unknown> {
  const headers = { 'content-type': 'application/json' }
  const response = await fetch(`http://127.0.0.1:${port}`, { method: 'POST', headers, body: JSON.stringify(request) })
  return response.json()
}

export const scenario: Scenario = async (site, check) => {
  const project = new Project(site)
  project.configure('sqlite')

  await check('migrate creates the tables', async () => {
    project.writeSchema(optionalName)
    await project.run('generate')

    await project.run('migrate')

    await site.client.batch(["INSERT INTO authors VALUES (1, 'Austen')", 'INSERT INTO books VALUES (7, 1)'])
  })

  await check('migrate rebuilds a table, and keeps the rows that refer to it', async () => {
    project.writeSchema(requiredName)
    await project.run('generate')

    await project.run('migrate')

    assert.equal(await isNameRequired(site), true)
    await assertBookRemains(site)
  })

  await check('push adds a column', async () => {
    project.writeSchema(`${requiredName}, born: integer()`)

    await project.run('push')

    assert.deepEqual(await column(site, 'SELECT born FROM authors'), [null])
    await assertBookRemains(site)
  })

  for (const dialect of ['sqlite', 'turso'] as const) {
    await check(`push of a changed column with the dialect ${dialect} keeps the rows that refer to it`, async () => {
      project.configure(dialect)
      project.writeSchema(`${optionalName}, born: integer()`)

      await using pushing = project.start('push', '--force')
      await pushing.ended()

      await assertBookRemains(site)
      const isRefused = await isNameRequired(site)
      assert.equal(isRefused, dialect === 'sqlite', pushing.output)
      if (isRefused) assert.match(pushing.output, /foreign_keys.*http\.migrationToken/)
    })
  }

  await check('push with the migration token rebuilds a table, and keeps the rows that refer to it', async () => {
    project.configure('sqlite', site.cluster.migrationToken)
    project.writeSchema(`${requiredName}, born: integer()`)

    await project.run('push', '--force')

    assert.equal(await isNameRequired(site), true)
    await assertBookRemains(site)
  })
  project.configure('turso')

  await check('pull writes the schema, with its foreign key', async () => {
    await project.run('pull')

    const pulled = readFileSync(join(site.folder, 'drizzle/schema.ts'), 'utf8')
    assert.match(pulled, /references\(\(\) => authors\.id, \{ onDelete: "cascade" \}/)
  })

  await check('studio reads and writes', async () => {
    const port = await freePorts(1)
    await using studio = project.start('studio', '--host', '127.0.0.1', '--port', `${port}`)
    await studio.said(/up and running/)

    await askStudio(port, { type: 'tproxy', data: [{ sql: 'UPDATE authors SET born = 1775' }] })
    const query = { sql: 'SELECT name, born FROM authors WHERE id = ?', params: [1], method: 'all' }
    const rows = await askStudio(port, { type: 'proxy', data: query })

    assert.deepEqual(rows, [{ name: 'Austen', born: 1775 }])
  })
}
