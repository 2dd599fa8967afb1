import type { Invariant, NodeId, Term } from '../../../core/index.ts'
import type { Mark, RepairNode, RepairView } from './repair-view.ts'

// The invariant for the first stage of a repair. A member that has lost journal records may have lost a vote, so it is
// `asking`: it collects reports from its peers, until no forgotten vote can elect anyone. Stopping too early does harm
// only if further faults follow at the right moment. So the invariant does not wait for the harm, but checks what the
// member has made sure of when it stops.
//
// For example, c votes for b in term 5, and loses that record. If c resumed in term 4, it could vote for a in term 5
// too, and both could win. So c must first hear from b and adopt term 5, unless a newer decision has made b's candidacy
// hopeless.
//
// A node's `state` is in memory, and `durable` is on its disk. `view` reads these things from Raft or Multi-Paxos:
//
// - `reporters`: the peers from which the member has received a report.
// - `candidates`: the members for which it may vote, which are the voters that it knows.
// - `latest`: how up to date it would be as a candidate, as a term and an index (a `Mark`). In Raft, these are the term
//   and index of its last entry.
// - `latestDecided`: the mark of the newest decision that it knows. A candidate with an earlier mark cannot win.

function isBefore([term, index]: Mark, [otherTerm, otherIndex]: Mark): boolean {
  return term < otherTerm || (term === otherTerm && index < otherIndex)
}

function laterOf(one: Mark, other: Mark): Mark {
  return isBefore(one, other) ? other : one
}

/** The state of the whole cluster when one member began asking. */
interface StartOfRepair {
  /** Identifies the process of the member that is asking. It increases at each restart. */
  readonly incarnation: number
  /** The latest mark on any member's disk. The candidate that got the forgotten vote was at most this up to date. */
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
    // A run puts the invariant to the test only if this holds at some time.
    precondition: ({ state }) => view.stage(state) === 'asking',
    // Returns the function that checks a node after each event, and describes a violation if it finds one.
    watch: () => {
      // An entry is added when a member begins asking, and is checked and removed when it stops.
      const starts = new Map<NodeId, StartOfRepair>()
      // The newest decision that any member has known so far.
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
 * For example, c has stopped asking after it has heard only from a. But a may vote for b. If b holds c's forgotten
 * vote, b can still win with a's vote, so c has overlooked b.
 *
 * We call a reporter that can vote, like a, an "elector". For each elector, two things must hold:
 *
 * 1. The member has heard from everyone that the elector may vote for.
 * 2. The member has reached the elector's term.
 */
function findOverlookedCandidate<State, Node extends RepairNode<State>>(
  view: RepairView<State, Node>,
  { id, state }: Node,
  nodes: readonly Node[],
  start: StartOfRepair,
): string | undefined {
  const reporters = view.reporters(state)

  for (const elector of electorsAmong(view, reporters, nodes)) {
    // Rule 1. The forgotten vote is older than the repair. So a candidate matters only if the elector could vote for it
    // when the repair started, and still can.
    const candidatesAtStart = start.candidates.get(elector.id) ?? []
    const candidates = view.candidates(elector).filter((other) => other !== id && candidatesAtStart.includes(other))
    const unheard = candidates.find((other) => !reporters.includes(other))
    if (unheard !== undefined)
      return `${id} resumes without a report from ${unheard}, which may hold its vote and can get that of ${elector.id}`

    // Rule 2. The forgotten vote may have gone to the elector itself, in the term that the elector had at the start.
    // But if the elector's disk now has a lower term, it has lost records too, and that candidacy is gone.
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
