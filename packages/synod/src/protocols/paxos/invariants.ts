import type { Command, Invariant, NodeId } from '../../core/index.ts'
import { isLower, isSame as isSameBallot, type Ballot, type Proposal } from './messages.ts'
import type { PaxosState } from './state.ts'

// The safety properties of single-decree Paxos, which the simulator and the model checker check.
//
// A proposer's `attempt` is its ballot in progress. It first collects `promises` from a quorum of acceptors, each of
// which reports the last proposal that it has accepted. It then picks the attempt's `value`, and asks the acceptors to
// accept it. A learner counts those acceptances as `votes`.
//
// An invariant's `watch` is called once per run, and holds what the invariant remembers. It returns the check, which is
// called after each event with the node that handled it, and returns a description of the violation or undefined.

/** The view of a node that invariants check. */
export interface PaxosNode {
  readonly id: NodeId
  readonly state: PaxosState
  /** The state that would survive a power failure. */
  readonly durable: PaxosState
  /** The number of times that the node has started. Volatile state may be lost when this increases. */
  readonly incarnation: number
}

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

/** What `ballotsAreNew` remembers about a proposer. A ballot consists of a round and its proposer's ID. */
interface RoundHistory {
  /** The last round that the proposer has begun in this incarnation, or 0 if none. */
  readonly begun: number
  /** The highest round that the proposer has begun and written to its disk, in any incarnation. */
  readonly lastDurable: number
  readonly incarnation: number
}

/** Brings a proposer's history up to date after an event. */
function historyAfter(before: RoundHistory, { state, durable, incarnation }: PaxosNode): RoundHistory {
  const begunEarlier = incarnation === before.incarnation ? before.begun : 0
  const begun = state.attempt?.ballot.round ?? begunEarlier

  const isBegunDurable = begun > 0 && durable.round >= begun
  const lastDurable = isBegunDurable ? Math.max(begun, before.lastDurable) : before.lastDurable
  return { lastDurable, begun, incarnation }
}

/**
 * A proposer never reuses a round that other nodes may have seen, even after a restart. It sends nothing in a round
 * until that round is on its disk. So after a crash, it may reuse only a round that never got there.
 */
const ballotsAreNew: Invariant<PaxosNode> = {
  name: 'ballots are new',
  watch: () => {
    const histories = new Map<NodeId, RoundHistory>()
    return (node) => {
      const { id, incarnation } = node
      const before = histories.get(id) ?? { lastDurable: 0, begun: 0, incarnation }
      histories.set(id, historyAfter(before, node))

      const ballot = node.state.attempt?.ballot
      if (ballot === undefined) return undefined
      if (ballot.id !== id) return `${id} uses the ballot ${describeBallot(ballot)}`

      // Without a restart, the proposer may stay in its round or go higher. After a restart, it must go above the last
      // durable round.
      const isRestarted = incarnation !== before.incarnation
      const lowestAllowed = isRestarted ? before.lastDurable + 1 : before.begun
      if (ballot.round >= lowestAllowed) return undefined
      return `${id} begins round ${ballot.round} again, after round ${before.lastDurable}`
    }
  },
}

/**
 * An acceptor's promised and accepted ballots never fall below what was once on its disk, and its promise is never
 * below the ballot that it has accepted. Both must hold for the state on disk and for the state in memory.
 */
const promisesAreKept: Invariant<PaxosNode> = {
  name: 'promises are kept',
  watch: () => {
    /** What each acceptor had on its disk after its previous event. */
    const last = new Map<NodeId, Pick<PaxosState, 'promised' | 'accepted'>>()
    return ({ id, state, durable }) => {
      const before = last.get(id)
      last.set(id, { promised: durable.promised, accepted: durable.accepted })

      for (const { promised, accepted } of [durable, state]) {
        if (accepted !== undefined && isLower(promised, accepted.ballot))
          return `${id} has accepted ${describeBallot(accepted.ballot)}, but has promised only ${describeBallot(promised)}`
        if (before === undefined) continue

        if (isLower(promised, before.promised))
          return `${id} promised ${describeBallot(before.promised)}, but now remembers only ${describeBallot(promised)}`

        if (before.accepted === undefined) continue
        if (accepted === undefined || isLower(accepted.ballot, before.accepted.ballot))
          return `${id} accepted ${describeBallot(before.accepted.ballot)}, but has forgotten it`
      }
      return undefined
    }
  },
}

/** Every promise or acceptance that a proposer or learner counts is durable on the acceptor. */
const durableQuorum: Invariant<PaxosNode> = {
  name: 'durable before sent',
  watch: () => (node, nodes) => {
    const { attempt, votes } = node.state
    const diskOf = (id: NodeId): PaxosState | undefined => nodes.find((each) => each.id === id)?.durable

    for (const id of Object.keys(attempt?.promises ?? {})) {
      const promised = diskOf(id)?.promised
      if (attempt !== undefined && promised !== undefined && isLower(promised, attempt.ballot))
        return `${node.id} counts ${id}'s promise in ${describeBallot(attempt.ballot)}, which is not durable`
    }

    for (const { ballot, from } of votes) {
      for (const id of from) {
        const stored = diskOf(id)
        if (stored !== undefined && (stored.accepted === undefined || isLower(stored.accepted.ballot, ballot)))
          return `${node.id} counts ${id}'s vote in ${describeBallot(ballot)}, which is not durable`
      }
    }
    return undefined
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

function describeBallot({ round, id }: Ballot): string {
  return `${round}.${id}`
}

function describeValue({ origin, sequence, checksum }: Command): string {
  // A client's command is named by its origin and number. A value that has neither is named by its checksum.
  return origin === '' && sequence === 0 ? `the value with checksum ${checksum}` : `${origin}/${sequence}`
}
