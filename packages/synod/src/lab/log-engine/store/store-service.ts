import { present, Writer, type NodeId } from '../../../core/index.ts'
import type { MemberWithLeases } from '../../../assembly/index.ts'
import type { Service, World } from '../../../simulator/index.ts'
import { encodeOperation, type StoreContext } from '../../../store/index.ts'

/**
 * The first writes are large, so that they use up the segment files that the journal has prepared or can reuse. This
 * many are enough for that, and later writes are small.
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

  // The simulator slows the disks down only if the cluster can be expected to cope (`hasTimeToSpare`). The network must
  // not have long delays, and two more conditions must hold.
  //
  // First, PBFT works only on the log indexes within a window. That must have room for a request from each member and a
  // checkpoint, or the members wait for each other's syncs. We ask for two indexes per voter. The other engines have no
  // window.
  const hasRoomForAll = members.every((id) => {
    const { window, membership } = member(id).status
    return window === undefined || window.high - window.low >= 2 * membership.voters.length
  })

  // Second, a write is allowed the time of a few syncs. In that time, the engine must be able to decide all the
  // commands that the members have in flight.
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
  // The writer's `control` buffer holds the encoded bytes.
  return out.control.slice(0, out.length)
}
