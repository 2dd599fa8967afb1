// The machines of service-program.ts. Each stores one row for each written key, and uses a timer, an effect and an
// event for it.
import { collections, table, type CommandContext } from 'synod'
import { sqlite } from 'synod/sqlite'

/** With `default`, the machine lacks the option, so its commands move to the leader when the upgrade is finalized. */
export type Execution = 'leader' | 'all' | 'default'

export interface Row {
  readonly key: string
  /** A value that the command has made up, and returned. */
  readonly token: string
  /** How often the row's timer has fired. */
  readonly firings: number
}

/** The effect and the event are both the written key. */
type Context = CommandContext<string, string>

const timerDelayMs = 100

/** On the leader, the token differs between processes. So the members disagree if more than one has run the command. */
function newToken(execution: Execution): string {
  return execution === 'leader' ? `${process.pid}/${process.hrtime.bigint()}` : crypto.randomUUID()
}

/** Runs after the row was stored, so that a rejection has something to undo. */
function requestWork(key: string, { now, schedule, effect, emit }: Context): void {
  schedule(key, now + timerDelayMs, ['fire', key])
  effect(key)
  emit(key)
  if (key.endsWith('00')) throw Object.assign(new Error(`${key} is refused`), { code: 'refused' })
}

export function inCollections(execution: Execution) {
  return collections(
    { rows: table<string, Row>() },
    {
      ...(execution !== 'default' && { execution }),
      commands: {
        write({ rows }, key: string, context: Context): string {
          if (rows.has(key)) throw new Error(`${key} was written before`)

          const token = newToken(execution)
          rows.set(key, { key, token, firings: 0 })
          requestWork(key, context)
          return token
        },
        fire({ rows }, key: string): void {
          const row = rows.get(key)
          if (row === undefined) throw new Error(`${key} has a timer, but no row`)
          rows.set(key, { ...row, firings: row.firings + 1 })
        },
      },
      queries: { rows: ({ rows }): Row[] => Array.from(rows, ([, row]) => row) },
    },
  )
}

export function inSqlite(execution: Execution) {
  return sqlite({
    ...(execution !== 'default' && { execution }),
    migrations: ['CREATE TABLE rows (key TEXT PRIMARY KEY, token TEXT, firings INTEGER, salt DEFAULT (randomblob(8)))'],
    commands: {
      write(db, key: string, context: Context): string {
        const token = newToken(execution)
        db.prepare('INSERT INTO rows (key, token, firings) VALUES (?, ?, 0)').run(key, token)
        requestWork(key, context)
        return token
      },
      fire(db, key: string): void {
        db.prepare('UPDATE rows SET firings = firings + 1 WHERE key = ?').run(key)
      },
    },
    queries: { rows: (db): Row[] => db.prepare<Row>('SELECT key, token, firings FROM rows').all() },
  })
}
