import { setTimeout as sleep } from 'node:timers/promises'
import { createClient } from 'synod/libsql'
import { serveMethods } from '../libsql/remote-methods.ts'
import type { Placement } from '../replicate/services.ts'
import { timeCalls, type Callers, type CountedTiming } from '../replicate/timed-calls.ts'
import { countedMark, exportOrders, insertVisit, lookUpOrder, type Exported } from './statements.ts'

// A member of the benchmark `real-size` with its callers. It uses only the public client, with default settings.

export interface MemberSettings {
  readonly placement: Placement
  /** The number of orders. */
  readonly rows: number
}

/** What a member's callers have seen during a light load. */
export interface Observed {
  readonly longestReadMs: number
  readonly longestWriteMs: number
  /** The message of each call that has failed. */
  readonly failures: readonly string[]
}

export type Methods = typeof methods
export type WorkloadName = keyof typeof workloads

/** How long each caller of the light load waits between its calls. */
const pauseMs = 50

const { placement, rows } = JSON.parse(process.argv[2] ?? '') as MemberSettings
const client = createClient(placement)
const member = await client.member

let failures: string[] = []
let isLoading = false
let longestWaits = Promise.resolve<[read: number, write: number]>([0, 0])

const randomOrder = (): number => 1 + Math.floor(Math.random() * rows)
const read = async (): Promise<unknown> => client.execute({ sql: lookUpOrder, args: [randomOrder()] })
const insert = async (): Promise<unknown> => client.execute({ sql: insertVisit, args: [randomOrder()] })

const workloads = {
  insert,

  async 'read-and-insert'(): Promise<void> {
    await read()
    await insert()
  },

  async transaction(): Promise<void> {
    const order = randomOrder()
    const transaction = await client.transaction('write')
    await transaction.execute({ sql: 'UPDATE orders SET total = total + 1 WHERE id = ?', args: [order] })
    await transaction.execute({ sql: insertVisit, args: [order] })
    await transaction.commit()
  },
}

/** Returns undefined if the call fails. */
async function notingFailure<Result>(call: () => Promise<Result>): Promise<Result | undefined> {
  try {
    return await call()
  } catch (error) {
    failures.push(String(error))
    return undefined
  }
}

/**
 * Repeats a call until the light load stops, and returns its longest wait. A wait begins when the call is due, so it
 * includes the time for which a blocked event loop delays the call.
 */
async function longestWaitOf(call: () => Promise<unknown>): Promise<number> {
  let longestMs = 0

  for (;;) {
    const due = performance.now() + pauseMs
    await sleep(pauseMs)
    await notingFailure(call)

    longestMs = Math.max(longestMs, performance.now() - due)
    if (!isLoading) return longestMs
  }
}

async function exportInTransaction(): Promise<Exported> {
  const transaction = await client.transaction('read')
  try {
    return await exportOrders(async (sql, ...args) => (await transaction.execute({ sql, args })).rows)
  } finally {
    transaction.close()
  }
}

const methods = {
  /** Waits until this member has applied every acknowledged write. */
  async status(): Promise<{ leads: boolean; term: number }> {
    await client.execute('SELECT 1')
    const { term } = member.metrics()
    return { leads: member.leads, term }
  },

  async execute(sql: string): Promise<void> {
    await client.execute(sql)
  },

  async load(workload: WorkloadName, callers: Callers): Promise<CountedTiming> {
    return timeCalls(callers, workloads[workload])
  },

  async startLightLoad(): Promise<void> {
    failures = []
    isLoading = true
    longestWaits = Promise.all([longestWaitOf(read), longestWaitOf(insert)])
  },

  async stopLightLoad(): Promise<Observed> {
    isLoading = false
    const [longestReadMs, longestWriteMs] = await longestWaits
    return { longestReadMs, longestWriteMs, failures }
  },

  /** A failure counts among those of the light load. */
  async tryToExecute(sql: string): Promise<void> {
    await notingFailure(async () => client.execute(sql))
  },

  /** A failure counts among those of the light load. */
  async tryToExport(): Promise<Exported> {
    const exported = await notingFailure(exportInTransaction)
    return exported ?? { rows: 0, states: 0 }
  },

  /** After each of the transaction's inserts, another caller reads a row outside of it. */
  async insertAmongReads(inserts: number): Promise<void> {
    const transaction = await client.transaction('write')

    for (let done = 0; done < inserts; done++) {
      await transaction.execute({ sql: insertVisit.replace('INTO', `${countedMark} INTO`), args: [randomOrder()] })
      await read()
    }
    await transaction.commit()
  },
}

serveMethods(methods)
