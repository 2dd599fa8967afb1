import type { NodeId, RandomState } from '../../../core/index.ts'
import { between, chance, pick, shuffled, type RestoreChecks } from '../../../simulator/index.ts'
import type { RestoredCluster } from './restored-cluster.ts'

// A restore in which every voter's volume is replaced by a copy. The copies are made at different times, and often of a
// member that lags, or of a leader whose last proposals are never decided.

type Copies = Map<NodeId, ReadonlyMap<string, Uint8Array>>

/** A member saves its peers' watermarks within this time. Its copy then shows that all earlier copies are outdated. */
const watermarksSavedMs = 6500

/** Copies the volumes, puts the copies back, and checks the state from which the cluster continues. */
export function restoreOlderCopies<Message, Durable>(
  cluster: RestoredCluster<Message, Durable>,
  stream: RandomState,
  checks: RestoreChecks,
): void {
  const writesInEveryCopy = cluster.acknowledged.length
  const copies = chance(stream, 0.7) ? copyFarApart(cluster, stream) : copyCloseTogether(cluster, stream)
  cluster.write(pick(stream, [0, 3]))
  const oldHistory = [...cluster.acknowledged]

  for (const id of cluster.voters) cluster.kill(id)
  for (const [id, copy] of copies) cluster.node(id).disk.revert(copy)
  startVoters(cluster, stream)
  crashDuringRecovery(cluster, stream)

  checks.continues.markInForce()
  const list = cluster.tryWrite() ? cluster.agreedList() : undefined
  if (list === undefined) return checks.continues.fail(`after the restore, ${cluster.describeVoters()}`)

  if (cluster.restoreName !== undefined && !cluster.hasBegunRecovery)
    return checks.continues.fail(`the restore has a name, but no recovery was held: ${cluster.describeVoters()}`)

  checks.keepsPrefix.markInForce()
  const survivors = list.filter((value) => oldHistory.includes(value))
  const isPrefix = survivors.every((value, i) => value === oldHistory[i])
  if (isPrefix && survivors.length >= writesInEveryCopy) return

  checks.keepsPrefix.fail(
    `the writes ${oldHistory.join(' ')} were acknowledged, ${writesInEveryCopy} of them before the first copy, ` +
      `but the cluster continues with ${survivors.join(' ')}`,
  )
}

/** Starts the voters one after another. Only with a named restore do they wait more than ten election timeouts. */
function startVoters<Message, Durable>(cluster: RestoredCluster<Message, Durable>, stream: RandomState): void {
  const pauseTimeouts = cluster.restoreName === undefined ? [0, 0.2, 1] : [0, 1, 15]

  for (const [i, id] of shuffled(stream, cluster.voters).entries()) {
    if (i > 0) cluster.run(pick(stream, pauseTimeouts) * cluster.electionTimeout)
    cluster.startConsenting(id)
  }
}

/** Makes copies of which the newest shows that all others are outdated. */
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
    cluster.run(isNewest ? watermarksSavedMs : pick(stream, [0, 50, 2000]))
    cluster.write(pick(stream, writeCounts))

    if (chance(stream, isNewest ? 0.8 : 0.2)) makeLag(cluster, id, stream)
    copies.set(id, cluster.node(id).disk.copy())
  }
  return copies
}

/**
 * Makes copies that the members may take for a power failure, so that they hold an ordinary election. None is of a leader
 * that was cut off: the members judge a log by its length, and would take its undecided entries for committed ones.
 */
function copyCloseTogether<Message, Durable>(cluster: RestoredCluster<Message, Durable>, stream: RandomState): Copies {
  const copies: Copies = new Map()

  for (const id of shuffled(stream, cluster.voters)) {
    cluster.write(pick(stream, [0, 0, 2]))
    cluster.run(pick(stream, [2, 50, 400]))

    const isNewest = copies.size === cluster.voters.length - 1
    if (isNewest || chance(stream, 0.3)) makeLag(cluster, id, stream)
    copies.set(id, cluster.node(id).disk.copy())
  }
  return copies
}

/** Returns a copy of the leader's volume with proposals that no other member gets. The leader then restarts. */
function copyCutOffLeader<Message, Durable>(
  cluster: RestoredCluster<Message, Durable>,
  leader: NodeId,
): ReadonlyMap<string, Uint8Array> {
  for (const id of cluster.voters) cluster.cut.add(`${leader}>${id}`)
  for (let i = 0; i < cluster.runningMember(leader).options.proposals.undecided; i++) {
    cluster.submitUnawaited(leader)
    cluster.run(5)
  }
  const copy = cluster.node(leader).disk.copy()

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

/** Waits for the recovery election, and then cuts the power of some members, one after another. */
function crashDuringRecovery<Message, Durable>(cluster: RestoredCluster<Message, Durable>, stream: RandomState): void {
  const hasElectionBegun = (): boolean => cluster.hasBegunRecovery || cluster.leader() !== undefined
  const crashCount = pick(stream, [0, 0, 1, 3])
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
