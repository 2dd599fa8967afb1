/**
 * The end of a run: without faults, the cluster must heal by itself, and must still have all that it has acknowledged.
 *
 * @module
 */
import { isDeepStrictEqual } from 'node:util'
import { withUsualTimeout } from '../../../../packages/synod/src/testing/replicas/simulated-replicas.ts'
import { expectSuccess } from '../callers.ts'
import type { Entry } from '../ledger-commands.ts'
import { reader } from '../ledger-machines.ts'
import { isQuorum, type Cluster } from './cluster.ts'
import { add, replaceDisk } from './incidents.ts'
import { ampleCallTimeout } from './plan.ts'
import type { Computer } from './surroundings.ts'
import type { JoiningTrial } from './trial.ts'
import { textOf } from './watch.ts'

const healingMs = 20_000
/** A cluster that cannot heal runs this much longer, to show that it does not serve with too little data. */
const hopelessMs = 3000
const pollEveryMs = 250
/** Long enough for the ledger's timers to fire. */
const settlingMs = 600

export async function checkAfterFaults(trial: JoiningTrial): Promise<void> {
  const { deployment, checks } = trial
  const { clusters, load } = deployment.watch

  const healed = await waitForHealing(trial)
  load.abort()
  await Promise.all(clusters.flatMap(({ callers }) => callers))

  for (const { history } of clusters) {
    const overwritten = history.overwritten()
    checks.demand('no acknowledged command is lost', overwritten === undefined, () => JSON.stringify(overwritten))
  }

  if (healed === undefined) {
    checks.count(
      clustersInService(trial).length > 1
        ? 'runs that ended with several clusters'
        : 'runs that ended without a quorum',
    )
    return
  }

  checks.count('runs that healed')
  await checkLedger(trial, healed)
}

/** Returns the cluster once it has healed, or undefined if it cannot heal. */
async function waitForHealing(trial: JoiningTrial): Promise<Cluster | undefined> {
  const { deployment, checks } = trial
  const deadline = deployment.now + healingMs
  let lastHopeAt = deployment.now

  while (deployment.now - lastHopeAt < hopelessMs) {
    await deployment.sleep(pollEveryMs)
    await deleteExpelledDirectories(trial)

    const [cluster, ...others] = clustersInService(trial)
    if (cluster === undefined && canFound(trial)) {
      lastHopeAt = deployment.now
      checks.demand('empty members agree on a cluster', deployment.now < deadline, () =>
        deployment.inService.map(problemOf).join('; '),
      )
    }

    if (cluster === undefined || others.length > 0 || !hasQuorum(trial, cluster)) continue
    lastHopeAt = deployment.now

    for (const name of trial.namesToAdd) if (cluster.idOf(name) === undefined) await add(trial, cluster, name)

    const unhealed = deployment.inService.filter((computer) => !hasHealed(computer, cluster))
    const details = (): string => `${unhealed.map(problemOf).join('; ')}; the cluster has ${textOf(cluster.membership)}`
    const isInTime = unhealed.length === 0 || deployment.now < deadline
    checks.demand('a cluster with a quorum heals to all listed names', isInTime, details)
    if (unhealed.length === 0) return cluster
  }
  return undefined
}

/** Synod never erases data. So an operator deletes a directory that has lost its place through the operator's doing. */
async function deleteExpelledDirectories(trial: JoiningTrial): Promise<void> {
  const expelled = trial.deployment.inService.filter(({ halt, mayBeExpelled }) => halt !== undefined && mayBeExpelled)
  for (const { name } of expelled) await replaceDisk(trial, name)
}

/** This is a documented limit: no cluster forms while a founder knows a peer with a disk that has been lost. */
function canFound({ deployment }: JoiningTrial): boolean {
  const { inService } = deployment
  const disks = new Set(inService.map(({ process }) => process?.diskId))
  const knownDisks = inService.flatMap(({ process }) => Array.from(process?.replica?.member.peerDisks.values() ?? []))
  return knownDisks.every((disk) => disks.has(disk))
}

function clustersInService({ deployment }: JoiningTrial): Cluster[] {
  const clusters = deployment.inService.flatMap(({ process }) => deployment.watch.clusterOf(process) ?? [])
  return [...new Set(clusters)]
}

/** Whether the cluster has a leader, or enough voters with data for each membership that a candidate may go by. */
function hasQuorum({ deployment }: JoiningTrial, cluster: Cluster): boolean {
  const members = deployment.inService.flatMap(({ process }) => {
    const hasData = process?.isAlive === true && deployment.watch.clusterOf(process) === cluster
    return hasData ? (process.replica?.member ?? []) : []
  })
  if (members.some(({ status }) => status.leading)) return true

  const hasData = (id: string): boolean => members.some(({ options }) => options.self === id)
  const memberships = members.map(({ status }) => status.membership).filter(({ voters }) => voters.length > 0)
  return [cluster.membership, ...memberships].every((membership) => isQuorum(membership, hasData))
}

function hasHealed({ name, process }: Computer, cluster: Cluster): boolean {
  const { voters, learners } = cluster.membership
  const hasItsRole = (cluster.nonVoting.has(name) ? learners : voters).includes(process?.self ?? '')
  return hasItsRole && process?.handle?.ready === true
}

function problemOf({ id, process, halt }: Computer): string {
  if (halt !== undefined) return `${id} has halted: ${halt.message}`
  if (process?.replica === undefined) return `${id} has not joined`
  return `${id} runs as ${process.self}: ${process.replica.events.problem ?? 'it has the wrong role'}`
}

async function checkLedger(trial: JoiningTrial, cluster: Cluster): Promise<void> {
  const { deployment, checks } = trial
  const { history } = cluster

  // The latest process of a name may have been a duplicate.
  for (const { process } of deployment.inService)
    if (process !== undefined) cluster.callOn(process, deployment.watch.load.signal)
  await deployment.sleep(settlingMs)
  const hasShortTimeouts = trial.plan.callTimeout < ampleCallTimeout
  for (const name of deployment.names) await expectSuccess(cluster.callingTrial(), name, { hasShortTimeouts })
  await deployment.sleep(settlingMs)

  const [ledger = [], ...others] = await Promise.all(
    deployment.names.map(async (name) => ledgerOf(trial, cluster, name)),
  )
  const missing = [ledger, ...others].map((own) => history.missingFrom(own)).find((entry) => entry !== undefined)
  checks.demand('no acknowledged command is lost', missing === undefined, () => JSON.stringify(missing))
  history.checkCalls(ledger)

  const areEqual = others.every((other) => isDeepStrictEqual(other, ledger))
  checks.demand('all members keep running, with the same state', areEqual, () => 'the ledgers differ')
}

async function ledgerOf({ deployment }: JoiningTrial, cluster: Cluster, name: string): Promise<readonly Entry[]> {
  return withUsualTimeout(deployment, async () => cluster.handleOf(name).read(reader.entriesOf))
}
