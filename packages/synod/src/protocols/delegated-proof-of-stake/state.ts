import { initialChain, type BlockId, type SignedChainState } from '../../chain/index.ts'
import { encodeUtf8, sha256, type NodeId } from '../../core/index.ts'
import { delegatedProofOfStakeBlocks, type Block } from './block.ts'
import type { Branch } from './branch-state.ts'
import { firstBranch } from './branch.ts'
import type { Choice } from './choice.ts'
import type { DelegatedProofOfStakeOptions } from './options.ts'
import type { Readiness } from './readiness.ts'

/**
 * The state of a `DelegatedProofOfStake` node.
 *
 * Stakeholders elect a schedule of producers, and a stakeholder's vote is called a _choice_. The producers make blocks
 * in turn, one in each time _slot_. The _term_ numbers the schedules that a branch has had. A producer's block confirms
 * earlier blocks, and a height is _proposed_ once more than two thirds of the producers have confirmed it.
 *
 * A node that signs a block _locks_ itself to that branch's term and proposed height, which `lockedTerm` and `locked`
 * hold. After it has signed in term 2 with proposed height 10, for example, it builds only on a branch in a later term,
 * or in term 2 with a proposed height of at least 10.
 *
 * `SignedChainState` has the fields that all chains with signed blocks share, such as the block tree and the ledger.
 */
export interface DelegatedProofOfStakeState extends SignedChainState<Block, Branch> {
  /** The last irreversible block. Every later chain contains it. */
  irreversible: BlockId
  /** Each stakeholder's latest choice. */
  readonly choices: Record<NodeId, Choice>
  /** Each nominated newcomer's latest proof that it runs. */
  readiness?: readonly Readiness[]
  /** Each stakeholder's choices that are not irreversible yet, oldest first. */
  pendingChoices?: Record<NodeId, Choice[]>
  /** The last block that this node produced, and the greatest height of its blocks on any branch. */
  produced: { readonly block: Block; readonly height: number }
  /** The slots for which this node has signed a block. If its clock was set back, some may be in the future. */
  producedSlots?: Record<number, true>
  /** The term of the node's lock. */
  lockedTerm?: number
  /** The proposed height of the node's lock. */
  locked: number
  /**
   * Releases before 0.2.0 had unsafe election rules: the first voter decided alone, and an election during a fork could
   * make two branches irreversible. A chain that began under those rules must switch at an agreed slot, and this is
   * that slot. It is 0 for a new chain, and undefined until the journal or the node's start has set it.
   */
  safeElectionsFrom?: number
  /**
   * A node that joins an old chain with an empty journal wrongly assumes that `safeElectionsFrom` is 0. These are the
   * initial producers that have reported another value to it. The node stops with an error once they are more than a
   * third of the initial producers, because they cannot then all be Byzantine.
   */
  dissenters?: readonly NodeId[]
  /** Like `safeElectionsFrom`, for the rule that producers are elected only after they have shown that they run. */
  readyProducersFrom?: number
  /** Like `dissenters`, for `readyProducersFrom`. */
  readyDissenters?: readonly NodeId[]
}

export function initialState(options: DelegatedProofOfStakeOptions): DelegatedProofOfStakeState {
  const genesis = genesisOf(options)

  return {
    ...initialChain<Block, Branch>(genesis, firstBranch(options), options.genesis.balances),
    decided: [],
    // The blocks that are not known to be final.
    open: [],
    // For each producer, the evidence that it has signed two blocks for one slot.
    equivocations: {},
    irreversible: genesis.id,
    choices: {},
    produced: { block: genesis, height: 0 },
    locked: 0,
  }
}

/** The unsigned genesis block. Its ID, which names the chain, depends on all balances, stakes and producers. */
export function genesisOf({ genesis }: DelegatedProofOfStakeOptions): Block {
  const { time, balances, stakes, schedule } = genesis
  // Sort the accounts by name, so that the hash does not depend on the order of the keys.
  const sorted = [balances, stakes].map((amounts) => Object.entries(amounts).toSorted(([a], [b]) => (a < b ? -1 : 1)))
  // The genesis has no parent, so that field holds a hash of the initial state instead.
  const parent = sha256(encodeUtf8(JSON.stringify([time, ...sorted, schedule])))
  const content = { parent, producer: '', slot: 0, confirmsFrom: 0, payments: [], choices: [], equivocations: [] }
  return { ...content, id: delegatedProofOfStakeBlocks.idOf(content), signature: new Uint8Array() }
}
