import { initialChain, type BlockId, type SignedChainState } from '../../chain/index.ts'
import { encodeUtf8, sha256, type NodeId, type WithLater } from '../../core/index.ts'
import { delegatedProofOfStakeBlocks, type Block } from './block.ts'
import { firstBranch, type Branch } from './branch.ts'
import type { Choice } from './choice.ts'
import type { DelegatedProofOfStakeOptions } from './options.ts'

/**
 * The state of a `DelegatedProofOfStake` node. Its field `locked` is the greatest proposed height that this node's
 * blocks have shown. It builds on no branch with a lower one.
 */
export interface DelegatedProofOfStakeState extends SignedChainState<Block, Branch>, WithLater<Lock, 'locked'> {
  /** The last irreversible block. Every later chain contains it. */
  irreversible: BlockId
  /** Each stakeholder's latest vote. */
  readonly choices: Record<NodeId, Choice>
  /** The last block that this node produced, and the greatest height of its blocks on any branch. */
  produced: { readonly block: Block; readonly height: number }
}

interface Lock {
  locked: number
}

/** A state that a program has built for an earlier release has no lock. */
export function lockedHeight({ locked = 0 }: Partial<Lock>): number {
  return locked
}

export function initialState(options: DelegatedProofOfStakeOptions): DelegatedProofOfStakeState {
  const genesis = genesisOf(options)
  const chain = initialChain<Block, Branch>(genesis, firstBranch(options), options.genesis.balances)
  const produced = { block: genesis, height: 0 }
  const found = { choices: {}, equivocations: {} }
  return { ...chain, ...found, decided: [], open: [], irreversible: genesis.id, produced, locked: 0 }
}

/** The unsigned genesis block. Its ID, which names the chain, depends on all balances, stakes and producers. */
export function genesisOf({ genesis }: DelegatedProofOfStakeOptions): Block {
  const { time, balances, stakes, schedule } = genesis
  const sorted = [balances, stakes].map((amounts) => Object.entries(amounts).toSorted(([a], [b]) => (a < b ? -1 : 1)))
  const parent = sha256(encodeUtf8(JSON.stringify([time, ...sorted, schedule])))
  const content = { parent, producer: '', slot: 0, confirmsFrom: 0, payments: [], choices: [], equivocations: [] }
  return { ...content, id: delegatedProofOfStakeBlocks.idOf(content), signature: new Uint8Array() }
}
