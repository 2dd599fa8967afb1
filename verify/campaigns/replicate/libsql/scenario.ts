import type { SqlState } from '../../../../packages/synod/src/libsql/sql/contract.ts'
import { withUsualTimeout } from '../../../../packages/synod/src/testing/replicas/simulated-replicas.ts'
import { changeLeader } from '../operator.ts'
import { outlastTimeouts } from '../outages.ts'
import { areAmple } from '../timeouts.ts'
import { ignoreFailure, pause } from '../trial.ts'
import type { Weights } from '../weights.ts'
import { chooseFrom, failureOf, recordCall } from './caller.ts'
import { checkHistory } from './history.ts'
import { writeLargeTransactions } from './large-transactions.ts'
import { createSchema, hasBulkRows, readDatabase, type FinalState } from './ledger.ts'
import { libsqlMachine } from '../../../../packages/synod/src/libsql/storage/machine.ts'
import { playMigrations } from './migrations.ts'
import { checkLargeTransactions, checkProgress, checkRecovery } from './progress.ts'
import type { LibsqlTrial } from './trial.ts'
import { callOnce, mixOf } from './workload.ts'

const leaderChanges = 4
const loneActivities = 16

/**
 * Callers on all members run transactions, while an operator moves the leader and the simulator adds its own faults. Then
 * the faults end, and calls must succeed. Everything that anybody has seen is finally compared with the ledger.
 */
export async function playLibsqlScenario(trial: LibsqlTrial): Promise<void> {
  const { plan, checks, calls } = trial
  await createTables(trial)
  if (plan.faults !== 'failovers') await loadWithFaults(trial)
  await checkRecovery(trial)
  await callAlone(trial, { pipeline: 3, 'short pipeline': 1 })

  if (areAmple(plan.limits.timeouts)) {
    if (plan.hasLargeTransactions) await checkLargeTransactions(trial)
    if (plan.hasMigrations) await playMigrations(trial)
    await checkProgress(trial, async () => backUpAndRestore(trial))
  }

  const states = await finalStates(trial)
  checkHistory(checks, calls, states)

  const applied = new Set(states[0]?.ledger.map(({ id }) => id))
  for (const { id, outcome, error = '' } of calls) {
    if (outcome !== 'unknown' || !applied.has(id)) continue

    checks.count('calls with an unknown outcome that were applied')
    if (error.includes('timed out')) checks.count('timeouts of a write that was applied')
  }
}

/** Each member creates the tables, so that its local reads find them. */
export async function createTables(trial: LibsqlTrial, more: readonly string[] = []): Promise<void> {
  const isCreatedOn = async (member: string): Promise<boolean> => {
    const creation = trial.callerOf(member).client.batch([...createSchema, ...more], 'write')
    const { outcome } = await creation.then(() => ({ outcome: 'committed' }), failureOf)
    return outcome === 'committed'
  }

  for (const member of trial.replicas.members) {
    while (!(await isCreatedOn(member))) await pause(trial, 100)
  }
}

/** Under load, most calls wait for the lock. Those of a lone caller follow each other into the log at once. */
export async function callAlone(trial: LibsqlTrial, weights: Weights): Promise<void> {
  const { replicas } = trial
  const member = chooseFrom(replicas, replicas.members)
  const mix = mixOf(weights)

  for (let left = loneActivities; left > 0; left--) await callOnce(trial.callerOf(member), trial.newId(member), mix)
}

async function loadWithFaults(trial: LibsqlTrial): Promise<void> {
  const { plan, checks, calls } = trial

  await trial.underLoad(mixOf(plan.load.weights), async () => playFaults(trial))

  // A wrong result is a better clue than the failed calls that it may cause later.
  checkHistory(checks, calls, await finalStates(trial))
}

async function playFaults(trial: LibsqlTrial): Promise<void> {
  const { plan, replicas, aimedFaults } = trial
  const { timeouts } = plan.limits
  const operation = new AbortController()
  const backUp = async (): Promise<void> => backUpAndRestore(trial).catch(ignoreFailure)

  aimedFaults.begin()
  await Promise.all([
    operate(trial).then(() => operation.abort()),
    keepBackingUp(trial, operation.signal),
    !areAmple(timeouts) && outlastTimeouts(trial, timeouts, operation.signal),
    plan.hasLargeTransactions && writeLargeTransactions(trial, backUp, operation.signal),
  ])

  await aimedFaults.end()
  await replicas.heal()
}

/** Moves the leader and restarts members, and cuts the power of all of them halfway through. */
async function operate(trial: LibsqlTrial): Promise<void> {
  const { replicas } = trial

  for (let round = 1; round <= leaderChanges; round++) {
    await pause(trial, 2000)
    await changeLeader(trial)
    await pause(trial, 1000)

    if (round === leaderChanges / 2) cutAllPower(trial)
    else if (replicas.choose(3) === 0) await restart(trial, chooseFrom(replicas, replicas.members))
  }
}

function cutAllPower({ replicas, noteFault }: LibsqlTrial): void {
  noteFault('*', 'all members lose power')
  for (const member of replicas.members) replicas.crash(member)
  for (const member of replicas.members) replicas.start(member)
}

export async function restart(trial: LibsqlTrial, member: string): Promise<void> {
  trial.noteFault(member, 'closes its client, and restarts')
  await trial.callerOf(member).client.close()
  trial.replicas.start(member)
}

async function keepBackingUp(trial: LibsqlTrial, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    await pause(trial, 2000)
    await backUpAndRestore(trial).catch(ignoreFailure)
  }
}

/** Records the backup of a random member as a read of the state that it restores. */
async function backUpAndRestore(trial: LibsqlTrial): Promise<void> {
  const { replicas, backups, checks } = trial
  const member = chooseFrom(replicas, replicas.members)
  const id = trial.newId(member)

  await recordCall(trial.callerOf(member), { id, kind: 'backup' }, async ({ before }) => {
    await replicas.replica(member).backup(id)
    backups.restore(id, libsqlMachine(), (state) => before.push(...readDatabase(state as SqlState).summary))
    if (hasBulkRows(before)) checks.count('backups with the rows of a large transaction')
    return 'confirmed'
  })
  checks.inForce.add('a backup restores the state that it was taken from')
}

export async function finalStates({ replicas }: LibsqlTrial): Promise<FinalState[]> {
  // A call with an unknown outcome may still be on its way into the log.
  await replicas.sleep(1000)

  const stateOf = async (member: string): Promise<FinalState> =>
    withUsualTimeout(replicas, async () => replicas.replica(member).read(readDatabase))
  return Promise.all(replicas.members.map(stateOf))
}
