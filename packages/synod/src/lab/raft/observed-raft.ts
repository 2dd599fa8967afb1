import type { NodeId, Term } from '../../core/index.ts'
import {
  durablePart,
  initialState,
  Raft,
  restore,
  WatchedStateChanges,
  type Durable,
  type Message,
  type RaftEnvironment,
  type RaftNode,
  type RaftOptions,
  type RaftState,
} from '../../protocols/raft/index.ts'
import { EngineObserver, type MemberEnvironment } from '../log-engine/engine-observer.ts'
import type { ObservedEngine } from '../log-engine/tested-engine.ts'

/**
 * One member's Raft in a simulated run, as the invariants see it. The base class tracks two states across restarts:
 * `state` is in memory, and `durable` is what a power failure would leave. It keeps `durable` up to date by passing
 * each synced record to `restore`.
 *
 * The run calls `engine` each time that the member starts, and `changed` after each event.
 */
export class ObservedRaft
  extends EngineObserver<RaftState, Durable>
  implements RaftNode, ObservedEngine<Message, Durable, ObservedRaft>
{
  /** Every vote that has ever reached this member's disk. */
  readonly durableVotes: { readonly term: Term; readonly vote: NodeId }[] = []
  private readonly options: RaftOptions
  /** Remembers the state at the previous call of `changed`, in order to compare with it. */
  private readonly lastSeen = new WatchedStateChanges()
  /** The base class counts the changes to `durable` in `diskChanges`. This is that count at the previous `changed`. */
  private diskChangesSeen = -1

  constructor(id: NodeId, options: RaftOptions) {
    super(id, initialState)
    this.options = options
  }

  /**
   * The memberships that this member knows. The run follows membership changes through this getter, whatever the
   * engine. Raft's state has the required fields, so it is returned as it is.
   */
  get known(): RaftState {
    return this.state
  }

  /** If this member is asking for votes, describes those that it has. The report of a stalled run includes the text. */
  get asks(): string {
    const { role, votes } = this.state
    return role === 'candidate' || role === 'preCandidate' ? `, ${role} with ${JSON.stringify(votes)}` : ''
  }

  /** Whether anything that invariants and coverage goals read has changed since the last call. */
  changed(): boolean {
    // First apply the records that were synced since the last call. If there are none, `durable` need not be compared.
    this.applyDurable()
    const isSameDisk = this.diskChanges === this.diskChangesSeen
    this.diskChangesSeen = this.diskChanges
    return this.lastSeen.changed(this, isSameDisk)
  }

  /**
   * Once all of a member's records are synced, its memory and its disk must agree. If they do not, the engine has
   * forgotten to persist something, and this describes the difference. A member that is repairing a damaged disk is
   * exempt, because it already knows that it has lost records.
   */
  get unwritten(): string | undefined {
    if (this.state.repair !== undefined || !this.allDurable) return undefined
    const { state, durable } = this
    return isSameOnDisk(state, durable) ? undefined : `${describeState(state)}; its disk has ${describeState(durable)}`
  }

  /** Applies a synced record to the durable state with Raft's own recovery code, and notes a new vote. */
  protected restore(disk: RaftState, record: Durable): void {
    restore(disk, record)

    const { currentTerm: term, votedFor: vote } = disk
    const last = this.durableVotes.at(-1)
    const isNewVote = vote !== undefined && (last?.term !== term || last.vote !== vote)
    if (isNewVote) this.durableVotes.push({ term, vote })
  }

  /**
   * Creates the engine for a new start. `durableCount` returns how many of its records are durable. From then on:
   *
   * 1. The member restores the engine from its journal.
   * 2. Just before the engine starts, `onStart` gives the base class a copy of that state, as the first `durable`.
   * 3. The environment reports each new record to the base class, which adds it to `durable` once it is synced.
   */
  engine(env: MemberEnvironment<Message, Durable>, durableCount: () => number): Raft {
    const onStart = ({ state }: Raft): void => {
      const recoveredFromDisk = durablePart(state)
      this.started(state, recoveredFromDisk, durableCount)
    }
    const envThatReportsRecords = this.recording(env)
    return new StartedRaft(envThatReportsRecords, this.options, onStart)
  }
}

/** Compares Raft's persistent state (Figure 2), and where the logs begin and end. */
function isSameOnDisk(a: RaftState, b: RaftState): boolean {
  return (
    a.currentTerm === b.currentTerm &&
    a.votedFor === b.votedFor &&
    a.compacted.index === b.compacted.index &&
    a.compacted.term === b.compacted.term &&
    a.log.length === b.log.length &&
    a.log.at(-1)?.term === b.log.at(-1)?.term &&
    a.snapshot?.index === b.snapshot?.index &&
    a.repair === b.repair
  )
}

function describeState({ currentTerm, votedFor, log, compacted, snapshot, repair }: RaftState): string {
  const last = compacted.index + log.length
  const entries = `log ${compacted.index}/${compacted.term} to ${last}/${log.at(-1)?.term}`
  const damage = repair === undefined ? '' : `, damaged through ${repair.through}`
  return `term ${currentTerm}, vote ${votedFor}, ${entries}, snapshot ${snapshot?.index}${damage}`
}

/** The production class, with a callback that runs after its recovery and just before it starts. */
class StartedRaft extends Raft {
  private readonly onStart: (raft: Raft) => void

  constructor(env: RaftEnvironment, options: RaftOptions, onStart: (raft: Raft) => void) {
    super(env, options)
    this.onStart = onStart
  }

  override start(): void {
    this.onStart(this)
    super.start()
  }
}
