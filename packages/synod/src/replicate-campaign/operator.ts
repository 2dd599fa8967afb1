import { ignoreFailure, pause, type Trial } from './trial.ts'

/** Deploys each round of builds, and takes the leader away in between. */
export async function operate(trial: Trial): Promise<void> {
  const { replicas, builds } = trial

  for (let round = 1; round <= builds.lastRound; round++) {
    await rollOut(trial, round)
    await pause(trial, 1000)
    cutAllPower(trial, round)
  }
  await replicas.sleep(1000)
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
async function changeLeader(trial: Trial): Promise<void> {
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
