import { targetOf, workOf } from '../../chain/index.ts'
import { overlay, present, type Mines } from '../../core/index.ts'
import {
  proofOfWorkCodec,
  proofOfWorkInvariants,
  type Durable,
  type Message,
  type ProofOfWorkOptions,
  type ProofOfWorkState,
} from '../../protocols/proof-of-work/index.ts'
import type { Json, Participant, ParticipantNode, Subject } from '../../simulator/index.ts'
import { liarsOf } from '../chains/chain-description.ts'
import { chainSubject } from '../chains/chain-subject.ts'
import { ForgingMiner } from './forging-miner.ts'
import { minerChecks } from './miner-checks.ts'
import { SimulatedMiner } from './simulated-miner.ts'
import { virtualMining } from '../../testing/virtual-mining.ts'
import { drawSettings, hashRateOf, initialBits, optionsOf } from './settings.ts'
import { coverageGoals } from './situations.ts'

// Tells the simulator how to test the proof-of-work blockchain: how to create miners, and what to check. The simulator
// calls such a description a `Subject`.
//
// Mining is virtual. No hashes are computed: a miner finds a block after a random time that follows from its hash rate.
// As in Bitcoin, a block's hash must be below a _target_, which the block's `bits` field encodes in compact form.

type Node = ParticipantNode<ProofOfWorkState>
type Miner = Participant<SimulatedMiner, Message, Durable>

/** After a run's faults have ended, the miners must agree on one chain within the time that this many blocks take. */
const blocksToConverge = 100

/**
 * `chainSubject` adds what the simulations of all blockchains share, such as clocks, signatures and random payments.
 */
const baseSubject: Subject<Miner, Node> = chainSubject({
  name: 'proof-of-work',
  // Creates one miner. `env` is the miner's interface to the simulated world.
  make: (env, nodes, options: ProofOfWorkOptions, settings, signatures) => {
    const hashRate = hashRateOf(settings, nodes)
    const mining: Mines = virtualMining(env, { power: hashRate, date: () => env.date() })
    // `overlay` returns an object like `env` in which these methods take precedence. But `mining.adopt` does nothing,
    // so keep `env.adopt`, through which the checks learn of each change of the miner's chain.
    const miningMethods = { ...mining, adopt: env.adopt.bind(env) }

    // A _forger_, or liar, is a Byzantine miner.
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
  ownRules: ['period'],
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
  // Each miner's clock is this fraction of a block interval ahead of the previous miner's. A simulated run's default
  // interval is 10 seconds, which makes that 3 seconds. Real miners' clocks also differ by seconds.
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

    // `submit` delivers a client's operation to the miner `id`. Handle the switch to selfish mining here.
    run.submit = (id, client, operation, answer) => {
      if (!isSelfish(operation)) return baseSubmit(id, client, operation, answer)
      return answer(switchToSelfishMining(stage.world.node(id).member) ? 'ok' : 'rejected')
    }
    run.catchUpTime = (survivors) => {
      const states = survivors.map((id) => stage.world.node(id).member?.protocol.state)
      return timeToConverge(states, hashRateOf(plan.settings as Json, plan.nodes))
    }
    return run
  },
}

/** Whether the operation is `{ "mineSelfishly": true }`, which switches a miner to selfish mining. */
export function isSelfish(operation: unknown): boolean {
  return typeof operation === 'object' && operation !== null && 'mineSelfishly' in operation
}

/**
 * A hand-written scenario may tell a miner to withhold its blocks until publishing them wastes the other miners' work.
 * `miner` is the node's process, or undefined while the node is down. Returns whether it has switched.
 */
function switchToSelfishMining(miner: Miner | undefined): boolean {
  // `call` runs the function as an event of that process.
  return miner?.call(() => miner.protocol.mineSelfishly()) === true
}

/**
 * The extra time that the surviving miners get to agree after the faults end. The difficulty may by then be far too
 * high for their hash rate, and a single miner may have to outgrow a rival branch on its own. So the time is based on
 * the highest current difficulty, and on one miner's hash rate.
 */
function timeToConverge(survivors: readonly (ProofOfWorkState | undefined)[], hashRate: number): number {
  const hashesPerBlock = Math.max(...survivors.map(hashesForNextBlock))
  return (blocksToConverge * hashesPerBlock) / hashRate
}

/** The expected number of hashes for the block that a miner is working on, which is its `candidate`. */
function hashesForNextBlock(state: ProofOfWorkState | undefined): number {
  const bits = state?.candidate?.bits ?? initialBits
  return Number(workOf(present(targetOf(bits), 'a candidate has a target')))
}
