// Describes delegated proof of stake to the simulator. Stakeholders elect a _schedule_ of producers, which take turns
// making blocks. A _seat_ is a place in that schedule, and the option `producers` is the number of seats. The `liars`
// are the Byzantine nodes.

import { choose, type NodeId, type RandomState } from '../../core/index.ts'
import {
  defaultDelegatedProofOfStakeOptions,
  delegatedProofOfStakeCodec,
  delegatedProofOfStakeInvariants,
  type DelegatedProofOfStakeOptions,
  type DelegatedProofOfStakeState,
  type Durable,
  type Message,
} from '../../protocols/delegated-proof-of-stake/index.ts'
import { chance, pick, type Json, type Participant, type ParticipantNode, type Subject } from '../../simulator/index.ts'
import { liarsOf, type LiarSettings } from '../chains/chain-description.ts'
import { chainSubject } from '../chains/chain-subject.ts'
import { paymentInBlock, punishedBlocks, reorganization } from '../chains/situations.ts'
import { blocksFollowTheRules } from './block-checks.ts'
import { LyingProducer } from './lying-producer.ts'
import { haveAllTakenPart, conductChecks } from './node-checks.ts'
import { SimulatedProducer } from './simulated-producer.ts'
import { electionSituations } from './situations.ts'

/** The randomly generated settings for delegated proof of stake, which are stored in the plan. */
export interface DelegatedProofOfStakeSettings extends LiarSettings {
  readonly delegatedProofOfStake: Partial<DelegatedProofOfStakeOptions>
  /** The stake of each node, in the order of the nodes. Default: 1 each. */
  readonly stakes?: readonly number[]
  /** The number of initial producers, which are the first nodes. Default: 4. */
  readonly seated?: number
  /**
   * A _slate_ is the list of producers that one vote names. If this is true, every slate has a producer for each seat,
   * so that no election makes the schedule smaller.
   */
  readonly fullSlates?: boolean
  /** Names that votes may contain, although no node has them. Finality must continue if they win. Default: none. */
  readonly absentNames?: readonly NodeId[]
}

/** A run has one of these numbers of nodes. */
const sizes: readonly number[] = [1, 3, 4, 5, 5, 6, 6, 8]

/** The system under test for `synod simulate delegated-proof-of-stake`. */
export const delegatedProofOfStakeSubject: Subject<
  Participant<SimulatedProducer, Message, Durable>,
  ParticipantNode<DelegatedProofOfStakeState>
> = chainSubject({
  name: 'delegated-proof-of-stake',
  make: (env, nodes, options: DelegatedProofOfStakeOptions, settings) => {
    const Producer = liarsOf(settings).includes(env.self) ? LyingProducer : SimulatedProducer
    const { fullSlates, absentNames } = settingsOf(settings)
    return new Producer(env, nodes, options, fullSlates, absentNames)
  },
  codec: delegatedProofOfStakeCodec,
  sizes,
  options: producerOptions,
  ownRules: ['producers'],
  settings: drawSettings,
  invariants: (options, liars) => [
    ...delegatedProofOfStakeInvariants(options, liars),
    blocksFollowTheRules(options),
    ...conductChecks(liars),
  ],
  // What at least some runs should reach: a node switches to another branch, a block has a payment, a block has
  // evidence that a producer signed two blocks for one slot, and the coverage goals of elections.
  situations: [reorganization, paymentInBlock, punishedBlocks, ...electionSituations],
  // How many nodes must be running for the chain to make progress.
  quorum: (nodes, settings) => nodes - crashesTolerated(settings),
  // The number of nodes whose clocks may be wrong by hours: at most half of the smallest schedule. A quorum that shares
  // a wrong time would finalize blocks of the future, and the chain would then wait for that time.
  farOffMax: (_, settings) => Math.floor(smallestScheduleSize(settings) / 2),
  // What the nodes must achieve once the faults have ended, in addition to the progress that all chains need.
  settled: haveAllTakenPart,
  liars: liarsOf,
  // Besides payments, the simulator asks nodes to vote, by calling their method `favor` with a drawn argument.
  inputs: { favor: drawFavorites },
})

function settingsOf(settings: Json): Partial<DelegatedProofOfStakeSettings> {
  return (settings ?? {}) as Partial<DelegatedProofOfStakeSettings>
}

/** The chain's rules in a run with these settings. */
export function producerOptions(settings: Json, nodes: readonly NodeId[]): DelegatedProofOfStakeOptions {
  const { delegatedProofOfStake = {}, stakes = [], seated = 4 } = settingsOf(settings)

  const genesis = {
    ...defaultDelegatedProofOfStakeOptions.genesis,
    balances: Object.fromEntries(nodes.map((id) => [id, 100])),
    stakes: Object.fromEntries(nodes.map((id, i) => [id, stakes[i] ?? 1])),
    schedule: nodes.slice(0, seated),
  }
  const rules = { ...defaultDelegatedProofOfStakeOptions, genesis, blockInterval: 2000, producers: 4 }
  return { ...rules, ...delegatedProofOfStake }
}

function drawSettings(stream: RandomState, nodes: readonly NodeId[]): Json {
  // `pick` draws one item of a list, so an item that is listed several times is more likely.
  // Most runs have nodes without a seat, so that elections have a choice.
  const drawnSeats = pick(stream, [1, 2, 3, 4, 4, 4, 4, 5, 7])
  // The size of the first schedule.
  const seated = Math.min(drawnSeats, nodes.length)

  // Unequal stakes let one holder decide an election. Equal ones cause ties, and shares of exactly a third.
  const amounts = pick(stream, [[1], [0, 1, 1], [1, 1, 10], [1, 2, 3, 30]])
  const stakes = nodes.map(() => pick(stream, amounts))

  // The protocol's own options. Some runs have a spare seat, and some have limits so small that they are reached.
  const delegatedProofOfStake = {
    producers: seated + pick(stream, [0, 0, 0, 1]),
    // The number of blocks after which a producer can spend its reward.
    maturity: pick(stream, [0, 3, 100]),
    // The limits on the payments in a block, on the blocks that wait for their parent, and on the pending payments.
    paymentsMax: pick(stream, [1, 5, 1000]),
    orphansMax: pick(stream, [1, 100]),
    poolMax: pick(stream, [3, 10_000]),
  }

  // Safety needs fewer than a third of every schedule to be Byzantine. So a run with liars must have full slates, which
  // keep the schedule from getting smaller.
  const liarCount = chance(stream, 0.6) ? faultsTolerated(seated) : 0
  const liars = nodes.slice(0, liarCount)
  const fullSlates = liars.length > 0 || chance(stream, 0.7)

  const absentNames = pick(stream, [[], [], [], ['absent-1'], ['absent-1', 'absent-2', 'absent-3']])
  return { delegatedProofOfStake, stakes, seated, liars, fullSlates, absentNames }
}

/**
 * Draws the nodes to vote for, as positions in the list of nodes. A position beyond the end wraps around. The positions
 * are consecutive, so that different votes overlap and often elect someone.
 */
function drawFavorites(stream: RandomState): Json {
  const first = choose(stream, Math.max(...sizes))
  const count = 1 + choose(stream, 4)
  return Array.from({ length: count }, (_, i) => first + i)
}

function faultsTolerated(scheduleSize: number): number {
  return Math.floor((scheduleSize - 1) / 3)
}

/** Returns a lower bound for the size of any schedule in a run. */
function smallestScheduleSize(settings: Json): number {
  // Only settings that were written by hand can lack `seated`. A bound of 1 is safe for those, as it is for any run.
  const { seated = 1, fullSlates = false } = settingsOf(settings)
  return fullSlates ? seated : 1
}

/** The number of nodes that may stay down. If a run has liars, they are all the faulty nodes that it can tolerate. */
function crashesTolerated(settings: Json): number {
  return liarsOf(settings).length > 0 ? 0 : faultsTolerated(smallestScheduleSize(settings))
}
