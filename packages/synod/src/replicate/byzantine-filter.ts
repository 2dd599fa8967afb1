import { Malformed, type Index, type Membership, type NodeId } from '../core/index.ts'
import { readUntrustedEntry, type EntryFilter, type MachineState, type Operation } from '../machine/index.ts'
import { membersWithout } from './upgrade/features.ts'
import { mayRaise } from './upgrade/level-support.ts'
import { isMajorityKind, maySwitch, supportersOf } from './upgrade/versions.ts'

/** What the consensus engine has established about a decided log entry. */
interface Decided {
  readonly proposer: NodeId
  /** The membership at the entry's log index. */
  readonly membership: Membership | undefined
}

/**
 * A member proposes its commands in a session. It needs only one, and a few more if responses are lost. A faulty member
 * that could open very many would evict the sessions of the others.
 */
const sessionsPerMemberMax = 64

/**
 * Limits the batches of clients in one entry. The table that remembers signing clients evicts the oldest, so a faulty
 * member could push a client out with batches of its own. With this limit, that takes hundreds of entries, and the
 * other members can propose the client's batch in between.
 */
export const batchesPerEntryMax = 256

/**
 * Protects a state machine from Byzantine members. A log entry is a list of operations. The engine proves which member
 * proposed the entry, and this class checks that the member may propose each of its operations. If not, every member
 * skips the whole entry. A faulty member therefore cannot use another member's session, report a checksum in its name,
 * switch the machine's version early, or halt a member with malformed bytes.
 */
export class ByzantineFilter implements EntryFilter {
  /** The entries that are decided but not yet applied, by log index. */
  private readonly proposers = new Map<Index, Decided>()

  /** Records who proposed a decided entry. Called before the entry is applied. */
  decided(index: Index, proposer: NodeId, membership?: Membership): void {
    this.proposers.set(index, { proposer, membership })
  }

  /** Returns the entry's operations, or undefined if every member must skip it. */
  admit(index: Index, entry: Uint8Array, state: MachineState): readonly Operation[] | undefined {
    const decided = this.takeDecided(index)
    if (decided === undefined) return undefined

    const operations = readOrSkip(entry, decided.membership, state)
    if (operations === undefined || opensTooMany(operations, decided.proposer, state)) return undefined
    if (operations.filter(isClientBatch).length > batchesPerEntryMax) return undefined

    const isAllowed = operations.every((operation) => mayPropose(operation, index, decided, state))
    return isAllowed ? operations : undefined
  }

  /** Returns what `decided` has recorded for this index, and forgets everything up to it. */
  private takeDecided(index: Index): Decided | undefined {
    const decided = this.proposers.get(index)

    // Earlier entries are still here if a snapshot has skipped them.
    for (const earlier of this.proposers.keys()) {
      if (earlier > index) break
      this.proposers.delete(earlier)
    }
    return decided
  }
}

/** Returns the entry's operations, or undefined if it is malformed or some member could not read it. */
function readOrSkip(
  entry: Uint8Array,
  membership: Membership | undefined,
  { rules, version }: MachineState,
): Operation[] | undefined {
  // The earliest builds do not know strict commands, which changes how an entry must be read.
  const allKnowStrict = membership === undefined || membersWithout('strict', membership).length === 0
  try {
    return readUntrustedEntry(entry, { rules, version, allKnowStrict })
  } catch (error) {
    if (error instanceof Malformed) return undefined
    throw error
  }
}

function isClientBatch({ type }: Operation): boolean {
  return type === 'signedCommands' || type === 'orderedQueries'
}

/** Whether the entry would leave its proposer with more than `sessionsPerMemberMax` sessions. */
function opensTooMany(operations: readonly Operation[], proposer: NodeId, state: MachineState): boolean {
  let opened = 0
  for (const operation of operations) {
    if (operation.type !== 'open') continue

    // `opening` counts a member's restarts. A new session closes those from before a restart, so they do not count.
    const sessions = [...state.sessions.owners.values()]
    const kept = sessions.filter(({ member, opening }) => member === proposer && opening >= operation.opening)
    opened++
    if (kept.length + opened > sessionsPerMemberMax) return true
  }
  return false
}

function mayPropose(
  operation: Operation,
  index: Index,
  { proposer, membership }: Decided,
  state: MachineState,
): boolean {
  switch (operation.type) {
    case 'open':
      return operation.member === proposer
    case 'command': {
      if (precedesFirstVersion(state, membership)) return false

      // The session must be the proposer's. One without an owner has expired, and the machine handles that.
      const owner = state.sessions.owners.get(operation.session)?.member
      return owner === undefined || owner === proposer
    }
    case 'signedCommands':
    case 'orderedQueries':
      return !precedesFirstVersion(state, membership)
    case 'digest':
      // A member may report only its own checksum, and only for a state from before this entry.
      return operation.digest.member === proposer && operation.digest.index < index
    case 'upgrade':
      // A switch to a new version of the machine must name the kind of machine that most voters have for it.
      if (membership === undefined || !isMajorityKind(membership, operation.version, operation.kind)) return false
      return maySwitch(membership, operation.version)
    case 'raise':
      return membership !== undefined && mayRaise(membership, operation.level)
    case 'performed':
    case 'fire':
    case 'fireInVersion':
    case 'suspendTimers':
    case 'resumeTimers':
    case 'retryTimers':
    case 'dropTimers':
    case 'attemptTimers':
      // PBFT has no effects or timers.
      return false
    case 'run':
    case 'repeat':
      // These belong to `execution: 'leader'`. Under PBFT, the state changes only by commands that all members run.
      return false
    case 'retainKeys':
      // This sets how long idempotency keys are kept. Forbidding it would not help, because a faulty member can also
      // make keys expire by proposing a wrong time. The other members set the retention back.
      return true
    case 'inputs':
    case 'clock':
    case 'compare':
    case 'votes':
    case 'content':
    case 'nothing':
      return true
  }
}

/**
 * Whether a new cluster has yet to switch to the first version of the machine that its members can run. A command at
 * this point would halt them all, so it must be skipped.
 *
 * This member cannot tell that from its own code alone. If a correct voter supports the current version, then this
 * member is the one with the wrong code. It must then halt at the command, and not skip a command that others apply.
 */
function precedesFirstVersion(state: MachineState, membership: Membership | undefined): boolean {
  if (state.isSupported || membership === undefined) return false

  // If fewer than a third of the voters claim to support the version, they may all be faulty.
  return 3 * supportersOf(membership, state.version).length < membership.voters.length
}
