import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { promisify } from 'node:util'
import { expect, onTestFinished, test } from 'vitest'
import { rangesOf } from '../replicate/archive/ranges.ts'
import { listLineage, listLineages, readLatest } from '../replicate/archive/reading.ts'
import { FileStore } from '../replicate/archive/stores/file-store.ts'
import { today } from '../runtime/creation-consent.ts'

// Goal: a script with a lone member archives its writes before it exits, and exits even if the store is down.
// Method: run real processes, because nothing else shows what keeps one alive.

const entryPoint = pathToFileURL(join(import.meta.dirname, 'create-client.ts')).href

function temporaryFolders(): { readonly data: string; readonly archive: string } {
  const root = mkdtempSync(join(tmpdir(), 'synod-archive-'))
  onTestFinished(() => rmSync(root, { recursive: true }))

  const archive = join(root, 'archive')
  mkdirSync(archive)
  return { data: join(root, 'data'), archive }
}

interface Script {
  readonly data: string
  readonly url: string
  /** The code that runs after the write. */
  readonly ending?: string
  /** Replaces the uploader's pauses and time limits. By default they never end, so no busy machine can reach them. */
  readonly timerMs?: number
  readonly env?: NodeJS.ProcessEnv
}

/** Runs a process that inserts a row, and returns what it has written to standard error. */
async function runScript({ data, url, ending = '', timerMs = 600_000, env = {} }: Script): Promise<string> {
  const script = `
    import { createClient } from ${JSON.stringify(entryPoint)}
    const realSetTimeout = setTimeout
    const client = createClient(${JSON.stringify({ data, archive: { url }, create: today() })})
    await client.batch(['CREATE TABLE IF NOT EXISTS t (a)', 'INSERT INTO t VALUES (1)'], 'write')
    globalThis.setTimeout = (ring, delay) => realSetTimeout(ring, delay >= 1000 && delay <= 5000 ? ${timerMs} : delay)
    ${ending}`

  // Of our own environment, the script gets only the compile cache, without which it would compile the whole library.
  const options = { env: { NODE_COMPILE_CACHE: process.env['NODE_COMPILE_CACHE'], ...env } }
  const { stderr } = await promisify(execFile)(process.execPath, ['--input-type=module', '--eval', script], options)
  return stderr
}

/** Starts a server that accepts requests and never responds. Returns the variables that make it the S3 endpoint. */
async function hangingServer(): Promise<NodeJS.ProcessEnv> {
  const server = createServer(() => undefined)
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())

  const { port } = server.address() as AddressInfo
  const credentials = { AWS_ACCESS_KEY_ID: 'test', AWS_SECRET_ACCESS_KEY: 'test' }
  return { ...credentials, AWS_REGION: 'test', AWS_ENDPOINT_URL: `http://127.0.0.1:${port}` }
}

test('scripts continue one archive whether or not they close their client, and exit if the store hangs', async () => {
  const folders = temporaryFolders()
  const store = new FileStore(folders.archive)
  const reaches: number[] = []

  for (const ending of ['', 'await client.close()']) {
    expect(await runScript({ data: folders.data, url: pathToFileURL(folders.archive).href, ending })).toBe('')

    const [lineage = '', ...others] = await listLineages(store)
    const latest = await readLatest(store, lineage)
    const ranges = rangesOf(await listLineage(store, lineage))
    expect(others).toEqual([])
    expect(ranges.map(({ to }) => to.index)).toEqual([latest?.index])
    reaches.push(latest?.index ?? 0)
  }

  expect(reaches[1]).toBeGreaterThan(reaches[0] ?? 0)
  expect(readdirSync(folders.data)).not.toContain('archive-aside')

  // A store that hangs does not keep a script alive.
  const warnings = await runScript({ data: folders.data, url: 's3://shop', timerMs: 200, env: await hangingServer() })
  expect(warnings).toContain('has stopped before the archive had its last changes')
})
