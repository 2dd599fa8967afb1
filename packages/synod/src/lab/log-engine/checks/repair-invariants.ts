import type { Index, Invariant, NodeId, Term } from '../../../core/index.ts'

// Invariants for the repair of a member that has lost journal records. The Raft and Multi-Paxos simulations share them,
// each through its own `RepairView`.
//
// A repair has two stages. First the member is `asking`: it collects reports from its peers, because it may have
// forgotten a vote. Then it is `fetching`: it receives the entries that it has lost.
//
// A repair that ends too early does harm only if further faults follow at the right moment. These invariants check the
// cause instead: what the member has made sure of when it takes each step.

/** A term and an index. They are ordered by term first. */
export type Mark = readonly [term: Term, index: Index]

/** A member as the invariants see it. `state` is in memory, and `durable` is what a power failure would leave. */
interface RepairNode<State> {
  readonly id: NodeId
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
  /** The voters for which this member may still vote. */
  candidates(node: Node): readonly NodeId[]
  term(state: State): Term
  decided(state: State): Index
  compacted(state: State): Index
  /** The log is known to be complete up to here. */
  recovered(state: State): Index
  /** Identifies the entry at an index. Returns undefined if there is none, or if it is compacted. */
  entry(state: State, index: Index): string | undefined
  /**
   * How far this member has got. In Raft, it is the term and index of its last entry. Once something beyond every
   * member's `latest` is decided, no candidate can win with a vote from before.
   */
  latest(state: State): Mark
  /** How far this member knows the log to be decided, in a form that can be compared with `latest`. */
  latestDecided(state: State): Mark
}

function isBefore([term, index]: Mark, [otherTerm, otherIndex]: Mark): boolean {
  return term < otherTerm || (term === otherTerm && index < otherIndex)
}

function laterOf(one: Mark, other: Mark): Mark {
  return isBefore(one, other) ? other : one
}

/** What all members had on disk, and for whom they could vote, when one member began its repair. */
interface StartOfRepair {
  readonly incarnation: number
  /** The greatest `RepairView.latest` of all members. */
  readonly latest: Mark
  readonly terms: ReadonlyMap<NodeId, Term>
  readonly candidates: ReadonlyMap<NodeId, readonly NodeId[]>
}

/**
 * A member that has lost its latest vote may have given it to any candidate. Before it acknowledges anything again,
 * either something newer than all those candidacies is decided, or it has heard from every candidate and adopted its
 * term.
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

        // The member is not asking. If the same process was at its previous event, check that it was entitled to stop:
        // either something newer than all earlier candidacies is decided, or it has overlooked no candidate.
        starts.delete(id)
        if (!isSameProcess || isBefore(start.latest, latestDecided)) return undefined
        return findOverlookedCandidate(view, node, nodes, start)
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

/** Describes a candidate that could still win with the member's forgotten vote, or returns undefined. */
function findOverlookedCandidate<State, Node extends RepairNode<State>>(
  view: RepairView<State, Node>,
  { id, state }: Node,
  nodes: readonly Node[],
  start: StartOfRepair,
): string | undefined {
  const reporters = view.reporters(state)
  const bestInformed = nodes.reduce((one, other) => (view.decided(other.state) > view.decided(one.state) ? other : one))
  const voters = view.candidates(bestInformed)

  // The "electors" are the voters that have reported to the member. They could give a candidate the other votes that it
  // needs, so the member must also have heard from everyone for whom they may vote.
  const electors = nodes.filter((node) => reporters.includes(node.id) && voters.includes(node.id))
  const intactElectors = electors.filter((node) => view.stage(node.state) === 'intact')

  for (const elector of intactElectors) {
    const candidatesAtStart = start.candidates.get(elector.id) ?? []
    const candidates = view.candidates(elector).filter((other) => other !== id && candidatesAtStart.includes(other))
    const unheard = candidates.find((other) => !reporters.includes(other))
    if (unheard !== undefined)
      return `${id} resumes without a report from ${unheard}, which may hold its vote and can get that of ${elector.id}`

    // The member must also have adopted the elector's term. Take the lower of its terms then and now: an elector that
    // has lost records since may have forgotten that term, and its candidacy with it.
    const term = Math.min(start.terms.get(elector.id) ?? 0, view.term(elector.durable))
    if (view.term(state) < term)
      return `${id} resumes in term ${view.term(state)}, although it may have voted for ${elector.id} in term ${term}`
  }
  return undefined
}

/** When a member votes again, it has every decided entry that it had before its loss. */
export function repairsRecoverDecided<State, Node extends RepairNode<State>>(
  view: RepairView<State, Node>,
): Invariant<Node> {
  return {
    name: 'a repair recovers what was decided',
    precondition: ({ state }) => view.stage(state) !== 'intact',
    watch: () => {
      /** Each member's disk when it was last intact. A restart replaces that object, so it stays as it was. */
      const disks = new Map<NodeId, State>()
      /** The repairs in progress, each with the highest index that was decided when the loss was noticed. */
      const repairs = new Map<NodeId, { readonly incarnation: number; readonly decidedAtLoss: Index }>()
      let decided = 0

      return ({ id, incarnation, state, durable }, nodes) => {
        decided = Math.max(decided, view.decided(state))

        const repair = repairs.get(id)
        if (view.stage(state) !== 'intact') {
          // A restart during a repair continues it, so the index from its beginning is kept.
          if (repair?.incarnation !== incarnation)
            repairs.set(id, { incarnation, decidedAtLoss: repair?.decidedAtLoss ?? decided })
          return undefined
        }

        const lostDisk = disks.get(id)
        disks.set(id, durable)
        repairs.delete(id)
        // There is nothing to check unless this process was repairing, and an intact disk was seen before that.
        if (lostDisk === undefined || repair?.incarnation !== incarnation) return undefined

        // The repair has just ended. It is incomplete if the first entry that it lacks was decided and on the lost
        // disk.
        const firstMissing = view.recovered(state) + 1
        if (firstMissing > repair.decidedAtLoss || !hasDecidedEntry(view, lostDisk, firstMissing, nodes))
          return undefined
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

  const entry = view.entry(disk, index)
  return (
    entry !== undefined && nodes.some(({ state }) => view.decided(state) >= index && view.entry(state, index) === entry)
  )
}
