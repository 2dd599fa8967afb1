import { Malformed, membersOf, type Index, type Membership, type NodeId } from '../../core/index.ts'
import { readUntrustedEntry } from '../../machine/index.ts'
import type { AdmittedEntry, EntryFilter, MachineState, Operation } from '../../machine/index.ts'
import { readContact } from '../../member/index.ts'
import { mayPropose, type Decided } from './permissions.ts'
import { perMembership } from '../base/per-membership.ts'

/**
 * A member proposes its commands in a session. It needs only one, and a few more if responses are lost. A faulty member
 * that could open very many would evict the sessions of the others.
 */
const sessionsPerMemberMax = 64

/**
 * Clients sign their calls in _batches_, and this limits the batches in one entry. It slows down this attack:
 *
 * 1. The members remember a limited number of signing clients, and evict the oldest.
 * 2. A faulty member invents many clients, and so pushes a real one out before its batch is applied.
 *
 * With the limit, that takes hundreds of entries. The other members can propose the real client's batch in between.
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

  /**
   * Records who proposed a decided entry, and the membership at its index, unless the engine no longer knows that.
   * Called before `admit`, which runs when the entry is applied.
   */
  decided(index: Index, proposer: NodeId, membership?: Membership): void {
    this.decidedEntries.set(index, { proposer, membership })
  }

  /** Returns undefined if every member must skip the entry. */
  admit(index: Index, entry: Uint8Array, state: MachineState): AdmittedEntry | undefined {
    const decided = this.takeDecided(index)
    if (decided === undefined) return undefined

    const operations = readOrSkip(entry, decided.membership, state)
    if (operations === undefined || opensTooMany(operations, decided.proposer, state)) return undefined
    if (operations.filter(isClientBatch).length > batchesPerEntryMax) return undefined

    const isAllowed = operations.every((operation) => mayPropose(operation, index, decided, state))
    if (!isAllowed) return undefined

    const { proposer, membership } = decided
    return { operations, origin: membership && { proposer, voters: membership.voters } }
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

/**
 * A command may be marked as _strict_, which turns on checks for mistakes in the user's code. The earliest builds of
 * Synod did not know that mark. An old entry from a time when one of them was a member must be read as it was then, so
 * this rule must never change.
 */
const knowStrict = perMembership((membership) =>
  membersOf(membership).every((member) => {
    const { disk, features } = readContact(membership.contacts[member])
    const hasStarted = disk !== undefined
    return !hasStarted || features.includes('strict')
  }),
)

/** Returns the entry's operations, or undefined if it is malformed or some member could not read it. */
function readOrSkip(
  entry: Uint8Array,
  membership: Membership | undefined,
  { rules, version }: MachineState,
): Operation[] | undefined {
  const allKnowStrict = membership === undefined || knowStrict(membership)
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

    // An `open` operation creates a session, and its `opening` counts the starts of the member's process. A session
    // from the third start closes that member's sessions from the first two, so those do not count.
    const sessions = [...state.sessions.owners.values()]
    const kept = sessions.filter(({ member, opening }) => member === proposer && opening >= operation.opening)
    opened++
    if (kept.length + opened > sessionsPerMemberMax) return true
  }
  return false
}
