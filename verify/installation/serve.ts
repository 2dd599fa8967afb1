import assert from 'node:assert/strict'
import { once } from 'node:events'
import { mkdirSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { join } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { gzipSync } from 'node:zlib'
import { today } from 'synod/internal/runtime'
import { freePorts } from '../../packages/server/test/fixtures/ports.ts'
import { command, synod, type Expected } from './commands.ts'
import type { Project } from './project.ts'

// Goal: `synod replicate serve` and the commands that operate it lack nothing in the single executable, or on the
// oldest Node.js. Method: use everything that needs a thread, a child process, a user's module or an optional package.
// The test suite checks the results in detail, on the newest Node.js.

const rowCount = 200_000
/** It writes 40 MB, which is beyond the size at which a checkpoint is due. */
const fill = `
  WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers LIMIT ${rowCount})
  INSERT INTO items SELECT n, randomblob(200) FROM numbers`
const countItems = 'SELECT count(DISTINCT body) FROM items'
const hasAllItems = new RegExp(`\\b${rowCount}\\b`)

/** A member's addresses. */
interface Served {
  readonly url: string
  /** The flag with which a command reaches it. */
  readonly endpoints: string
}

export async function tryServe(project: Project, { isOldestNode }: { isOldestNode: boolean }): Promise<void> {
  const archive = pathToFileURL(join(project.folder, 'archive')).href
  mkdirSync(new URL(archive))
  project.write('count.sql', countItems)

  // The module has an import and a top-level await, and types where the runtime allows them.
  const [options, cast] = isOldestNode ? ['options.mjs', ''] : ['options.mts', 'as string']
  const build = fileURLToPath(import.meta.resolve('@sqlite.org/sqlite-wasm/sqlite3.wasm'))
  project.write('build.mjs', `export default ${JSON.stringify(build)}`)
  project.write(options, `export default { sqliteBuild: (await import('./build.mjs')).default ${cast} }`)

  const first = ['--data=first', `--options=${options}`, `--archive=${archive}`, `--create=${today()}`]
  await whileServing(project, first, async (member) => {
    await tryThreads(member)
    tryAdminCommands(project, member)
    await tryUrlCommands(project, member)
  })

  synod(project, `replicate archive verify ${archive}`, /Verified/)
  synod(project, `replicate archive restore ${archive} restored.db`, /restored\.db/)
  // That option needs node:sqlite.
  if (!isOldestNode) synod(project, 'replicate sql --database restored.db --file count.sql', hasAllItems)
  synod(project, 'replicate backup stopped.backup --data first', /stopped\.backup/)

  const sources = ['exported.db', 'dump.sql.gz', 'saved.backup', 'first']
  for (const source of sources) synod(project, `replicate import ${source} --data from-${source}`, /from-/)

  const imports = sources.map((source) => [`--data=from-${source}`])
  const copies = [...imports, ['--data=restored', `--archive=${archive}`, '--restore']]
  for (const flags of copies)
    await whileServing(project, flags, async ({ url }) => assert.match(await execute(url, countItems), hasAllItems))
}

/** Runs a member until `use` has ended. It must not warn of a failure, such as that of a thread. */
async function whileServing(
  project: Project,
  flags: readonly string[],
  use: (member: Served) => Promise<void>,
): Promise<void> {
  const port = await freePorts(2)
  const url = `http://127.0.0.1:${port}`
  const addresses = [`--http-listen=127.0.0.1:${port}`, `--clients-listen=127.0.0.1:${port + 1}`]
  const serve = [command, 'replicate', 'serve', '--log-level=warn', ...addresses, ...flags]

  const server = await project.whileRunning(serve, url, async () =>
    use({ url, endpoints: `--endpoints=127.0.0.1:${port + 1}` }),
  )

  const { code, stderr } = await server.ended()
  const warnings = stderr.split('\n').filter((line) => line !== '' && !/restored lineage|a slow statement/.test(line))
  assert.deepEqual({ code, warnings }, { code: 0, warnings: [] })
}

/** Returns the response's text. Throws if the statement has failed. */
async function execute(url: string, sql: string): Promise<string> {
  const body = JSON.stringify({ requests: [{ type: 'execute', stmt: { sql } }, { type: 'close' }] })
  const response = await fetch(`${url}/v2/pipeline`, { method: 'POST', body })
  const text = await response.text()

  assert.ok(response.ok && !text.includes('"error"'), text)
  return text
}

async function tryThreads({ url }: Served): Promise<void> {
  await execute(url, 'CREATE TABLE items (id INTEGER PRIMARY KEY, body)')
  await execute(url, fill)
  assert.match(await execute(url, countItems), hasAllItems)

  // A large response frees its parts at once.
  assert.match(await execute(url, 'SELECT zeroblob(1000000)'), /"base64":"A{1333334}"/)

  const metrics = await (await fetch(`${url}/metrics`)).text()
  assert.match(metrics, /^synod_sql_statements_total\{path="write_on_thread"\} [1-9]/m)
  assert.match(metrics, /^synod_sql_statements_total\{path="query_on_thread"\} [1-9]/m)
}

function tryAdminCommands(project: Project, { endpoints }: Served): void {
  const remote = (line: string, prints: RegExp, expected?: Expected): void =>
    synod(project, `replicate ${line} ${endpoints}`, prints, expected)

  // The member runs each of these queries in a child process, which it can kill.
  const endless = 'WITH numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers) SELECT count(*) FROM numbers'
  remote('sql --file count.sql', hasAllItems)
  remote('sql', /3\.\d+/, { input: 'SELECT sqlite_version()' })
  remote('sql --timeout 200ms', /stopped after 200 ms/, { input: endless, status: 1 })

  remote('status', /leader/)
  remote('sql --write', /1 row/, { input: 'UPDATE items SET body = randomblob(200) WHERE id = 1' })
  remote('backup saved.backup', /saved\.backup/)
  remote('export exported.db', /exported\.db/)
  remote('archive snapshot', /snapshot/i)
}

async function tryUrlCommands(project: Project, { url }: Served): Promise<void> {
  synod(project, `replicate sql --file count.sql --url ${url}`, hasAllItems)

  const dump = await (await fetch(`${url}/dump`)).bytes()
  writeFileSync(join(project.folder, 'dump.sql.gz'), gzipSync(dump, { level: 1 }))
}

/** Signing needs a package that is optional on Node.js. The server here refuses everything, so one request is enough. */
export async function tryS3(project: Project): Promise<void> {
  const signatures: string[] = []
  await using store = createServer((request, response) => {
    signatures.push(request.headers.authorization ?? '')
    response.writeHead(403).end('<Error><Code>AccessDenied</Code></Error>')
  })
  const port = await freePorts(1)
  await once(store.listen(port, '127.0.0.1'), 'listening')

  const credentials = "async () => ({ accessKeyId: 'key', secretAccessKey: 'secret' })"
  const archive = `{ url: 's3://bucket/shop', endpoint: 'http://127.0.0.1:${port}', credentials: ${credentials} }`
  project.write('s3.mjs', `export default { archive: ${archive} }`)

  const list = [command, 'replicate', 'archive', 'list', 's3://bucket/shop', '--options=s3.mjs']
  await project.whileRunning(list, 'AccessDenied', () => assert.match(signatures[0] ?? '', /^AWS4-HMAC-SHA256 /))
}
