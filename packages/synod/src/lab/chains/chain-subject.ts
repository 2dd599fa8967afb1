// What the simulations of all blockchains share. `chainSubject` turns the description of one blockchain protocol into a
// subject, and adds wall clocks, signatures, random payments, and checks of the accounts and of progress.
//
// The simulator's terms:
//
// - A _subject_ is a system under test. It can draw random plans, and `play` one of them.
// - A _plan_ holds the nodes, settings and faults of one run. The _stage_ gives access to that run while it is played.
// - The _core_ is the set of nodes that must make progress once the faults have ended. The run is _settled_ when they
//   have made it.
// - A _situation_ is a coverage goal: something that should happen in at least some runs.
//
// In a node's state, `applied` lists the blocks of its current chain, and `decided` those that it regards as final.

import { choose, overlay, type Invariant, type Milliseconds, type NodeId, type RandomState } from '../../core/index.ts'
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
  type Subject,
} from '../../simulator/index.ts'
import {
  sharedSettingsOf,
  type AnyState,
  type ChainDescription,
  type ChainOptions,
  type ChainParticipant,
} from './chain-description.ts'
import { createProgressCheck, hasNoStuckPayments, statusOf } from './chain-progress.ts'
import type { ChainEnvironment } from './chain-world.ts'
import { accountsFollowTheRules } from './ledger-rules.ts'
import { otherRulesContests } from './other-rules.ts'
import { clockErrorOf, drawClocks } from './wall-clock.ts'
import { watchedChecks, watchedNode, type Checks, type TypedMessage } from './watched-node.ts'

/** The parts of a run that its nodes use. */
interface RunParts {
  readonly plan: Pick<Plan, 'faults' | 'duration'>
  readonly stage: Checks & { readonly now: () => Milliseconds }
}

/** Stands in for a run while a subject is used only to draw plans. */
const placeholderRun: RunParts = {
  plan: { faults: [], duration: 0 },
  stage: { now: () => 0, violation: () => undefined },
}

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
  // A protocol's options and invariants depend on the plan, but a subject is needed to draw the plan in the first
  // place. So one subject with the default options draws the plans, and `play` creates another one for each run.
  const noSettings = null
  const defaultOptions = description.options(noSettings, [])

  return {
    ...subjectFor(description, defaultOptions, placeholderRun),
    longPartitions: true,
    contests: otherRulesContests(description),
    play(plan, stage) {
      const settings = plan.settings as Json
      const { responseLimits } = sharedSettingsOf(settings)
      const options = { ...description.options(settings, plan.nodes), ...responseLimits }
      const invariants = description.invariants(options, description.liars?.(settings) ?? [])

      // Each node is wrapped by `watchedNode`, which checks its messages and payments. List those checks in the run's
      // report. Each starts as false: the run has not exercised it yet.
      for (const check of watchedChecks) stage.checks?.set(check, false)

      const run = subjectFor(description, options, { plan, stage }, invariants).play(plan, stage)
      // If the run makes no progress, its report says this about each node.
      run.waitsFor = (id) => statusOf(stage.world.node(id).member?.protocol.state)
      return run
    },
  }
}

/** Returns the subject for one set of options and one run. All its nodes share one table of signatures. */
function subjectFor<
  P extends ChainParticipant<State, Message, Durable>,
  State extends AnyState,
  Message extends TypedMessage,
  Durable,
  Options extends ChainOptions,
>(
  description: ChainDescription<P, State, Message, Durable, Options>,
  options: Options,
  { plan, stage }: RunParts,
  invariants: readonly Invariant<ParticipantNode<State>>[] = [],
): Subject<Participant<P, Message, Durable>, ParticipantNode<State>> {
  // `pace` is the time scale of the faults, and `blocksAtPace` is its length in block intervals. `clockDifference` is a
  // fraction of a block interval. `farOffMax` returns how many nodes' clocks may briefly be wrong by minutes or hours.
  const { blocksAtPace = 3, clockDifference = 0.01, farOffMax = (nodes) => Math.floor(nodes / 2) } = description
  const pace = blocksAtPace * options.blockInterval
  const signatures = new VirtualSignatures()
  // The core has progressed once its nodes have the same head, and have got beyond its longest chain at the end of the
  // faults. By default, only final blocks count for that.
  const hasProgressed = createProgressCheck(description.settledHeight ?? (({ decided }) => decided.length))

  return describeProtocol<P, Message, Durable>({
    name: description.name,
    make: (env: ParticipantEnvironment<Message, Durable>, nodes: readonly NodeId[], settings: Json) => {
      // Each node's clock is slightly ahead of the previous node's.
      const offset = clockDifference * options.blockInterval * nodes.indexOf(env.self)
      const genesisTimeMs = options.genesis.time * 1000
      const date = timeOfDay(env.self, { plan, stage }, settings, genesisTimeMs, offset)

      // The node's environment is built in three steps:
      // 1. `overlay` adds what only a blockchain needs: signatures, the time of day, and `adopt`, with which a node
      //    reports each change of its chain. Only the checks need those reports, so `adopt` itself does nothing.
      // 2. `watchedNode` wraps the result in those checks.
      // 3. `watchedNode` calls `createProtocol` with the wrapped environment.
      const abilities = { ...signatures.port(env.self), date, adopt: () => undefined }
      const createProtocol = (watchedEnv: ChainEnvironment<Message, Durable>): P =>
        description.make(watchedEnv, nodes, options, settings, signatures)
      const envWithAbilities = overlay(env, abilities)
      return watchedNode(envWithAbilities, createProtocol, options.poolMax, stage)
    },
    codec: description.codec,
    sizes: description.sizes,
    pace,
    // The methods that clients call, each with a function that draws its argument. `give` makes a payment. The cast is
    // needed because the compiler cannot check these names on a generic protocol.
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
    // `integrity` checks that a node never changes a decision.
    invariants: [integrity, ...invariants, accountsFollowTheRules(options)],
    situations: description.situations,
    ...(description.quorum !== undefined && { quorum: description.quorum }),
    ...(description.liars !== undefined && { liars: description.liars }),
    settled: (core) =>
      hasProgressed(core) &&
      core.every(({ state }) => hasNoStuckPayments(state, options)) &&
      (description.settled?.(core, options) ?? true),
  })
}

/** Returns a node's wall clock. Besides a fixed `offset`, it has the error that the plan's clock faults cause. */
function timeOfDay(
  id: NodeId,
  { plan, stage }: RunParts,
  settings: Json,
  genesisTime: Milliseconds,
  offset: Milliseconds,
): () => Milliseconds {
  const { clocks } = sharedSettingsOf(settings)
  const errorAt = clocks === undefined ? () => 0 : clockErrorOf(id, plan, clocks)
  return () => genesisTime + stage.now() + offset + errorAt(stage.now())
}

/**
 * Draws a payment. `to` is the receiver's position among the nodes, and wraps around. The payment expires after
 * `blocksToWait` blocks. Half of the payments outlast the run, because an expiry would hide that a payment is stuck.
 */
function drawGive(stream: RandomState): Json {
  const blocksToWait = pick(stream, [2, 20, 100_000, 100_000])
  return { to: choose(stream, 5), amount: 1 + choose(stream, 100), blocksToWait }
}

/** Draws how many blocks and payments fit in one response to a peer that is catching up. */
function drawResponseLimits(stream: RandomState): Json {
  return { responseBlocksMax: pick(stream, [1, 2, 5, 100]), responsePaymentsMax: pick(stream, [1, 10, 2000]) }
}
