import type { Lock } from '../../chain/index.ts'
import type { NodeId } from '../../core/index.ts'
import type { ModelState } from '../../explorer/index.ts'
import type { Branch } from '../../protocols/delegated-proof-of-stake/index.ts'
import type { SplitFlaws } from './split.ts'

// The bounds and the state of fork-model.ts, which checks that two branches of a delegated proof-of-stake chain never
// both become irreversible.
//
// Elected _producers_ take turns to make blocks. With each block, its producer _confirms_ a range of heights. A block
// is _proposed_ once more than two thirds of the producers have confirmed it, and _irreversible_ once that many know it
// to be proposed. A branch's _term_ tells which election it follows.
//
// By signing a block, a producer also takes a _lock_, which is a term and a proposed height. With the lock (2, 7), it
// builds on no branch in term 1, nor on one in term 2 whose proposed height is below 7.

/**
 * The bounds of the model. `SplitFlaws` adds two switches that turn safeguards off. With `oneStage`, a proposed block
 * already counts as irreversible. With `confirmsAgain`, a producer may confirm the same height on both branches.
 */
export interface ForkBounds extends SplitFlaws {
  readonly producers: number
  /** The number of blocks on both branches together. */
  readonly turns: number
  /** The number of blocks before the fork, at most. */
  readonly common: number
  /** The number of producers that the election replaces. With 0 there is no election. */
  readonly replaced: number
  /** Uses the unsafe election rules of releases before 0.2.0. */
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

/**
 * The model checker divides a state into `processes`, a `shared` part and messages. Here the two processes are the
 * branches, of which the second is null until the chain forks. There are no messages, hence `never`.
 */
export type State = ModelState<Branch | null, Shared, never>
