import { majority, type NodeId, type RandomState } from '../../../core/index.ts'
import { between, chance, pick, shuffled, within, type RestoreChecks } from '../../../simulator/index.ts'
import { isPrefixOf } from './prefixes.ts'
import type { RestoredCluster } from './restored-cluster.ts'
import { salvageCopy } from './salvage-copy.ts'
import { addVoter, removeVoters } from './voter-changes.ts'

// A restore in which every voter's volume is replaced by a copy. The copies are made at different times, and often of a
// member that lags, or of a leader whose last proposals are never decided.

/** A copy of a member's volume. */
interface Copy {
  readonly files: ReadonlyMap<string, Uint8Array>
  /** How many of the acknowledged writes it certainly has. */
  readonly writeCount: number
}

/** The copies by member, the oldest first. */
type Copies = Map<NodeId, Copy>

/** A member saves its peers' watermarks within this time. Its copy then shows that all earlier copies are outdated. */
const watermarksSavedMs = 6500

/** Copies the volumes, puts the copies back, and checks the state from which the cluster continues. */
export function restoreOlderCopies<Message, Durable>(
  cluster: RestoredCluster<Message, Durable>,
  stream: RandomState,
  checks: RestoreChecks,
): void {
  const writesInEveryCopy = cluster.acknowledged.length
  const isNamed = cluster.restoreName !== undefined
  const areFarApart = chance(stream, isNamed ? 0.6 : 0.35)
  const copies = areFarApart ? copyFarApart(cluster, stream) : copyCloseTogether(cluster, stream)
  cluster.write(pick(stream, [0, 3]))
  const oldHistory = [...cluster.acknowledged]

  for (const id of cluster.voters) cluster.kill(id)
  for (const [id, { files }] of copies) cluster.node(id).disk.revert(files)
  checkSalvages(cluster, copies, checks)
  startVoters(cluster, stream, [...copies.keys()])
  disturbRecovery(cluster, stream)

  checks.continues.markInForce()
  const list = cluster.tryWrite() ? cluster.agreedList() : undefined
  if (list === undefined) return checks.continues.fail(`after the restore, ${cluster.describeVoters()}`)

  if (isNamed && !cluster.hasBegunRecovery)
    return checks.continues.fail(`the restore has a name, but no recovery was held: ${cluster.describeVoters()}`)

  // Without a name, the members may not notice the restore, and then need not wait for the best copy.
  const writesInBestCopy = Math.max(...Array.from(copies.values(), ({ writeCount }) => writeCount))
  const requiredCount = Math.max(writesInEveryCopy, isNamed ? writesInBestCopy : 0)
  const survivors = list.filter((value) => oldHistory.includes(value))
  checks.keepsPrefix.markInForce()
  if (!isPrefixOf(survivors, oldHistory) || survivors.length < requiredCount) {
    return checks.keepsPrefix.fail(
      `the writes ${oldHistory.join(' ')} were acknowledged, and ${requiredCount} of them must survive, ` +
        `but the cluster continues with ${survivors.join(' ')}`,
    )
  }

  if (chance(stream, 0.15)) replaceFollowers(cluster)
}

/** The operator could also recover from any single copy, which must then lack no write before its last one. */
function checkSalvages<Message, Durable>(
  cluster: RestoredCluster<Message, Durable>,
  copies: Copies,
  checks: RestoreChecks,
): void {
  const { acknowledged, engineParts } = cluster
  checks.salvagesPrefix.markInForce()

  for (const [id, { files, writeCount }] of copies) {
    const survivors = salvageCopy(engineParts, files).filter((value) => acknowledged.includes(value))
    if (isPrefixOf(survivors, acknowledged) && survivors.length >= writeCount) continue

    checks.salvagesPrefix.fail(
      `the writes ${acknowledged.join(' ')} were acknowledged, and ${id} had stored ${writeCount} of them, ` +
        `but a salvage of its volume yields ${survivors.join(' ')}`,
    )
  }
}

/**
 * Starts the voters one after another, often the one with the newest copy last. Only a named restore tolerates that
 * they wait more than ten election timeouts, or that the operator at first forgets the consent on a minority.
 */
function startVoters<Message, Durable>(
  cluster: RestoredCluster<Message, Durable>,
  stream: RandomState,
  oldestFirst: readonly NodeId[],
): void {
  const isNamed = cluster.restoreName !== undefined
  const order = chance(stream, 0.5) ? oldestFirst : shuffled(stream, oldestFirst)
  const forgottenCount = isNamed && chance(stream, 0.4) ? majority(order.length) - 1 : 0
  const forgotten = shuffled(stream, order.slice(0, -1)).slice(0, forgottenCount)
  const pauseTimeouts = isNamed ? [0, 1, 3, 12] : [0, 0.2, 1]

  for (const [i, id] of order.entries()) {
    if (i > 0) cluster.run(pick(stream, pauseTimeouts) * cluster.electionTimeout)
    if (forgotten.includes(id)) cluster.start(id)
    else cluster.startConsenting(id)
  }

  for (const id of forgotten) {
    cluster.kill(id)
    cluster.startConsenting(id)
  }
}

/** The recovered cluster must be as good as any: a new voter takes the place of all followers. */
function replaceFollowers<Message, Durable>(cluster: RestoredCluster<Message, Durable>): void {
  const leader = cluster.awaitLeader()
  const followers = cluster.voters.filter((id) => id !== leader)

  addVoter(cluster, 'n2')
  removeVoters(cluster, followers)
}

function copyVolume<Message, Durable>(cluster: RestoredCluster<Message, Durable>, id: NodeId): Copy {
  // A leader may apply a write before it has stored it.
  const { appended, durable } = cluster.runningMember(id).journal
  const storedWrites = durable === appended ? cluster.listOf(id) : []

  const writeCount = storedWrites.filter((value) => cluster.acknowledged.includes(value)).length
  return { files: cluster.node(id).disk.copy(), writeCount }
}

/** Makes copies that the members take for a restore: it has a name, or the newest shows that all others are outdated. */
function copyFarApart<Message, Durable>(cluster: RestoredCluster<Message, Durable>, stream: RandomState): Copies {
  const copies: Copies = new Map()
  // With few writes between the copies, the undecided proposals in one copy reach the slots that another has missed.
  const writeCounts = pick(stream, [[0], [0, 2, 10]])

  if (chance(stream, 0.5)) {
    const leader = cluster.awaitLeader()
    copies.set(leader, copyCutOffLeader(cluster, leader))
  }

  const uncopied = shuffled(stream, cluster.voters).filter((id) => !copies.has(id))
  for (const [i, id] of uncopied.entries()) {
    // A write moves all journals beyond the earlier copies, and the watermarks then show that.
    const isNewest = i === uncopied.length - 1
    cluster.write(isNewest ? 1 : 0)
    const needsWatermarks = isNewest && cluster.restoreName === undefined
    cluster.run(needsWatermarks ? watermarksSavedMs : pick(stream, [0, 50, 500]))
    cluster.write(pick(stream, writeCounts))

    if (chance(stream, isNewest ? 0.8 : 0.2)) makeLag(cluster, id, stream)
    copies.set(id, copyVolume(cluster, id))
  }
  return copies
}

/**
 * Makes copies that the members may take for a power failure, so that they hold an ordinary election. None is of a leader
 * that was cut off: the members judge a log by its length, and would take its undecided entries for committed ones.
 */
function copyCloseTogether<Message, Durable>(cluster: RestoredCluster<Message, Durable>, stream: RandomState): Copies {
  const copies: Copies = new Map()

  // The newest copy is of a follower, so that it can have a gap.
  const leader = cluster.awaitLeader()
  const order = shuffled(stream, cluster.voters)
  if (order.at(-1) === leader) order.reverse()

  for (const id of order) {
    cluster.write(pick(stream, [0, 0, 0, 2]))
    cluster.run(pick(stream, [2, 50, 400]))

    const isNewest = copies.size === cluster.voters.length - 1
    if (isNewest || chance(stream, 0.3)) makeLag(cluster, id, stream)
    copies.set(id, copyVolume(cluster, id))
  }
  return copies
}

/** Returns a copy of the leader's volume with proposals that no other member gets. The leader then restarts. */
function copyCutOffLeader<Message, Durable>(cluster: RestoredCluster<Message, Durable>, leader: NodeId): Copy {
  cluster.cutOffWithProposals(leader)
  const copy = copyVolume(cluster, leader)

  cluster.kill(leader)
  cluster.heal()
  cluster.write(1)
  cluster.start(leader)
  cluster.eventually(() => cluster.isHealthy)
  return copy
}

/** Lets a follower miss some writes, and returns just after it has been sent the next ones. */
function makeLag<Message, Durable>(cluster: RestoredCluster<Message, Durable>, id: NodeId, stream: RandomState): void {
  const leader = cluster.awaitLeader()
  if (id === leader) return

  cluster.cut.add(`${leader}>${id}`)
  cluster.write(pick(stream, [1, 1, 2, 10]))
  cluster.heal()
  cluster.write(pick(stream, [1, 3]))
  cluster.run(pick(stream, [2, 20]))
}

/** Cuts off a voter just before the recovery election, or cuts the power of some members during it or just after it. */
function disturbRecovery<Message, Durable>(cluster: RestoredCluster<Message, Durable>, stream: RandomState): void {
  const disturb = pick(stream, [isolateBeforeElection, crashDuringElection, crashFirstLeader])
  disturb(cluster, stream)
}

/** The first leader fails as soon as the others follow it, so that its successor has to finish the recovery. */
function crashFirstLeader<Message, Durable>(cluster: RestoredCluster<Message, Durable>, stream: RandomState): void {
  const leaderOf = (id: NodeId): NodeId | undefined => cluster.member(id)?.status.leader
  const followerCount = (): number => cluster.voters.filter((id) => (leaderOf(id) ?? id) !== id).length
  const awaitedCount = within(stream, 0, cluster.voters.length - 1)
  cluster.eventually(() => cluster.leader() !== undefined && followerCount() >= awaitedCount)

  const leader = cluster.leader()
  if (leader === undefined) return

  // The others notice a killed process at once, and elect its successor before they have examined each other again.
  cluster.kill(leader)
  cluster.run(pick(stream, [0, 4]) * cluster.electionTimeout)
  cluster.start(leader)
}

function isolateBeforeElection<Message, Durable>(
  cluster: RestoredCluster<Message, Durable>,
  stream: RandomState,
): void {
  // The members need a little more than an election timeout to confirm that a recovery is due.
  cluster.run(between(stream, 0.8, 1.6) * cluster.electionTimeout)

  const victim = pick(stream, cluster.voters)
  for (const id of cluster.voters) cluster.cut.add(`${victim}>${id}`).add(`${id}>${victim}`)
  cluster.run(3 * cluster.electionTimeout)
  cluster.heal()
}

function crashDuringElection<Message, Durable>(cluster: RestoredCluster<Message, Durable>, stream: RandomState): void {
  const hasElectionBegun = (): boolean => cluster.hasBegunRecovery || cluster.leader() !== undefined
  const crashCount = pick(stream, [0, 1, 3])
  if (crashCount === 0 || !cluster.eventually(hasElectionBegun)) return

  for (let i = 0; i < crashCount; i++) {
    cluster.run(between(stream, 0, pick(stream, [2, 10, 100])))

    // The leader is listed twice, and so is the most likely victim.
    const victim = pick(stream, [cluster.leader() ?? pick(stream, cluster.voters), ...cluster.voters])
    cluster.powerCut(victim)
    cluster.run(pick(stream, [0, 0.3, 2]) * cluster.electionTimeout)
    cluster.start(victim)
  }
}
