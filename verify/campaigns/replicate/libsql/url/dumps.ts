/**
 * A client of `GET /dump`. It reads slowly, while others write. Plain SQLite then loads the dump, whose tables must
 * come from one state, and have their exact values.
 *
 * @module
 */
import type { DatabaseSync } from 'node:sqlite'
import { isDeepStrictEqual } from 'node:util'
import { messageOf } from 'synod/internal/core'
import { withDatabase } from '../../../../../packages/synod/src/sqlite/node-sqlite.ts'
import { pause } from '../../trial.ts'
import { chooseFrom, failureOf } from '../caller.ts'
import { observationsOf, selectState, type Observation } from '../ledger.ts'
import type { ClientParts } from './client.ts'
import type { ReadPiece } from './download.ts'

const guarantee = 'a dump is exact, or does not end normally'

/** A dump's first page has 100 rows. */
const sampleRows = 130

const awkwardValues = [
  "CAST(x'61ff62' AS TEXT)",
  "'a' || char(0) || 'b'",
  "'it''s' || char(10) || char(13) || char(65533)",
  "x'00ff'",
  '0.1 + 0.2',
  '1e999',
  '-9223372036854775807 - 1',
  '1.0',
  'NULL',
]

const numbers = `WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers LIMIT ${sampleRows})`
const cases = awkwardValues.map((value, at) => `WHEN ${at} THEN ${value}`).join(' ')

/** One transaction increments both, so they are equal in every state. All other objects lie between them in a dump. */
const twins = ['a_twin', 'z_twin'] as const

/** Nobody changes these objects. The key of `samples` has both directions, and its first page ends among equal values of its first part. */
const createSamples: readonly string[] = [
  'CREATE VIRTUAL TABLE IF NOT EXISTS sample_texts USING fts5(body)',
  "REPLACE INTO sample_texts (rowid, body) VALUES (7, 'some words')",
  'CREATE TABLE IF NOT EXISTS sample_numbers (id INTEGER PRIMARY KEY AUTOINCREMENT, double AS (2 * id))',
  'INSERT OR IGNORE INTO sample_numbers (id) VALUES (3), (9)',
  'DELETE FROM sample_numbers WHERE id = 9',
  'CREATE INDEX IF NOT EXISTS sample_index ON sample_numbers (double)',
  'CREATE VIEW IF NOT EXISTS sample_view AS SELECT * FROM sample_numbers',
  'CREATE TRIGGER IF NOT EXISTS sample_trigger INSTEAD OF INSERT ON sample_view BEGIN SELECT 1; END',
  'CREATE TABLE IF NOT EXISTS samples (a, b, value, PRIMARY KEY (a DESC, b)) WITHOUT ROWID',
  `${numbers} INSERT OR IGNORE INTO samples SELECT n / 7, n, CASE n % 40 ${cases} ELSE n END FROM numbers`,
]

const createTwin = (name: string): string => `CREATE TABLE IF NOT EXISTS ${name} AS SELECT 0 AS value`

/** May be run more than once. */
export const createDumpTables: readonly string[] = [createTwin(twins[0]), ...createSamples, createTwin(twins[1])]

const sampleQueries = [
  "SELECT type, name, sql FROM sqlite_master WHERE name GLOB 'sample*' ORDER BY name",
  "SELECT rowid FROM sample_texts('words')",
  'SELECT * FROM sample_view, sqlite_sequence',
  "SELECT a, b, typeof(value), hex(value), iif(typeof(value) = 'real', value, 0) FROM samples",
]

const piecesPerWrite = 5
const piecesPerFault = 8
const piecesPerDeparture = 25
const readingMsMax = 30
/** Longer than most cut links, and than the snapshot that follows. */
const stallMs = 1300

export async function downloadDump(parts: ClientParts): Promise<void> {
  const { trial, balancer } = parts
  const { checks, replicas } = trial
  const member = chooseFrom(replicas, replicas.members)
  const id = trial.newId('dump')
  const began = trial.now()

  const dump = await balancer.serverOf(member)?.dump(readerOf(parts, member))
  checks.demand(
    'without faults, no statement at the URL fails',
    dump?.text !== undefined || balancer.hasFaults,
    () => id,
  )
  if (dump?.text === undefined) return

  const { text, readsLocally } = dump
  const before = withDatabase(':memory:', (db) => {
    const problem = problemOfLoading(db, text)
    checks.demand(guarantee, problem === undefined, () => `${problem}\n${text.slice(-2000)}`)
    return stateIn(db)
  })

  const call = { id, client: id, kind: 'dump', began, ended: trial.now(), isLocal: readsLocally }
  trial.record({ ...call, outcome: 'confirmed', before, after: [] })
  checks.count('URL: dumps that were loaded')
}

function readerOf({ trial, plan, balancer }: ClientParts, member: string): ReadPiece {
  const { replicas, aimedFaults } = trial
  const increments = twins.map((name) => `UPDATE ${name} SET value = value + 1`)
  const incrementTwins = async (): Promise<unknown> =>
    trial.callerOf(member).client.batch(increments, 'write').catch(failureOf)

  return async () => {
    const meetsMishap = balancer.hasFaults && replicas.choose(piecesPerDeparture) === 0

    // A client that stops reading keeps its connection. Only a short limit ends that within the run.
    if (meetsMishap && plan.strictLimits.idleMs !== undefined) return new Promise(() => undefined)
    if (meetsMishap) return 'leave'

    // A member that is cut off falls behind, and a snapshot then ends the dump's read transaction.
    if (aimedFaults.mayStrike(member, piecesPerFault)) await replicas.sleep(stallMs)

    if (replicas.choose(piecesPerWrite) === 0) await incrementTwins()
    else await pause(trial, readingMsMax)
    return 'continue'
  }
}

function problemOfLoading(db: DatabaseSync, dump: string): string | undefined {
  const expected = withDatabase(':memory:', (original) => {
    original.exec(createSamples.join(';'))
    return samplesIn(original)
  })

  try {
    // Some clients have written their rows with this setting.
    db.exec('PRAGMA ignore_check_constraints = ON')
    db.enableDefensive(false)
    db.exec(dump)
    if (db.isTransaction) return 'it has no COMMIT'

    const [first, last] = twins.map((name) => db.prepare(`SELECT value FROM ${name}`).get())
    if (!isDeepStrictEqual(first, last)) return 'its tables come from different states'

    // The dump has written its virtual tables directly into the schema.
    db.exec('PRAGMA writable_schema = RESET')
    return isDeepStrictEqual(samplesIn(db), expected) ? undefined : 'its samples differ'
  } catch (error) {
    return `it cannot be loaded: ${messageOf(error)}`
  }
}

function samplesIn(db: DatabaseSync): unknown[] {
  return sampleQueries.map((sql) => db.prepare(sql).all())
}

/** The count shows a gap in the ledger. */
function stateIn(db: DatabaseSync): Observation[] {
  return [selectState, 'SELECT count(*) - 1 AS place FROM ledger'].flatMap((sql) => {
    const row = db.prepare(sql).get() ?? {}
    return observationsOf({ columns: Object.keys(row), rows: [Object.values(row)] })
  })
}
