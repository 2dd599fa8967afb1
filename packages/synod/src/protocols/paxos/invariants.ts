import type { Command, Invariant, NodeId } from '../../core/index.ts'
import { ballotsAreNew, durableQuorum, promisesAreKept } from './durability-invariants.ts'
import { isLower, isSame as isSameBallot, type Ballot, type Proposal } from './messages.ts'
import { describeBallot, describeValue, type PaxosNode } from './paxos-node.ts'

// The safety properties of single-decree Paxos, which the simulator and the model checker check. This file defines
// those about values. The ones about what must survive a crash are in durability-invariants.ts.
//
// A proposer's `attempt` is its ballot in progress. It first collects `promises` from a quorum of acceptors, each of
// which reports the last proposal that it has accepted. It then picks the attempt's `value`, and asks the acceptors to
// accept it. A learner counts those acceptances as `votes`.
//
// An invariant's `watch` is called once per run, and holds what the invariant remembers. It returns the check, which is
// called after each event with the node that handled it, and returns a description of the violation or undefined.

/**
 * Property P2c of "Paxos Made Simple". If any acceptor in the proposer's quorum has accepted a proposal in a lower
 * ballot, the proposer must use the value of the highest such proposal. An acceptor might report wrongly, so this looks
 * at what the acceptors were seen to accept as well as at their reports.
 */
const p2c: Invariant<PaxosNode> = {
  name: 'P2c',
  watch: () => {
    const history = new AcceptanceHistory()
    return (node, nodes) => {
      for (const each of nodes) history.observe(each)

      const { attempt } = node.state
      if (attempt?.value === undefined) return undefined

      const { ballot, value, promises } = attempt
      // A promise is null if its acceptor had accepted nothing.
      const reports = Object.values(promises).filter((report) => report !== null)
      const observed = Object.keys(promises).flatMap((id) => history.below(ballot, id))
      const highest = highestOf([...reports, ...observed])
      if (highest === undefined || isSameValue(highest.value, value)) return undefined

      const proposed = `${describeValue(value)} in ${describeBallot(ballot)}`
      return `${node.id} proposes ${proposed}, though ${describeValue(highest.value)} was accepted in ${describeBallot(highest.ballot)}`
    }
  },
}

/** At most one value is proposed in each ballot. */
const oneValuePerBallot: Invariant<PaxosNode> = {
  name: 'one value a ballot',
  watch: () => {
    const values = new Map<string, Command>()
    return (node, nodes) => {
      for (const proposal of nodes.flatMap(proposalsOf)) {
        const ballot = describeBallot(proposal.ballot)
        const before = values.get(ballot)
        if (before === undefined) values.set(ballot, proposal.value)
        else if (!isSameValue(before, proposal.value))
          return `ballot ${ballot} has two values, ${describeValue(before)} and ${describeValue(proposal.value)}, after an event on ${node.id}`
      }
      return undefined
    }
  },
}

/** All participants that know the chosen value know the same one. */
const oneValueIsChosen: Invariant<PaxosNode> = {
  name: 'one value is chosen',
  watch: () => {
    let first: { readonly id: NodeId; readonly value: Command } | undefined
    return (_, nodes) => {
      for (const { id, state, durable } of nodes) {
        for (const chosen of [state.chosen, durable.chosen]) {
          if (chosen === undefined) continue
          first ??= { id, value: chosen.value }
          if (!isSameValue(first.value, chosen.value))
            return `${first.id} learns ${describeValue(first.value)}, and ${id} learns ${describeValue(chosen.value)}`
        }
      }
      return undefined
    }
  },
}

/** The properties that must hold after every event. */
export const paxosInvariants: readonly Invariant<PaxosNode>[] = [
  oneValueIsChosen,
  p2c,
  oneValuePerBallot,
  promisesAreKept,
  ballotsAreNew,
  durableQuorum,
]

/** Each acceptor's history of durably accepted proposals. Only these can appear in its messages. */
class AcceptanceHistory {
  private readonly seen = new Map<NodeId, Proposal[]>()

  observe({ id, durable: { accepted } }: PaxosNode): void {
    const known = this.seen.get(id) ?? []
    this.seen.set(id, known)
    if (accepted !== undefined && !known.some(({ ballot }) => isSameBallot(ballot, accepted.ballot)))
      known.push(accepted)
  }

  /** The proposals that acceptor `id` has accepted in ballots below this one. */
  below(ballot: Ballot, id: NodeId): Proposal[] {
    return (this.seen.get(id) ?? []).filter((accepted) => isLower(accepted.ballot, ballot))
  }
}

/** Every proposal that a node knows of, in any of its roles. */
function proposalsOf({ state, durable }: PaxosNode): Proposal[] {
  const { attempt } = state
  const proposed = attempt?.value === undefined ? [] : [{ ballot: attempt.ballot, value: attempt.value }]
  const others = [state.accepted, durable.accepted, state.chosen].filter((proposal) => proposal !== undefined)
  return [...proposed, ...others, ...state.votes]
}

function highestOf(proposals: readonly Proposal[]): Proposal | undefined {
  let highest: Proposal | undefined
  for (const proposal of proposals) {
    if (highest === undefined || isLower(highest.ballot, proposal.ballot)) highest = proposal
  }
  return highest
}

/** Whether two values are the same command. The checksum stands in for its bytes. */
function isSameValue(a: Command, b: Command): boolean {
  return a.origin === b.origin && a.sequence === b.sequence && a.checksum === b.checksum
}
