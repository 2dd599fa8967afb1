import { agreementAfter, producersNeeded, type Agreement, type ProducedBlock } from '../../chain/index.ts'
import type { NodeId } from '../../core/index.ts'
import type { Branch, NextSchedule, Office } from './branch-state.ts'
import type { DelegatedProofOfStakeOptions } from './options.ts'

// The election rules of releases before 0.2.0, which apply to the slots before `safeElectionsFrom`. They decide who
// may sign the blocks of stored chains, so they must not change. They are unsafe in two ways: the first voter decides
// an election alone, and a handover during a fork can make two branches irreversible.
//
// A "schedule" lists the producers that take turns. Stakeholders vote for producers with their `choices`. A "handover"
// replaces the current schedule with the `next` one that they have elected.
//
// A producer's block also confirms earlier blocks. A block is "proposed" once a quorum (over two thirds) of the
// producers has confirmed it. Three types describe the state after a block, and each includes the one before:
//
// - An `Agreement` has the confirmations, and the highest proposed height.
// - An `Office` adds the current and the next schedule.
// - A `Branch` adds the stakeholders' `choices`, and the producers that are `barred` from being elected.

/**
 * Returns the next schedule of producers, or undefined if there is no change. `branch` is the state after the new
 * block, and `parent` the state before it. A schedule is elected if the vote's result differs from the current one, or
 * if a current producer has been barred for signing two blocks in one slot.
 */
export function earlierElection(
  parent: Branch,
  branch: Branch,
  options: DelegatedProofOfStakeOptions,
): NextSchedule | undefined {
  // This function is called only if no schedule is waiting after the new block. So if one was waiting at the parent,
  // the new block has completed a handover. Such a block holds no election.
  if (parent.next !== undefined) return undefined

  const { schedule, barred, height } = branch
  const elected = electedBy(branch, options)
  // If the votes elect nobody, the current producers stay, except for the barred ones.
  const wanted = elected.length > 0 ? elected : schedule.filter((id) => !barred.includes(id))

  const isNew = wanted.length > 0 && wanted.toSorted().join(' ') !== schedule.toSorted().join(' ')
  return isNew ? { height, schedule: wanted, followsEarlierRules: true } : undefined
}

/** The producers with the most stake voting for them. Ties are broken by name. */
export function electedBy(
  { choices, barred }: Pick<Branch, 'choices' | 'barred'>,
  { genesis, producers }: DelegatedProofOfStakeOptions,
): readonly NodeId[] {
  const support = new Map<NodeId, number>()
  for (const { holder, producers: chosen } of Object.values(choices)) {
    const stake = genesis.stakes[holder] ?? 0
    for (const id of new Set(chosen)) support.set(id, (support.get(id) ?? 0) + stake)
  }
  for (const id of barred) support.delete(id)

  const ranked = [...support].toSorted(
    ([a, supportOfA], [b, supportOfB]) => supportOfB - supportOfA || (a < b ? -1 : 1),
  )
  // The option `producers` is the number of seats.
  return ranked.slice(0, producers).map(([id]) => id)
}

/**
 * Counts the block's confirmations while the `next` schedule waits to take over. If block 10 has elected that schedule
 * (`next.height` is 10), it takes over once a quorum of the current producers knows that block 10 is proposed. Returns
 * the schedule and confirmations after the block, or undefined if the block is invalid.
 */
export function earlierHandover(parent: Branch, next: NextSchedule, block: ProducedBlock): Office | undefined {
  // `electedAt` is the height of the block that elected the current schedule. `term` ranks competing branches under the
  // safe rules, and the earlier rules never change it.
  const { schedule, electedAt = 0, term = 0 } = parent

  // The current producers cannot make any block proposed beyond the one that elected their successors.
  const proposedHeightMax = next.height
  const agreement = agreementAfter(parent, block, schedule, proposedHeightMax)
  if (agreement === undefined) return undefined
  if (!isAcknowledged(agreement, next.height, schedule)) return { ...agreement, schedule, electedAt, term, next }

  // Hand over. For each block that is not proposed yet, `confirmations` lists the producers that have confirmed it.
  // Only those that keep their seats still count.
  const confirmations = agreement.confirmations.map((confirmers) =>
    confirmers.filter((id) => next.schedule.includes(id)),
  )
  return { ...agreement, confirmations, schedule: next.schedule, electedAt: next.height, term, next: undefined }
}

/**
 * Whether a quorum of the producers know that the block at this height is proposed. `last[id].proposed` is the highest
 * proposed height that the producer `id` knew of when it made its latest block.
 */
function isAcknowledged({ last }: Agreement, height: number, producers: readonly NodeId[]): boolean {
  const informed = producers.filter((id) => (last[id]?.proposed ?? 0) >= height)
  return informed.length >= producersNeeded(producers.length)
}
