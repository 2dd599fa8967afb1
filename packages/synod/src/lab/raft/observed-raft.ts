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
 * each synced record to `restore`. The run calls `engine` each time that the member starts.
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
  /**
   * The base class counts the changes to `durable` in `diskChanges`. This is its value at the last call of `changed`.
   */
  private diskChangesSeen = -1

  constructor(id: NodeId, options: RaftOptions) {
    super(id, initialState)
    this.options = options
  }

  /** The memberships that this member knows, for the liveness check. Raft's state already has the fields for that. */
  get known(): RaftState {
    return this.state
  }

  /** Describes the votes that a candidate has collected, for the report of a liveness violation. */
  get asks(): string {
    const { role, votes } = this.state
    return role === 'candidate' || role === 'preCandidate' ? `, ${role} with ${JSON.stringify(votes)}` : ''
  }

  /** Whether anything that invariants and coverage goals read has changed since the last call. */
  changed(): boolean {
    this.applyDurable()
    const isSameDisk = this.diskChanges === this.diskChangesSeen
    this.diskChangesSeen = this.diskChanges
    return this.lastSeen.changed(this, isSameDisk)
  }

  /**
   * Describes state that should be on disk but is not, or returns undefined. A member is exempt while some of its
   * records are not synced, and while it is under repair, because it then reports its own losses.
   */
  get unwritten(): string | undefined {
    if (this.state.repair !== undefined || !this.allDurable) return undefined
    const { state, durable } = this
    return isSameOnDisk(state, durable) ? undefined : `${describeState(state)}; its disk has ${describeState(durable)}`
  }

  protected restore(disk: RaftState, record: Durable): void {
    restore(disk, record)

    const { currentTerm: term, votedFor: vote } = disk
    const last = this.durableVotes.at(-1)
    const isNewVote = vote !== undefined && (last?.term !== term || last.vote !== vote)
    if (isNewVote) this.durableVotes.push({ term, vote })
  }

  /** Creates the engine for a new start. `durableCount` returns how many of its records are durable. */
  engine(env: MemberEnvironment<Message, Durable>, durableCount: () => number): Raft {
    // Gives the recovered state to the base class, which then follows the records that `recording` passes to it.
    const onStart = ({ state }: Raft): void => this.started(state, durablePart(state), durableCount)
    return new StartedRaft(this.recording(env), this.options, onStart)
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
