import { overlay, type NodeId } from '../../core/index.ts'
import type { BenOrEnvironment, Bit, Message, Vote } from '../../protocols/ben-or/index.ts'

/**
 * What the Byzantine nodes of a run do:
 *
 * - `random` replaces each vote, for each receiver, by another one or by nothing.
 * - `split` tells half of the honest nodes 0, and the others 1. It also claims to have decided that value.
 * - `desert` helps one honest node to decide 1 early, and gets f − 1 others to follow it by claiming the same decision.
 *   The rest receive no proposals, so they depend on the votes of those f nodes.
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
 * The environment of a Byzantine node. Its records and its messages to itself stay honest, so that it keeps following
 * the rounds.
 */
export function byzantineEnvironment(env: BenOrEnvironment, conspiracy: Conspiracy): BenOrEnvironment {
  const tamper = (message: Message, to: NodeId): readonly Message[] => {
    if (to === env.self || message.type === 'missing') return [message]
    if (conspiracy.attack === 'random') return randomLie(message, env)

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

function randomLie(message: Exclude<Message, { type: 'missing' }>, env: BenOrEnvironment): readonly Message[] {
  // '?' is a vote for neither bit. A report cannot have that value, so reports draw only from the first three.
  const lies = [0, 1, 'nothing', '?'] as const
  const lie = lies[env.choose(message.type === 'report' ? 3 : 4)] ?? 'nothing'
  if (lie === 'nothing') return []

  if (message.type !== 'decided') return [{ ...message, value: lie }]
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
