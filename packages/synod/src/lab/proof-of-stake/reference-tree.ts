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

/** A second statement of the rules for a tree of blocks: the leaders and the fork choice. It serves one run. */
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

  private leaderAt(slot: number, chain: BlockId): NodeId | undefined {
    const { stakes } = this.options.genesis
    const total = Object.values(stakes).reduce((sum, stake) => sum + stake, 0)
    const range = total > 2 ** 48 ? 2 ** 53 : 2 ** 48

    let ticket = Infinity
    for (let attempt = 0; ticket >= Math.floor(range / total) * total; attempt++) {
      const digest = sha256(encodeUtf8(`${chain} ${slot} ${attempt}`))
      ticket = Number(`0x${digest.slice(0, 12)}`)
      if (range > 2 ** 48) ticket = 32 * ticket + (Number(`0x${digest.slice(12, 14)}`) % 32)
    }

    let sold = 0
    for (const id of Object.keys(stakes).toSorted()) {
      sold += stakes[id] ?? 0
      if (ticket % total < sold) return id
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
    const children = new Map<BlockId, BlockId[]>([[root, []]])
    for (const id of new Set(state.open)) {
      const siblings = children.get(state.tree.entries[id]?.block.parent ?? '')
      if (siblings === undefined) continue
      siblings.push(id)
      children.set(id, [])
    }

    const tips = [...children].flatMap(([id, next]) => (next.length === 0 ? [id] : []))
    const justifiedBy = (tip: BlockId): Checkpoint => justifiedOf(this.counted(state, tip))
    const ranked = tips.map(justifiedBy).toSorted((a, b) => a.epoch - b.epoch || (a.root < b.root ? -1 : 1))
    const justified = present(ranked.at(-1), 'a tree has a tip')

    const viable = new Set(tips.filter((tip) => textOf(justifiedBy(tip)) === textOf(justified)))
    const weights = this.directWeights(state, justified)
    const weightOf = (id: BlockId): number => weights.get(id) ?? 0
    for (const [id, next] of [...children].toReversed()) {
      for (const child of next) weights.set(id, weightOf(id) + weightOf(child))
      if (next.some((child) => viable.has(child))) viable.add(id)
    }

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
    const add = (id: BlockId, weight: number): void => void weights.set(id, (weights.get(id) ?? 0) + weight)

    let total = 0
    for (const [id, stake] of Object.entries(entryIn(state, justified.root).stakes)) {
      if (id in state.proofs) continue
      total += stake
      add(state.latest[id]?.root ?? '', stake)
    }
    if (state.timely?.slot === state.slot)
      add(state.timely.root, (total / this.options.slotsPerEpoch) * this.options.boost)
    return weights
  }
}

export function entryIn({ tree }: ProofOfStakeState, id: BlockId): Entry {
  return present(tree.entries[id], 'the block is in the tree')
}
