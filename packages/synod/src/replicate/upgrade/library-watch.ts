import { membersOf, type EngineStatus, type Index, type Membership, type NodeId } from '../../core/index.ts'
import type { ReplicatedMachine } from '../../machine/index.ts'
import type { LocalMember } from '../base/local-member.ts'
import { perMembership } from '../base/per-membership.ts'
import type { Signals } from '../base/signals.ts'
import type { ReplicaState } from '../base/states.ts'
import { libraryInUseOn, libraryOf } from './libraries.ts'

interface LibraryWatchParts {
  readonly member: Pick<LocalMember, 'self' | 'status' | 'alarm' | 'enter' | 'halt'>
  readonly machine: Pick<ReplicatedMachine, 'requestSnapshot'>
  /** This process's library. Undefined if the machine has none. */
  readonly library: string | undefined
  readonly state: ReplicaState
  readonly signals: Signals
}

/**
 * Replaces the log with a snapshot when a member's library has changed, as SQLite does with an update of Node.js. The
 * new library may compute other results from the earlier entries, so a peer that lacks them must get the state instead.
 *
 * Every member does this, because any of them may become the leader. The change is found in the log itself, so a member
 * that crashes before its snapshot finds it again.
 */
export class LibraryWatch {
  /** The index of the last committed change that this incarnation has seen, or 0. It stays when the log is discarded. */
  lastChange: Index = 0
  private readonly parts: LibraryWatchParts

  constructor(parts: LibraryWatchParts) {
    this.parts = parts

    parts.signals.statusChanged.on(() => this.review())
    parts.state.changed.on(() => this.review())
    parts.signals.replayDiffered.on((index) => this.haltIfLibraryHasChanged(index))
  }

  /** Whether the log still has entries that may be from before a change, even from one that is not committed yet. */
  get hasEntriesBeforeChange(): boolean {
    const { memberships = [], compacted } = this.parts.member.status
    return Math.max(lastChangeIn(memberships), unknownThrough(memberships)) > compacted
  }

  private review(): void {
    const { member, machine, state } = this.parts
    if (state.name === 'stopped') return

    const { memberships = [], decided } = member.status
    const committed = memberships.filter(({ index }) => index <= decided)
    this.lastChange = Math.max(this.lastChange, lastChangeIn(committed))

    // A member that has just started may have replayed entries with the new library. As long as it has not saved that
    // state, a start with the previous library can still compute the right one.
    if (state.allows.saving) machine.requestSnapshot(Math.max(this.lastChange, unknownThrough(committed)))
  }

  /**
   * After a crash, a member replays its last entries, perhaps with a new library. A comparison cannot be trusted
   * to find a result that differs: if a majority has done the same, it confirms a change to acknowledged data.
   */
  private haltIfLibraryHasChanged(index: Index): void {
    const { member, library } = this.parts
    const { memberships = [] } = member.status

    const atEntry = memberships.findLast((placed) => placed.index <= index)
    const earlier = atEntry && libraryInUseOn(atEntry.membership, member.self)
    if (earlier === undefined || earlier.library === library) return

    const message =
      `the write at index ${index} gives another result with ${library}. This member had ${earlier.library} then, ` +
      `and has not saved the write: start it with ${earlier.runtime}, read from it, close it, and update it again`
    // The member is in the middle of an entry, and must not be called now.
    member.alarm(() => member.enter(() => member.halt({ code: 'incompatible', message }))).soon()
  }
}

type Memberships = NonNullable<EngineStatus['memberships']>

/**
 * Returns the index through which the libraries are unknown, or 0 if the machine has none. Multi-Paxos keeps some entries
 * before its snapshot, but forgets their memberships at a restart. Those entries may be from before a change.
 */
function unknownThrough([oldest]: Memberships): Index {
  return oldest !== undefined && publishedLibraries(oldest.membership).size > 0 ? oldest.index : 0
}

/** Returns the index of the last membership that changes the cluster's libraries, or 0. */
function lastChangeIn(memberships: Memberships): Index {
  const change = memberships.findLast(({ membership }, position) => {
    const previous = memberships[position - 1]
    return previous !== undefined && changesLibraries(previous.membership, membership)
  })
  return change?.index ?? 0
}

/** Whether a member has changed its library, or has come or gone while the cluster has more than one. */
function changesLibraries(previous: Membership, next: Membership): boolean {
  const before = publishedLibraries(previous)
  const after = publishedLibraries(next)

  const libraries = new Set([...before.values(), ...after.values()])
  const members = [...before.keys(), ...after.keys()]
  return libraries.size > 1 && members.some((member) => before.get(member) !== after.get(member))
}

const publishedLibraries = perMembership((membership) => {
  const libraries = new Map<NodeId, string>()
  for (const member of membersOf(membership)) {
    const library = libraryOf(membership, member)
    if (library !== undefined) libraries.set(member, library)
  }
  return libraries
})
