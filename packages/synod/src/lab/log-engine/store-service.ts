import { present, Writer, type NodeId } from '../../core/index.ts'
import type { MemberWithLeases } from '../../assembly/index.ts'
import type { Service, World } from '../../simulator/index.ts'
import { encodeOperation, type StoreContext } from '../../store/index.ts'

/** This many large writes use up the journal's prepared and reusable segments. Later writes are small. */
const largeWrites = 100

/** The members of a replicated store as a service that is written to during an outage. */
export function storeService<Message, Durable>(
  world: World<MemberWithLeases<Message, Durable, StoreContext>>,
  members: readonly NodeId[],
  spare: number,
): Service {
  const member = (id: NodeId): MemberWithLeases<Message, Durable, StoreContext> =>
    present(world.node(id).member, `${id} runs`)
  let acknowledged = 0
  return {
    members,
    spare,
    leader: members.map((id) => member(id).status.leader).find((leader) => leader !== undefined),
    write: (id, done) => {
      const bytes = acknowledged < largeWrites ? Math.min(member(id).options.segmentBytes / 8, 64 * 1024) : 1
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
