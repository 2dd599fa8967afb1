/**
 * The activities that rely on what a client keeps from one call to the next: its counters, its settings and its
 * temporary objects. Those must be right whichever member has run a write, and whichever attempt was applied.
 *
 * @module
 */
import { messageOf, present } from 'synod/internal/core'
import type { InStatement } from '../../../../packages/synod/src/libsql/client/client-interface.ts'
import { awaitedLater, failureOf, recordCall, type Caller, type EmbeddedCaller, type Program } from './caller.ts'
import type { Call } from './history.ts'
import { appendAtOnce, incrementCounter, observationsOf, selectCounter } from './ledger.ts'
import { shortWrite } from './lone-calls.ts'

const guarantee = 'a client keeps its counters, settings and temporary objects'

const selectConnection = "SELECT last_insert_rowid(), 'a' LIKE 'A'"
const hideCounter = [
  'CREATE TEMP TABLE counter (id INTEGER PRIMARY KEY, value INTEGER)',
  'INSERT INTO temp.counter VALUES (1, 0)',
]

/** A write, and the first row that its statements have given before its entry. */
interface Probe {
  readonly call: Call
  readonly row: readonly unknown[]
}

/** Changes a setting. Then each of some writes must see it, and the rowid that the write before it has inserted. */
export async function useCounters(shared: EmbeddedCaller, id: string): Promise<void> {
  await shared.borrowClient(async (client) => {
    const caller = { ...shared, client }
    const isCaseSensitive = caller.choose(2) === 0
    const setting = awaitedLater(succeeds(client.execute(`PRAGMA case_sensitive_like = ${isCaseSensitive}`)))
    if (caller.choose(2) === 0) await setting

    // Another client's write may begin a group, which these writes must not join.
    const otherWrites: Promise<Call>[] = []
    if (caller.choose(2) === 0)
      otherWrites.push(awaitedLater(recordCall(shared, { id: `${id} other`, kind: 'write' }, shortWrite)))

    const probing: Promise<Probe>[] = []
    for (let left = 2 + caller.choose(4); left > 0; left--) {
      probing.push(awaitedLater(probe(caller, `${id} write ${probing.length}`, [selectConnection])))
      if (caller.choose(2) === 0) await Promise.all(probing)

      // A link may be cut here.
      if (caller.choose(2) === 0) await caller.sleep(0)
    }

    const [isSet, probes] = await Promise.all([setting, Promise.all(probing), ...otherWrites])
    if (!isSet) return

    let earlier: Call | undefined
    for (const { call, row } of probes) {
      if (call.outcome === 'committed') {
        const [rowid, isAlike] = row
        const hasRowid = earlier?.outcome !== 'committed' || rowid === earlier.after[0]?.place
        const hasSetting = isAlike === (isCaseSensitive ? 0 : 1)
        shared.checks.demand(guarantee, hasRowid && hasSetting, () => JSON.stringify({ earlier, call, row }))
      }
      earlier = call
    }
  })
}

/** Hides the counter behind a temporary table. The writes must then count there, and leave the stored one alone. */
export async function useTemporaryTable(shared: EmbeddedCaller, id: string): Promise<void> {
  const client = shared.newClient()
  const caller = { ...shared, client }
  let isUsable = await succeeds(client.batch(hideCounter, 'write'))
  let increments = 0

  for (let position = 0; position < 4 && isUsable; position++) {
    await caller.sleep(caller.choose(caller.pauseMax + 1))
    const { call, row } = await probe(caller, `${id} write ${position}`, [incrementCounter, selectCounter])

    if (call.outcome === 'committed') {
      increments++
      shared.checks.count('writes to a temporary table')
      shared.checks.demand(guarantee, row[0] === increments, () => JSON.stringify({ call, row, increments }))
    }
    isUsable = call.outcome === 'committed' || call.outcome === 'rejected'
  }
  await client.close()
}

async function succeeds(call: Promise<unknown>): Promise<boolean> {
  const failure = await call.then(() => undefined, failureOf)
  return failure === undefined
}

/** Runs these statements in a batch that then appends an entry. */
async function probe(caller: Caller, id: string, statements: readonly InStatement[]): Promise<Probe> {
  let row: readonly unknown[] = []

  const program: Program = async ({ after }) => {
    try {
      const results = await caller.client.batch([...statements, { sql: appendAtOnce, args: [id, 'append'] }], 'write')
      row = Array.from(present(results.at(-2)?.rows[0], 'the last of the statements gives a row'))
      after.push(...observationsOf(present(results.at(-1), 'each statement has a result')))
      return 'committed'
    } catch (error) {
      if (!messageOf(error).includes('the temporary object counter is lost')) throw error
      return 'abandoned'
    }
  }

  const call = await recordCall(caller, { id, kind: 'batch' }, program)
  return { call, row }
}
