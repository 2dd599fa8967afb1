import {
  above,
  finalize,
  followBest,
  heaviestHead,
  type Checkpoint,
  type ForkChoice,
  type TreeEntry,
  type VotedBlock,
} from '../../chain/index.ts'
import { present } from '../../core/index.ts'
import type { Block } from './block.ts'
import { branchIn, type Branch } from './branch.ts'
import { epochOf } from './duties.ts'
import type { Validator } from './validator.ts'

/** Switches to the heaviest branch, and decides its finalized blocks. */
export function follow(node: Validator): void {
  const { chain, state } = node
  followBest(node, () => {
    const choice = forkChoiceInput(node)
    return choice && heaviestHead(choice)
  })
  const { finalized } = withVotesCounted(node, present(chain.tree.get(chain.head), 'the head is in the tree'))
  if (finalized.epoch > state.finalized.epoch) state.finalized = finalized
  finalize(node, state.finalized.root)
}

/** Collects the fork choice rule's input. Returns undefined if the trusted checkpoint's block has not arrived yet. */
function forkChoiceInput(node: Validator): ForkChoice | undefined {
  const { state, chain, options } = node
  const root = chain.tree.get(state.finalized.root)
  if (root === undefined) return undefined
  const entries = [root, ...above(node, root.block.id)]
  const parents = new Set(entries.map(({ block }) => block.parent))
  const blocks = entries.map((entry): VotedBlock => {
    // Votes take effect when their epoch ends, even if no later block exists yet. This affects only branch tips.
    const { finalized, justified } = parents.has(entry.block.id) ? entry : withVotesCounted(node, entry)
    return { id: entry.block.id, parent: entry.block.parent, finalized, justified: justified.at(-1) ?? finalized }
  })
  const justified = latest(
    state.finalized,
    blocks.map((block) => block.justified ?? block.finalized),
  )
  const stakes = { ...present(chain.tree.get(justified.root), 'a branch has its checkpoints').stakes }
  for (const validator in state.proofs) stakes[validator] = 0
  const committee = Object.values(stakes).reduce((sum, stake) => sum + stake, 0) / options.slotsPerEpoch
  return {
    blocks: blocks.slice(1),
    justified,
    finalized: latest(
      state.finalized,
      blocks.map(({ finalized }) => finalized),
    ),
    votes: state.latest,
    stakes,
    ...(state.timely?.slot === state.slot && {
      boost: { root: state.timely.root, weight: committee * options.boost },
    }),
  }
}

/** Advances the branch through the epochs that have ended. Two epochs after its last block, all votes are counted. */
function withVotesCounted({ state, options }: Validator, entry: TreeEntry<Block, Branch>): Branch {
  const last = entry.checkpoints[1].epoch + 2
  return branchIn(Math.min(epochOf(state.slot, options), last), entry, entry.block.id, options)
}

function latest(first: Checkpoint, others: readonly Checkpoint[]): Checkpoint {
  return others.reduce((best, one) => (one.epoch > best.epoch ? one : best), first)
}
