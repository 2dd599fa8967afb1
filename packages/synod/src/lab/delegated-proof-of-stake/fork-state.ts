import type { Lock } from '../../chain/index.ts'
import type { NodeId } from '../../core/index.ts'
import type { ModelState } from '../../explorer/index.ts'
import type { Branch } from '../../protocols/delegated-proof-of-stake/index.ts'
import type { SplitFlaws } from './split.ts'

// The bounds and the state of the model in which delegated proof of stake has two branches.
//
// By signing a block, a producer confirms a range of heights, and takes a _lock_: it will build on no branch with a
// lower term (which election the branch follows), or with the same term and a lower proposed height.

/** The bounds of the model. `SplitFlaws` adds two switches that turn safeguards off: `oneStage` and `confirmsAgain`. */
export interface ForkBounds extends SplitFlaws {
  readonly producers: number
  /** The number of blocks on both branches together. */
  readonly turns: number
  /** The number of blocks before the fork, at most. */
  readonly common: number
  /** The number of producers that the election replaces. With 0 there is no election. */
  readonly replaced: number
  /** Uses the election rules of releases before 0.2.0. */
  readonly earlierRules: boolean
}

/** What a producer's blocks so far commit it to: its lock, and the greatest height that it has confirmed. */
export interface Commitment extends Required<Lock> {
  readonly height: number
}

/** The part of the model's state that belongs to neither branch. */
export interface Shared {
  /** The height of the last block that the branches have in common, once there are two. */
  readonly fork?: number
  /** The commitment of each producer that has made a block. */
  readonly promised: Readonly<Record<NodeId, Commitment>>
}

/** A state has `shared`, and two `processes`, which here are the branches. The second is null until the chain forks. */
export type State = ModelState<Branch | null, Shared, never>
