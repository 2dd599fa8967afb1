// Tells the simulator how to test the proof-of-work blockchain: how to create miners, which settings to vary from run
// to run, and what to check. The simulator calls such a description a `Subject`.
//
// Mining is virtual. No hashes are computed: a miner finds a block after a random time that follows from its hash rate.
// As in Bitcoin, a block's hash must be below a _target_, which the block's `bits` field encodes in compact form.

import { targetOf, workOf } from '../../chain/index.ts'
import { overlay, present, type Mines, type NodeId, type RandomState } from '../../core/index.ts'
import {
  defaultProofOfWorkOptions,
  proofOfWorkCodec,
  proofOfWorkInvariants,
  brokenDecisions,
  type Durable,
  type Message,
  type ProofOfWorkOptions,
  type ProofOfWorkState,
} from '../../protocols/proof-of-work/index.ts'
import {
  pick,
  type Json,
  type Participant,
  type ParticipantNode,
  type Subject,
  type Situation,
} from '../../simulator/index.ts'
import { chainSubject, liarsOf, type LiarSettings } from '../chains/chain-subject.ts'
import { blockIds, paymentInBlock } from '../chains/situations.ts'
import { onChange, whenever } from '../simulation/situations.ts'
import { ForgingMiner } from './forging-miner.ts'
import { minerChecks } from './miner-checks.ts'
import { SimulatedMiner } from './simulated-miner.ts'
import { virtualMining } from '../../testing/virtual-mining.ts'

type Node = ParticipantNode<ProofOfWorkState>
type Miner = Participant<SimulatedMiner, Message, Durable>

/** The settings that are chosen at random for each run. `LiarSettings` adds `liars`, the miners that forge blocks. */
export interface ProofOfWorkSettings extends LiarSettings {
  /** Overrides the protocol's default options. */
  readonly proofOfWork: Partial<ProofOfWorkOptions>
  /** The miners' total hash rate, as a multiple of the rate that finds one block per `blockInterval` at first. */
  readonly power: number
}

/** The intended time between blocks, in milliseconds. */
const blockInterval = 10_000
/** The initial target. At this target, finding a block takes `initialHashesPerBlock` hashes on average. */
const initialBits = 0x2010_0000
const initialHashesPerBlock = 16
/** Each miner has an account that starts with this balance. */
const initialBalance = 100
/** After a run's faults have ended, the miners must agree on one chain within the time that this many blocks take. */
const blocksToConverge = 100

/**
 * Defines a coverage goal (a `Situation`), which is something that should happen in at least one of many runs. This
 * goal is reached when an event changes a node's chain so that `happened` is true for the block IDs before and after.
 */
function whenChainChanges(
  name: string,
  happened: (before: readonly string[], after: readonly string[]) => boolean,
): Situation<Node> {
  return onChange(
    name,
    // `incarnation` counts the node's restarts. A restart may lose blocks, which must not count as a change of the
    // chain.
    (node) => ({ blocks: blockIds(node), incarnation: node.incarnation }),
    (before, after) => before.incarnation === after.incarnation && happened(before.blocks, after.blocks),
  )
}

/** A goal that is reached when a node switches to another branch, and drops at least its last `depth` blocks. */
function reorganizationOf(name: string, depth: number): Situation<Node> {
  return whenChainChanges(name, (before, after) => {
    // If the block at this position has been replaced, then so have all later ones.
    const position = before.length - depth
    return position >= 0 && after[position] !== before[position]
  })
}

const coverageGoals: readonly Situation<Node>[] = [
  reorganizationOf('a reorganization three blocks deep', 3),
  reorganizationOf('a reorganization twenty blocks deep', 20),
  whenChainChanges('a shorter chain with more work', (before, after) => after.length < before.length),
  // A block counts as decided once it has enough confirmations, but a deep reorganization can still remove it.
  whenever('a decided block left the chain', ({ state }) => brokenDecisions(state) > 0),
  // The difficulty has been adjusted. `tree.entries` holds all blocks that the node knows, by ID.
  whenever('another target', ({ state: { tree, ledger } }) => {
    const genesisId = ledger.chain
    const genesisBits = tree.entries[genesisId]?.block.bits
    return Object.values(tree.entries).some(({ block }) => block.bits !== genesisBits)
  }),
  paymentInBlock,
  whenever('an invalid block was rejected', ({ state }) => Object.keys(state.tree.invalid).length > 0),
]

/**
 * `chainSubject` adds what the simulations of all blockchains share, such as clocks, signatures and random payments.
 */
const baseSubject: Subject<Miner, Node> = chainSubject({
  name: 'proof-of-work',
  // Creates one miner. `env` is the miner's interface to the simulated world.
  make: (env, nodes, options: ProofOfWorkOptions, settings, signatures) => {
    const hashRate = hashRateOf(settings, nodes)
    const mining: Mines = virtualMining(env, { power: hashRate, date: () => env.date() })
    // A miner reports each change of its chain by calling `adopt` on its environment, and the checks need those
    // reports. `overlay` below lays the mining methods over `env`, and `mining` has an `adopt` that does nothing. So
    // put the environment's own `adopt` back.
    const miningMethods = { ...mining, adopt: env.adopt.bind(env) }

    const isForger = liarsOf(settings).includes(env.self)
    const envWithMining = overlay(env, miningMethods)
    if (isForger) return new ForgingMiner(envWithMining, nodes, options)
    // The last argument gives the miner a signer for each account, with which it signs payments.
    return new SimulatedMiner(envWithMining, nodes, options, (payer) => signatures.port(payer))
  },
  codec: proofOfWorkCodec,
  // Each run picks its number of miners from this list. A repeated value is more likely.
  sizes: [1, 2, 3, 4, 4, 5],
  options: optionsOf,
  settings: drawSettings,
  invariants: (options, forgers) => [...minerChecks(options, forgers), ...proofOfWorkInvariants(options)],
  liars: liarsOf,
  situations: coverageGoals,
  // When the faults end, the simulator notes the length of the longest chain, say 10. A run has made progress once
  // the miners' `settledHeight` exceeds that. Here a block counts as settled as soon as one block follows it, so the
  // chains must grow to 12. The default would wait until block 11 has all its confirmations.
  settledHeight: ({ applied: chain }) => chain.length - 1,
  // The simulator scales the durations of faults by a unit of time, the _pace_. Here the pace is one block interval.
  blocksAtPace: 1,
  // Each miner's clock is this fraction of a block interval ahead of the previous miner's. That makes 3 seconds, and
  // real miners' clocks also differ by seconds.
  clockDifference: 0.3,
})

/** The system under test for `synod simulate proof-of-work`. */
export const proofOfWorkSubject: Subject<Miner, Node> = {
  ...baseSubject,
  // The simulator calls `play` to start a run. `plan` lists the run's nodes, settings and faults, and `stage.world`
  // holds the simulated nodes. We start the base subject's run, and replace two of its methods.
  play(plan, stage) {
    const run = baseSubject.play(plan, stage)
    const baseSubmit = run.submit.bind(run)

    // Besides the usual operations, a hand-written scenario may tell a miner to mine selfishly, which means to withhold
    // its blocks until publishing them wastes the other miners' work.
    run.submit = (id, client, operation, answer) => {
      if (!isSelfish(operation)) return baseSubmit(id, client, operation, answer)

      // `member` is the node's running process, and is undefined while the node is down.
      const { member } = stage.world.node(id)
      // `call` runs the function inside that process, and `protocol` is the miner.
      const hasSwitched = member?.call(() => member.protocol.mineSelfishly()) === true
      return answer(hasSwitched ? 'ok' : 'rejected')
    }

    // The extra time that the surviving miners get to agree after the faults end. The difficulty may by then be far too
    // high for their hash rate, and a single miner may have to outgrow a rival branch on its own. So the time is based
    // on the highest current difficulty, and on one miner's hash rate.
    run.catchUpTime = (survivors) => {
      const hashes = survivors.map((id) => hashesForNextBlock(stage.world.node(id).member?.protocol.state))
      return (blocksToConverge * Math.max(...hashes)) / hashRateOf(plan.settings as Json, plan.nodes)
    }

    return run
  },
}

/** Whether the operation is `{ "mineSelfishly": true }`, which switches a miner to selfish mining. */
export function isSelfish(operation: unknown): boolean {
  return typeof operation === 'object' && operation !== null && 'mineSelfishly' in operation
}

/** One miner's hashes per millisecond. */
function hashRateOf(settings: Json, nodes: readonly NodeId[]): number {
  return (settingsOf(settings).power * initialHashesPerBlock) / (nodes.length * blockInterval)
}

/** The expected number of hashes for the block that a miner is working on, which is its `candidate`. */
function hashesForNextBlock(state: ProofOfWorkState | undefined): number {
  const bits = state?.candidate?.bits ?? initialBits
  return Number(workOf(present(targetOf(bits), 'a candidate has a target')))
}

/** Types a run's settings, which are stored as JSON, and fills in defaults for the missing ones. */
function settingsOf(settings: Json): ProofOfWorkSettings {
  return { proofOfWork: {}, power: 1, ...(settings as Partial<ProofOfWorkSettings> | null) }
}

/** The protocol's options for a run: its defaults, adjusted for simulation, and then overridden by the settings. */
function optionsOf(settings: Json, nodes: readonly NodeId[]): ProofOfWorkOptions {
  const balances = Object.fromEntries(nodes.map((id) => [id, initialBalance]))
  const genesis = { ...defaultProofOfWorkOptions.genesis, bits: initialBits, balances }
  return { ...defaultProofOfWorkOptions, genesis, blockInterval, ...settingsOf(settings).proofOfWork }
}

/** Chooses a run's settings at random. Small values let a short run reach limits that a real chain rarely reaches. */
function drawSettings(random: RandomState, nodes: readonly NodeId[]): Json {
  const proofOfWork = {
    // The depth at which a block counts as decided.
    confirmations: pick(random, [1, 2, 6]),
    // The number of blocks between difficulty adjustments, and the block from which such a period is timed.
    period: pick(random, [4, 4, 7, 16, 2016]),
    timedFrom: pick(random, ['last-of-previous', 'last-of-previous', 'first']),
    // How many milliseconds a block's timestamp may be in the future.
    aheadMax: pick(random, [15_000, 40_000, 7_200_000]),
    // The number of blocks before a mining reward can be spent.
    maturity: pick(random, [0, 1, 3, 100]),
    // Limits on the payments in a block, the blocks kept without their parent, and the pending payments.
    paymentsMax: pick(random, [1, 5, 1000]),
    orphansMax: pick(random, [1, 100]),
    poolMax: pick(random, [3, 10_000]),
  }

  // A power of 8 makes the first difficulty adjustment as large as the rules allow. But if the period is so long that
  // the run has no adjustment, a high power would keep producing blocks quickly, and the run would take too long.
  const adjustsDifficulty = proofOfWork.period < 100
  const power = pick(random, adjustsDifficulty ? [1, 2, 4, 8] : [1, 2])

  // With three or more miners, the first one forges blocks in half of the runs.
  const forgerCount = nodes.length < 3 ? 0 : pick(random, [0, 1])
  const liars = nodes.slice(0, forgerCount)
  return { proofOfWork, power, liars }
}
