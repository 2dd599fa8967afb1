// The Byzantine nodes in simulations of Ben-Or's randomized consensus. In each round of that protocol, a node sends two
// votes to all nodes: first a `report` of its bit, and then a `proposal`, which is a bit or '?' for neither. A node
// that has decided announces that with a `decided` message. At most f nodes are faulty.

import { overlay, type NodeId } from '../../core/index.ts'
import type { BenOrEnvironment, Bit, Message, Vote } from '../../protocols/ben-or/index.ts'

/**
 * What the Byzantine nodes of a run do:
 *
 * - `random` replaces each vote, separately for each receiver, by a random one or by nothing.
 * - `split` tells half of the honest nodes 0, and the others 1. It also claims to have decided that value.
 * - `desert` makes f honest nodes decide 1 early, and abandons the rest. All honest nodes get reports of 1, and then:
 *   - The first honest node also gets proposals of 1, so that it decides.
 *   - The next f − 1 are told that the liars have decided 1, so that they follow the first.
 *   - The others get no proposals from the liars. They can go on only if those f nodes keep voting after their
 *     decision.
 */
export const attacks = ['random', 'split', 'desert'] as const
export type Attack = (typeof attacks)[number]

/** The Byzantine nodes' plan. */
export interface Conspiracy {
  readonly attack: Attack
  readonly honest: readonly NodeId[]
  /** The number of faulty nodes that the algorithm is configured for. */
  readonly f: number
}

/** The highest round that a false decision names. No run gets that far. */
const distantRound = 1000

/**
 * Returns the environment of a Byzantine node. The node runs the honest code, and this environment falsifies what it
 * sends. Its records and its messages to itself stay honest, so that it keeps following the rounds.
 */
export function byzantineEnvironment(env: BenOrEnvironment, conspiracy: Conspiracy): BenOrEnvironment {
  /** Returns the messages that are sent in place of an honest one. */
  const tamper = (message: Message, to: NodeId): readonly Message[] => {
    // A `missing` message only asks for votes to be repeated, so there is nothing to lie about.
    if (to === env.self || message.type === 'missing') return [message]
    if (conspiracy.attack === 'random') return randomLie(message, env)

    // The other two attacks lie only to honest nodes. They invent their own decisions, and suppress the real one.
    if (!conspiracy.honest.includes(to)) return [message]
    if (message.type === 'decided') return []
    return conspiracy.attack === 'split' ? split(message, to, conspiracy) : desert(message, to, conspiracy)
  }

  return overlay(env, {
    send(to, message) {
      for (const lie of tamper(message, to)) env.send(to, lie)
    },
  } satisfies Partial<typeof env>)
}

/** The `random` attack: returns what is sent in place of a vote or a decision. */
function randomLie(message: Exclude<Message, { type: 'missing' }>, env: BenOrEnvironment): readonly Message[] {
  // A report cannot be '?', so for a report only the first three of these are drawn.
  const lies = [0, 1, 'nothing', '?'] as const
  const lie = lies[env.choose(message.type === 'report' ? 3 : 4)] ?? 'nothing'
  if (lie === 'nothing') return []

  if (message.type !== 'decided') return [{ ...message, value: lie }]

  // A decision must be a bit, so '?' becomes 1. Its round is false too.
  return [{ ...message, value: lie === 0 ? 0 : 1, round: 1 + env.choose(distantRound) }]
}

/** The `split` attack: returns what is sent to `to` in place of a vote. */
function split(vote: Vote, to: NodeId, { honest }: Conspiracy): readonly Message[] {
  const value: Bit = honest.indexOf(to) % 2 === 0 ? 0 : 1
  return [
    { ...vote, value },
    { type: 'decided', round: vote.round, value },
  ]
}

/** The `desert` attack: returns what is sent to `to` in place of a vote. */
function desert(vote: Vote, to: NodeId, { honest, f }: Conspiracy): readonly Message[] {
  const rank = honest.indexOf(to)
  const isFavored = rank === 0
  const isFollower = rank > 0 && rank < f

  const lies: Message[] = []
  if (vote.type === 'report' || isFavored) lies.push({ ...vote, value: 1 })
  if (isFollower) lies.push({ type: 'decided', round: distantRound, value: 1 })
  return lies
}
