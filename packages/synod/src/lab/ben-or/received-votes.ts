import type { NodeId } from '../../core/index.ts'
import type { Bit, Choice, Decided, Exchange, Vote } from '../../protocols/ben-or/index.ts'

/**
 * The votes and the announcements of decisions that one node of Ben-Or's randomized consensus has received. The node's
 * referee, which checks its steps in a simulation, keeps this record.
 *
 * A round consists of several _exchanges_, such as `report` and `proposal`, and each node has one vote in each. Only a
 * sender's first vote in an exchange counts, and only its first announcement.
 */
export class ReceivedVotes {
  /** Each sender's vote, by `exchangeKey`. */
  private readonly votes = new Map<string, Map<NodeId, Choice>>()
  private readonly decisions = new Map<NodeId, Decided>()

  addVote({ type, round, value }: Vote, from: NodeId): void {
    const key = exchangeKey(type, round)
    const votes = this.votes.get(key) ?? new Map<NodeId, Choice>()
    this.votes.set(key, votes)
    if (!votes.has(from)) votes.set(from, value)
  }

  addDecision(decision: Decided, from: NodeId): void {
    if (!this.decisions.has(from)) this.decisions.set(from, decision)
  }

  /** Returns the votes in an exchange. A decision from an earlier round counts as its sender's vote. */
  votesIn(exchange: Exchange, round: number): Choice[] {
    const votes = new Map(this.votes.get(exchangeKey(exchange, round)))
    for (const [from, decision] of this.decisions) {
      if (decision.round < round && !votes.has(from)) votes.set(from, decision.value)
    }
    return [...votes.values()]
  }

  /** Returns the nodes that have announced a decision for this value, each with the round of its decision. */
  decisionsFor(value: Bit): { readonly from: NodeId; readonly round: number }[] {
    const matching = [...this.decisions].filter(([, decision]) => decision.value === value)
    return matching.map(([from, { round }]) => ({ from, round }))
  }
}

export function exchangeKey(exchange: Exchange, round: number): string {
  return `${exchange} ${round}`
}
