// Describes proof of work to the simulator. Mining is virtual: a miner finds a block after a random time that follows
// from its hash rate. The core is the set of miners that must agree on a growing chain once the faults have ended.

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

/** The randomly generated settings for proof of work, which are stored in the plan. */
export interface ProofOfWorkSettings extends LiarSettings {
  readonly proofOfWork: Partial<ProofOfWorkOptions>
  /** The total hash power, in blocks per `blockInterval` at the initial target. */
  readonly power: number
}

const blockInterval = 10_000
/** A target at which a block takes 16 hashes on average. */
const easyBits = 0x2010_0000
const hashesPerBlock = 16
const firstBalance = 100
/** After the faults end, the core has the time in which one of its miners finds this many blocks on average. */
const blocksToConverge = 100

/** A goal that tests how an event changes a node's chain. A restart does not count, although it may lose blocks. */
function chainChange(
  name: string,
  happened: (before: readonly string[], after: readonly string[]) => boolean,
): Situation<Node> {
  return onChange(
    name,
    (node) => ({ blocks: blockIds(node), incarnation: node.incarnation }),
    (before, after) => before.incarnation === after.incarnation && happened(before.blocks, after.blocks),
  )
}

/** A goal that is reached when a node replaces at least the last `depth` blocks of its chain. */
function reorganizationOf(name: string, depth: number): Situation<Node> {
  return chainChange(
    name,
    (before, after) => before.length >= depth && after[before.length - depth] !== before.at(-depth),
  )
}

/** The coverage goals for proof of work. */
const proofOfWorkSituations: readonly Situation<Node>[] = [
  reorganizationOf('a reorganization three blocks deep', 3),
  reorganizationOf('a reorganization twenty blocks deep', 20),
  chainChange('a shorter chain with more work', (before, after) => after.length < before.length),
  whenever('a decided block left the chain', ({ state }) => brokenDecisions(state) > 0),
  whenever('another target', ({ state: { tree, ledger } }) => {
    // `ledger.chain` is the ID of the genesis block.
    const initialBits = tree.entries[ledger.chain]?.block.bits
    return Object.values(tree.entries).some(({ block }) => block.bits !== initialBits)
  }),
  paymentInBlock,
  whenever('an invalid block was rejected', ({ state }) => Object.keys(state.tree.invalid).length > 0),
]

const miners: Subject<Miner, Node> = chainSubject({
  name: 'proof-of-work',
  make: (env, nodes, options: ProofOfWorkOptions, settings, signatures) => {
    const power = hashRateOf(settings, nodes)
    const mining: Mines = virtualMining(env, { power, date: () => env.date() })
    // The miner needs the original `adopt`, which the checks observe.
    const abilities = { ...mining, adopt: env.adopt.bind(env) }
    if (liarsOf(settings).includes(env.self)) return new ForgingMiner(overlay(env, abilities), nodes, options)
    return new SimulatedMiner(overlay(env, abilities), nodes, options, (payer) => signatures.port(payer))
  },
  codec: proofOfWorkCodec,
  sizes: [1, 2, 3, 4, 4, 5],
  options: optionsOf,
  settings: drawSettings,
  invariants: (options, forgers) => [...minerChecks(options, forgers), ...proofOfWorkInvariants(options)],
  liars: liarsOf,
  situations: proofOfWorkSituations,
  // The chain must grow by two blocks, however many confirmations a decision needs.
  settledHeight: ({ applied }) => applied.length - 1,
  blocksAtPace: 1,
  // Real miners' clocks differ by seconds.
  clockDifference: 0.3,
})

/** The system under test for `synod simulate proof-of-work`. */
export const proofOfWorkSubject: Subject<Miner, Node> = {
  ...miners,
  play(plan, stage) {
    const play = miners.play(plan, stage)
    const submit = play.submit.bind(play)

    // This input appears only in scenarios, never in generated plans.
    play.submit = (id, client, operation, answer) => {
      if (!isSelfish(operation)) return submit(id, client, operation, answer)

      const { member } = stage.world.node(id)
      const hasSwitched = member?.call(() => member.protocol.mineSelfishly()) === true
      return answer(hasSwitched ? 'ok' : 'rejected')
    }

    // The extra time for the core scales with the difficulty. That may be far too high for the core's hash power, and
    // one miner may have to overtake a branch with timestamps from the future.
    play.catchUpTime = (core) => {
      const hashes = core.map((id) => hashesForNextBlock(stage.world.node(id).member?.protocol.state))
      return (blocksToConverge * Math.max(...hashes)) / hashRateOf(plan.settings as Json, plan.nodes)
    }

    return play
  },
}

/** Whether the operation is `{ "mineSelfishly": true }`, which switches a miner to selfish mining. */
export function isSelfish(operation: unknown): boolean {
  return typeof operation === 'object' && operation !== null && 'mineSelfishly' in operation
}

/** One miner's hashes per millisecond. */
function hashRateOf(settings: Json, nodes: readonly NodeId[]): number {
  return (settingsOf(settings).power * hashesPerBlock) / (nodes.length * blockInterval)
}

/** The expected number of hashes for the block that a miner is working on. */
function hashesForNextBlock(state: ProofOfWorkState | undefined): number {
  const bits = state?.candidate?.bits ?? easyBits
  return Number(workOf(present(targetOf(bits), 'a candidate has a target')))
}

function settingsOf(settings: Json): ProofOfWorkSettings {
  return { proofOfWork: {}, power: 1, ...(settings as Partial<ProofOfWorkSettings> | null) }
}

function optionsOf(settings: Json, nodes: readonly NodeId[]): ProofOfWorkOptions {
  const balances = Object.fromEntries(nodes.map((id) => [id, firstBalance]))
  const genesis = { ...defaultProofOfWorkOptions.genesis, bits: easyBits, balances }
  return { ...defaultProofOfWorkOptions, genesis, blockInterval, ...settingsOf(settings).proofOfWork }
}

function drawSettings(stream: RandomState, nodes: readonly NodeId[]): Json {
  const proofOfWork = {
    confirmations: pick(stream, [1, 2, 6]),
    period: pick(stream, [4, 4, 7, 16, 2016]),
    timedFrom: pick(stream, ['last-of-previous', 'last-of-previous', 'first']),
    aheadMax: pick(stream, [15_000, 40_000, 7_200_000]),
    maturity: pick(stream, [0, 1, 3, 100]),
    paymentsMax: pick(stream, [1, 5, 1000]),
    orphansMax: pick(stream, [1, 100]),
    poolMax: pick(stream, [3, 10_000]),
  }
  // At eight times the intended rate, the first difficulty adjustment reaches its limit. With a long period there is no
  // adjustment, and such a rate would make the run too long.
  const power = pick(stream, proofOfWork.period < 100 ? [1, 2, 4, 8] : [1, 2])
  const liars = nodes.length < 3 ? [] : nodes.slice(0, pick(stream, [0, 1]))
  return { proofOfWork, power, liars }
}
