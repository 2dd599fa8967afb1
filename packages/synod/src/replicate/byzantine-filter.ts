import { Malformed, type Index, type Membership, type NodeId } from '../core/index.ts'
import { decodeValue, isClientCall, isName, isRichText, readOperation } from '../machine/index.ts'
import type { Admission, MachineState, Operation } from '../machine/index.ts'
import { isMajorityKind, mayFinalize, maySwitch, membersWithout, supportersOf } from './features.ts'

interface Decided {
  readonly proposer: NodeId
  /** The membership at the command's log index. */
  readonly membership: Membership | undefined
}

/** A member needs one session, and a few more if responses are lost. Very many would evict other members' sessions. */
const sessionsPerMemberMax = 64

/**
 * Protects a state machine from Byzantine members. The engine proves which member proposed a command, and this class
 * checks that the member may propose each operation in it. If not, every member skips the whole command. A faulty
 * member therefore cannot use another member's session, report a digest in its name, switch the version early, or
 * halt a member with malformed bytes.
 */
export class ByzantineFilter {
  /** The proposer of each command that is decided but not yet applied, by log index. */
  private readonly proposers = new Map<Index, Decided>()

  /** Records who proposed a decided command. Called before the command is applied. */
  decided(index: Index, proposer: NodeId, membership?: Membership): void {
    this.proposers.set(index, { proposer, membership })
  }

  admit(index: Index, bytes: Uint8Array, state: MachineState): Admission {
    const decided = this.proposers.get(index)
    // A snapshot may have skipped earlier commands.
    for (const earlier of this.proposers.keys()) {
      if (earlier > index) break
      this.proposers.delete(earlier)
    }
    if (decided === undefined) return 'refused'
    const { proposer, membership } = decided
    // An earlier release skips an entry with a rich value, and ignores the mark of a strict command. So must this one.
    const isLenient = state.version === 0 && membership !== undefined && membersWithout('strict', membership).length > 0
    const sessions = state.sessions.owners
    let opened = 0
    const isOwn = (operation: Operation): boolean => {
      switch (operation.type) {
        case 'open': {
          const { member, opening } = operation
          const own = [...sessions.values()].filter((one) => one.member === proposer && one.opening >= opening)
          return member === proposer && own.length + ++opened <= sessionsPerMemberMax
        }
        case 'command':
          if (!hasValidIdentity(operation, state)) return false
          if (isLenient && isRichText(operation.text)) return false
          decodeValue(operation.text)
          // Members of an earlier release cannot read a time, and skip the entry.
          if (operation.time !== undefined && state.version === 0) return false
          if (operation.session !== 0 && precedesFirstVersion(state, membership)) return false
          return (sessions.get(operation.session)?.member ?? proposer) === proposer
        case 'digest':
          return operation.digest.member === proposer && operation.digest.index < index
        case 'upgrade':
          if (membership !== undefined && !isMajorityKind(membership, operation.version, operation.kind)) return false
          return membership !== undefined && maySwitch(membership, operation.version)
        case 'finalize':
          return membership !== undefined && mayFinalize(membership)
        case 'performed':
        case 'fire':
          // There are no effects or timers with this engine.
          return false
      }
    }
    try {
      if (!operationsIn(bytes).every(isOwn)) return 'refused'
      return isLenient ? 'lenient' : 'accepted'
    } catch (error) {
      if (error instanceof Malformed) return 'refused'
      throw error
    }
  }
}

/** Members of an earlier release cannot read a key or a client's call, and skip the entry. */
function hasValidIdentity({ key, client }: Extract<Operation, { type: 'command' }>, state: MachineState): boolean {
  if (key === undefined && client === undefined) return true
  return state.isFinalized && (key === undefined || isName(key.name)) && (client === undefined || isClientCall(client))
}

/**
 * Whether a new cluster has yet to switch to a version that its members can run. A command would halt them all. If a
 * correct voter supports the current version, it is this member that lacks it, and the command must halt it.
 */
function precedesFirstVersion(state: MachineState, membership: Membership | undefined): boolean {
  if (state.isSupported || membership === undefined) return false
  return 3 * supportersOf(membership, state.version).length < membership.voters.length
}

/** Each operation is prefixed with its length. */
function operationsIn(bytes: Uint8Array): Operation[] {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  const operations: Operation[] = []
  for (let at = 0; at < bytes.length;) {
    const end = bytes.length - at < 4 ? Infinity : at + 4 + view.getUint32(at, true)
    if (end > bytes.length) throw new Malformed('an operation is truncated')
    operations.push(readOperation(bytes.subarray(at + 4, end)))
    at = end
  }
  return operations
}
