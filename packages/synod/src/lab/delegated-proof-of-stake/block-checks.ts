import type { Invariant } from '../../core/index.ts'
import type {
  DelegatedProofOfStakeOptions,
  DelegatedProofOfStakeState,
  Entry,
} from '../../protocols/delegated-proof-of-stake/index.ts'
import { entryIn, trackNewBlocks, type Node } from './added-blocks.ts'
import { checkElection, isSameSet } from './election-checks.ts'
import { blocksOfSchedule, checkFinality } from './finality-checks.ts'
import { checkReadiness } from './readiness-checks.ts'

// Checks each block in a simulated run of delegated proof of stake. The failure that matters, two conflicting branches
// that are both irreversible, takes a long series of faults, which random runs rarely reach. So these checks find the
// first wrong step instead. They state the rules a second time, and share no code with the protocol.
//
// An _entry_ is a block together with what a node has derived from the block and its ancestors.
//
// - Time is divided into slots. The producers in the `schedule` take turns, one slot each.
// - With each block, its producer confirms the heights from `confirmsFrom` up to the block's own.
// - Stakeholders vote for producers. A block's `choices` are the new votes, and an entry's `choices` are each holder's
//   latest vote.
// - A block's `equivocations` are evidence that a producer has signed two blocks for one slot. Such a producer is
//   `barred` from later schedules.
//
// Each `check…` function returns the end of the sentence "The node has a block that …", or undefined if all is well.

/** The invariant that no node accepts an invalid block, and that each derives from a block what the rules say. */
export function blocksFollowTheRules(options: DelegatedProofOfStakeOptions): Invariant<Node> {
  return {
    name: 'turns, confirmations and elections follow the rules',
    watch: () => {
      const newBlocksOf = trackNewBlocks()

      return (node) => {
        for (const entry of newBlocksOf(node)) {
          const parent = entryIn(node.state, entry.block.parent)
          const violation =
            checkValidity(node.state, entry, parent) ??
            checkVotes(entry, parent, options) ??
            checkFinality(node.state, entry, parent) ??
            checkElection(entry, options) ??
            checkReadiness(node.state, entry, parent)
          if (violation !== undefined) return `${node.id} has a block at height ${entry.height} that ${violation}`
        }
        return undefined
      }
    },
  }
}

/** Checks the block's slot, its signatures, and its range of confirmations. */
function checkValidity(state: DelegatedProofOfStakeState, entry: Entry, parent: Entry): string | undefined {
  const { slot, producer, confirmsFrom, payments, choices, equivocations, readiness = [] } = entry.block

  if (slot <= parent.block.slot) return 'is not later than its parent'
  // Only a Byzantine producer signs a slot that lies months after the end of a run.
  if (slot >= 1_000_000) return 'is from the future'
  if (parent.schedule[slot % parent.schedule.length] !== producer) return `${producer} has made out of turn`

  // In a simulation, a forged signature is an empty one.
  const evidence = equivocations.flatMap(({ blocks }) => blocks)
  const signedItems = [entry.block, ...payments, ...choices, ...readiness, ...evidence]
  if (signedItems.some(({ signature }) => signature.length === 0)) return 'has a forged signature'

  // A producer must not confirm a height twice. Each of its earlier blocks has confirmed its own height. So if it has a
  // block at height 7, say, then its next block on this branch may confirm only from height 8 on.
  //
  // `blocksOfSchedule` returns the parent and its ancestors above the given height, and leaves out those that were made
  // under an earlier schedule.
  const earlierBlocksInRange = blocksOfSchedule(state, parent, confirmsFrom - 1)
  const confirmsAgain = earlierBlocksInRange.some(({ block }) => block.producer === producer)
  return confirmsAgain ? `confirms height ${confirmsFrom} again` : undefined
}

/** Checks the block's votes, and that the node has updated the latest votes and the barred producers accordingly. */
function checkVotes(entry: Entry, parent: Entry, options: DelegatedProofOfStakeOptions): string | undefined {
  const latest = { ...parent.choices }
  for (const choice of entry.block.choices) {
    const { holder, sequence, producers } = choice
    if (sequence !== (latest[holder]?.sequence ?? 0) + 1) return `has a vote of ${holder} out of sequence`
    if (producers.length > options.producers) return `has a vote of ${holder} for too many producers`
    latest[holder] = choice
  }

  const holders = Object.keys({ ...latest, ...entry.choices })
  const miscounted = holders.find((holder) => latest[holder]?.sequence !== entry.choices[holder]?.sequence)
  if (miscounted !== undefined) return `does not count the latest vote of ${miscounted}`

  const guilty = [...parent.barred, ...entry.block.equivocations.map(({ producer }) => producer)]
  return isSameSet(entry.barred, guilty) ? undefined : `bars [${entry.barred.join()}] instead of [${guilty.join()}]`
}
