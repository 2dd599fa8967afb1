import { present, Writer, type NodeId } from '../../../core/index.ts'
import type { MemberWithLeases } from '../../../assembly/index.ts'
import type { Service, World } from '../../../simulator/index.ts'
import { encodeOperation, type StoreContext } from '../../../store/index.ts'

/**
 * A member notices a full disk only when it has used up the segment files that its journal has prepared or can reuse.
 * So this many writes at the beginning are large, and later ones are small.
 */
const largeWrites = 100

interface ServiceTraits {
  /** The number of healthy voters beyond a quorum. */
  readonly spare: number
  /** False if leadership may move without a fault. */
  readonly isLeaderStable: boolean
  /**
   * Whether the network's delays alone keep deposing the leader. With slow disks too, no leader would get anything
   * done.
   */
  readonly hasLongDelays: boolean
  /** How many commands the engine can decide with one sync, or Infinity if there is no limit. */
  readonly commandsPerSync: number
}

/**
 * Presents the healthy voters of a simulated store as a `Service`. The simulator causes an outage, or slows all disks
 * down, and meanwhile writes to the service and checks how soon those writes succeed.
 */
export function storeService<Message, Durable>(
  world: World<MemberWithLeases<Message, Durable, StoreContext>>,
  members: readonly NodeId[],
  { spare, isLeaderStable, hasLongDelays, commandsPerSync }: ServiceTraits,
): Service {
  const member = (id: NodeId): MemberWithLeases<Message, Durable, StoreContext> =>
    present(world.node(id).member, `${id} runs`)
  let acknowledgedWrites = 0

  // The "first leader" is the one that the members follow now, before the outage begins.
  const leader = members.map((id) => member(id).status.leader).find((known) => known !== undefined)
  const term = Math.max(...members.map((id) => member(id).status.term))
  const followsFirstLeader = (id: NodeId): boolean => {
    const { status } = member(id)
    return status.leader === leader && status.term === term
  }

  // The simulator slows the disks down only if the cluster can be expected to cope (`hasTimeToSpare`). That needs a
  // network without long delays, and the two conditions below.

  // PBFT works only on the log indexes within a window. If that cannot hold a request from each member and a
  // checkpoint, the members wait for each other's syncs. So we ask for two indexes per voter. Only PBFT has a window.
  const hasRoomForAll = members.every((id) => {
    const { window, membership } = member(id).status
    return window === undefined || window.high - window.low >= 2 * membership.voters.length
  })

  // A write is allowed the time of a few syncs, in which the engine must be able to decide all commands in flight. By
  // default a member has up to two (`proposals.undecided`), so five members need an engine that decides 10 in 8 syncs.
  const commandsInFlightPerMember = 2
  const syncsPerWrite = 8
  const isFastEnough = commandsInFlightPerMember * members.length <= syncsPerWrite * commandsPerSync

  return {
    members,
    hasTimeToSpare: hasRoomForAll && isFastEnough && !hasLongDelays,
    spare,
    leader,
    followsFirstLeader: isLeaderStable ? followsFirstLeader : undefined,
    // `done` is told whether the write succeeded.
    write: (id, done, isSmall = false) => {
      const isLarge = !isSmall && acknowledgedWrites < largeWrites
      // A large write fills an eighth of a segment file, up to 64 KiB.
      const bytes = isLarge ? Math.min(member(id).options.segmentBytes / 8, 64 * 1024) : 1
      member(id).submit(deletionOfMissingKey(bytes), {
        applied: () => {
          acknowledgedWrites++
          done(true)
        },
        // Only a read would get this callback.
        readable: () => done(false),
        failed: () => done(false),
      })
    },
    applied: (id) => member(id).applied,
    checkHealth: (id) => member(id).checkHealth(),
    problem: (id) => member(id).problem,
    hasLeader: (id) => member(id).status.leader !== undefined,
  }
}

/** Encodes a write that takes space in the journal, but changes neither the store nor what the other clients see. */
function deletionOfMissingKey(keyBytes: number): Uint8Array {
  const out = new Writer()
  const key = new Uint8Array(keyBytes).fill(0xff)
  encodeOperation(out, { type: 'deleteRange', key, rangeEnd: new Uint8Array(0), prevKv: false })
  return out.written.slice()
}
