import {
  agreementAfter,
  firstAgreement,
  isAcknowledged,
  type Agreement,
  type Equivocation,
  type TreeEntry,
} from '../../chain/index.ts'
import type { NodeId } from '../../core/index.ts'
import type { Block } from './block.ts'
import { isPossible, type Choice } from './choice.ts'
import type { DelegatedProofOfStakeOptions } from './options.ts'

/** The producer schedule and election state of a branch, derived from its blocks alone. */
export interface Branch extends Agreement {
  /** The producers in the order of their turns. */
  readonly schedule: readonly NodeId[]
  /** The height of the block that proposed this schedule. Default: 0. */
  readonly electedAt?: number
  /** The next schedule, and the height of the block that proposes it. It begins after that block's second stage. */
  readonly next: { readonly height: number; readonly schedule: readonly NodeId[] } | undefined
  readonly choices: Readonly<Record<NodeId, Choice>>
  /** Producers that signed two blocks for one slot. They can no longer be elected. */
  readonly barred: readonly NodeId[]
}

export function firstBranch({ genesis: { schedule } }: DelegatedProofOfStakeOptions): Branch {
  return { ...firstAgreement, schedule, next: undefined, choices: {}, barred: [] }
}

/** Turns follow the clock, so an offline producer misses its own turns without shifting the others. */
export function producerOf(slot: number, { schedule }: Pick<Branch, 'schedule'>): NodeId | undefined {
  return schedule[slot % schedule.length]
}

/** Extends the branch by one block, or returns undefined if it is invalid. Signatures are verified elsewhere. */
export function branchAfter(
  parent: TreeEntry<Block, Branch>,
  block: Block,
  options: DelegatedProofOfStakeOptions,
): Branch | undefined {
  const { schedule, next, electedAt = 0 } = parent
  if (block.slot <= parent.block.slot || producerOf(block.slot, parent) !== block.producer) return undefined
  // The old producers must not finalize past the block that replaces them, or the new ones could finalize a conflict.
  const agreement = agreementAfter(parent, block, schedule, next?.height)
  const choices = choicesAfter(parent.choices, block.choices, options)
  const barred = barredAfter(parent.barred, block.equivocations)
  if (agreement === undefined || choices === undefined || barred === undefined) return undefined
  const chosen = { choices, barred }
  // This decides who may sign the next block, so a stricter rule would make stored blocks invalid (README, "Limits").
  if (next !== undefined && isAcknowledged(agreement, next.height, schedule))
    return {
      ...handedOver(agreement, next.schedule),
      schedule: next.schedule,
      electedAt: next.height,
      next: undefined,
      ...chosen,
    }
  return {
    ...agreement,
    schedule,
    electedAt,
    next: next ?? proposal(agreement.height, schedule, chosen, options),
    ...chosen,
  }
}

/** Adds the equivocators to the barred producers. Returns undefined if one is already barred. */
function barredAfter(before: readonly NodeId[], equivocations: readonly Equivocation[]): readonly NodeId[] | undefined {
  if (equivocations.length === 0) return before
  const after = new Set([...before, ...equivocations.map(({ producer }) => producer)])
  return after.size === before.length + equivocations.length ? [...after] : undefined
}

/** Applies a block's stakeholder votes. Returns undefined if a vote is invalid or out of sequence. */
function choicesAfter(
  before: Branch['choices'],
  made: readonly Choice[],
  { genesis, producers }: DelegatedProofOfStakeOptions,
): Branch['choices'] | undefined {
  if (made.length === 0) return before
  const after = { ...before }
  for (const choice of made) {
    const { holder, sequence } = choice
    if (!((genesis.stakes[holder] ?? 0) > 0) || !isPossible(choice, producers)) return undefined
    if (sequence !== (after[holder]?.sequence ?? 0) + 1) return undefined
    after[holder] = choice
  }
  return after
}

/** Proposes a new schedule if the election result differs from the current one, or a current producer is barred. */
function proposal(
  height: number,
  schedule: readonly NodeId[],
  chosen: Pick<Branch, 'choices' | 'barred'>,
  options: DelegatedProofOfStakeOptions,
): Branch['next'] {
  const elected = electedBy(chosen, options)
  const wanted = elected.length > 0 ? elected : schedule.filter((id) => !chosen.barred.includes(id))
  // With no producers, the chain would halt.
  const isNew = wanted.length > 0 && wanted.toSorted().join(' ') !== schedule.toSorted().join(' ')
  return isNew ? { height, schedule: wanted } : undefined
}

/** The producers with the most stake voting for them. Ties are broken by name. */
export function electedBy(
  { choices, barred }: Pick<Branch, 'choices' | 'barred'>,
  { genesis, producers }: DelegatedProofOfStakeOptions,
): readonly NodeId[] {
  const support = new Map<NodeId, number>()
  for (const { holder, producers: chosen } of Object.values(choices))
    for (const id of new Set(chosen)) support.set(id, (support.get(id) ?? 0) + (genesis.stakes[holder] ?? 0))
  for (const id of barred) support.delete(id)
  const ranked = [...support].toSorted(([a, one], [b, other]) => other - one || (a < b ? -1 : 1))
  return ranked.slice(0, producers).map(([id]) => id)
}

/** Keeps the confirmations of producers that remain in the schedule, because they cannot confirm a height again. */
function handedOver(agreement: Agreement, schedule: readonly NodeId[]): Agreement {
  const confirmations = agreement.confirmations.map((by) => by.filter((id) => schedule.includes(id)))
  return { ...agreement, confirmations }
}
