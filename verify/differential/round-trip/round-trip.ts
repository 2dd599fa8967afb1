/**
 * Imports a generated database in each way, and compares the result with the original.
 *
 * @module
 */
import { deepStrictEqual } from 'node:assert/strict'
import { mkdtempDisposableSync, mkdtempSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { pathToFileURL } from 'node:url'
import { createClient, type Client, type Config } from '../../../packages/synod/src/api/libsql.ts'
import { today } from '../../../packages/synod/src/runtime/creation-consent.ts'
import { messageOf } from '../../../packages/synod/src/core/index.ts'
import { silent } from '../../../packages/synod/src/replicate/options.ts'
import { freePorts } from '../../free-ports.ts'
import { shellDumpOf, styleOf } from './dumps.ts'
import { generateSample, type Sample } from './generate.ts'

/** The sorted results of each query, by its SQL. */
type Results = Record<string, string[]>

/** The results before and after the sample's writes. */
type Observations = Record<'before' | 'after', Results>

/** Runs a statement, and returns the values in its first column. */
type Execute = (sql: string) => unknown[] | Promise<unknown[]>

interface Trip {
  readonly folder: string
  readonly sample: Sample
  readonly expected: Observations
}

/** As in SQLite's shell. Unlike there, foreign keys are enforced, as they are on a member. */
const originalOptions = { enableDoubleQuotedStringLiterals: true }

/** No result may depend on how busy the machine is. */
const patience = 600_000

/** Returns a description of the first difference, or undefined if there is none. */
export async function roundTrip(seed: number): Promise<string | undefined> {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'synod-round-trip-'))
  const sample = generateSample(seed)
  const trip = { folder: folder.path, sample, expected: await expectedOf(sample) }

  // The file stays open, so its rows are only in its WAL.
  const file = join(folder.path, 'original.db')
  using original = new DatabaseSync(file, originalOptions)
  original.exec(`PRAGMA synchronous = OFF; PRAGMA journal_mode = WAL; ${sample.script.join(';\n')}`)

  let way = 'the SQLite file'
  try {
    const { dump, directory } = await compareFile(trip, file)

    way = "a member's directory"
    const results = await withImport(directory, newMember(trip), async (client) => resultsOf(sample, executeOn(client)))
    deepStrictEqual(results, trip.expected.after)

    way = "a member's /dump"
    await compareDump(trip, dump)

    const style = styleOf(seed)
    way = style.name
    await compareShellDump(trip, (command) => style.rearrange(shellDumpOf(file, command)))
    return undefined
  } catch (error) {
    return `${sample.script.join(';\n')};\n\nafter the import of ${way}: ${messageOf(error)}`
  }
}

async function expectedOf(sample: Sample): Promise<Observations> {
  using db = new DatabaseSync(':memory:', originalOptions)
  db.exec(sample.script.join(';\n'))

  return await observe(sample, (sql) =>
    db
      .prepare(sql)
      .all()
      .map((row) => Object.values(row)[0]),
  )
}

async function observe(sample: Sample, execute: Execute): Promise<Observations> {
  const before = await resultsOf(sample, execute)
  for (const sql of sample.writes) await execute(sql)
  return { before, after: await resultsOf(sample, execute) }
}

async function resultsOf({ queries }: Sample, execute: Execute): Promise<Results> {
  const results: Results = {}
  for (const sql of [...queries, 'PRAGMA integrity_check']) results[sql] = (await execute(sql)).map(String).toSorted()
  return results
}

function executeOn(client: Client): Execute {
  return async (sql) => (await client.execute(sql)).rows.map((row) => row[0])
}

/** Returns the member's dump from before the sample's writes, and its directory from after them. */
async function compareFile(trip: Trip, file: string): Promise<{ dump: string; directory: string }> {
  const listen = `127.0.0.1:${await freePorts(1)}`
  const config = { ...newMember(trip), http: { listen } }

  return withImport(file, config, async (client) => {
    await client.execute('SELECT 1')
    const response = await fetch(`http://${listen}/dump`)
    const dump = await response.text()

    deepStrictEqual(await observe(trip.sample, executeOn(client)), trip.expected)
    return { dump, directory: config.data }
  })
}

/** An import may refuse a dump without rowids for a fragile index, but its advice must then work. */
async function compareShellDump(trip: Trip, dumpWith: (command: string) => string): Promise<void> {
  try {
    await compareDump(trip, dumpWith('.dump'))
  } catch (error) {
    const refusal = /the search index (\w+) may refer to the rowids .*"(\.dump .*)"/.exec(messageOf(error))
    const [, index = '', advisedCommand = ''] = refusal ?? []
    if (!trip.sample.fragileIndexes.some((name) => name.toLowerCase() === index.toLowerCase())) throw error

    await compareDump(trip, dumpWith(advisedCommand))
  }
}

async function compareDump(trip: Trip, dump: string): Promise<void> {
  const file = join(trip.folder, 'dump.sql')
  writeFileSync(file, dump)

  const observed = await withImport(file, newMember(trip), async (client) => observe(trip.sample, executeOn(client)))
  deepStrictEqual(observed, trip.expected)
}

function newMember({ folder }: Trip): { readonly data: string } {
  return { data: mkdtempSync(join(folder, 'data-')) }
}

async function withImport<Result>(
  source: string,
  config: Config,
  use: (client: Client) => Promise<Result>,
): Promise<Result> {
  // Several dumps have the same path, and a second import of a path needs the consent.
  const client = createClient({
    ...config,
    url: pathToFileURL(source).href,
    create: today(),
    log: silent,
    timeout: patience,
  })
  try {
    await client.member
    return await use(client)
  } finally {
    await client.close()
  }
}
