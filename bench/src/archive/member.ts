import { setTimeout as sleep } from 'node:timers/promises'
import { createClient, type Config } from 'synod/libsql'
import { today } from 'synod/internal/runtime'
import { insertSql, rowOf, schema } from '../replicate/sqlite-table.ts'
import { timeCalls, type CountedTiming } from '../replicate/timed-calls.ts'

// A member of `synod/libsql`, with its callers.

/** The parent calls one of `methods`, and gets its result as the next message. */
export interface Request {
  readonly method: keyof Methods
  readonly args: readonly unknown[]
}

export type Methods = typeof methods

/** By `time`, in milliseconds since 1970, this many inserts had been acknowledged. */
export interface Progress {
  readonly time: number
  readonly acknowledged: number
}

const callers = 64
const body = rowOf(256)

const client = createClient({
  ...(JSON.parse(process.argv[2] ?? '') as Config),
  create: today(),
  setup: async (own) => own.execute(schema.replace('TABLE', 'TABLE IF NOT EXISTS')),
})
const member = await client.member
await client.execute('SELECT 1')

async function insert(): Promise<void> {
  await client.execute({ sql: insertSql, args: [body] })
}

async function inEachCaller(loop: () => Promise<void>): Promise<void> {
  await Promise.all(Array.from({ length: callers }, loop))
}

const methods = {
  leads: async () => member.leads,

  insertFor: async (seconds: number): Promise<CountedTiming> => timeCalls({ callers, seconds }, insert),

  /** Never returns. It sends a `Progress` after each tick in which inserts were acknowledged. */
  async insertUntilKilled(): Promise<void> {
    let acknowledged = 0
    let report: NodeJS.Immediate | undefined

    await inEachCaller(async () => {
      for (;;) {
        await insert()
        acknowledged++
        report ??= setImmediate(() => {
          report = undefined
          process.send?.({ time: Date.now(), acknowledged } satisfies Progress)
        })
      }
    })
  },

  /** Adds 1 to the balances of random accounts, `count` times. */
  async deposit(count: number, accounts: number): Promise<void> {
    const sql = 'UPDATE accounts SET balance = balance + 1 WHERE id = ?'
    let left = count

    await inEachCaller(async () => {
      while (left-- > 0) await client.execute({ sql, args: [1 + Math.floor(Math.random() * accounts)] })
    })
  },

  /** Waits until this leader's archive can restore every write. */
  async awaitArchive(): Promise<void> {
    while (!/^synod_replicate_archive_lag_seconds 0$/m.test(member.prometheusMetrics())) {
      if (!member.leads) throw new Error('the leader has changed: run the benchmark on an idle machine')
      await sleep(100)
    }
  },
}

/** A failure is an unhandled rejection, which prints the error and ends this process and the benchmark. */
async function respond({ method, args }: Request): Promise<void> {
  const result: unknown = await Reflect.apply(methods[method], undefined, args)
  process.send?.(result ?? null)
}

process.on('message', (request: Request) => void respond(request))
process.on('disconnect', () => process.exit())
process.send?.('ready')
