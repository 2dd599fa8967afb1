import { initialChain, type BlockId, type SignedChainState } from '../../chain/index.ts'
import { encodeUtf8, sha256, type NodeId, type WithLater } from '../../core/index.ts'
import { delegatedProofOfStakeBlocks, type Block } from './block.ts'
import type { Branch } from './branch-state.ts'
import { firstBranch } from './branch.ts'
import type { Choice } from './choice.ts'
import type { DelegatedProofOfStakeOptions } from './options.ts'

/**
 * The state of a `DelegatedProofOfStake` node. Stakeholders elect a schedule of producers, which make blocks in turn,
 * one in each time _slot_. A _term_ is the time in which one schedule serves. A height is _proposed_ once more than two
 * thirds of the producers have confirmed it.
 *
 * By signing a block, a node _locks_ itself: it will build on no branch with an earlier term than that block, or with
 * the same term and a lower proposed height. The fields `lockedTerm` and `locked` hold that term and that height.
 *
 * `locked` is declared through `WithLater`, so that it reads as a number although older programs may omit it.
 */
export interface DelegatedProofOfStakeState extends SignedChainState<Block, Branch>, WithLater<Locked, 'locked'> {
  /** The last irreversible block. Every later chain contains it. */
  irreversible: BlockId
  /** Each stakeholder's latest vote. */
  readonly choices: Record<NodeId, Choice>
  /** Each stakeholder's votes that are not irreversible yet, in the order of their numbers. */
  pendingChoices?: Record<NodeId, Choice[]>
  /** The last block that this node produced, and the greatest height of its blocks on any branch. */
  produced: { readonly block: Block; readonly height: number }
  /** The slots for which this node has signed a block. After a clock error, some of them may lie ahead. */
  producedSlots?: Record<number, true>
  /** The term of the node's lock. */
  lockedTerm?: number
  /**
   * The slot from which this node applies the _safe_ election rules. Earlier slots follow the rules of releases before
   * 0.2.0, under which the first voter decided alone, and an election during a fork could make two branches
   * irreversible. It is 0 for a new chain, and undefined until the journal or the node's start has set it.
   */
  safeElectionsFrom?: number
  /**
   * The initial producers that have reported a later `safeElectionsFrom`, while this node assumes the default of 0. The
   * node stops with an error once they are more than a third of the initial producers.
   */
  dissenters?: readonly NodeId[]
}

interface Locked {
  /** The proposed height of the node's lock. */
  locked: number
}

export function initialState(options: DelegatedProofOfStakeOptions): DelegatedProofOfStakeState {
  const genesis = genesisOf(options)

  return {
    ...initialChain<Block, Branch>(genesis, firstBranch(options), options.genesis.balances),
    decided: [],
    open: [],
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
