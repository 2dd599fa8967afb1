// Draws the settings for a simulated proof-of-stake run, and turns them into the protocol's options. The Byzantine
// validators (`liars`) are the first nodes, and those whose clocks may be far off are the last.

import { choose, type NodeId, type RandomState } from '../../core/index.ts'
import { defaultProofOfStakeOptions, type ProofOfStakeOptions } from '../../protocols/proof-of-stake/index.ts'
import { pick, type Json } from '../../simulator/index.ts'
import { liarsOf, type LiarSettings } from '../chains/chain-description.ts'

/** The stake of an Ethereum validator: 32 ether, counted in billionths. */
const usualStake = 32_000_000_000

/**
 * What a Byzantine validator does. To `equivocate` is to sign conflicting messages. A `surround` vote spans the epochs
 * of another vote by the same validator, which is forbidden.
 */
export type Attack = 'equivocate' | 'forge' | 'surround'

/** The randomly generated settings for proof of stake, which are stored in the plan. */
export interface ProofOfStakeSettings extends LiarSettings {
  readonly proofOfStake: Partial<ProofOfStakeOptions>
  /** The stakes of the nodes, in their order. `proofOfStake.genesis` overrides them. Default: equal stakes. */
  readonly stakes?: readonly number[]
  /** Default: `equivocate`. */
  readonly attack?: Attack
  /** The slot in which all clocks that may be far off leap ahead together, for a short time. Default: none. */
  readonly leapSlot?: number
}

/** Reads the settings that a plan stores as JSON. They are null if the plan has none. */
export function settingsOf(settings: Json): ProofOfStakeSettings {
  return { proofOfStake: {}, ...(settings as Partial<ProofOfStakeSettings> | null) }
}

/** Returns the protocol's options for a run. Unless the settings say otherwise, every node starts with 100 coins. */
export function optionsOf(settings: Json, nodes: readonly NodeId[]): ProofOfStakeOptions {
  const { proofOfStake, stakes } = settingsOf(settings)
  const genesis = {
    ...defaultProofOfStakeOptions.genesis,
    balances: Object.fromEntries(nodes.map((id) => [id, 100])),
    stakes: Object.fromEntries(nodes.map((id, i) => [id, stakes?.[i] ?? usualStake])),
  }
  return { ...defaultProofOfStakeOptions, genesis, blockInterval: 2000, slotsPerEpoch: 4, ...proofOfStake }
}

/** `pick` draws one element of a list, so a repeated one is more likely. */
export function drawSettings(stream: RandomState, nodes: readonly NodeId[]): Json {
  // Besides the defaults, these choices include limits so small that even a short run reaches them.
  const proofOfStake = {
    slotsPerEpoch: pick(stream, [2, 2, 3, 4]),
    // Validators that do not vote gradually lose their stake, and the smaller this quotient, the faster. With 30, each
    // side of a long partition can end up with two thirds of the remaining stake, and finalize a branch of its own.
    leakQuotient: pick(stream, [30, 200, 10_000, 2 ** 24]),
    // For how many epochs a node may be offline, and for how many it keeps votes as evidence of misbehavior.
    absenceMax: pick(stream, [2, 8, 256]),
    evidenceAge: pick(stream, [3, 256]),
    // The extra weight of a block that arrives on time.
    boost: pick(stream, [0, 0.4, 0.4, 1]),
    // The number of blocks before a block's reward can be spent.
    maturity: pick(stream, [0, 3, 100]),
    // Limits on the payments in a block, the blocks that wait for their parent, and the payments that wait for a block.
    paymentsMax: pick(stream, [1, 5, 1000]),
    orphansMax: pick(stream, [1, 100]),
    poolMax: pick(stream, [3, 10_000]),
  }
  const stakes = drawStakes(stream, nodes.length)
  const attack = pick(stream, ['equivocate', 'forge', 'surround'])
  return {
    proofOfStake,
    stakes,
    attack,
    leapSlot: 5 + choose(stream, 60),
    liars: nodes.slice(0, drawLiarCount(stream, stakes)),
  }
}

/**
 * Draws stakes that test the threshold of two thirds. They are small multiples of one unit, so that some of them often
 * add up to exactly two thirds, as two of [1000, 1000, 1000] do. In some runs, a stake may also get one extra coin. The
 * first two of [1000, 1000, 1001] just miss the threshold.
 */
function drawStakes(stream: RandomState, count: number): number[] {
  const unit = pick(stream, [1000, usualStake, 10 ** 14])
  const weightMax = pick(stream, [1, 2, 3])
  const extraMax = pick(stream, [0, 0, 1])
  const stakes = Array.from({ length: count }, () => {
    const weight = 1 + choose(stream, weightMax)
    const extraCoins = choose(stream, extraMax + 1)
    return unit * weight + extraCoins
  })

  // The first validators are the Byzantine ones, so small stakes there let more of them stay below a third.
  stakes.sort((a, b) => a - b)

  // In some larger networks, the last node has no stake, and only observes.
  const hasObserver = count > 3 && choose(stream, 4) === 0
  return hasObserver ? stakes.with(count - 1, 0) : stakes
}

/**
 * Draws the number of Byzantine validators. Most often it is the largest number whose stake stays below a third. With
 * one more, conflicting blocks may become final, and the run checks that the culprits can be identified.
 */
function drawLiarCount(stream: RandomState, stakes: readonly number[]): number {
  const tolerated = countBelow(1 / 3, stakes, sum(stakes))
  const count = pick(stream, [0, tolerated, tolerated, tolerated, tolerated + 1])
  const leavesTwoHonest = count <= stakes.length - 2
  return leavesTwoHonest ? count : 0
}

/**
 * Returns how many nodes, counted from the last, may have clocks that are hours off. Validators believe a time that two
 * thirds of the stake agree on. So those nodes and the Byzantine ones together must hold less than two thirds.
 *
 * Of seven equal stakes, for example, four stay below two thirds. If one node is Byzantine, the result is 3.
 */
export function farOffMax(_nodeCount: number, settings: Json): number {
  const { stakes = [] } = settingsOf(settings)
  const liarCount = liarsOf(settings).length

  // Take the Byzantine nodes, and then honest nodes from the last one backward, while the sum stays below two thirds.
  const unreliableFirst = [...stakes.slice(0, liarCount), ...stakes.slice(liarCount).toReversed()]
  const unreliableMax = countBelow(2 / 3, unreliableFirst, sum(stakes))
  return Math.max(0, unreliableMax - liarCount)
}

/** How many stakes, counted from the first, can be added up while the sum stays below this share of `total`. */
function countBelow(share: number, stakes: readonly number[], total: number): number {
  return stakes.filter((_, i) => sum(stakes.slice(0, i + 1)) / total < share).length
}

function sum(stakes: readonly number[]): number {
  return stakes.reduce((total, stake) => total + stake, 0)
}
