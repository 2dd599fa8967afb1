// Simulates validators whose clocks are wrong by hours (the plan's `farOff` nodes), and checks that this does no
// lasting harm. A validator that voted for an epoch far in the future could not vote again until then without being
// slashable.

import type { Invariant, Milliseconds, NodeId } from '../../core/index.ts'
import type { ProofOfStakeOptions, ProofOfStakeState } from '../../protocols/proof-of-stake/index.ts'
import type { Json, ParticipantNode, Plan } from '../../simulator/index.ts'
import { liarsOf } from '../chains/chain-subject.ts'
import type { ClockSettings } from '../chains/wall-clock.ts'
import { entryIn } from './reference-tree.ts'
import { settingsOf } from './settings.ts'

/** Small clock errors, which all nodes may have together, add up to fewer slots than this. */
const commonErrorMax = 100

/** A clock that stays ahead is believed at twice the speed of time, and may also drift. */
const speedMax = 3

/** The size and duration of a leap, in slots. With the default options, they are four hours and two minutes. */
const leap = { by: 1200, for: 10 }

function farOffOf(settings: Json): readonly NodeId[] {
  const { clocks } = (settings ?? {}) as { readonly clocks?: ClockSettings }
  return clocks?.farOff ?? []
}

/** The error of a node's clock that comes from a faulty time server, which several nodes share. */
export function leapOf(
  id: NodeId,
  plan: Plan,
  { blockInterval }: ProofOfStakeOptions,
  now: Milliseconds,
): Milliseconds {
  const settings = plan.settings as Json
  const elapsed = now / blockInterval - (settingsOf(settings).leapSlot ?? Infinity)
  const isLeaping = elapsed >= 0 && elapsed < leap.for && now < plan.duration
  return isLeaping && farOffOf(settings).includes(id) ? leap.by * blockInterval : 0
}

/** A clock that is hours ahead causes no vote for that time, unless such clocks hold two thirds of the stake. */
export function noDistantVote(
  settings: Json,
  options: ProofOfStakeOptions,
  now: () => Milliseconds,
): Invariant<ParticipantNode<ProofOfStakeState>> {
  const farOff = farOffOf(settings)
  const unreliable = new Set([...farOff, ...liarsOf(settings)])

  // Whether the unreliable nodes hold two thirds of the stake. A leak or a slashing can raise their share.
  const unreliableHaveSupermajority = (state: ProofOfStakeState): boolean => {
    const { stakes } = entryIn(state, state.decided.at(-1) ?? state.ledger.chain)
    const stakeOf = (ids: readonly NodeId[]): number => ids.reduce((sum, id) => sum + (stakes[id] ?? 0), 0)
    return 3 * stakeOf([...unreliable]) >= 2 * stakeOf(Object.keys(stakes))
  }
  const latestPlausibleSlot = (): number => (speedMax * now()) / options.blockInterval + commonErrorMax

  return {
    name: 'no vote for a distant epoch',
    precondition: ({ state }) => state.slot > latestPlausibleSlot(),
    watch: () => {
      let isExcused = false
      return ({ id, state }) => {
        if (!farOff.includes(id)) return undefined
        isExcused ||= unreliableHaveSupermajority(state)

        const epoch = state.signed.at(-1)?.target.epoch ?? 0
        if (isExcused || epoch * options.slotsPerEpoch <= latestPlausibleSlot()) return undefined
        return `${id} has voted for epoch ${epoch}, and must stay silent until then`
      }
    },
  }
}
