import assert from 'node:assert/strict'
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { freePorts } from '../../packages/server/test/fixtures/ports.ts'
import type { Project } from './project.ts'

// Goal: slow statements of `synod/libsql` run on threads, also in programs that a bundler has rewritten.
// Method: a short query must overtake a slow one, and a member that cannot start a thread would warn.

/** The source of a function that takes `createClient` and a data directory, and returns `threadsWork` as a text. */
export const tryThreads = `
async function tryThreads(createClient, data) {
  const warnings = []
  const note = (message) => void warnings.push(message)
  const log = { debug() {}, info() {}, warn: note, error: note }

  const numbers = 'WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers LIMIT 3000000) '
  const sum = numbers + 'SELECT sum(n) AS total FROM numbers'
  const setup = (db) => db.execute('CREATE TABLE sums (total)')
  const client = createClient({ data, log, setup, slowStatementTime: 600000 })

  // The first statement of each kind also waits for its thread to start.
  await client.execute('INSERT INTO sums ' + sum)
  await client.execute(sum)

  const slow = client.execute(sum).then(() => 'slow')
  const short = client.execute('SELECT 1').then(() => 'short')
  const first = await Promise.race([slow, short])
  await slow

  const { rows } = await client.execute('SELECT total FROM sums')
  await client.close()
  return JSON.stringify({ first, total: rows[0].total, warnings })
}`

export const threadsWork: string = JSON.stringify({ first: 'short', total: 4_500_001_500_000, warnings: [] })

export function tryUnbundled(project: Project): void {
  const run = "console.log(await tryThreads(createClient, 'data-unbundled'))"
  project.write('unbundled.mjs', `import { createClient } from 'synod/libsql'\n${tryThreads}\n${run}`)

  assert.equal(project.run('node', 'unbundled.mjs').trim(), threadsWork)
}

/** Also builds a single executable from the bundle. `esbuild` is the path of its program. */
export function tryEsbuild(project: Project, esbuild: string): void {
  const run = 'tryThreads(createClient, process.argv[2]).then(console.log)'
  project.write('threads.mjs', `import { createClient } from 'synod/libsql'\n${tryThreads}\n${run}`)

  for (const [format, bundle] of Object.entries({ esm: 'bundle.mjs', cjs: 'bundle.cjs' })) {
    const flags = ['--bundle', '--minify', '--keep-names', '--platform=node', `--format=${format}`]
    project.run(esbuild, 'threads.mjs', ...flags, `--outfile=${bundle}`)
    assert.equal(project.run('node', bundle, `data-${format}`).trim(), threadsWork)
  }

  const executable = join(project.folder, 'threads-executable')
  project.write('sea.json', JSON.stringify({ main: 'bundle.cjs', output: executable }))
  project.run('node', '--build-sea', 'sea.json')
  assert.equal(project.run(executable, 'data-executable').trim(), threadsWork)
}

/** The project must have Synod and Next.js. */
export async function tryNext(project: Project): Promise<void> {
  const handler = `
    export const dynamic = 'force-dynamic'
    export const GET = async () => new Response(await tryThreads(createClient, 'data'))`
  mkdirSync(join(project.folder, 'app'))
  project.write('app/route.js', `import { createClient } from 'synod/libsql'\n${tryThreads}\n${handler}`)

  const next = ['env', 'NEXT_TELEMETRY_DISABLED=1', 'node_modules/.bin/next']
  project.run(...next, 'build')

  const port = String(await freePorts(1))
  await project.whileRunning([...next, 'start', '--hostname', '127.0.0.1', '--port', port], 'Ready', async () => {
    const response = await fetch(`http://127.0.0.1:${port}/`)
    assert.equal(await response.text(), threadsWork)
  })
}
