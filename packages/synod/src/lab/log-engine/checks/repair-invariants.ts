import type { Index, Invariant, NodeId, Term } from '../../../core/index.ts'

// Invariants for the repair of a member that has lost journal records. The Raft and Multi-Paxos simulations share them,
// each through its own `RepairView`.
//
// A repair has two stages. The lost records may include a vote, so the member is first `asking`: it collects reports
// from its peers, until no forgotten vote can elect anyone. Then it is `fetching`: it receives the entries that it
// lost.
//
// A repair that ends too early does harm only if further faults follow at the right moment. So these invariants do not
// wait for the harm. They check what the member has made sure of when it ends each stage.
//
// An invariant's `watch` is called once per run. It returns a function that checks a node after each event, and
// describes a violation if it finds one. `precondition` says when the invariant is really put to the test.

/** A term and an index. They are ordered by term first. */
export type Mark = readonly [term: Term, index: Index]

/** A member as the invariants see it. `state` is in memory, and `durable` is what a power failure would leave. */
interface RepairNode<State> {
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

function isBefore([term, index]: Mark, [otherTerm, otherIndex]: Mark): boolean {
  return term < otherTerm || (term === otherTerm && index < otherIndex)
}

function laterOf(one: Mark, other: Mark): Mark {
  return isBefore(one, other) ? other : one
}

/** The state of the whole cluster when one member began asking. */
interface StartOfRepair {
  /** The incarnation of the member that is asking. */
  readonly incarnation: number
  /** The greatest `RepairView.latest` on any member's disk. Whoever got the forgotten vote had no later mark. */
  readonly latest: Mark
  /** The term on each member's disk. */
  readonly terms: ReadonlyMap<NodeId, Term>
  /** For each member, the members to which it could give a vote. */
  readonly candidates: ReadonlyMap<NodeId, readonly NodeId[]>
}

/**
 * A member that has lost its latest vote may have given it to any candidate. So it may stop asking only if:
 *
 * - something has been decided that is newer than all those candidacies, which makes them hopeless; or
 * - it has heard from every possible candidate, and has adopted its term.
 */
export function forgottenVotesAreVoid<State, Node extends RepairNode<State>>(
  view: RepairView<State, Node>,
): Invariant<Node> {
  return {
    name: 'a forgotten vote elects nobody',
    precondition: ({ state }) => view.stage(state) === 'asking',
    watch: () => {
      const starts = new Map<NodeId, StartOfRepair>()
      let latestDecided: Mark = [0, 0]

      return (node, nodes) => {
        const { id, incarnation, state } = node
        latestDecided = laterOf(latestDecided, view.latestDecided(state))
        const start = starts.get(id)
        const isSameProcess = start?.incarnation === incarnation

        if (view.stage(state) === 'asking') {
          if (!isSameProcess) starts.set(id, captureStart(view, node, nodes))
          return undefined
        }

        // The member is not asking. There is something to check only if this very process has just stopped.
        starts.delete(id)
        if (!isSameProcess) return undefined

        const areCandidaciesHopeless = isBefore(start.latest, latestDecided)
        return areCandidaciesHopeless ? undefined : findOverlookedCandidate(view, node, nodes, start)
      }
    },
  }
}

function captureStart<State, Node extends RepairNode<State>>(
  view: RepairView<State, Node>,
  { incarnation }: Node,
  nodes: readonly Node[],
): StartOfRepair {
  return {
    incarnation,
    latest: nodes.map(({ durable }) => view.latest(durable)).reduce(laterOf),
    terms: new Map(nodes.map(({ id, durable }) => [id, view.term(durable)])),
    candidates: new Map(nodes.map((node) => [node.id, view.candidates(node)])),
  }
}

/**
 * Describes a candidate that could still win with the member's forgotten vote, or returns undefined.
 *
 * Such a candidate needs further votes, from what we call "electors". For each elector, the member must have heard from
 * everyone that the elector may vote for, and must have adopted the elector's own term.
 */
function findOverlookedCandidate<State, Node extends RepairNode<State>>(
  view: RepairView<State, Node>,
  { id, state }: Node,
  nodes: readonly Node[],
  start: StartOfRepair,
): string | undefined {
  const reporters = view.reporters(state)

  for (const elector of electorsAmong(view, reporters, nodes)) {
    // The forgotten vote is older than the repair. So a candidate matters only if the elector could vote for it when
    // the repair started, and still can.
    const candidatesAtStart = start.candidates.get(elector.id) ?? []
    const candidates = view.candidates(elector).filter((other) => other !== id && candidatesAtStart.includes(other))
    const unheard = candidates.find((other) => !reporters.includes(other))
    if (unheard !== undefined)
      return `${id} resumes without a report from ${unheard}, which may hold its vote and can get that of ${elector.id}`

    // The forgotten vote may have gone to the elector itself, in the term that the elector had at the start. But if the
    // elector's disk now has a lower term, it has lost records too, and that candidacy is gone.
    const term = Math.min(start.terms.get(elector.id) ?? 0, view.term(elector.durable))
    if (view.term(state) < term)
      return `${id} resumes in term ${view.term(state)}, although it may have voted for ${elector.id} in term ${term}`
  }
  return undefined
}

/** The reporters that can vote now: those that are voters, and are not under repair themselves. */
function electorsAmong<State, Node extends RepairNode<State>>(
  view: RepairView<State, Node>,
  reporters: readonly NodeId[],
  nodes: readonly Node[],
): Node[] {
  // The member that has decided the most knows the current voters.
  const bestInformed = nodes.reduce((one, other) => (view.decided(other.state) > view.decided(one.state) ? other : one))
  const voters = view.candidates(bestInformed)

  return nodes.filter(
    ({ id, state }) => reporters.includes(id) && voters.includes(id) && view.stage(state) === 'intact',
  )
}

/** When a member votes again, it has every decided entry that it had before its loss. */
export function repairsRecoverDecided<State, Node extends RepairNode<State>>(
  view: RepairView<State, Node>,
): Invariant<Node> {
  return {
    name: 'a repair recovers what was decided',
    precondition: ({ state }) => view.stage(state) !== 'intact',
    watch: () => {
      /**
       * Each member's `durable` state from before its loss. It needs no copy: the restart at which the loss shows
       * creates a new object, so this one no longer changes.
       */
      const lastIntactDisks = new Map<NodeId, State>()
      /** The repairs in progress, each with the highest index that was decided when the loss was noticed. */
      const repairs = new Map<NodeId, { readonly incarnation: number; readonly decidedAtLoss: Index }>()
      let highestDecided = 0

      return ({ id, incarnation, state, durable }, nodes) => {
        highestDecided = Math.max(highestDecided, view.decided(state))

        const repair = repairs.get(id)
        if (view.stage(state) !== 'intact') {
          // A restart during a repair continues it, so the index from its beginning is kept.
          if (repair?.incarnation !== incarnation)
            repairs.set(id, { incarnation, decidedAtLoss: repair?.decidedAtLoss ?? highestDecided })
          return undefined
        }

        // The member is intact. There is something to check only if this very process has just finished a repair, and
        // its disk from before the loss is known.
        const diskBeforeLoss = lastIntactDisks.get(id)
        lastIntactDisks.set(id, durable)
        repairs.delete(id)
        if (diskBeforeLoss === undefined || repair?.incarnation !== incarnation) return undefined

        // The repair ended too early if the first entry that the member lacks was decided, and was on that disk.
        const firstMissing = view.recovered(state) + 1
        const wasDecided = firstMissing <= repair.decidedAtLoss
        if (!wasDecided || !hasDecidedEntry(view, diskBeforeLoss, firstMissing, nodes)) return undefined
        return `${id} ends its repair without the decided entry ${firstMissing}, which it had before`
      }
    },
  }
}

/** Whether this disk held the entry that was decided at `index`, in its log or in its snapshot. */
function hasDecidedEntry<State, Node extends RepairNode<State>>(
  view: RepairView<State, Node>,
  disk: State,
  index: Index,
  nodes: readonly Node[],
): boolean {
  if (index <= view.compacted(disk)) return true

  // The disk's entry may have been overwritten before it was decided. So some member must have decided this very entry.
  const entry = view.entry(disk, index)
  return (
    entry !== undefined && nodes.some(({ state }) => view.decided(state) >= index && view.entry(state, index) === entry)
  )
}
