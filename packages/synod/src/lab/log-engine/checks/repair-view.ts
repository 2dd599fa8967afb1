import type { Index, NodeId, Term } from '../../../core/index.ts'

// How the invariants of a repair read the state of Raft or Multi-Paxos. A member needs a repair if it has lost journal
// records. They may include a vote, so the member is first `asking`: it collects reports from its peers, until no
// forgotten vote can elect anyone. Then it is `fetching`: it receives the entries that it lost.

/** A term and an index. They are ordered by term first. */
export type Mark = readonly [term: Term, index: Index]

/** A member as the invariants see it. `state` is in memory, and `durable` is what a power failure would leave. */
export interface RepairNode<State> {
  readonly id: NodeId
  /** Increases at each restart. */
  readonly incarnation: number
  readonly state: State
  readonly durable: State
}

/** How the invariants read one engine's state. */
export interface RepairView<State, Node> {
  /** A member acknowledges nothing while it is `asking`, and does not vote while it is `fetching`. */
  stage(state: State): 'intact' | 'asking' | 'fetching'
  /** The peers that have responded to this member's questions. */
  reporters(state: State): readonly NodeId[]
  /** The members to which this one may give a vote: the voters of every membership that may still be in force. */
  candidates(node: Node): readonly NodeId[]
  term(state: State): Term
  /** The highest index that the member knows to be decided. */
  decided(state: State): Index
  /** The entries up to this index have been replaced by a snapshot. */
  compacted(state: State): Index
  /** The last index in the log. */
  lastIndex(state: State): Index
  /** The index that the lost log is known to have reached, or undefined if the member is intact. */
  lostThrough(state: State): Index | undefined
  /** The index beyond which the member has concluded that it has lost nothing. Undefined unless it has, in a repair. */
  finalBound(state: State): Index | undefined
  /** The log is known to be complete up to here. */
  recovered(state: State): Index
  /** Identifies the entry at an index. Returns undefined if there is none, or if it is compacted. */
  entry(state: State, index: Index): string | undefined
  /**
   * The mark by which voters would judge this member as a candidate. In Raft, it is the term and index of its last
   * entry. A candidate cannot win once something with a later mark has been decided.
   */
  latest(state: State): Mark
  /** The mark of the newest decision that this member knows of. In Raft, it is that of its last committed entry. */
  latestDecided(state: State): Mark
}
