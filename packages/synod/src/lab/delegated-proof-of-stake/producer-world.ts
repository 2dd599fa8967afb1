import type { NodeId } from '../../core/index.ts'
import {
  defaultDelegatedProofOfStakeOptions,
  type Block,
  type Branch,
  type DelegatedProofOfStakeOptions,
  type Durable,
  type Message,
} from '../../protocols/delegated-proof-of-stake/index.ts'
import { ChainWorld } from '../chains/chain-world.ts'
import type { ManualWorldOptions } from '../../testing/manual-world.ts'
import { SimulatedProducer } from './simulated-producer.ts'

export interface ProducerWorldOptions extends ManualWorldOptions {
  /** The initial producers, in the order of their turns. Default: all nodes. */
  readonly schedule?: readonly NodeId[]
  /** Overrides the protocol's options. */
  readonly rules?: Partial<DelegatedProofOfStakeOptions>
}

/**
 * A network of delegated proof of stake nodes, for tests and scripted attacks. Time is divided into slots, and in each
 * slot it is one producer's turn to make a block. Here every block reaches all nodes before the next turn.
 */
export class ProducerWorld extends ChainWorld<SimulatedProducer, Message, Durable, Block, Branch> {
  private readonly blockInterval: number
  /** The number of the current slot. The genesis block has slot 0. */
  slot = 0

  constructor(nodes: readonly NodeId[], options: ProducerWorldOptions = {}) {
    const forEachNode = (amount: number): Record<NodeId, number> => Object.fromEntries(nodes.map((id) => [id, amount]))
    const { schedule = nodes } = options
    const genesis = {
      ...defaultDelegatedProofOfStakeOptions.genesis,
      balances: forEachNode(10),
      stakes: forEachNode(1),
      schedule,
    }
    const rules = { ...defaultDelegatedProofOfStakeOptions, genesis, producers: schedule.length, ...options.rules }

    // The clocks start at the genesis time, which is given in seconds.
    const startDate = rules.genesis.time * 1000
    super(nodes, (env, ids) => new SimulatedProducer(env, ids, rules), { ...options, startDate })
    this.blockInterval = rules.blockInterval
  }

  /** Lets this many turns pass, and delivers their messages. */
  pass(turns: number): void {
    for (let i = 0; i < turns; i++) {
      this.slot++
      this.now += this.blockInterval
      // Each node has a timer named `turn`. When it fires, the node makes a block if the slot is its own.
      this.fireAll('turn')
    }
  }
}
