import { randomInt, randomUUID } from 'node:crypto'
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { createClient, LibsqlError, type Config } from 'synod/libsql'

// One of the three members. It rewrites pages all the time, so that checkpoints follow each other closely.

export type Request =
  /** The process kills itself instead of making this write to the database file, counted from now. */
  | { readonly type: 'die-in-checkpoint'; readonly write: number }
  /** The member stops writing. The response is `stopped`. */
  | { readonly type: 'stop' }
  /** The response is `state`. */
  | { readonly type: 'report' }

export type Message =
  | { readonly type: 'stopped' }
  | { readonly type: 'acknowledged' | 'rejected'; readonly id: string }
  | { readonly type: 'state'; readonly ids: string[]; readonly missingUpdates: number; readonly integrity: string }

/** Each row of `slots` fills a page. */
const slotCount = 3000
/** A large transaction is staged in parts. */
const slotsPerWrite = { usual: 150, large: 1100 }
const writesPerLargeOne = 30
const pauseMs = 100

const schema = `
  CREATE TABLE IF NOT EXISTS calls (id TEXT, slots INTEGER);
  CREATE TABLE IF NOT EXISTS slots (id INTEGER PRIMARY KEY, updates INTEGER, body BLOB);
  WITH RECURSIVE numbers (n) AS (SELECT 0 UNION ALL SELECT n + 1 FROM numbers LIMIT ${slotCount})
    INSERT OR IGNORE INTO slots SELECT n, 0, zeroblob(3000) FROM numbers`

const config = JSON.parse(process.argv[2] ?? '') as Config & { readonly data: string }
const client = createClient({ ...config, setup: async (db) => db.executeMultiple(schema) })
let isWriting = true

function send(message: Message): void {
  process.send?.(message)
}

/** While a member runs, only a checkpoint writes to that file. */
function dieAtWrite(count: number): void {
  const { writeSync } = fs
  const path = join(config.data, 'state.sqlite')
  let left = count

  const countAndWrite = (descriptor: number, ...rest: unknown[]): unknown => {
    const isDatabase = fs.fstatSync(descriptor).ino === fs.statSync(path, { throwIfNoEntry: false })?.ino
    if (isDatabase && --left === 0) process.kill(process.pid, 'SIGKILL')
    return Reflect.apply(writeSync, fs, [descriptor, ...rest])
  }
  Object.assign(fs, { writeSync: countAndWrite })
  syncBuiltinESMExports()
}

async function writeOnce(): Promise<void> {
  const id = randomUUID()
  const slots = randomInt(writesPerLargeOne) === 0 ? slotsPerWrite.large : slotsPerWrite.usual
  const first = randomInt(slotCount - slots)

  const update =
    'UPDATE slots SET updates = updates + 1, body = randomblob(200) || zeroblob(2800) WHERE id BETWEEN ? AND ?'
  const statements = [
    { sql: 'INSERT INTO calls VALUES (?, ?)', args: [id, slots] },
    { sql: update, args: [first, first + slots - 1] },
  ]

  try {
    await client.batch(statements, 'write')
    send({ type: 'acknowledged', id })
  } catch (error) {
    const code = error instanceof LibsqlError ? error.code : undefined
    if (code === 'SQLITE_BUSY') send({ type: 'rejected', id })
    else if (code !== 'SYNOD_OUTCOME_UNKNOWN') throw error
  }
}

async function keepWriting(): Promise<void> {
  do {
    await writeOnce()
    await sleep(pauseMs)
    // oxlint-disable-next-line no-unmodified-loop-condition -- A request of the parent changes it.
  } while (isWriting)
  send({ type: 'stopped' })
}

async function report(): Promise<void> {
  const [calls, balance, check] = await client.batch(
    [
      'SELECT id FROM calls ORDER BY rowid',
      'SELECT (SELECT sum(slots) FROM calls) - (SELECT sum(updates) FROM slots)',
      'PRAGMA integrity_check',
    ],
    'read',
  )

  const ids = calls?.rows.map((row) => row[0] as string) ?? []
  send({ type: 'state', ids, missingUpdates: Number(balance?.rows[0]?.[0]), integrity: check?.rows[0]?.[0] as string })
}

// A failure is an unhandled rejection, which ends the process.
process.on('message', (request: Request) => {
  if (request.type === 'die-in-checkpoint') dieAtWrite(request.write)
  if (request.type === 'stop') isWriting = false
  if (request.type === 'report') void report()
})
process.on('disconnect', () => process.exit(1))

await client.member
await keepWriting()
