import { changeLeader } from '../operator.ts'
import { pause } from '../trial.ts'
import { chooseFrom, recordCall } from './caller.ts'
import { checkHistory } from './history.ts'
import { append } from './ledger.ts'
import { recordRead, shortWrite, write } from './lone-calls.ts'
import { createTables, finalStates } from './scenario.ts'
import type { LibsqlTrial } from './trial.ts'
import { mixOf } from './workload.ts'

const loneWrites = 12
const slowWriteMs = 300
/** The write lock is free again this long after a write. */
const settlingMs = 60

const rounds = 8
const roundMsMax = 1000

/**
 * A few callers send calls that they do not await, while the write lock and the leader move. In a long run, most calls
 * wait behind transactions, where few rules about their order apply.
 */
export async function playPipelineScenario(trial: LibsqlTrial): Promise<void> {
  const { plan, checks, calls } = trial

  await createTables(trial)
  await trial.underLoad(mixOf({ 'short write': 1 }), async () => readBehindLoneWrites(trial))
  await trial.underLoad(mixOf(plan.load.weights), async () => playFaults(trial))

  checkHistory(checks, calls, await finalStates(trial))
}

/**
 * The only writes that may be slow come one at a time, so none waits for another, and no read may overtake one.
 * Other reads are excused whenever the write lock has a time limit, even if a bug has left that in place.
 */
async function readBehindLoneWrites(trial: LibsqlTrial): Promise<void> {
  const { replicas } = trial
  const writer = chooseFrom(replicas, replicas.members)

  // With a short wait for a proposal, a slow write gets a second attempt, which has to wait for the first.
  const isUnobstructed = trial.plan.limits.timeouts.proposal > 2 * slowWriteMs

  for (let left = loneWrites; left > 0; left--) {
    await replicas.sleep(settlingMs)

    const member = replicas.choose(3) === 0 ? chooseFrom(replicas, replicas.members) : writer
    const caller = trial.callerOf(member)
    const id = trial.newId(member)
    const program = chooseFrom(replicas, [write, write, shortWrite])

    // A write that has so far been quick may be forwarded, and turn out to be slow only at the leader.
    if (program === write && replicas.choose(4) === 0) trial.slowStatements?.plan(append, slowWriteMs)

    // A local read does not wait for a write until its member has heard from a quorum.
    const follows = caller.readsLocally ? undefined : id

    await Promise.all([
      recordCall(caller, { id, kind: 'write' }, program),
      recordRead(caller, { id: `${id} read`, follows, isUnobstructed }),
    ])
  }
}

async function playFaults(trial: LibsqlTrial): Promise<void> {
  const { replicas, aimedFaults } = trial
  aimedFaults.begin()

  for (let round = 0; round < rounds; round++) {
    await pause(trial, roundMsMax)

    if (replicas.choose(2) === 0) await changeLeader(trial)
    else aimedFaults.mayStrike(chooseFrom(replicas, replicas.members), 2)
  }

  await aimedFaults.end()
  await replicas.heal()
}
