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

  const leader = members.map((id) => member(id).status.leader).find((known) => known !== undefined)
  const term = Math.max(...members.map((id) => member(id).status.term))
  const followsFirstLeader = (id: NodeId): boolean => {
    const { status } = member(id)
    return status.leader === leader && status.term === term
  }

  // In a window that is too small for one request from each member and a checkpoint, they wait for each other's syncs.
  const hasRoomForAll = members.every((id) => {
    const { window, membership } = member(id).status
    return window === undefined || window.high - window.low >= 2 * membership.voters.length
  })

  // Each member has two commands in flight, and gives a write eight syncs. A slower engine is overloaded, and says so.
  const isFastEnough = 2 * members.length <= 8 * commandsPerSync

  return {
    members,
    hasTimeToSpare: hasRoomForAll && isFastEnough && !hasLongDelays,
    spare,
    leader,
    followsFirstLeader: isLeaderStable ? followsFirstLeader : undefined,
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

/** Takes space in the journal, but changes neither the store nor what the other clients see. */
function deletionOfMissingKey(keyBytes: number): Uint8Array {
  const out = new Writer()
  const key = new Uint8Array(keyBytes).fill(0xff)
  encodeOperation(out, { type: 'deleteRange', key, rangeEnd: new Uint8Array(0), prevKv: false })
  return out.control.slice(0, out.length)
}
