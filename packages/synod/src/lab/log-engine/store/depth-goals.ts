import type { EngineStatus, Index, NodeId, Term } from '../../../core/index.ts'
import type { Situation } from '../../../simulator/index.ts'

// Coverage goals that show how deep the strikes of a Raft or Multi-Paxos run have reached. They read only the members'
// status, so they are the same for both engines.

/** Returns the status of a member, or undefined unless its engine is running. */
type StatusOf = (id: NodeId) => EngineStatus | undefined

/** Is told the status of a member after each of its events, and returns true once the goal is reached. */
type Watcher = (status: EngineStatus, id: NodeId) => boolean

/** A suffix of this many undecided entries counts as long. */
const longSuffix = 8

const watchers: Readonly<Record<string, () => Watcher>> = {
  'three leaders in a row decided nothing': watchFruitlessLeaders,
  'a snapshot replaced a long undecided suffix': watchReplacedSuffix,
  'the voters went down to one and up again': watchSingleVoter,
}

export function depthGoals<Node extends { readonly id: NodeId }>(statusOf: StatusOf): Situation<Node>[] {
  return Object.entries(watchers).map(([name, createWatcher]) => ({
    name,
    watch: () => {
      const watcher = createWatcher()
      return ({ id }) => {
        const status = statusOf(id)
        return status !== undefined && watcher(status, id)
      }
    },
  }))
}

/** All of those leaders have proposed for the same index. The fourth shows that the third has decided nothing. */
function watchFruitlessLeaders(): Watcher {
  let highestDecided: Index = 0
  const termsSinceDecision = new Set<Term>()

  return ({ decided, leading, term }) => {
    if (decided > highestDecided) termsSinceDecision.clear()
    highestDecided = Math.max(highestDecided, decided)

    if (leading) termsSinceDecision.add(term)
    return termsSinceDecision.size > 3
  }
}

function watchReplacedSuffix(): Watcher {
  /** The leaders that have appended a long suffix and decided nothing since, each with its commit index. */
  const decidedBeforeSuffix = new Map<NodeId, Index>()

  return ({ leading, decided, lastIndex, snapshot }, id) => {
    const decidedBefore = decidedBeforeSuffix.get(id) ?? Infinity
    if (decided > decidedBefore) decidedBeforeSuffix.delete(id)
    if (leading && lastIndex - decided >= longSuffix) decidedBeforeSuffix.set(id, decided)

    // A member takes its own snapshots only of entries that it has decided, so this one has come from a peer.
    return (snapshot?.index ?? 0) > decidedBefore
  }
}

function watchSingleVoter(): Watcher {
  /** The numbers of voters that the leaders have committed, in order and without repetitions. */
  const counts: number[] = []

  return ({ leading, committedMembership }) => {
    const count = committedMembership.voters.length
    if (leading && count !== counts.at(-1)) counts.push(count)
    return counts.slice(1, -1).includes(1)
  }
}
