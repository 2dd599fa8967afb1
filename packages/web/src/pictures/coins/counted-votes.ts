import type { NodeId } from 'synod/internal/core'
import type { BenOrLook, BenOrMeaning } from '../../lenses/ben-or.ts'
import type { Message } from '../../recording/message.ts'
import { lastLookAt, type Recorded } from '../../recording/recording.ts'
import { hasArrived } from '../lanes/lanes.tsx'

// Works out which votes a member has counted, for the playground's picture of Ben-Or's protocol. Each round has two
// exchanges of votes: reports, then proposals. A vote is 0, 1 or `?`.
//
// A member's visible state lists only its own votes, by round (`said`). So the others' votes are reconstructed from the
// recorded messages that had reached it by the time that it finished the exchange.

export const exchanges = ['report', 'proposal'] as const
type Exchange = (typeof exchanges)[number]

/** A member's visible state (its "look") at a moment, or its last one if it is down. */
export function stateOf(record: Recorded, id: NodeId, at: number): BenOrLook | undefined {
  return lastLookAt(record, id, at) as BenOrLook | undefined
}

/** One cell of the picture: a member, in one exchange of one round. */
export interface Place {
  readonly id: NodeId
  readonly round: number
  readonly exchange: Exchange
}

/** The votes that a member counted in an exchange, in the order of the members. */
export function countedVotes(record: Recorded, at: number, place: Place): readonly (number | '?')[] {
  const { id, round, exchange } = place
  const ownVote = stateOf(record, id, at)?.said[round - 1]?.[exchange]
  if (ownVote === undefined) return []

  // A vote that arrived after the member had finished the exchange was not counted.
  const countedUntil = Math.min(at, finishTime(record, place) ?? at)
  const votes = new Map<NodeId, number | '?'>()
  for (const message of record.messages as readonly (Message & BenOrMeaning)[]) {
    const { from, to, vote } = message
    const belongsHere = to === id && vote?.type === exchange && vote.round === round
    if (belongsHere && hasArrived(message, countedUntil)) votes.set(from, vote.value)
  }

  // The member's own vote is not a message. It counts too, unless the others' votes alone were a quorum.
  const { plan, lens, members } = record
  const quorumSize = (plan && lens.quorum?.(members.length, plan.settings)) ?? members.length
  if (votes.size < quorumSize) votes.set(id, ownVote)

  return members.flatMap((member) => votes.get(member) ?? [])
}

/** When a member finished an exchange, by casting its next vote or by deciding. Undefined if it has not. */
function finishTime(record: Recorded, { id, round, exchange }: Place): number | undefined {
  const firstStateAfter = record.samples(id).find(({ look }) => {
    const { said = [], decided = '' } = (look ?? {}) as Partial<BenOrLook>
    // Round r is at index r - 1. A report is followed by the round's proposal, and a proposal by the next round.
    const nextVote = exchange === 'report' ? said[round - 1]?.proposal : said[round]
    return decided !== '' || nextVote !== undefined
  })
  return firstStateAfter?.at
}
