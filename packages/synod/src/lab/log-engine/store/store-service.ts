import { present, Writer, type NodeId } from '../../../core/index.ts'
import type { MemberWithLeases } from '../../../assembly/index.ts'
import type { Service, World } from '../../../simulator/index.ts'
import { encodeOperation, type StoreContext } from '../../../store/index.ts'

/** This many large writes use up the journal's prepared and reusable segments. Later writes are small. */
const largeWrites = 100

interface ServiceTraits {
  /** The number of healthy voters beyond a quorum. */
  readonly spare: number
  /** False if leadership may move without a fault. */
  readonly isLeaderStable: boolean
  /** Whether the plan's delays keep deposing the leader. Slow disks then leave no time between two elections. */
  readonly hasLongDelays: boolean
  /** How many commands the engine can decide with one sync, or Infinity if there is no limit. */
  readonly commandsPerSync: number
}

/**
 * Presents the members of a simulated store as a `Service`. The simulator writes to it during an outage or a slowdown,
 * and checks how soon the writes succeed.
 */
export function storeService<Message, Durable>(
  world: World<MemberWithLeases<Message, Durable, StoreContext>>,
  members: readonly NodeId[],
  { spare, isLeaderStable, hasLongDelays, commandsPerSync }: ServiceTraits,
): Service {
  const member = (id: NodeId): MemberWithLeases<Message, Durable, StoreContext> =>
    present(world.node(id).member, `${id} runs`)
  let acknowledged = 0

  // The "first leader" is the one that the members follow now, before the outage begins.
  const leader = members.map((id) => member(id).status.leader).find((known) => known !== undefined)
  const term = Math.max(...members.map((id) => member(id).status.term))
  const followsFirstLeader = (id: NodeId): boolean => {
    const { status } = member(id)
    return status.leader === leader && status.term === term
  }

  // PBFT orders only the indexes within a window. If that is too small for one request from each member and a
  // checkpoint, the members wait for each other's syncs.
  const hasRoomForAll = members.every((id) => {
    const { window, membership } = member(id).status
    return window === undefined || window.high - window.low >= 2 * membership.voters.length
  })

  // Each member has some commands in flight, and allows a write the time of a few syncs. An engine that cannot decide
  // that many commands in that time is overloaded.
  const commandsInFlightPerMember = 2
  const syncsPerWrite = 8
  const isFastEnough = commandsInFlightPerMember * members.length <= syncsPerWrite * commandsPerSync

  return {
    members,
    // If this is false, the simulator does not slow the disks down.
    hasTimeToSpare: hasRoomForAll && isFastEnough && !hasLongDelays,
    spare,
    leader,
    followsFirstLeader: isLeaderStable ? followsFirstLeader : undefined,
    // `done` is told whether the write succeeded.
    write: (id, done, isSmall = false) => {
      const isLarge = !isSmall && acknowledged < largeWrites
      const bytes = isLarge ? Math.min(member(id).options.segmentBytes / 8, 64 * 1024) : 1
      member(id).submit(deletionOfMissingKey(bytes), {
        applied: () => {
          acknowledged++
          done(true)
        },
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
