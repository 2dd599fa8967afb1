import type { BlockId, Checkpoint, TreeEntry } from '../../chain/index.ts'
import { encodeUtf8, present, sha256, type NodeId } from '../../core/index.ts'
import type { Block, Branch, ProofOfStakeOptions, ProofOfStakeState } from '../../protocols/proof-of-stake/index.ts'
import {
  justifiedOf,
  referenceAfter,
  referenceGenesis,
  referenceIn,
  textOf,
  type ReferenceBranch,
} from './reference-branch.ts'

type Entry = TreeEntry<Block, Branch>

/**
 * A second statement of proof of stake's rules for a tree of blocks: who leads each slot, and which block is the head.
 * The simulator's checks compare the protocol with it. An instance serves one run, and caches each block's branch.
 */
export class ReferenceTree {
  private readonly options: ProofOfStakeOptions
  private readonly branches = new Map<BlockId, ReferenceBranch | string>()

  constructor(options: ProofOfStakeOptions) {
    this.options = options
  }

  /** The branch that ends in this block, or the rule that it breaks. Ask for parents first, to keep the stack small. */
  branchOf(state: ProofOfStakeState, id: BlockId): ReferenceBranch | string {
    const branch = this.branches.get(id) ?? this.derive(state, id)
    this.branches.set(id, branch)
    return branch
  }

  private derive(state: ProofOfStakeState, id: BlockId): ReferenceBranch | string {
    const { options } = this
    if (id === state.ledger.chain) return referenceGenesis(id, options)

    const { block } = entryIn(state, id)
    if (block.producer !== this.leaderAt(block.slot, state.ledger.chain)) return 'its producer is not the leader'
    if (block.slot <= entryIn(state, block.parent).block.slot) return 'its slot is not after that of its parent'
    if (block.payments.length > options.paymentsMax) return 'it has too many payments'

    const parent = this.branchOf(state, block.parent)
    return typeof parent === 'string' ? parent : referenceAfter(parent, block, options)
  }

  /** Draws a ticket from a hash of the slot. Validators hold one ticket per unit of stake, in order of name. */
  private leaderAt(slot: number, chain: BlockId): NodeId | undefined {
    const { stakes } = this.options.genesis
    const total = Object.values(stakes).reduce((sum, stake) => sum + stake, 0)
    const range = total > 2 ** 48 ? 2 ** 53 : 2 ** 48

    // A ticket has 48 bits, or five more for a large total. One beyond the last multiple of the total is drawn again.
    let ticket = Infinity
    for (let attempt = 0; ticket >= Math.floor(range / total) * total; attempt++) {
      const digest = sha256(encodeUtf8(`${chain} ${slot} ${attempt}`))
      ticket = Number(`0x${digest.slice(0, 12)}`)
      if (range > 2 ** 48) ticket = 32 * ticket + (Number(`0x${digest.slice(12, 14)}`) % 32)
    }

    let ticketsSoFar = 0
    for (const id of Object.keys(stakes).toSorted()) {
      ticketsSoFar += stakes[id] ?? 0
      if (ticket % total < ticketsSoFar) return id
    }
    return undefined
  }

  /** The block's branch in a later epoch. */
  branchIn(epoch: number, state: ProofOfStakeState, id: BlockId): ReferenceBranch {
    const branch = this.branchOf(state, id)
    if (typeof branch === 'string') throw new Error(`block ${id} is invalid: ${branch}`)
    return referenceIn(epoch, branch, this.options)
  }

  /** The block's branch once the votes of all ended epochs are counted. */
  counted(state: ProofOfStakeState, id: BlockId): ReferenceBranch {
    const { slotsPerEpoch } = this.options
    const slot = Math.min(state.slot, entryIn(state, id).block.slot + 2 * slotsPerEpoch)
    return this.branchIn(Math.floor(slot / slotsPerEpoch), state, id)
  }

  /** The head that the fork choice rule selects, by a search of all open blocks. */
  head(state: ProofOfStakeState): BlockId {
    const root = state.finalized.root

    // The tree of the finalized block's descendants. `open` lists the blocks that are not final yet, parents first.
    const children = new Map<BlockId, BlockId[]>([[root, []]])
    for (const id of new Set(state.open)) {
      const siblings = children.get(state.tree.entries[id]?.block.parent ?? '')
      if (siblings === undefined) continue
      siblings.push(id)
      children.set(id, [])
    }

    // Only the tips with the latest justified checkpoint, and their ancestors, are viable.
    const tips = [...children].flatMap(([id, next]) => (next.length === 0 ? [id] : []))
    const justifiedBy = (tip: BlockId): Checkpoint => justifiedOf(this.counted(state, tip))
    const ranked = tips.map(justifiedBy).toSorted((a, b) => a.epoch - b.epoch || (a.root < b.root ? -1 : 1))
    const justified = present(ranked.at(-1), 'a tree has a tip')

    const viable = new Set(tips.filter((tip) => textOf(justifiedBy(tip)) === textOf(justified)))
    const weights = this.directWeights(state, justified)
    const weightOf = (id: BlockId): number => weights.get(id) ?? 0

    // Children come first in this order, so weights and viability pass up to the root.
    for (const [id, next] of [...children].toReversed()) {
      for (const child of next) weights.set(id, weightOf(id) + weightOf(child))
      if (next.some((child) => viable.has(child))) viable.add(id)
    }

    // Descend to the heaviest viable child. The larger ID wins a tie.
    let head = root
    for (;;) {
      const choices = (children.get(head) ?? []).filter((id) => viable.has(id))
      const best = choices.toSorted((a, b) => weightOf(a) - weightOf(b) || (a < b ? -1 : 1)).at(-1)
      if (best === undefined) return head
      head = best
    }
  }

  /** The weight of the latest votes for each block, and of the proposer boost. */
  private directWeights(state: ProofOfStakeState, justified: Checkpoint): Map<BlockId, number> {
    const weights = new Map<BlockId, number>()
    const add = (id: BlockId, weight: number): void => {
      weights.set(id, (weights.get(id) ?? 0) + weight)
    }

    let total = 0
    for (const [id, stake] of Object.entries(entryIn(state, justified.root).stakes)) {
      // A validator with slashing evidence against it has no weight.
      if (id in state.proofs) continue
      total += stake
      add(state.latest[id]?.root ?? '', stake)
    }

    // The block that arrived in time in the current slot gets the boost.
    if (state.timely?.slot === state.slot)
      add(state.timely.root, (total / this.options.slotsPerEpoch) * this.options.boost)
    return weights
  }
}

export function entryIn({ tree }: ProofOfStakeState, id: BlockId): Entry {
  return present(tree.entries[id], 'the block is in the tree')
}
