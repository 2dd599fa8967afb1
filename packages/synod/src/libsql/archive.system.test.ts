import { execFile } from 'node:child_process'
import { mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { promisify } from 'node:util'
import { expect, onTestFinished, test } from 'vitest'
import { rangesOf } from '../replicate/archive/ranges.ts'
import { listLineage, listLineages, readLatest } from '../replicate/archive/reading.ts'
import { FileStore } from '../replicate/archive/stores/file-store.ts'

// Goal: a script with a lone member archives its writes before it exits, and exits even if the store is down.
// Method: run real processes, because nothing else shows what keeps one alive.

const entryPoint = pathToFileURL(join(import.meta.dirname, 'create-client.ts')).href

/** Keeps a busy machine from reaching the time limit of the last upload, and leaves no other chance for an upload. */
const slowTimers = `
  const realSetTimeout = setTimeout
  globalThis.setTimeout = (ring, delay, ...rest) => realSetTimeout(ring, delay > 999 && delay <= 5000 ? 600_000 : delay, ...rest)`

function temporaryFolders(): { readonly data: string; readonly archive: string } {
  const root = mkdtempSync(join(tmpdir(), 'synod-archive-'))
  onTestFinished(() => rmSync(root, { recursive: true }))

  const archive = join(root, 'archive')
  mkdirSync(archive)
  return { data: join(root, 'data'), archive }
}

/** Inserts a row, runs the code `ending`, and returns what the process has written to standard error. */
async function runScript({ data, archive }: ReturnType<typeof temporaryFolders>, ending: string): Promise<string> {
  const options = { data, archive: { url: pathToFileURL(archive).href } }
  const script = `
    import { createClient } from ${JSON.stringify(entryPoint)}
    ${slowTimers}
    const client = createClient(${JSON.stringify(options)})
    await client.batch(['CREATE TABLE IF NOT EXISTS t (a)', 'INSERT INTO t VALUES (1)'], 'write')
    ${ending}`

  const { stderr } = await promisify(execFile)(process.execPath, ['--input-type=module', '--eval', script])
  return stderr
}

test('scripts continue one archive without a gap, whether or not they close their client', async () => {
  const folders = temporaryFolders()
  const store = new FileStore(folders.archive)
  const reaches: number[] = []

  for (const ending of ['', 'await client.close()']) {
    expect(await runScript(folders, ending)).toBe('')

    const [lineage = '', ...others] = await listLineages(store)
    const latest = await readLatest(store, lineage)
    const ranges = rangesOf(await listLineage(store, lineage))
    expect(others).toEqual([])
    expect(ranges.map(({ to }) => to.index)).toEqual([latest?.index])
    reaches.push(latest?.index ?? 0)
  }

  expect(reaches[1]).toBeGreaterThan(reaches[0] ?? 0)
  expect(readdirSync(folders.data)).not.toContain('archive-aside')

  // Without its store, a script still exits.
  rmSync(folders.archive, { recursive: true })
  expect(await runScript(folders, '')).toContain('the archive cannot upload')
})
