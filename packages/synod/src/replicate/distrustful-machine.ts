import {
  Malformed,
  Rejected,
  type Failure,
  type Index,
  type Membership,
  type NodeId,
  type SnapshotSink,
  type SnapshotSource,
  type StateMachine,
} from '../core/index.ts'
import {
  decodeValue,
  isRichText,
  readOperation,
  type MachineContext,
  type Operation,
  type ReplicatedMachine,
} from '../machine/index.ts'
import { outdatedMemberOf } from './command-marks.ts'
import { isMajorityKind, maySwitch, supportersOf } from './version-support.ts'

/**
 * The receiver of an effect cannot tell whether its sender is faulty, and the other members cannot tell whether it was
 * sent. This text is stored in snapshots as a command's outcome, so all releases must use the same one. Do not reword it.
 */
export const noEffects: string =
  'with pbft there are no effects, since the member that performs them may lie: let each member act on `changes()`, and ' +
  'the receiver wait until more of them ask than may lie'

/** The parts of the wrapped machine that are needed here. */
type SessionMachine = StateMachine<MachineContext> &
  Pick<
    ReplicatedMachine<unknown, unknown, unknown>,
    'applyInSteps' | 'proceed' | 'sessions' | 'noEffects' | 'version' | 'isSupported'
  >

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
export class DistrustfulMachine implements StateMachine<MachineContext> {
  private readonly machine: SessionMachine
  /** The proposer of each command that is decided but not yet applied, by log index. */
  private readonly proposers = new Map<Index, Decided>()

  constructor(machine: SessionMachine) {
    this.machine = machine
    machine.noEffects = noEffects
  }

  /** Records who proposed a decided command. Called before the command is applied. */
  decided(index: Index, proposer: NodeId, membership?: Membership): void {
    this.proposers.set(index, { proposer, membership })
  }

  apply(index: Index, operations: Uint8Array, contexts: readonly MachineContext[] | undefined): void {
    if (this.applyInSteps(index, operations, contexts)) while (this.proceed());
  }

  applyInSteps(index: Index, operations: Uint8Array, contexts: readonly MachineContext[] | undefined): boolean {
    const decided = this.proposers.get(index)
    // A snapshot may have skipped earlier commands.
    for (const earlier of this.proposers.keys()) {
      if (earlier > index) break
      this.proposers.delete(earlier)
    }
    const isLenient = this.hasEarlierRelease(decided?.membership)
    if (decided !== undefined && this.mayPropose(decided, index, operations, isLenient))
      return this.machine.applyInSteps(index, operations, contexts, undefined, isLenient)
    for (const context of contexts ?? [])
      this.machine.fail(
        context,
        new Rejected('this member has too many sessions, or another member does not support its operation', {
          code: 'overloaded',
        }),
      )
    return false
  }

  proceed(): boolean {
    return this.machine.proceed()
  }

  /** An earlier release skips an entry with a rich value, and ignores the mark of a strict command. So must this one. */
  private hasEarlierRelease(membership: Membership | undefined): boolean {
    return this.machine.version === 0 && membership !== undefined && outdatedMemberOf(membership) !== undefined
  }

  private mayPropose({ proposer, membership }: Decided, index: Index, bytes: Uint8Array, isLenient: boolean): boolean {
    const sessions = new Map(this.machine.sessions.write().map((session) => [session.number, session]))
    let opened = 0
    const isOwn = (operation: Operation): boolean => {
      switch (operation.type) {
        case 'open': {
          const { member, opening } = operation
          const own = [...sessions.values()].filter((one) => one.member === proposer && one.opening >= opening)
          return member === proposer && own.length + ++opened <= sessionsPerMemberMax
        }
        case 'command':
          if (isLenient && isRichText(operation.text)) return false
          decodeValue(operation.text)
          // Members of an earlier release cannot read a time, and skip the entry.
          if (operation.time !== undefined && this.machine.version === 0) return false
          if (operation.session !== 0 && this.precedesFirstVersion(membership)) return false
          return (sessions.get(operation.session)?.member ?? proposer) === proposer
        case 'digest':
          return operation.digest.member === proposer && operation.digest.index < index
        case 'upgrade':
          if (membership !== undefined && !isMajorityKind(membership, operation.version, operation.kind)) return false
          return membership !== undefined && maySwitch(membership, operation.version)
        case 'performed':
          // There are no effects with this engine.
          return false
      }
    }
    try {
      return operationsIn(bytes).every(isOwn)
    } catch (error) {
      if (error instanceof Malformed) return false
      throw error
    }
  }

  /**
   * Whether a new cluster has yet to switch to a version that its members can run. A command would halt them all. If a
   * correct voter supports the current version, it is this member that lacks it, and the command must halt it.
   */
  private precedesFirstVersion(membership: Membership | undefined): boolean {
    if (this.machine.isSupported || membership === undefined) return false
    return 3 * supportersOf(membership, this.machine.version).length < membership.voters.length
  }

  read(context: MachineContext): void {
    this.machine.read(context)
  }

  fail(context: MachineContext, error: Failure): void {
    this.machine.fail(context, error)
  }

  snapshot(): SnapshotSource {
    return this.machine.snapshot()
  }

  install(): SnapshotSink {
    return this.machine.install()
  }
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
