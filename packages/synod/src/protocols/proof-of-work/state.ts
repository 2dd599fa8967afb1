import { initialChain, targetOf, workOf, type ChainNodeState } from '../../chain/index.ts'
import { encodeUtf8, present, sha256 } from '../../core/index.ts'
import { blockOf, type Block, type BlockContent } from './block.ts'
import type { Branch } from './most-work.ts'
import type { ProofOfWorkOptions } from './options.ts'

/** The state of a `ProofOfWork` miner. */
export interface ProofOfWorkState extends ChainNodeState<Block, Branch> {
  /** The block for which the node is searching for a nonce. */
  candidate: BlockContent | undefined
}

export function initialState(options: ProofOfWorkOptions): ProofOfWorkState {
  const genesis = genesisOf(options)
  const chain = initialChain<Block, Branch>(genesis, { work: 0n }, options.genesis.balances)
  return { ...chain, decided: [], candidate: undefined }
}

/** The genesis block needs no proof of work, because all nodes have it. Its hash depends on the initial balances. */
export function genesisOf({ genesis: { time, bits, balances } }: ProofOfWorkOptions): Block {
  const accounts = Object.entries(balances).toSorted(([a], [b]) => (a < b ? -1 : 1))
  // The genesis has no parent, so that field holds a hash of the initial balances instead. They are sorted by name, so
  // that the hash does not depend on the order of the keys.
  const parent = sha256(encodeUtf8(JSON.stringify(accounts)))
  const nonce = 0
  return blockOf({ parent, producer: '', payments: [], time, bits }, nonce)
}

/** Adds the block's work to its branch. The work follows from the block's target, which `bits` encodes. */
export function branchAfter(parent: Branch, { bits }: Block): Branch {
  return { work: parent.work + workOf(present(targetOf(bits), 'a block in the tree has a target')) }
}
