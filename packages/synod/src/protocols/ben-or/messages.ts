import type { NodeId } from '../../core/index.ts'

/** The values that Ben-Or's algorithm decides between. */
export type Bit = 0 | 1
/** A value, or `?` if there was no value to vote for. */
export type Choice = Bit | '?'

/**
 * A round consists of these exchanges of votes, in order. The third is not in Ben-Or's paper, and is used only with a
 * common coin, which shows all nodes the same result. Without that exchange, an adversary that sees the coin could
 * order the messages so that no decision is ever reached.
 */
export const exchanges = ['report', 'proposal', 'confirmation'] as const
export type Exchange = (typeof exchanges)[number]

/** A message between `BenOr` nodes (Ben-Or 1983, protocols A and B). */
export type Message = Vote | Decided | Missing

/** Each participant has one vote in each exchange of a round. */
export interface Vote {
  readonly type: Exchange
  readonly round: number
  readonly value: Choice
}

/** A decision. It stands in for the sender's votes in all later rounds. */
export interface Decided {
  readonly type: 'decided'
  readonly round: number
  readonly value: Bit
}

/** Requests the receiver's votes for this round. Not in the paper, which assumes reliable links. */
export interface Missing {
  readonly type: 'missing'
  readonly round: number
}

/** A journal record of `BenOr`. Votes are persisted so that a restart cannot change them. */
export type Durable = Vote | Decided

export type ByNode<T> = Record<NodeId, T>
