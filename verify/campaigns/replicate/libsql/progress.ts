/**
 * The checks that calls succeed. They run after the random faults.
 *
 * @module
 */
import { attemptsUnderShortTimeouts } from '../timeouts.ts'
import { pause } from '../trial.ts'
import { chooseFrom, recordCall } from './caller.ts'
import type { LibsqlGuarantee } from './guarantees.ts'
import type { Call } from './history.ts'
import { fillAndClear } from './large-transactions.ts'
import { ampleTimeLimit } from './limits.ts'
import { recordRead, write } from './lone-calls.ts'
import { commit, increment, inTransaction, readAndWrite, recordReadTransaction } from './transactions.ts'
import type { LibsqlTrial } from './trial.ts'
import { mixes, mixOf, riskyKinds } from './workload.ts'

/** Long enough for an election, and for the leader to take the lock from a member that is gone. */
const outageMs = 2 * ampleTimeLimit
const manyFailovers = 8

export async function checkProgress(trial: LibsqlTrial, backUp: () => Promise<void>): Promise<void> {
  const { plan, replicas } = trial
  const guarantee = 'without faults, no call fails'

  // A short time limit aborts transactions, but lone calls do not depend on it.
  for (const mix of [mixes.lone, mixes['short and lone']])
    demandSuccess(trial, guarantee, await trial.underLoad(mix, async () => replicas.sleep(400)))

  await writeBesideReadTransaction(trial)
  if (plan.limits.timeLimits.contended < ampleTimeLimit) return

  demandSuccess(trial, guarantee, await trial.underLoad(mixOf(plan.load.weights), async () => replicas.sleep(1500)))
  await readBesideTransaction(trial, backUp)

  for (let left = plan.faults === 'failovers' ? manyFailovers : 1; left > 0; left--) {
    await surviveCrash(trial, async () => crashLeader(trial))
    trial.checks.count('crashes of a leader that no other call noticed')
  }

  await surviveCrash(trial, async () => crashHolder(trial))
  trial.checks.count('crashes of a lock holder that no other call noticed')
}

/** Short timeouts can make any call fail. But a member that has given up on calls must be able to serve later ones. */
export async function checkRecovery(trial: LibsqlTrial): Promise<void> {
  for (const member of trial.replicas.members) {
    const caller = trial.callerOf(member)
    const label = (kind: string): Pick<Call, 'id' | 'kind'> => ({ id: trial.newId(member), kind })

    await demandEventualSuccess(trial, async () => recordCall(caller, label('write'), write))
    await demandEventualSuccess(trial, async () => recordRead(caller, label('read')))
    if (trial.plan.limits.timeLimits.contended < ampleTimeLimit) continue

    await demandEventualSuccess(trial, async () => recordCall(caller, label('increment'), inTransaction(increment)))
  }
}

async function demandEventualSuccess(trial: LibsqlTrial, makeCall: () => Promise<Call>): Promise<void> {
  const hasFailed = ({ outcome }: Call): boolean => outcome === 'rejected' || outcome === 'unknown'

  let call = await makeCall()
  for (let attempts = 1; hasFailed(call) && attempts < attemptsUnderShortTimeouts; attempts++) {
    await pause(trial, 200)
    call = await makeCall()
  }
  trial.checks.demand('a member serves calls again after the faults', !hasFailed(call), () => JSON.stringify(call))
}

/** Large transactions must succeed among other writes, and must not make those fail. */
export async function checkLargeTransactions(trial: LibsqlTrial): Promise<void> {
  const calls = await trial.underLoad(mixes.lone, async () => fillAndClear(trial))
  demandSuccess(trial, 'without faults, no call fails', calls)
}

function demandSuccess({ checks }: LibsqlTrial, guarantee: LibsqlGuarantee, calls: readonly Call[]): void {
  const isRisky = ({ kind }: Call): boolean => riskyKinds.includes(kind)

  // A snapshot replaces the state that a read transaction sees, and simulated members need little lag to get one.
  const hasLostView = ({ kind, error = '' }: Call): boolean =>
    kind === 'read-only' && error.includes('received a snapshot')

  // A transaction that reaches its time limit takes the waiting writes of its client with it.
  const isWithdrawn = ({ client, ended, error = '' }: Call): boolean =>
    error.includes('a transaction of the same client') &&
    calls.some((other) => other.client === client && isRisky(other) && other.began <= ended)

  const mayBeRejected = (call: Call): boolean => isRisky(call) || hasLostView(call) || isWithdrawn(call)
  const hasFailed = (call: Call): boolean =>
    call.outcome === 'unknown' || (call.outcome === 'rejected' && !mayBeRejected(call))

  const failed = calls.find(hasFailed)
  checks.demand(guarantee, failed === undefined, () => JSON.stringify(failed))
}

/** A transaction awaits a read on every member. If one of them waits for it in turn, it reaches its time limit. */
async function readBesideTransaction(trial: LibsqlTrial, backUp: () => Promise<void>): Promise<void> {
  const { replicas } = trial
  const callsBefore = trial.calls.length

  // Each read comes after a write that must wait for the transaction.
  const writes: Promise<Call>[] = []
  const readBehindWrite = async (member: string): Promise<Call> => {
    const caller = trial.callerOf(member)
    writes.push(recordCall(caller, { id: trial.newId(member), kind: 'write' }, write))
    return recordRead(caller, { id: trial.newId(member) })
  }

  const program = inTransaction(async (transaction, attempt) => {
    await readAndWrite(transaction, attempt, 'increment')
    await Promise.all([...replicas.members.map(readBehindWrite), backUp()])
    return commit(transaction, attempt)
  })
  const holder = chooseFrom(replicas, replicas.members)
  await recordCall(trial.callerOf(holder), { id: trial.newId(holder), kind: 'around all reads' }, program)
  await Promise.all(writes)

  demandSuccess(trial, 'no reader waits for an open transaction', trial.calls.slice(callsBefore))
}

/** A read transaction awaits a write on every member. If it had the write lock, it would reach its time limit. */
async function writeBesideReadTransaction(trial: LibsqlTrial): Promise<void> {
  const { members } = trial.replicas
  const reader = chooseFrom(trial.replicas, members)

  const callsBefore = trial.calls.length
  const writeOn = async (member: string): Promise<Call> =>
    recordCall(trial.callerOf(member), { id: trial.newId(member), kind: 'write' }, write)
  await recordReadTransaction(trial.callerOf(reader), trial.newId(reader), async () =>
    Promise.all(members.map(writeOn)),
  )

  demandSuccess(trial, 'no writer waits for a read transaction', trial.calls.slice(callsBefore))
}

/** The member that has crashed, and the name of its client at that time. */
interface Victim {
  readonly member: string
  readonly client: string
}

async function surviveCrash(trial: LibsqlTrial, crashOne: () => Promise<Victim>): Promise<void> {
  const { plan, replicas } = trial
  let lostClient: string | undefined

  const mix = chooseFrom(replicas, [mixOf(plan.load.weights), mixes['hot row'], mixes['hot row'], mixes.short])
  const calls = await trial.underLoad(mix, async () => {
    await pause(trial, 500)
    const { member, client } = await crashOne()
    lostClient = client

    // A member that is back at once may still have the lock in the name of its previous incarnation.
    await pause(trial, replicas.choose(2) === 0 ? 50 : outageMs)
    replicas.start(member)
    await replicas.sleep(500)
  })

  const survivors = calls.filter(({ client }) => client !== lostClient)
  demandSuccess(trial, 'calls on the other members survive a crash', survivors)
}

async function crashLeader(trial: LibsqlTrial): Promise<Victim> {
  const { replicas } = trial

  for (; ; await replicas.sleep(20)) {
    const leader = replicas.members.find((member) => replicas.replica(member).leads)
    if (leader !== undefined) return crash(trial, leader, 'loses power as the leader')
  }
}

async function crashHolder(trial: LibsqlTrial): Promise<Victim> {
  const member = chooseFrom(trial.replicas, trial.replicas.members)
  const caller = trial.callerOf(member)

  const program = inTransaction(async (transaction, attempt) => {
    await readAndWrite(transaction, attempt, 'discard')
    crash(trial, member, 'loses power in a transaction')
    return commit(transaction, attempt)
  })
  await recordCall(caller, { id: trial.newId(member), kind: 'interrupted' }, program)
  return { member, client: caller.name }
}

function crash(trial: LibsqlTrial, member: string, what: string): Victim {
  const client = trial.callerOf(member).name
  trial.noteFault(member, what)
  trial.replicas.crash(member)
  return { member, client }
}
