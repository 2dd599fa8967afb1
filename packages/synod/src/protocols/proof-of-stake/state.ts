import {
  initialChain,
  type BlockId,
  type Checkpoint,
  type LatestVote,
  type SignedChainState,
} from '../../chain/index.ts'
import { encodeUtf8, sha256, type NodeId } from '../../core/index.ts'
import { proofOfStakeBlocks, type Block } from './block.ts'
import { firstBranch, type Branch } from './branch.ts'
import type { Strands } from './strands.ts'
import type { ProofOfStakeOptions } from './options.ts'
import type { Proof, Vote } from './vote.ts'

/**
 * The state of a `ProofOfStake` validator. Time is divided into slots, with at most one block each, and slots are
 * grouped into epochs. A _checkpoint_ is the block at which an epoch begins. Each validator votes once per epoch, with
 * that epoch's checkpoint as the _target_. The _fork choice_ uses the votes to select the branch that the node follows.
 */
export interface ProofOfStakeState extends SignedChainState<Block, Branch> {
  /** The current slot, by this node's clock. */
  slot: number
  /** The latest finalized checkpoint. The node never adopts a branch that conflicts with it. */
  finalized: Checkpoint
  /**
   * The current slot's first block, if it arrived before the validators voted. It has extra weight in the fork choice.
   */
  timely: { readonly slot: number; readonly root: BlockId } | undefined
  /** Each validator's votes in recent epochs, ordered by target. They are kept to detect conflicting votes. */
  votes: Record<NodeId, readonly Vote[]>
  /** Each validator's latest vote, which is the only one that counts in the fork choice. */
  readonly latest: Record<NodeId, LatestVote>
  /** Evidence against validators that cast conflicting votes. They no longer count in the fork choice. */
  readonly proofs: Record<NodeId, Proof>
  /** An index of the blocks that are not final yet, for the fork choice. It is rebuilt if it is missing. */
  candidates?: Candidates | undefined
  /** The evidence against which the node checks its clock. */
  time?: TimeEvidence

  // As a validator

  /** The votes that this node has signed, ordered by target. */
  readonly signed: Vote[]
  /** The last slot for which this node produced a block. */
  produced: number
  /** All slots for which it produced a block. After a clock correction, some of them may be in the future. */
  producedSlots?: Record<number, true>
  /** Whether the node was offline for too long to identify the true chain, and needs a trusted checkpoint. */
  awaitsCheckpoint: boolean
}

/** The blocks among which the fork choice searches for the head: the block `base` and its descendants. */
export interface Candidates extends Strands {
  readonly base: BlockId
  /**
   * A bound on the branches that do not contain the base: none of them has a justified checkpoint, one with votes from
   * two thirds of the stake, in a later epoch than this.
   */
  readonly justifiedEpoch: number
  /** How many blocks of the state's list `open` have been considered. Later ones have yet to be added. */
  examined: number
}

/** The evidence that a node has of the current time, apart from its own clock. */
export interface TimeEvidence {
  /** A slot that is known to have begun. */
  confirmed: number
  /** The slot of each validator's newest block. */
  readonly blockSlots: Record<NodeId, number>
}

export function initialState(options: ProofOfStakeOptions): ProofOfStakeState {
  const genesis = genesisOf(options)
  const chain = initialChain<Block, Branch>(genesis, firstBranch(genesis.id, options), options.genesis.balances)
  return {
    ...chain,
    decided: [],
    slot: 0,
    finalized: { epoch: 0, root: genesis.id },
    open: [],
    equivocations: {},
    timely: undefined,
    votes: {},
    latest: {},
    proofs: {},
    signed: [],
    produced: 0,
    awaitsCheckpoint: false,
  }
}

/** The unsigned genesis block. Its ID, which names the chain, depends on all balances and stakes. */
export function genesisOf({ genesis: { time, balances, stakes } }: ProofOfStakeOptions): Block {
  // Sort the accounts by name, so that the hash does not depend on the order of the keys.
  const sorted = [balances, stakes].map((amounts) => Object.entries(amounts).toSorted(([a], [b]) => (a < b ? -1 : 1)))
  // The genesis has no parent, so that field holds a hash of the initial state instead.
  const parent = sha256(encodeUtf8(JSON.stringify([time, ...sorted])))
  const content = { parent, producer: '', slot: 0, payments: [], votes: [], proofs: [], equivocations: [] }
  return { ...content, id: proofOfStakeBlocks.idOf(content), signature: new Uint8Array() }
}
