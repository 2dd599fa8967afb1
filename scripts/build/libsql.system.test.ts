import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { build, type OutputChunk } from 'rolldown'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { libsqlBundleOptions } from './libsql.config.ts'

// Goal: the published `synod/libsql` works, and a first query loads only what it needs. Method: bundle the current
// source, run a program on it, and record what Node.js loads. `npm run bench -- first-query` measures the time.

const program = `
  import { registerHooks } from 'node:module'

  const urls = []
  registerHooks({
    load(url, context, next) {
      urls.push(url)
      return next(url, context)
    },
  })

  const library = await import('./bundle/libsql.js')
  const client = library.createClient(JSON.parse(process.argv[2]))
  const { rows } = await client.execute('SELECT 1 AS one')
  await client.close()

  console.log(JSON.stringify({ rows, urls, names: Object.keys(library) }))`

interface Report {
  readonly rows: readonly unknown[]
  /** The URLs of the files and the built-in modules that the program has imported. */
  readonly urls: readonly string[]
  /** The bundle's exports. */
  readonly names: readonly string[]
}

let folder: string
let chunks: OutputChunk[]
let withoutOptions: Report

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'synod-libsql-bundle-'))
  writeFileSync(join(folder, 'package.json'), JSON.stringify({ type: 'module' }))
  writeFileSync(join(folder, 'program.js'), program)

  const { output } = await build(libsqlBundleOptions(join(folder, 'bundle')))
  chunks = output.filter((file) => file.type === 'chunk')

  withoutOptions = runFirstQuery({ data: 'plain' })
})

afterAll(() => rmSync(folder, { recursive: true }))

function runFirstQuery(config: object): Report {
  const args = ['program.js', JSON.stringify(config)]
  const printed = execFileSync(process.execPath, args, { cwd: folder, encoding: 'utf8' })
  return JSON.parse(printed) as Report
}

/** Whether a file that the program has loaded contains code from this source file. */
function hasLoaded({ urls }: Report, source: string): boolean {
  const chunk = chunks.find(({ moduleIds }) => moduleIds.some((id) => id.endsWith(`/src/${source}`)))
  if (chunk === undefined) throw new Error(`${source} is not in the bundle`)

  return urls.some((url) => basename(url) === chunk.fileName)
}

test('the bundle runs a query, and has the same exports as the source', async () => {
  const source = await import('synod/libsql')

  expect(withoutOptions.rows).toEqual([{ one: 1 }])
  expect(withoutOptions.names).toEqual(Object.keys(source).toSorted())
})

test('a first query loads only the entry point and one more file', () => {
  const files = withoutOptions.urls.filter((url) => url.startsWith('file:'))

  expect(files).toHaveLength(2)
})

test.each([
  'libsql/hrana/server.ts',
  'replicate/archive/archiver.ts',
  'replicate/archive/restore/family.ts',
  'replicate/archive/restore/replay.ts',
  'replicate/archive/stores/s3/client.ts',
  'replicate/backup/log-replay.ts',
  'replicate/backup/repair.ts',
  'libsql/replay/replay-storage.ts',
])('a first query does not load %s', (source) => {
  expect(hasLoaded(withoutOptions, source)).toBe(false)
})

// Importing `node:http` reads all its exports, and one of them loads the implementation of `fetch`.
test.each(['node:http', 'node:https', 'node:http2'])('a first query does not import %s', (builtin) => {
  expect(withoutOptions.urls).toContain('node:fs')
  expect(withoutOptions.urls).not.toContain(builtin)
})

test('the option archive loads the archiver, but a directory as its store needs no S3 client', () => {
  const store = join(folder, 'archive')
  mkdirSync(store)

  const create = new Date().toISOString().slice(0, 10)
  const report = runFirstQuery({ data: 'archived', create, archive: { url: pathToFileURL(store).href } })

  expect(report.rows).toEqual([{ one: 1 }])
  expect(hasLoaded(report, 'replicate/archive/archiver.ts')).toBe(true)
  expect(hasLoaded(report, 'replicate/archive/stores/s3/client.ts')).toBe(false)
})

test("the bundle still tells an application's bundler that aws4fetch is optional", () => {
  const hasAnnotation = chunks.some(({ code }) => /webpackIgnore: true \*\/\s*"aws4fetch"/.test(code))

  expect(hasAnnotation).toBe(true)
})
