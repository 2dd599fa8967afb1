import { majority, present, type NodeId, type RandomState } from '../../../core/index.ts'
import { chance, pick, shuffled, within, type RestoreChecks } from '../../../simulator/index.ts'
import type { RestoredCluster } from './restored-cluster.ts'

// A restore in which most voters lose records, but at least one of them is damaged rather than reverted: it loses its
// snapshot files, or a record in the middle of its journal. The rest of its journal still shows how far the log had
// reached. The cluster may recover only from a voter that has all of it.

/** The number of log entries between snapshots that this restore needs. */
export const entriesPerSnapshot = 20

/** How long a cluster that may refuse the recovery is watched, in election timeouts. */
const refusalTimeouts = 14

type Files = ReadonlyMap<string, Uint8Array>

/** Damages a majority, often while the other voters lag, and checks that no acknowledged write is lost. */
export function damageMajority<Message, Durable>(
  cluster: RestoredCluster<Message, Durable>,
  stream: RandomState,
  checks: RestoreChecks,
): void {
  // Every voter gets a snapshot.
  cluster.write(within(stream, entriesPerSnapshot, 2 * entriesPerSnapshot))

  const deposed = chance(stream, 0.4) ? [cluster.awaitLeader()] : []
  const voters = [...shuffled(stream, cluster.voters).filter((id) => !deposed.includes(id)), ...deposed]
  const victims = voters.slice(0, majority(voters.length))
  const others = voters.slice(victims.length)
  const stale = others.filter((id) => deposed.includes(id) || chance(stream, 0.8))
  const mayRefuse = stale.length === others.length

  for (const id of deposed) cluster.cutOffWithProposals(id)
  for (const id of stale) cluster.kill(id)
  cluster.heal()
  cluster.write(1)
  cluster.run(cluster.electionTimeout)

  const damages = writeAndChooseDamage(cluster, stream, victims)
  // After few writes, the log of a deposed leader is still the longest.
  cluster.write(pick(stream, [2, 2, 3, 15, 2 * entriesPerSnapshot]))
  cluster.run(cluster.electionTimeout)
  if (mayRefuse && chance(stream, 0.3)) beginCatchingUp(cluster, stale)
  const oldHistory = [...cluster.acknowledged]

  for (const id of voters) if (cluster.isUp(id)) cluster.kill(id)
  for (const { inflict } of damages) inflict()
  for (const id of cluster.voters) cluster.startConsenting(id)

  const story = damages.map(({ description }) => description).join(', ')
  const check = mayRefuse ? checks.losesNothingToDamage : checks.continues
  check.markInForce()
  const acceptsWrites = mayRefuse ? cluster.tryWrite(refusalTimeouts * cluster.electionTimeout) : cluster.tryWrite()
  if (mayRefuse && !acceptsWrites) return

  const list = acceptsWrites ? cluster.agreedList() : undefined
  if (list === undefined) return checks.continues.fail(`${story}, and now ${cluster.describeVoters()}`)

  const lost = oldHistory.filter((value) => !list.includes(value))
  if (lost.length === 0) return

  checks.losesNothingToDamage.fail(
    `${story}, and the cluster continues without ${lost.length} of ${oldHistory.length} acknowledged writes`,
  )
}

/** What will happen to one voter's disk. */
interface Damage {
  readonly description: string
  readonly inflict: () => void
}

/** Makes one write, and chooses a damage for each victim that destroys its record of that write. */
function writeAndChooseDamage<Message, Durable>(
  cluster: RestoredCluster<Message, Durable>,
  stream: RandomState,
  victims: readonly NodeId[],
): Damage[] {
  const copies = new Map(victims.map((id) => [id, cluster.node(id).disk.copy()]))
  cluster.write(1)
  cluster.run(cluster.electionTimeout)

  const usualKind = pick(stream, ['snapshots', 'hole'] as const)
  return victims.map((id, i): Damage => {
    const { disk } = cluster.node(id)
    const copy = present(copies.get(id), 'each victim has a copy')

    // Without a name, a revert that nobody notices leads to an ordinary election, which no consent governs.
    const mayBeReverted = i > 0 && cluster.restoreName !== undefined
    if (mayBeReverted && chance(stream, 0.3))
      return { description: `${id} was reverted`, inflict: () => disk.revert(copy) }

    const kind = pick(stream, [usualKind, usualKind, 'snapshots', 'hole'] as const)
    const record = kind === 'hole' ? firstNewByte(copy, disk.copy()) : undefined
    if (record === undefined) {
      return { description: `${id} lost its snapshots`, inflict: () => deleteSnapshots(cluster, id) }
    }

    const corruptRecord = (): void => {
      // A later snapshot may have replaced the whole segment.
      if (disk.files.has(record.name)) disk.corrupt(record.name, record.offset)
      else deleteSnapshots(cluster, id)
    }
    return { description: `${id} lost a record`, inflict: corruptRecord }
  })
}

/** Finds the first byte that was appended to a segment of the journal. Returns undefined if a new segment was begun. */
function firstNewByte(before: Files, after: Files): { readonly name: string; readonly offset: number } | undefined {
  const changes = [...after]
    .filter(([name]) => name.startsWith('journal-'))
    .map(([name, bytes]) => ({ name, offset: bytes.findIndex((byte, i) => byte !== (before.get(name)?.[i] ?? 0)) }))
    .filter(({ offset }) => offset >= 0)

  const [change] = changes
  return changes.length === 1 && change?.offset !== 0 ? change : undefined
}

/** Starts the stale voters, and returns just after they have been sent a new write. They may lack the earlier ones. */
function beginCatchingUp<Message, Durable>(cluster: RestoredCluster<Message, Durable>, stale: readonly NodeId[]): void {
  for (const id of stale) cluster.start(id)
  cluster.eventually(() => stale.every((id) => cluster.member(id)?.status.leader !== undefined))

  cluster.write(1)
  cluster.run(2)
}

function deleteSnapshots<Message, Durable>(cluster: RestoredCluster<Message, Durable>, id: NodeId): void {
  const { disk } = cluster.node(id)
  const snapshots = [...disk.files.keys()].filter((name) => /^snapshot-\d/.test(name))

  // Truncating a file to `undefined` deletes it.
  for (const name of snapshots) disk.truncate(name, undefined)
}
