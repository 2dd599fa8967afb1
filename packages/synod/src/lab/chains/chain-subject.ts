// What the simulations of all blockchains share. `chainSubject` turns a protocol's description into a subject (a system
// under test), and adds wall clocks, signatures, random payments, and the checks of accounts and progress.
//
// A plan holds one run's nodes, settings and faults. The core is the set of nodes that must make progress once the
// faults have ended. Situations are coverage goals.

import type { ChainBlock, ChainNodeState, Payment, ResponseLimits } from '../../chain/index.ts'
import {
  choose,
  overlay,
  type Codec,
  type Invariant,
  type Milliseconds,
  type NodeId,
  type Protocol,
  type RandomState,
} from '../../core/index.ts'
import {
  describeProtocol,
  integrity,
  pick,
  VirtualSignatures,
  type Json,
  type Participant,
  type ParticipantEnvironment,
  type ParticipantNode,
  type Plan,
  type Situation,
  type Subject,
} from '../../simulator/index.ts'
import type { Give } from './account-owner.ts'
import type { ChainEnvironment } from './chain-world.ts'
import { accountsFollowTheRules, type AccountRules } from './ledger-rules.ts'
import { clockErrorOf, drawClocks, type ClockSettings } from './wall-clock.ts'
import { watchedChecks, watchedNode, type Checks, type TypedMessage } from './watched-node.ts'

type AnyState = ChainNodeState<ChainBlock, unknown>

/** A protocol with an account named after each node. */
type ChainParticipant<State, Message, Durable> = Protocol<State, Message, Durable> & {
  /** Signs a payment from the node's own account, and submits it. Both methods return whether it was accepted. */
  give(order: Give): boolean
  pay(payment: Payment): boolean
}

interface ChainOptions extends AccountRules {
  readonly genesis: AccountRules['genesis'] & { readonly time: number }
  readonly blockInterval: Milliseconds
  readonly paymentsMax: number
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
  readonly sizes: readonly number[]
  /** Returns a run's options: the simulation defaults, overridden by the plan's settings. */
  readonly options: (settings: Json, nodes: readonly NodeId[]) => Options
  /** Generates an object of settings. It may replace `clocks` and `responseLimits`, which all chains get. */
  readonly settings: (stream: RandomState, nodes: readonly NodeId[]) => Json
  readonly invariants: (options: Options, liars: readonly NodeId[]) => readonly Invariant<ParticipantNode<State>>[]
  readonly situations: readonly Situation<ParticipantNode<State>>[]
  /** The number of nodes that must be running for blocks to become final. Default: a majority. */
  readonly quorum?: (nodes: number, settings: Json) => number
  /** The height up to which a node's chain counts as progress. Default: its decided blocks. */
  readonly settledHeight?: (state: State) => number
  /** A further condition that the core must meet after the faults end. */
  readonly settled?: (core: readonly ParticipantNode<State>[], options: Options) => boolean
  /** The time scale in blocks. Default: 3, so that faults last for a few blocks. */
  readonly blocksAtPace?: number
  /** How much the synchronized clocks of two neighbors differ, as a fraction of the block interval. Default: 0.01. */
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

/** The plan settings that all chains have. A plan without them has right clocks and the default limits. */
export interface SharedSettings {
  readonly clocks?: ClockSettings
  readonly responseLimits?: ResponseLimits
}

/** A sample of each of them, from which a plan's settings are validated. */
export const sharedSettingSamples: Required<SharedSettings> = {
  clocks: { stepFactors: [1], farOff: ['a'], correctedAfter: 1 },
  responseLimits: { responseBlocksMax: 1, responsePaymentsMax: 1 },
}

/** The parts of a run that its nodes use. */
interface Run {
  readonly plan: Pick<Plan, 'faults' | 'duration'>
  readonly stage: Checks & { readonly now: () => Milliseconds }
}

/** Stands in for a run while the subject only generates plans. */
const noRun: Run = { plan: { faults: [], duration: 0 }, stage: { now: () => 0, violation: () => undefined } }

/** Creates a subject for a blockchain protocol. */
export function chainSubject<
  P extends ChainParticipant<State, Message, Durable>,
  State extends AnyState,
  Message extends TypedMessage,
  Durable,
  Options extends ChainOptions,
>(
  description: ChainDescription<P, State, Message, Durable, Options>,
): Subject<Participant<P, Message, Durable>, ParticipantNode<State>> {
  return {
    // The first description serves only to draw plans. `play` creates another for each run, with that plan's options.
    ...describeRun(description, description.options(null, []), noRun),
    longPartitions: true,
    play(plan, stage) {
      const settings = plan.settings as Json
      const { responseLimits } = sharedSettingsOf(settings)
      const options = { ...description.options(settings, plan.nodes), ...responseLimits }
      const invariants = description.invariants(options, description.liars?.(settings) ?? [])

      // Declare the checks of `watchedNode`, as not yet put to the test.
      for (const check of watchedChecks) stage.checks?.set(check, false)
      const play = describeRun(description, options, { plan, stage }, invariants).play(plan, stage)
      play.waitsFor = (id) => statusOf(stage.world.node(id).member?.protocol.state)
      return play
    },
  }
}

/** Describes one run. All its nodes share one signature table. */
function describeRun<
  P extends ChainParticipant<State, Message, Durable>,
  State extends AnyState,
  Message extends TypedMessage,
  Durable,
  Options extends ChainOptions,
>(
  description: ChainDescription<P, State, Message, Durable, Options>,
  options: Options,
  { plan, stage }: Run,
  invariants: readonly Invariant<ParticipantNode<State>>[] = [],
): Subject<Participant<P, Message, Durable>, ParticipantNode<State>> {
  const { blocksAtPace = 3, clockDifference = 0.01, farOffMax = (nodes) => Math.floor(nodes / 2) } = description
  const pace = blocksAtPace * options.blockInterval
  const signatures = new VirtualSignatures()
  const hasProgressed = progressCheck(description.settledHeight ?? (({ decided }) => decided.length))

  return describeProtocol<P, Message, Durable>({
    name: description.name,
    make: (env: ParticipantEnvironment<Message, Durable>, nodes: readonly NodeId[], settings: Json) => {
      // A node's wall clock is the genesis time (in seconds) plus the simulated time, a small offset for each node,
      // and the error that the plan's faults cause.
      const { clocks } = sharedSettingsOf(settings)
      const errorAt = clocks === undefined ? () => 0 : clockErrorOf(env.self, plan, clocks)
      const clockOffset = clockDifference * options.blockInterval * nodes.indexOf(env.self)
      const date = (): Milliseconds => options.genesis.time * 1000 + stage.now() + clockOffset + errorAt(stage.now())

      const abilities = { ...signatures.port(env.self), date, adopt: () => undefined }
      const make = (watchedEnv: ChainEnvironment<Message, Durable>): P =>
        description.make(watchedEnv, nodes, options, settings, signatures)
      return watchedNode(overlay(env, abilities), make, options.poolMax, stage)
    },
    codec: description.codec,
    sizes: description.sizes,
    pace,
    inputs: { give: drawGive, ...description.inputs } as never,
    settings: (stream, nodes) => {
      const protocolSettings = description.settings(stream, nodes)
      const clocks = drawClocks(stream, nodes, pace, farOffMax(nodes.length, protocolSettings))
      return {
        clocks,
        responseLimits: drawResponseLimits(stream),
        ...(protocolSettings as Readonly<Record<string, Json>>),
      }
    },
    invariants: [integrity, ...invariants, accountsFollowTheRules(options)],
    situations: description.situations,
    ...(description.quorum !== undefined && { quorum: description.quorum }),
    ...(description.liars !== undefined && { liars: description.liars }),
    settled: (core) =>
      hasProgressed(core) &&
      core.every(({ state }) => hasServedPayments(state, options)) &&
      (description.settled?.(core, options) ?? true),
  })
}

function sharedSettingsOf(settings: Json): SharedSettings {
  return (settings ?? {}) as SharedSettings
}

/** Draws a payment. Half of them never expire within a run, because expiry would hide that one is stuck. */
function drawGive(stream: RandomState): Json {
  const blocksToWait = pick(stream, [2, 20, 100_000, 100_000])
  return { to: choose(stream, 5), amount: 1 + choose(stream, 100), blocksToWait }
}

function drawResponseLimits(stream: RandomState): Json {
  return { responseBlocksMax: pick(stream, [1, 2, 5, 100]), responsePaymentsMax: pick(stream, [1, 10, 2000]) }
}

/** Returns a check that the core has one head, and has settled a block that was added after the faults ended. */
function progressCheck<State extends AnyState>(
  settledHeight: (state: State) => number,
): (core: readonly ParticipantNode<State>[]) => boolean {
  let heightAfterFaults: number | undefined

  return (core) => {
    // The simulator first calls this when the faults end.
    heightAfterFaults ??= Math.max(...core.map(({ state }) => state.applied.length))
    const settled = Math.min(...core.map(({ state }) => settledHeight(state)))
    const heads = new Set(core.map(({ state }) => state.applied.at(-1)?.id))
    return settled > heightAfterFaults && heads.size === 1
  }
}

/** Whether no payment is pending. A backlog is allowed only while the blocks are full. */
function hasServedPayments({ pool, tree, applied }: AnyState, { paymentsMax }: ChainOptions): boolean {
  const head = tree.entries[applied.at(-1)?.id ?? '']
  return pool.payments.length === 0 || head?.block.payments.length === paymentsMax
}

function statusOf(state: AnyState | undefined): string {
  if (state === undefined) return 'is down'
  const { ledger, decided, pool } = state
  return `is at height ${ledger.height}, with ${decided.length} decided blocks and ${pool.payments.length} pending payments`
}
