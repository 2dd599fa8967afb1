/**
 * What happens to one name, besides the simulator's own crashes and partitions. Incidents overlap if their names differ.
 *
 * @module
 */
import { isJoint, membersOf, type Membership } from 'synod/internal/core'
import { nameIn } from '../../../../packages/synod/src/replicate/base/names.ts'
import { call } from '../callers.ts'
import { ignoreFailure } from '../trial.ts'
import { isQuorum, type Cluster } from './cluster.ts'
import type { IncidentName } from './plan.ts'
import type { Computer } from './surroundings.ts'
import { currentCluster, oneOf, pause, until, type JoiningTrial } from './trial.ts'

type Incident = (trial: JoiningTrial, name: string) => Promise<void>

/** Long enough for a replacement, unless other faults delay it. */
const replacementMs = 4500

const incidents: Readonly<Record<IncidentName, Incident>> = {
  wipe,
  wipeTwice,
  wipeSeveral,
  wipeLeader,
  wipeFounder,
  wipeOutdated,
  foundAgain,
  startWithoutVolumes,
  restartFounders,
  startDuplicate,
  startCopy,
  bringBackOldDirectory,
  removeAndAdd,
}

/** Lets the incident happen to a random name. The leader is twice as likely as the others. */
export async function causeIncident(trial: JoiningTrial, incident: IncidentName): Promise<void> {
  const { deployment, busyNames } = trial
  const freeNames = deployment.names.filter((name) => !busyNames.has(name))
  const leaders = freeNames.filter((name) => deployment.listenerAt(name)?.handle?.leads === true)

  const name = oneOf(trial, incident === 'wipeLeader' ? leaders : [...freeNames, ...leaders])
  if (name === undefined) return

  busyNames.add(name)
  // Let an earlier replacement finish, if the cluster needs this member until then.
  await until(trial, replacementMs, () => maySpare(trial, name))
  await incidents[incident](trial, name)
  busyNames.delete(name)
}

// Lost disks

/** Gives the name an empty disk, unless the plan needs its data for a quorum. */
async function wipe(trial: JoiningTrial, name: string): Promise<void> {
  if (!maySpare(trial, name)) return

  countLoss(trial, trial.deployment.holderOf(name))
  await replaceDisk(trial, name)
}

export async function replaceDisk(trial: JoiningTrial, name: string): Promise<void> {
  const { deployment } = trial
  const old = deployment.holderOf(name)
  const empty = deployment.addComputer(name)

  trial.noteFault(old.id, `loses its disk, and becomes ${empty.id}`)
  deployment.retire(old)
  deployment.giveAddress(empty)

  await pause(trial, 200)
  startEmpty(trial, empty)
}

function startEmpty(trial: JoiningTrial, computer: Computer): void {
  const { deployment, checks } = trial
  const { name } = computer
  if (deployment.listOf(name).length < deployment.names.length)
    checks.count('empty starts with a list that is out of date')
  if (currentCluster(trial)?.removed.has(name) === true) checks.count('empty starts with a removed name')

  deployment.putInService(computer)
}

/** Wipes the name again at some stage of its replacement. */
async function wipeTwice(trial: JoiningTrial, name: string): Promise<void> {
  await wipe(trial, name)

  const computer = trial.deployment.holderOf(name)
  const stage = oneOf(trial, [isAdmittedButEmpty, isLearner, isInJointConsensus]) ?? isLearner
  await until(trial, replacementMs, () => stage(trial, computer))
  await wipe(trial, name)
}

/** Cuts the member off first, so that it has entries which no other member has. */
async function wipeLeader(trial: JoiningTrial, name: string): Promise<void> {
  const { deployment } = trial
  const leader = deployment.holderOf(name)
  const cluster = deployment.watch.clusterOf(leader.process)
  if (cluster === undefined) return

  const reconnect = deployment.isolate(leader, deployment.inService)
  await call(cluster.callingTrial(), name, cluster.history.begin('append'), {})
  await wipe(trial, name)
  reconnect()
}

/** Wipes an initial member that has accepted the disks of all its peers but one. */
async function wipeFounder(trial: JoiningTrial, name: string): Promise<void> {
  const { deployment } = trial
  const victim = deployment.holderOf(name)

  // An earlier partition would keep the two from deciding. The member that has decided last has no connections yet.
  await until(trial, replacementMs, () => deployment.inService.every(({ process }) => process?.replica !== undefined))
  const peers = deployment.inService.filter((peer) => peer !== victim)
  const unconnected = peers.filter(({ process }) => process?.diskId === undefined)
  const reconnect = deployment.isolate(victim, [...unconnected, ...peers].slice(0, 1))

  await deployment.sleep(1000)
  countLoss(trial, victim)
  await replaceDisk(trial, name)
  reconnect()
}

/** Wipes a member once the cluster has more voters than its list has names. */
async function wipeOutdated(trial: JoiningTrial, name: string): Promise<void> {
  const { deployment, plan } = trial
  const [, longerSize = 0] = plan.sizes

  await until(trial, 2 * replacementMs, () => (currentCluster(trial)?.membership.voters.length ?? 0) >= longerSize)
  await wipe(trial, name)
  await deployment.sleep(1000)
}

async function wipeSeveral(trial: JoiningTrial, name: string): Promise<void> {
  const { deployment, busyNames } = trial
  const others = deployment.names.filter((other) => !busyNames.has(other) && deployment.choose(3) > 0)

  for (const other of others) busyNames.add(other)
  await Promise.all([name, ...others].map(async (victim) => wipe(trial, victim)))
  for (const other of others) busyNames.delete(other)
}

/** Whether the cluster would still have a quorum without this name's directory, or the plan does not care. */
function maySpare(trial: JoiningTrial, name: string): boolean {
  const { deployment, plan } = trial
  const cluster = currentCluster(trial)
  if (plan.mayLoseQuorum || cluster === undefined) return true

  const others = deployment.inService.filter((computer) => computer.name !== name && isMember(trial, computer))
  const hasData = (id: string): boolean => others.some(({ process }) => process?.self === id)
  return [cluster.membership, ...leadersMemberships(trial)].every((membership) => isQuorum(membership, hasData))
}

function countLoss(trial: JoiningTrial, computer: Computer): void {
  const { checks, deployment } = trial
  const isFounding = deployment.inService.some(({ process }) => process?.replica?.member.phase === 'joining')

  if (isFounding && deployment.watch.clusters.length <= 1) checks.count('disks lost during the first start')
  if (computer.process?.handle?.leads === true) checks.count('disks lost as the leader')
  if (isAdmittedButEmpty(trial, computer)) checks.count('disks lost between the admission and the format')
  if (isLearner(trial, computer)) checks.count('disks lost as a learner')
  if (isInJointConsensus(trial)) checks.count('disks lost during joint consensus')
}

function isAdmittedButEmpty(trial: JoiningTrial, { name, process }: Computer): boolean {
  const hasJoiningMember = ({ joining }: Membership): boolean => joining.some((id) => nameIn(id) === name)
  return process?.diskId === undefined && leadersMemberships(trial).some(hasJoiningMember)
}

function isLearner(trial: JoiningTrial, { process }: Computer): boolean {
  const learners = leadersMemberships(trial).flatMap((membership) => membership.learners)
  return process?.diskId !== undefined && learners.includes(process.self ?? '')
}

function isInJointConsensus(trial: JoiningTrial): boolean {
  return leadersMemberships(trial).some(isJoint)
}

function leadersMemberships({ deployment }: JoiningTrial): Membership[] {
  const statuses = deployment.inService.flatMap(({ process }) =>
    process?.isAlive === true && process.replica !== undefined ? process.replica.member.status : [],
  )
  return statuses.filter(({ leading }) => leading).map(({ membership }) => membership)
}

// Foundings

/** Wipes every name, so that they found a second cluster. This name's old directory then runs beside it for a while. */
async function foundAgain(trial: JoiningTrial, name: string): Promise<void> {
  const { deployment, busyNames, plan } = trial
  if (!plan.mayLoseQuorum) return

  const isAlone = await until(trial, replacementMs, () => busyNames.size === 1)
  if (!isAlone) return

  const { names } = deployment
  const old = deployment.holderOf(name)
  const earlierCluster = currentCluster(trial)
  for (const victim of names) busyNames.add(victim)
  await Promise.all(names.map(async (victim) => replaceDisk(trial, victim)))

  if (await until(trial, replacementMs, () => currentCluster(trial) !== earlierCluster)) {
    trial.noteFault(old.id, 'returns from the earlier cluster')
    trial.checks.count('members that met a later founding')
    deployment.putInService(old)
    await pause(trial, 1500)
    deployment.retire(old)
  }
  for (const victim of names) if (victim !== name) busyNames.delete(victim)
}

/** Long after the first start, every name restarts without its volume. Then the volumes return. */
async function startWithoutVolumes(trial: JoiningTrial, name: string): Promise<void> {
  const { deployment, busyNames, plan } = trial
  const { names, inService } = deployment

  // A process that is still empty, or a new name, may have started with the consent.
  const hasAllNames = names.length === plan.sizes.at(-1)
  const haveAllData = inService.every(({ process }) => deployment.watch.clusterOf(process) !== undefined)
  if (busyNames.size > 1 || !hasAllNames || !haveAllData) return

  const mounted = names.map((other) => deployment.holderOf(other))
  for (const victim of names) busyNames.add(victim)
  deployment.hasConsent = false
  trial.checks.count('empty starts of all members without consent')
  await Promise.all(names.map(async (victim) => replaceDisk(trial, victim)))
  await pause(trial, replacementMs)

  for (const computer of mounted) deployment.retire(deployment.holderOf(computer.name))
  for (const computer of mounted) {
    deployment.note(computer.id, 'returns with its volume')
    deployment.giveAddress(computer)
    deployment.putInService(computer)
  }
  deployment.hasConsent = true
  for (const victim of names) if (victim !== name) busyNames.delete(victim)
}

/** Restarts members in quick succession, while they agree on the cluster's ID. */
async function restartFounders(trial: JoiningTrial): Promise<void> {
  const { deployment } = trial
  const restartsMax = 12

  for (let restart = 0; restart < restartsMax && currentCluster(trial) === undefined; restart++) {
    await pause(trial, 150)
    const founder = oneOf(trial, deployment.inService)
    if (founder === undefined) continue

    trial.noteFault(founder.id, 'restarts during the founding')
    trial.checks.count('restarts during a founding')
    deployment.kill(founder)
    deployment.startIfDown(founder)
  }
}

// Two directories with one name

async function startDuplicate(trial: JoiningTrial, name: string): Promise<void> {
  const { deployment, checks } = trial
  if (!maySpare(trial, name)) return

  const duplicate = deployment.addComputer(name)
  const takesAddress = deployment.choose(2) === 0
  trial.noteFault(duplicate.id, `starts as a duplicate ${takesAddress ? 'with' : 'without'} the address`)
  checks.count(takesAddress ? 'duplicates that took over the address' : 'duplicates without the address')
  await runSideBySide(trial, duplicate, takesAddress)
}

/**
 * Stops the member, copies its directory, and starts the copy at other addresses. The member either restarts at once,
 * which makes the copy an older one, or stays down while the copy runs.
 */
async function startCopy(trial: JoiningTrial, name: string): Promise<void> {
  const { deployment } = trial
  const { world } = deployment
  const original = deployment.holderOf(name)
  if (!isMember(trial, original)) return

  const copy = deployment.addComputer(name)
  copy.isCopy = true
  deployment.retire(original)
  world.node(copy.id).disk.revert(world.node(original.id).disk.copy())

  const staysDown = deployment.choose(2) === 0
  trial.noteFault(original.id, `is copied to ${copy.id}, and ${staysDown ? 'stays down' : 'restarts'}`)
  if (!staysDown) deployment.putInService(original)
  await pause(trial, 1000)

  trial.noteFault(copy.id, 'starts at other addresses')
  deployment.putInService(copy)
  await deployment.sleep(2000)
  deployment.retire(copy)
  if (staysDown) deployment.putInService(original)
}

async function bringBackOldDirectory(trial: JoiningTrial, name: string): Promise<void> {
  const { deployment, checks } = trial
  const old = deployment.holderOf(name)
  await wipe(trial, name)
  if (old.isInService) return

  const successor = deployment.holderOf(name)
  if (deployment.choose(3) > 0) await until(trial, replacementMs, () => isMember(trial, successor))
  await pause(trial, 500)

  trial.noteFault(old.id, 'returns with its old directory')
  const wasReplaced = deployment.watch.clusterOf(old.process) !== undefined && !isMember(trial, old)
  if (wasReplaced) checks.count('old directories that returned after their replacement')
  await runSideBySide(trial, old, deployment.choose(2) === 0)
}

/** Runs a second computer beside the one that has the address. An operator then keeps the one that is the member. */
async function runSideBySide(trial: JoiningTrial, second: Computer, takesAddress: boolean): Promise<void> {
  const { deployment } = trial
  const first = deployment.holderOf(second.name)
  first.mayBeExpelled = true
  second.mayBeExpelled = true

  if (takesAddress) deployment.giveAddress(second)
  deployment.putInService(second)

  // Cut off from all its peers, the first may be replaced. Cut off from only a few, it must stay.
  const reach = deployment.choose(3)
  const unreachable = deployment.inService.filter(() => deployment.choose(2) < reach)
  trial.noteFault(first.id, `is cut off from [${unreachable.map(({ id }) => id).join(' ')}]`)
  const reconnect = deployment.isolate(first, unreachable)
  await pause(trial, replacementMs)
  reconnect()
  await pause(trial, 1000)

  const [kept, other] = isMember(trial, second) && !isMember(trial, first) ? [second, first] : [first, second]
  deployment.note(other.id, `is shut down, and ${kept.id} stays`)
  deployment.retire(other)
  deployment.giveAddress(kept)
}

function isMember({ deployment }: JoiningTrial, { process, halt }: Computer): boolean {
  return halt === undefined && deployment.watch.clusterOf(process)?.has(process?.self) === true
}

// An operator's changes

/** Removes the name, which then starts with an empty disk, and later adds it again as a voter or a non-voter. */
async function removeAndAdd(trial: JoiningTrial, name: string): Promise<void> {
  const { deployment } = trial
  const cluster = currentCluster(trial)
  if (cluster === undefined || !maySpare(trial, name)) return

  // Some removals race with a replacement.
  if (deployment.choose(3) === 0) {
    await wipe(trial, name)
    await until(trial, replacementMs, () => isAdmittedButEmpty(trial, deployment.holderOf(name)))
  }

  await remove(trial, cluster, name)
  await pause(trial, 500)
  await wipe(trial, name)
  await deployment.sleep(1000)
  await add(trial, cluster, name)

  // Two processes may take the ID that the operator has added, and a non-voter may need a replacement.
  const sequel = oneOf(trial, [startDuplicate, wipeTwice])
  await sequel?.(trial, name)
}

async function remove(trial: JoiningTrial, cluster: Cluster, name: string): Promise<void> {
  trial.noteFault(name, 'is removed by an operator')
  trial.namesToAdd.add(name)
  trial.deployment.holderOf(name).mayBeExpelled = true

  const removal = cluster.anyHandle().removeMember(name)
  const isAcknowledged = await removal.then(() => true, ignoreFailure)
  if (isAcknowledged !== true) return

  cluster.removed.add(name)
  const details = (): string => `${name} is still in ${membersOf(cluster.membership).join(' ')} after its removal`
  trial.checks.demand('a removed name stays out', cluster.idOf(name) === undefined, details)
}

export async function add(trial: JoiningTrial, cluster: Cluster, name: string): Promise<void> {
  const votes = trial.deployment.choose(2) === 0
  cluster.removed.delete(name)

  const addition = cluster.anyHandle().addMember(name, `${name}:7000`, { votes })
  const isAcknowledged = await addition.then(() => true, ignoreFailure)
  if (isAcknowledged !== true) return

  trial.deployment.note(name, `was added by an operator as a ${votes ? 'voter' : 'non-voter'}`)
  trial.checks.count('names that an operator added again')
}
