import { Malformed, type Index, type Membership, type NodeId } from '../core/index.ts'
import { readUntrustedEntry, type EntryFilter, type MachineState, type Operation } from '../machine/index.ts'
import { membersWithout } from './upgrade/features.ts'
import { mayRaise } from './upgrade/level-support.ts'
import { isMajorityKind, maySwitch, supportersOf } from './upgrade/versions.ts'

interface Decided {
  readonly proposer: NodeId
  /** The membership at the command's log index. */
  readonly membership: Membership | undefined
}

/** A member needs one session, and a few more if responses are lost. Very many would evict other members' sessions. */
const sessionsPerMemberMax = 64

/**
 * Limits the signed batches of clients in one entry. A faulty member then needs hundreds of entries to push a client out
 * of the table of signers, and the other members can propose in between.
 */
export const batchesPerEntryMax = 256

/**
 * Protects a state machine from Byzantine members. The engine proves which member proposed a command, and this class
 * checks that the member may propose each operation in it. If not, every member skips the whole command. A faulty
 * member therefore cannot use another member's session, report a digest in its name, switch the version early, or
 * halt a member with malformed bytes.
 */
export class ByzantineFilter implements EntryFilter {
  /** The proposer of each command that is decided but not yet applied, by log index. */
  private readonly proposers = new Map<Index, Decided>()

  /** Records who proposed a decided command. Called before the command is applied. */
  decided(index: Index, proposer: NodeId, membership?: Membership): void {
    this.proposers.set(index, { proposer, membership })
  }

  /** Returns the entry's operations, or undefined if every member must skip it. */
  admit(index: Index, entry: Uint8Array, state: MachineState): readonly Operation[] | undefined {
    const decided = this.takeDecided(index)
    if (decided === undefined) return undefined

    const operations = readOrSkip(entry, decided.membership, state)
    if (operations === undefined || opensTooMany(operations, decided.proposer, state)) return undefined
    if (operations.filter(isBatch).length > batchesPerEntryMax) return undefined

    const isAllowed = operations.every((operation) => mayPropose(operation, index, decided, state))
    return isAllowed ? operations : undefined
  }

  /** Returns what `decided` has recorded for this index, and forgets everything up to it. */
  private takeDecided(index: Index): Decided | undefined {
    const decided = this.proposers.get(index)

    // A snapshot may have skipped earlier commands.
    for (const earlier of this.proposers.keys()) {
      if (earlier > index) break
      this.proposers.delete(earlier)
    }
    return decided
  }
}

/** Returns undefined if the entry is malformed. Strict commands count as such only if every member knows them. */
function readOrSkip(
  entry: Uint8Array,
  membership: Membership | undefined,
  { rules, version }: MachineState,
): Operation[] | undefined {
  const allKnowStrict = membership === undefined || membersWithout('strict', membership).length === 0
  try {
    return readUntrustedEntry(entry, { rules, version, allKnowStrict })
  } catch (error) {
    if (error instanceof Malformed) return undefined
    throw error
  }
}

function isBatch({ type }: Operation): boolean {
  return type === 'signedCommands' || type === 'orderedQueries'
}

function opensTooMany(operations: readonly Operation[], proposer: NodeId, state: MachineState): boolean {
  let opened = 0
  for (const operation of operations) {
    if (operation.type !== 'open') continue

    // A new session closes those of the member's earlier incarnations, so they do not count.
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
    case 'command':
      if (precedesFirstVersion(state, membership)) return false
      // The session must be the proposer's. An unknown one has expired, and the machine handles that.
      return (state.sessions.owners.get(operation.session)?.member ?? proposer) === proposer
    case 'signedCommands':
    case 'orderedQueries':
      return !precedesFirstVersion(state, membership)
    case 'digest':
      return operation.digest.member === proposer && operation.digest.index < index
    case 'upgrade':
      if (membership !== undefined && !isMajorityKind(membership, operation.version, operation.kind)) return false
      return membership !== undefined && maySwitch(membership, operation.version)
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
      // There are no effects or timers with this engine.
      return false
    case 'run':
    case 'repeat':
      // Nobody may write to the state without a command that all members run.
      return false
    case 'retainKeys':
      // A faulty member can make keys expire anyway, with a wrong time. The others set the retention again.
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
 * Whether a new cluster has yet to switch to a version that its members can run. A command would halt them all. If a
 * correct voter supports the current version, it is this member that lacks it, and the command must halt it.
 */
function precedesFirstVersion(state: MachineState, membership: Membership | undefined): boolean {
  if (state.isSupported || membership === undefined) return false
  // Fewer than a third of the voters can all be faulty.
  return 3 * supportersOf(membership, state.version).length < membership.voters.length
}
