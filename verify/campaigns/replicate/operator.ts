import { resumeDisturbances } from '../../../packages/synod/src/testing/replicas/simulated-replicas.ts'
import { ignoreFailure, pause, type AnyReplicas, type Trial } from './trial.ts'

const joiningName = 'new'
const steadyReads = 8

/** Deploys each round of builds, takes the leader away in between, and may then add a member. */
export async function operate(trial: Trial): Promise<void> {
  const { plan, replicas, builds } = trial

  for (let round = 1; round <= builds.lastRound; round++) {
    const changesOldCommands = plan.change === 'adoption' && round === 2
    if (changesOldCommands) await untilAllSteady(trial)

    await rollOut(trial, round)
    await pause(trial, 1000)
    cutAllPower(trial, round)
  }

  if (plan.hasJoin) await addMember(trial)
  await replicas.sleep(1000)
}

/**
 * The manual lets commands change only in the deployment after the one that turns on `execution: 'leader'`, and that
 * one has not ended before each member has run with it.
 */
async function untilAllSteady(trial: Trial): Promise<void> {
  const { replicas } = trial
  const awaitMembers = async (deadline: number): Promise<boolean[]> =>
    Promise.all(replicas.members.map(async (member) => becomesSteady(trial, member, deadline)))

  const areSteady = await awaitMembers(replicas.now + trial.plan.unsteadyMsMax)
  if (areSteady.every(Boolean)) return

  // A member may need longer to catch up than the time between two faults, so progress is due only without them.
  trial.noteFault('*', 'the random faults pause')
  trial.checks.count('runs whose faults paused for a member to catch up')
  await replicas.heal()
  await awaitMembers(Infinity)

  trial.noteFault('*', 'the random faults resume')
  resumeDisturbances(replicas)
}

/** Waits until one process of the member has served for a while. Returns false if `deadline` passes first. */
async function becomesSteady({ replicas }: Trial, member: string, deadline: number): Promise<boolean> {
  let process = replicas.replica(member)
  let reads = 0

  while (reads < steadyReads) {
    if (replicas.now > deadline) return false

    await replicas.sleep(100)
    const hasServed = await process.read(() => true).catch(ignoreFailure)
    reads = hasServed === true ? reads + 1 : 0
    if (reads === 0) process = replicas.replica(member)
  }
  return true
}

/** Adds a voter or a learner, and starts it with an empty disk and the newest code. */
async function addMember(trial: Trial): Promise<void> {
  const { replicas, builds } = trial
  const votes = replicas.choose(2) === 0

  // A call may fail although it has added the member, so the result is looked up.
  let id: string | undefined
  while (id === undefined) {
    await pause(trial, 200)
    await replicas.replica().addMember(joiningName, `${joiningName}:7000`, { votes }).catch(ignoreFailure)
    id = replicas.idOfAdded(joiningName)
  }

  trial.noteFault(id, `joins as a ${votes ? 'voter' : 'learner'}`)
  trial.checks.count('members that joined')
  replicas.join(id, builds.next(builds.lastRound))
}

/** Restarts one member after another with new code. */
async function rollOut(trial: Trial, round: number): Promise<void> {
  const { replicas } = trial

  for (const member of replicas.members) {
    await pause(trial, 600)
    await changeLeader(trial)
    await pause(trial, 600)

    if (replicas.choose(2) === 0) await replicas.replica(member).close()
    deploy(trial, member, round)
  }
}

/** All members lose power at once, and come back with yet another build. */
function cutAllPower(trial: Trial, round: number): void {
  const { replicas } = trial

  trial.noteFault('*', 'all members lose power')
  for (const member of replicas.members) replicas.crash(member)
  for (const member of replicas.members) deploy(trial, member, round)
}

function deploy(trial: Trial, member: string, round: number): void {
  trial.noteFault(member, `restarts with the code of round ${round}`)
  trial.checks.count('deployments')
  trial.replicas.deploy(member, trial.builds.next(round))
}

/** Half the time the leader hands over. Otherwise it crashes or closes, and restarts later. */
export async function changeLeader(trial: Pick<Trial, 'noteFault'> & { replicas: AnyReplicas }): Promise<void> {
  const { replicas } = trial
  const leader = replicas.members.find((member) => replicas.replica(member).leads)
  if (leader === undefined) return

  const way = replicas.choose(4)
  if (way < 2) {
    trial.noteFault(leader, 'hands over its leadership')
    return replicas.replica(leader).transferLeadership().catch(ignoreFailure)
  }

  trial.noteFault(leader, way === 2 ? 'loses power as the leader' : 'closes as the leader')
  if (way === 2) replicas.crash(leader)
  else await replicas.replica(leader).close()
  await pause(trial, 500)
  replicas.start(leader)
}
