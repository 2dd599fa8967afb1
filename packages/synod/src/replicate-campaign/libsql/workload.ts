import { chooseFrom, recordCall, type Caller, type Program } from './caller.ts'
import type { Call } from './history.ts'
import { batch, failingBatch, failingWrite, migrate, recordRead, write } from './lone-calls.ts'
import { failingShortBatch, shortBatch, shortWrite } from './lone-calls.ts'
import * as transactions from './transactions.ts'
import { inTransaction, recordReadTransaction } from './transactions.ts'

/** One kind of activity. It makes one or more calls, and records them. */
type Activity = (caller: Caller, id: string) => Promise<unknown>

/** The activities to choose from. Each occurs in proportion to its frequency. */
export type Mix = readonly Activity[]

/** These kinds of call may be rejected by their own fault: they reach the time limit, or write after a stale read. */
export const riskyKinds: readonly string[] = ['slow', 'forget', 'write in a read transaction']

/** Long enough for other members to commit meanwhile. */
const readTransactionMsMax = 150

function times(frequency: number, activity: Activity): Mix {
  return Array.from({ length: frequency }, () => activity)
}

function calls(frequency: number, kind: string, program: Program): Mix {
  return times(frequency, async (caller, id) => recordCall(caller, { id, kind }, program))
}

/** Reads between two writes, without awaiting any. If `isOrdered`, the read must see the first, and not the second. */
function readBetween(program: Program, { isOrdered }: { isOrdered: boolean }): Activity {
  return async (caller, id) => {
    const laterId = `${id} later write`
    // A local read does not wait for a write that lacks a quorum.
    const follows = caller.readsLocally ? undefined : id
    const order = isOrdered && { follows, precedes: laterId }

    await Promise.all([
      recordCall(caller, { id, kind: 'write' }, program),
      recordRead(caller, { id: `${id} read`, ...order }),
      recordCall(caller, { id: laterId, kind: 'write', follows: id }, program),
    ])
  }
}

/** Makes several single writes without awaiting any. With pages they share a run, which one that fails must not spoil. */
function writeAtOnce(succeeding: Program, failing: Program): Activity {
  return async (caller, id) => {
    const writes: Promise<Call>[] = []
    let order = {}

    for (let left = 2 + caller.choose(4); left > 0; left--) {
      const label = { id: `${id} write ${writes.length}`, ...order }
      const fails = caller.choose(6) === 0

      writes.push(
        recordCall(caller, { ...label, kind: fails ? 'failing write' : 'write' }, fails ? failing : succeeding),
      )
      if (!fails) order = { follows: label.id }
    }
    await Promise.all(writes)
  }
}

const reads = times(16, async (caller, id) => recordRead(caller, { id }))

const readTransactions = times(6, async (caller, id) =>
  recordReadTransaction(caller, id, async () => caller.sleep(caller.choose(readTransactionMsMax))),
)

/** A member forwards its writes only while all that wait are of these kinds. */
const shortWrites = [
  ...calls(6, 'write', shortWrite),
  ...calls(3, 'batch', shortBatch),
  ...times(2, writeAtOnce(shortWrite, failingShortBatch)),
  ...calls(1, 'failing batch', failingShortBatch),
]

const loneCalls = [
  ...reads,
  ...shortWrites,
  ...calls(8, 'write', write),
  ...times(3, writeAtOnce(write, failingWrite)),
  ...calls(5, 'batch', batch),
  ...calls(1, 'migrate', migrate),
  ...calls(4, 'failing write', failingWrite),
  ...calls(3, 'failing batch', failingBatch),
]

const shortCalls = [...reads, ...shortWrites, ...shortWrites, ...shortWrites]

const increments = calls(14, 'increment', inTransaction(transactions.increment))

const otherTransactions = [
  ...calls(6, 'detours', inTransaction(transactions.incrementAfterDetours, 'deferred')),
  ...calls(4, 'around a read', inTransaction(transactions.incrementAroundRead)),
  ...calls(8, 'blind', inTransaction(transactions.writeBlindly)),
  ...calls(6, 'schema', inTransaction(transactions.changeSchema)),
  ...readTransactions,
  ...calls(2, 'write in a read transaction', inTransaction(transactions.increment, 'read')),
  ...calls(10, 'rollback', inTransaction(transactions.rollBack)),
  ...calls(2, 'or rollback', inTransaction(transactions.rollBackOnConflict)),
  ...calls(2, 'abandon', inTransaction(transactions.abandon)),
  ...calls(1, 'slow', inTransaction(transactions.incrementSlowly)),
  ...calls(1, 'forget', inTransaction(transactions.forget)),
]

type MixName = 'all' | 'lone' | 'short' | 'short and lone' | 'beside setups' | 'hot row'

export const mixes: Readonly<Record<MixName, Mix>> = {
  // Real processes run this mix too. They cannot tell when order-exceptions.ts applies, so it demands no order of reads.
  all: [...loneCalls, ...increments, ...otherTransactions, ...times(4, readBetween(write, { isOrdered: false }))],
  // The other members forward their writes while one has the lock for a transaction or a slow write.
  short: [
    ...shortCalls,
    ...readTransactions,
    ...times(8, readBetween(shortWrite, { isOrdered: true })),
    ...calls(3, 'increment', inTransaction(transactions.increment)),
    ...calls(2, 'write', write),
  ],
  lone: [...loneCalls, ...times(12, readBetween(write, { isOrdered: true }))],
  'short and lone': [...shortCalls, ...times(16, readBetween(shortWrite, { isOrdered: true }))],
  'beside setups': loneCalls,
  'hot row': increments,
}

/** Runs one activity of the mix. `id` must be unique in the cluster. */
export async function callOnce(caller: Caller, id: string, mix: Mix): Promise<void> {
  await chooseFrom(caller, mix)(caller, id)
}
