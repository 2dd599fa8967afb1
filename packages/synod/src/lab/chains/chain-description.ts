import type { ChainBlock, ChainNodeState, Payment, ResponseLimits } from '../../chain/index.ts'
import type { Codec, Invariant, Milliseconds, NodeId, Protocol, RandomState } from '../../core/index.ts'
import type { Json, ParticipantNode, Situation, VirtualSignatures } from '../../simulator/index.ts'
import type { Give } from './account-owner.ts'
import type { ChainEnvironment } from './chain-world.ts'
import type { AccountRules } from './ledger-rules.ts'
import type { ClockSettings } from './wall-clock.ts'

// What a blockchain protocol must tell the simulator about itself, and the settings that all blockchains share.
//
// A _plan_ holds the nodes, settings and faults of one run. The _core_ is the set of nodes that must make progress once
// the faults have ended. A _situation_ is a coverage goal: something that should happen in at least some runs.

export type AnyState = ChainNodeState<ChainBlock, unknown>

/** A protocol with an account named after each node. */
export type ChainParticipant<State, Message, Durable> = Protocol<State, Message, Durable> & {
  /** Signs a payment from the node's own account, and submits it. Returns whether it was accepted. */
  give(order: Give): boolean
  /** Submits a payment that is already signed. Returns whether it was accepted. */
  pay(payment: Payment): boolean
}

/** The options that every blockchain protocol has. */
export interface ChainOptions extends AccountRules {
  /** The first block. Its `time` is in seconds since the Unix epoch. */
  readonly genesis: AccountRules['genesis'] & { readonly time: number }
  readonly blockInterval: Milliseconds
  /** How many payments fit into a block. */
  readonly paymentsMax: number
  /** How many pending payments a node keeps. */
  readonly poolMax: number
}

/** Describes a blockchain protocol to the simulator. */
export interface ChainDescription<
  P extends ChainParticipant<State, Message, Durable>,
  State extends AnyState,
  Message,
  Durable,
  Options extends ChainOptions,
> {
  readonly name: string
  readonly make: (
    env: ChainEnvironment<Message, Durable>,
    nodes: readonly NodeId[],
    options: Options,
    settings: Json,
    signatures: VirtualSignatures,
  ) => P
  readonly codec: Codec<Message, Durable>
  /** The numbers of nodes from which a run draws one. */
  readonly sizes: readonly number[]
  /** Returns a run's options: the simulation defaults, overridden by the plan's settings. */
  readonly options: (settings: Json, nodes: readonly NodeId[]) => Options
  /** The numeric options that all nodes must share, besides those that every chain has. */
  readonly ownRules: readonly (keyof Options & string)[]
  /** Draws a run's settings. They may override the `SharedSettings`, which are drawn for every chain. */
  readonly settings: (stream: RandomState, nodes: readonly NodeId[]) => Json
  readonly invariants: (options: Options, liars: readonly NodeId[]) => readonly Invariant<ParticipantNode<State>>[]
  readonly situations: readonly Situation<ParticipantNode<State>>[]
  /** The number of nodes that must be running for blocks to become final. Default: a majority. */
  readonly quorum?: (nodes: number, settings: Json) => number
  /** The height up to which a node's chain counts as progress. Default: its decided blocks. */
  readonly settledHeight?: (state: State) => number
  /** A further condition that the core must meet after the faults end. */
  readonly settled?: (core: readonly ParticipantNode<State>[], options: Options) => boolean
  /** How many block intervals make up the `pace`, the time scale of faults. Default: 3. */
  readonly blocksAtPace?: number
  /** How far each node's clock is ahead of the previous node's, as a fraction of the block interval. Default: 0.01. */
  readonly clockDifference?: number
  /** The number of nodes whose clocks may be wrong by hours for a short time. Default: half, rounded down. */
  readonly farOffMax?: (nodes: number, settings: Json) => number
  /** Returns the Byzantine nodes. Default: none. */
  readonly liars?: (settings: Json) => readonly NodeId[]
  /** Additional input methods, each with a function that generates its argument. */
  readonly inputs?: Readonly<Record<string, (stream: RandomState) => Json>>
}

/** The plan settings that select Byzantine nodes. */
export interface LiarSettings {
  readonly liars?: readonly NodeId[]
}

export function liarsOf(settings: Json): readonly NodeId[] {
  return ((settings ?? {}) as LiarSettings).liars ?? []
}

/**
 * The settings that all chains have. In a plan without them, the clocks are right and the limits have their defaults.
 */
export interface SharedSettings {
  readonly clocks?: ClockSettings
  /** How many blocks and payments a node sends in one response to a peer. */
  readonly responseLimits?: ResponseLimits
}

/** A sample value for each shared setting. The settings that a user gives for a run are validated against these. */
export const sharedSettingSamples: Required<SharedSettings> = {
  clocks: { stepFactors: [1], farOff: ['a'], correctedAfter: 1 },
  responseLimits: { responseBlocksMax: 1, responsePaymentsMax: 1 },
}

export function sharedSettingsOf(settings: Json): SharedSettings {
  return (settings ?? {}) as SharedSettings
}
