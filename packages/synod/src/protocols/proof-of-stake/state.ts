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
 * that epoch's checkpoint as the _target_. A checkpoint is _justified_ once two thirds of the stake have voted for it.
 * The _fork choice_ uses the votes to select the head, which is the last block of the branch that the node follows.
 *
 * A `root` is the ID of a block. Among the inherited fields, `open` lists the blocks that are not final yet, and
 * `equivocations` has the evidence against validators that have signed two blocks for one slot.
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
  /** A cache of the blocks that the fork choice must search. It is rebuilt if it is missing. */
  candidates?: Candidates | undefined
  /** What the node knows about the time without trusting its wall clock. Created on first use. */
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

/**
 * The blocks among which the fork choice searches for the head: the block `base` and its descendants. The inherited
 * fields store them as _strands_, which are runs of blocks without a fork.
 *
 * The base starts at the finalized block. To keep the search short, it moves up for as long as the head is certain to
 * descend from it.
 */
export interface Candidates extends Strands {
  readonly base: BlockId
  /**
   * The latest epoch that a branch outside the candidates can have justified. The fork choice prefers the latest
   * justified checkpoint. So if this is 7 and the candidates have justified only epoch 6, the head might be on a branch
   * that was left out, and the candidates are rebuilt.
   */
  readonly justifiedEpoch: number
  /** How many blocks at the start of `state.open` have been checked for descending from the base. */
  examined: number
}

/**
 * The evidence that a node has of the current time. Its wall clock may have jumped far ahead, so it votes only in slots
 * close to the `confirmed` one.
 */
export interface TimeEvidence {
  /** A slot that has certainly begun, as shown by the node's timers, or by signatures from two thirds of the stake. */
  confirmed: number
  /** The slot of each validator's newest block, which is that validator's claim that the slot has begun. */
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

/** Lists the accounts in a fixed order, so that their hash does not depend on the order of the keys. */
function sortedByName(amounts: Readonly<Record<NodeId, number>>): [NodeId, number][] {
  return Object.entries(amounts).toSorted(([a], [b]) => (a < b ? -1 : 1))
}

/** The unsigned genesis block. Its ID, which names the chain, depends on all balances and stakes. */
export function genesisOf({ genesis: { time, balances, stakes } }: ProofOfStakeOptions): Block {
  // The genesis has no parent, so that field holds a hash of the initial state instead.
  const initial = JSON.stringify([time, sortedByName(balances), sortedByName(stakes)])
  const parent = sha256(encodeUtf8(initial))
  const content = { parent, producer: '', slot: 0, payments: [], votes: [], proofs: [], equivocations: [] }
  return { ...content, id: proofOfStakeBlocks.idOf(content), signature: new Uint8Array() }
}
