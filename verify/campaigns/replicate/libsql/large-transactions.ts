/**
 * Makes transactions that change so many pages that they are staged in parts, and aims faults at those parts.
 *
 * @module
 */
import { pause } from '../trial.ts'
import { chooseFrom, recordCall } from './caller.ts'
import type { Call } from './history.ts'
import type { BulkChange } from './ledger.ts'
import { changeBulk } from './lone-calls.ts'
import type { LibsqlTrial } from './trial.ts'

/** Every snapshot of a filled table has some megabytes, so more rounds would make a run slow. */
const rounds = 2
const pollMs = 2
/** It takes about this long to stage all parts. */
const stagingMs = 60

/** Fills the bulk table and clears it again, until `signal` is aborted. `backUp` is called while it may be full. */
export async function writeLargeTransactions(
  trial: LibsqlTrial,
  backUp: () => Promise<void>,
  signal: AbortSignal,
): Promise<void> {
  for (let round = 0; round < rounds && !signal.aborted; round++) {
    await pause(trial, 2000)

    // The parts of two makers displace each other.
    const makers = 1 + trial.replicas.choose(2)
    const fills = Array.from({ length: makers }, async () => callWithFault(trial, 'fill'))
    await Promise.all([...fills, pause(trial, stagingMs).then(backUp)])

    await backUp()
    await callWithFault(trial, 'clear')
  }
}

/** Makes two large transactions without a fault. They leave a small database for the rest of the run. */
export async function fillAndClear(trial: LibsqlTrial): Promise<void> {
  for (const action of ['fill', 'clear'] as const)
    await call(trial, chooseFrom(trial.replicas, trial.replicas.members), action)
}

async function call(trial: LibsqlTrial, maker: string, action: BulkChange): Promise<Call> {
  const program = changeBulk(action)
  return recordCall(trial.callerOf(maker), { id: trial.newId(maker), kind: action }, program)
}

async function callWithFault(trial: LibsqlTrial, action: BulkChange): Promise<void> {
  const { replicas, checks } = trial
  const maker = chooseFrom(replicas, replicas.members)
  const { transactions } = trial.callerOf(maker)

  const ended = new AbortController()
  const calling = call(trial, maker, action).finally(() => ended.abort())

  const strikeWhileStaging = async (): Promise<boolean> => {
    while (!ended.signal.aborted && !transactions.isSendingParts) await replicas.sleep(pollMs)
    await pause(trial, stagingMs)
    if (ended.signal.aborted || !transactions.isSendingParts) return false

    checks.count('faults between the parts of a large transaction')
    await strike(trial, maker)
    return true
  }

  const [{ outcome }, wasStruck] = await Promise.all([calling, strikeWhileStaging()])
  if (wasStruck && outcome === 'committed') checks.count('large transactions that survived a fault')
}

async function strike(trial: LibsqlTrial, maker: string): Promise<void> {
  const { replicas, noteFault } = trial
  const leader = replicas.members.find((member) => replicas.replica(member).leads) ?? maker
  const member = chooseFrom(replicas, [maker, leader, leader, chooseFrom(replicas, replicas.members)])
  const occasion = `during a large transaction on ${maker}`

  if (replicas.choose(2) === 0) {
    noteFault(member, `loses power ${occasion}`)
    replicas.crash(member)
    await pause(trial, 500)
    return replicas.start(member)
  }

  const canSend = replicas.choose(2) === 0
  noteFault(member, `${canSend ? 'stops receiving' : 'is cut off'} ${occasion}`)
  const reconnect = replicas.isolate(member, { canSend })
  await pause(trial, 1000)
  reconnect()
}
