import { Malformed, type Index, type Membership, type NodeId } from '../core/index.ts'
import { readUntrustedEntry, type EntryFilter, type MachineState, type Operation } from '../machine/index.ts'
import { membersWithout } from './upgrade/features.ts'
import { mayRaise } from './upgrade/level-support.ts'
import { isMajorityKind, maySwitch, supportersOf } from './upgrade/versions.ts'

/** What the consensus engine has established about a decided log entry. */
interface Decided {
  readonly proposer: NodeId
  /** The membership at the entry's log index. Undefined if the engine no longer knows it. */
  readonly membership: Membership | undefined
}

/**
 * A member proposes its commands in a session. It needs only one, and a few more if responses are lost. A faulty member
 * that could open very many would evict the sessions of the others.
 */
const sessionsPerMemberMax = 64

/**
 * Clients sign their calls in _batches_, and this limits the batches in one entry. The members remember only so many
 * signing clients, and evict the oldest. A faulty member could invent many clients, and so push a real one out before
 * its batch is applied. With this limit, that takes hundreds of entries, and the other members can propose the real
 * client's batch in between.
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
  private readonly decidedEntries = new Map<Index, Decided>()

  /** Records who proposed a decided entry. Called before the entry is applied. */
  decided(index: Index, proposer: NodeId, membership?: Membership): void {
    this.decidedEntries.set(index, { proposer, membership })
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
    const decided = this.decidedEntries.get(index)

    // Earlier entries are still here if a snapshot has skipped them.
    for (const earlier of this.decidedEntries.keys()) {
      if (earlier > index) break
      this.decidedEntries.delete(earlier)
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
  // A command may be marked as _strict_, which turns on checks for mistakes in the user's code. The earliest builds of
  // Synod do not know that mark. While one of them may be a member, all members must read the entry as it would.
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

    // `opening` is how often the member had been started before it opened a session. The new session closes those from
    // the member's earlier starts, so only the others count.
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
      // This switches the cluster to a new version of the machine. Each voter advertises the `kind` of state that its
      // code has for that version, and a member with another kind would stop. So the kind must be the majority's.
      if (membership === undefined || !isMajorityKind(membership, operation.version, operation.kind)) return false
      return maySwitch(membership, operation.version)
    case 'raise':
      // This raises the cluster's level, which says what features of Synod the members may use.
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
 * Whether a new cluster has yet to switch to the first version of the machine. For example, the state starts at version
 * 0, while the members' code has only version 1. A command at this point would halt them all, so it must be skipped.
 *
 * It is not enough that this member's code lacks the state's version, because this member may be the only one with the
 * wrong code. It must then halt at the command, and not skip a command that the others apply. So the command is skipped
 * only if no correct voter is known to support the version.
 */
function precedesFirstVersion(state: MachineState, membership: Membership | undefined): boolean {
  if (state.isSupported || membership === undefined) return false

  // If fewer than a third of the voters claim to support the version, they may all be faulty.
  return 3 * supportersOf(membership, state.version).length < membership.voters.length
}
