import { chooseFrom, recordCall, type Caller, type Program } from './caller.ts'
import type { Call } from './history.ts'
import { batch, failingBatch, failingWrite, migrate, recordRead, write } from './lone-calls.ts'
import * as transactions from './transactions.ts'
import { inTransaction } from './transactions.ts'

/** One kind of activity. It makes one or more calls, and records them. */
type Activity = (caller: Caller, id: string) => Promise<unknown>

/** The activities to choose from. Each occurs in proportion to its frequency. */
export type Mix = readonly Activity[]

/** These kinds of call may reach the time limit by their own fault. */
export const overdueKinds: readonly string[] = ['slow', 'forget']

function times(frequency: number, activity: Activity): Mix {
  return Array.from({ length: frequency }, () => activity)
}

function calls(frequency: number, kind: string, program: Program): Mix {
  return times(frequency, async (caller, id) => recordCall(caller, { id, kind }, program))
}

/** Reads directly after a write that is not awaited. If `isOrdered`, the read must see the write. */
function writeAndRead({ isOrdered }: { isOrdered: boolean }): Activity {
  return async (caller, id) => {
    // A local read does not wait for a write that lacks a quorum.
    const order = isOrdered && !caller.readsLocally && { follows: id }

    const unawaitedWrite = recordCall(caller, { id, kind: 'write' }, write)
    const read = recordRead(caller, { id: `${id} read`, ...order })
    await Promise.all([unawaitedWrite, read])
  }
}

/** Makes several single writes without awaiting any. With pages they share a run, which one that fails must not spoil. */
async function writeAtOnce(caller: Caller, id: string): Promise<void> {
  const writes: Promise<Call>[] = []
  let order = {}

  for (let left = 2 + caller.choose(4); left > 0; left--) {
    const label = { id: `${id} write ${writes.length}`, ...order }
    const fails = caller.choose(6) === 0

    writes.push(recordCall(caller, { ...label, kind: fails ? 'failing write' : 'write' }, fails ? failingWrite : write))
    if (!fails) order = { follows: label.id }
  }
  await Promise.all(writes)
}

const loneCalls = [
  ...times(16, async (caller, id) => recordRead(caller, { id })),
  ...calls(12, 'write', write),
  ...times(4, writeAtOnce),
  ...calls(6, 'batch', batch),
  ...calls(1, 'migrate', migrate),
  ...calls(4, 'failing write', failingWrite),
  ...calls(4, 'failing batch', failingBatch),
]

const increments = calls(14, 'increment', inTransaction(transactions.increment))

const otherTransactions = [
  ...calls(6, 'detours', inTransaction(transactions.incrementAfterDetours, 'deferred')),
  ...calls(4, 'around a read', inTransaction(transactions.incrementAroundRead)),
  ...calls(8, 'blind', inTransaction(transactions.writeBlindly)),
  ...calls(6, 'schema', inTransaction(transactions.changeSchema)),
  ...calls(6, 'read-only', inTransaction(transactions.onlyRead, 'read')),
  ...calls(10, 'rollback', inTransaction(transactions.rollBack)),
  ...calls(2, 'or rollback', inTransaction(transactions.rollBackOnConflict)),
  ...calls(2, 'abandon', inTransaction(transactions.abandon)),
  ...calls(1, 'slow', inTransaction(transactions.incrementSlowly)),
  ...calls(1, 'forget', inTransaction(transactions.forget)),
]

export const mixes: Readonly<Record<'all' | 'lone' | 'beside setups' | 'hot row', Mix>> = {
  all: [...loneCalls, ...increments, ...otherTransactions, ...times(6, writeAndRead({ isOrdered: false }))],
  // A read overtakes a write that waits for an open transaction, so only this mix can demand their order.
  lone: [...loneCalls, ...times(16, writeAndRead({ isOrdered: true }))],
  'beside setups': loneCalls,
  'hot row': increments,
}

/** Runs one activity of the mix. `id` must be unique in the cluster. */
export async function callOnce(caller: Caller, id: string, mix: Mix): Promise<void> {
  await chooseFrom(caller, mix)(caller, id)
}
