// Simulates validators whose clocks are wrong by hours, and checks that this does no lasting harm. The plan lists those
// nodes as `farOff`.
//
// Time is divided into slots, and slots are grouped into epochs. The danger is a vote for an epoch far in the future.
// Until that epoch really comes, any further vote of the same validator would conflict with it, and cost the validator
// its stake. So a validator does not trust its clock alone. It votes only close to a slot that it has "confirmed",
// either by its own timers or by the signatures of two thirds of the stake.

import type { Invariant, Milliseconds, NodeId } from '../../core/index.ts'
import type { ProofOfStakeOptions, ProofOfStakeState } from '../../protocols/proof-of-stake/index.ts'
import type { Json, ParticipantNode, Plan } from '../../simulator/index.ts'
import { liarsOf } from '../chains/chain-description.ts'
import type { ClockSettings } from '../chains/wall-clock.ts'
import { entryIn } from './reference-tree.ts'
import { settingsOf } from './settings.ts'

/** All nodes may have small clock errors at the same time. Those put a node fewer than this many slots ahead. */
const commonErrorMax = 100

/**
 * How many times faster than real time a node's confirmed slot may advance. If the node's clock stays ahead, its timers
 * confirm two slots for each one that really passes. The rest is a margin for drift.
 */
const speedMax = 3

/** In a "leap", the far-off clocks jump ahead together, and then return. */
const leap = {
  /** How many slots they jump: four hours with the default options. */
  by: 1200,
  /** How many slots pass until they return: two minutes with the default options. */
  for: 10,
}

function farOffOf(settings: Json): readonly NodeId[] {
  const { clocks } = (settings ?? {}) as { readonly clocks?: ClockSettings }
  return clocks?.farOff ?? []
}

/** Returns how far a node's clock is ahead because of a leap, as if the far-off nodes shared a faulty time server. */
export function leapOf(
  id: NodeId,
  plan: Plan,
  { blockInterval }: ProofOfStakeOptions,
  now: Milliseconds,
): Milliseconds {
  const settings = plan.settings as Json
  // A plan without a `leapSlot` never leaps. Like all faults, a leap ends with the plan's duration.
  const slotsSinceLeap = now / blockInterval - (settingsOf(settings).leapSlot ?? Infinity)
  const isLeaping = slotsSinceLeap >= 0 && slotsSinceLeap < leap.for && now < plan.duration
  return isLeaping && farOffOf(settings).includes(id) ? leap.by * blockInterval : 0
}

/**
 * The invariant that a node whose clock is hours ahead does not vote for that time. A node is excused once the far-off
 * and the Byzantine nodes together have held two thirds of the stake, because their signatures can then confirm any
 * slot.
 */
export function noDistantVote(
  settings: Json,
  options: ProofOfStakeOptions,
  now: () => Milliseconds,
): Invariant<ParticipantNode<ProofOfStakeState>> {
  const farOff = farOffOf(settings)
  const unreliable = new Set([...farOff, ...liarsOf(settings)])

  // Whether the unreliable nodes hold two thirds of the stake. Their share rises when other validators lose stake.
  const unreliableHaveSupermajority = (state: ProofOfStakeState): boolean => {
    // The stakes as of the last final block. Before there is one, they are those of the genesis block (`ledger.chain`).
    const { stakes } = entryIn(state, state.decided.at(-1) ?? state.ledger.chain)
    const stakeOf = (ids: readonly NodeId[]): number => ids.reduce((sum, id) => sum + (stakes[id] ?? 0), 0)
    return 3 * stakeOf([...unreliable]) >= 2 * stakeOf(Object.keys(stakes))
  }
  const latestPlausibleSlot = (): number => (speedMax * now()) / options.blockInterval + commonErrorMax

  return {
    name: 'no vote for a distant epoch',
    // A run counts as a test of this invariant only if some node's clock (`state.slot`) shows an implausible time.
    precondition: ({ state }) => state.slot > latestPlausibleSlot(),
    watch: () => {
      let isExcused = false
      return ({ id, state }) => {
        if (!farOff.includes(id)) return undefined
        isExcused ||= unreliableHaveSupermajority(state)

        // `signed` lists the node's own votes.
        const epoch = state.signed.at(-1)?.target.epoch ?? 0
        if (isExcused || epoch * options.slotsPerEpoch <= latestPlausibleSlot()) return undefined
        return `${id} has voted for epoch ${epoch}, and must stay silent until then`
      }
    },
  }
}
