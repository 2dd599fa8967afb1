/**
 * Switches a cluster from the replay of statements to pages, while the load and the faults go on.
 *
 * @module
 */
import { libsqlVersions } from 'synod/internal/machine'
import { replicaOf } from '../../../../packages/synod/src/replicate/replicated.ts'
import { pause } from '../trial.ts'
import { chooseFrom } from './caller.ts'
import { fullMachine } from './machines.ts'
import type { LibsqlTrial } from './trial.ts'

const pollMs = 10
/** How long the switch may take once the faults have ended. */
const switchMsMax = 10_000

export async function deployCodeForPages(trial: LibsqlTrial): Promise<void> {
  const { plan, replicas, slowStatements, noteFault } = trial
  const statementOptions = { startThread: slowStatements?.startThread, ...plan.limits.storage }

  for (const member of replicas.members) {
    await pause(trial, 1500)
    noteFault(member, 'restarts with the code for pages')
    replicas.deploy(member, fullMachine(statementOptions))
  }
}

/** Resolves once a member has switched. `healed` is aborted when the other faults have ended. */
export async function switchToPages(trial: LibsqlTrial, healed: AbortSignal): Promise<void> {
  const { replicas, checks, aimedFaults } = trial
  await requestUntilSwitched(trial, healed)
  checks.count('switches to pages')

  // No member may crash once the healing has begun, because that reads from each.
  if (!aimedFaults.isEnabled) return

  // The other members may not have switched yet, and the first transaction has yet to make their files equal.
  checks.count('switches to pages during faults')
  if (replicas.choose(2) === 0) await crashAnyMember(trial)
}

/** A request lasts only until its member stops, so each incarnation must make it again. */
async function requestUntilSwitched(trial: LibsqlTrial, healed: AbortSignal): Promise<void> {
  const { replicas, checks } = trial
  const requesters = new Set<object>()
  let healthyMs = 0

  while (!replicas.members.some((member) => trial.hasPages(member)) && healthyMs < switchMsMax) {
    for (const member of replicas.members) {
      const replica = replicaOf(replicas.replica(member))
      if (requesters.has(replica) || replica.machine.state.version !== libsqlVersions.replay) continue

      requesters.add(replica)
      replica.advertisement.requestOptionalVersion()
    }

    await replicas.sleep(pollMs)
    if (healed.aborted) healthyMs += pollMs
  }

  const details = (): string => `no member has switched, ${healthyMs} ms after the faults`
  checks.demand('the cluster switches to pages once all members agree', healthyMs < switchMsMax, details)
}

async function crashAnyMember(trial: LibsqlTrial): Promise<void> {
  const { replicas, checks, noteFault } = trial
  const member = chooseFrom(replicas, replicas.members)

  noteFault(member, 'loses power in the switch to pages')
  checks.count('crashes in a switch to pages')
  replicas.crash(member)

  await pause(trial, 500)
  replicas.start(member)
}
