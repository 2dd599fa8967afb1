import {
  agreementAfter,
  firstAgreement,
  freshAgreement,
  type Equivocation,
  type Rank,
  type TreeEntry,
} from '../../chain/index.ts'
import type { NodeId } from '../../core/index.ts'
import type { Block } from './block.ts'
import type { Branch, Office } from './branch-state.ts'
import { isPossible, type Choice } from './choice.ts'
import { earlierElection, earlierHandover } from './earlier-rules.ts'
import { electedSchedule } from './election.ts'
import type { DelegatedProofOfStakeOptions } from './options.ts'
import { areNomineesReady } from './readiness.ts'

// Derives the state of a branch block by block: who may produce, which blocks are irreversible, and whom the
// stakeholders have elected. Time is divided into slots, in which the producers take turns. A `Branch` has these parts:
//
// - The "agreement" counts the producers' confirmations, and has the heights that are `proposed` and `irreversible`.
// - The "office" is the agreement together with the current `schedule` of producers, and the `next` one, if any.
// - `nominated` has the winners of the vote, until a block shows that they run (`readiness.ts`) and so elects them.
// - `choices` has each stakeholder's latest vote for producers.
// - `barred` lists the producers that have signed two blocks for one slot (an "equivocation"). They cannot be elected.
//
// A block becomes irreversible in two stages. It is "proposed" once over two thirds of the producers have confirmed it,
// and irreversible once as many have shown that they know this. An election yields the `next` schedule, which takes
// over when the block that elected it is irreversible. That is a "handover". With four producers that miss no turn:
//
//   block 1   It elects new producers, which wait in `next`.
//   block 3   Three producers have confirmed block 1, so it is proposed.
//   block 5   Three producers have shown that they know this. Block 1 is irreversible, and the new producers take over.
//
// Stored chains may also have slots before `safeElectionsFrom`, which keep the election rules of earlier releases.
// Their elections and handovers are in `earlier-rules.ts`. All later slots follow the "safe" rules in this file.
// Before `readyProducersFrom`, the winners of a vote are elected at once, as in release 0.2.0.

export function firstBranch({ genesis: { schedule } }: DelegatedProofOfStakeOptions): Branch {
  return { ...firstAgreement, schedule, next: undefined, choices: {}, barred: [] }
}

/**
 * Whose turn this slot is. Turns follow the clock, so an offline producer misses its own without shifting the others.
 */
export function producerOf(slot: number, { schedule }: Pick<Branch, 'schedule'>): NodeId | undefined {
  return schedule[slot % schedule.length]
}

/**
 * The values by which a node chooses among competing branches. The higher `term` wins.
 *
 * Suppose that the current producers were elected in block 10. Then `electedAt` is 10, and so is `term`, unless they
 * took over under the earlier rules, which never change `term`. Before the first handover, both are 0.
 */
export function rankOf({ height, term = 0, proposed, irreversible, electedAt = 0 }: Branch): Required<Rank> {
  // The electing block always ranks as irreversible. Under the safe rules it is, but under the earlier ones a handover
  // can come sooner. The old producers may then shut down, so a longer branch must not undo that handover.
  return { height, term, proposed, irreversible: Math.max(irreversible, electedAt) }
}

/** Extends the branch by one block, or returns undefined if it is invalid. Signatures are verified elsewhere. */
export function branchAfter(
  parent: TreeEntry<Block, Branch>,
  block: Block,
  options: DelegatedProofOfStakeOptions,
  safeElectionsFrom: number = options.safeElectionsFrom ?? 0,
  readyProducersFrom: number = options.readyProducersFrom ?? 0,
): Branch | undefined {
  if (block.slot <= parent.block.slot || producerOf(block.slot, parent) !== block.producer) return undefined

  // Apply the block to each part of the state. A result of undefined means that the block is invalid. A schedule that
  // was elected under the earlier rules also takes over under them.
  const { next } = parent
  const office = next?.followsEarlierRules === true ? earlierHandover(parent, next, block) : officeAfter(parent, block)
  const choices = choicesAfter(parent.choices, block.choices, options)
  const barred = barredAfter(parent.barred, block.equivocations)
  if (office === undefined || choices === undefined || barred === undefined) return undefined

  // No election is held while a schedule waits to take over. Votes that arrive meanwhile are counted when it begins.
  const branch = { ...office, choices, barred }
  if (office.next !== undefined) return branch

  if (block.slot < safeElectionsFrom) return { ...branch, next: earlierElection(parent, branch, options) }

  const winners = winnersOf(parent, branch, options, safeElectionsFrom)
  if (winners === undefined) return branch

  const waiting = { ...branch, nominated: winners }
  const mustWait = block.slot >= readyProducersFrom && !areNomineesReady(waiting, block.readiness ?? [])
  return mustWait ? waiting : { ...branch, next: { height: branch.height, schedule: winners } }
}

/** Counts the votes under the safe rules. Returns the schedule that wins, or undefined if the current one does. */
function winnersOf(
  parent: TreeEntry<Block, Branch>,
  branch: Branch,
  options: DelegatedProofOfStakeOptions,
  safeElectionsFrom: number,
): readonly NodeId[] | undefined {
  const { choices, barred } = branch

  // Counting visits every stakeholder. Skip it if the votes were counted for the parent without electing anyone, and
  // the new block changes nothing. `choicesAfter` and `barredAfter` return the parent's own objects in that case.
  const wasCounted = parent.next === undefined && parent.block.slot >= safeElectionsFrom
  if (wasCounted && choices === parent.choices && barred === parent.barred) return parent.nominated

  return electedSchedule(branch, options)
}

/**
 * Counts the block's confirmations under the safe rules, and begins the next schedule if they make its election
 * irreversible. Returns undefined if the block confirms a height twice.
 */
function officeAfter(parent: Branch, block: Block): Office | undefined {
  const { schedule, next, electedAt = 0, term = 0 } = parent
  const agreement = agreementAfter(parent, block, schedule)
  if (agreement === undefined) return undefined
  if (next === undefined || agreement.irreversible < next.height)
    return { ...agreement, schedule, electedAt, term, next }

  // The election is irreversible, so hand over. The old producers have authority only up to the electing block. Suppose
  // that block 10 held the election, and that this block would make block 11 irreversible too. Another branch may hand
  // over without block 11, and the new producers must be free to choose between the two branches. So only block 10
  // counts as irreversible, and the blocks after it start again without confirmations.
  const blockHeight = agreement.height
  const electingHeight = next.height
  return {
    ...freshAgreement(blockHeight, electingHeight),
    schedule: next.schedule,
    electedAt: electingHeight,
    term: electingHeight,
    next: undefined,
  }
}

/** Bars the producers that have signed two blocks for one slot. Returns undefined if one is already barred. */
function barredAfter(before: readonly NodeId[], equivocations: readonly Equivocation[]): readonly NodeId[] | undefined {
  if (equivocations.length === 0) return before

  // The set grows by one for each piece of evidence, unless a producer is named twice or was barred before.
  const after = new Set([...before, ...equivocations.map(({ producer }) => producer)])
  return after.size === before.length + equivocations.length ? [...after] : undefined
}

/** Applies a block's stakeholder votes. Returns undefined if a vote is invalid or out of sequence. */
function choicesAfter(
  before: Branch['choices'],
  included: readonly Choice[],
  { genesis, producers }: DelegatedProofOfStakeOptions,
): Branch['choices'] | undefined {
  if (included.length === 0) return before

  const after = { ...before }
  for (const choice of included) {
    const { holder, sequence } = choice
    const hasStake = (genesis.stakes[holder] ?? 0) > 0
    // The option `producers` is the number of seats. A vote may name at most that many candidates.
    if (!hasStake || !isPossible(choice, producers)) return undefined

    // A holder's votes are numbered from 1, without gaps.
    const expectedSequence = (after[holder]?.sequence ?? 0) + 1
    if (sequence !== expectedSequence) return undefined
    after[holder] = choice
  }
  return after
}
