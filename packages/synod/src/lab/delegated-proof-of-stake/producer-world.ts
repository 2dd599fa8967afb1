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
  readonly schedule?: readonly NodeId[]
  readonly rules?: Partial<DelegatedProofOfStakeOptions>
}

/**
 * A network of producers for tests and scripted attacks. They run in lockstep: each block arrives before the next turn.
 */
export class ProducerWorld extends ChainWorld<SimulatedProducer, Message, Durable, Block, Branch> {
  private readonly interval: number
  slot = 0

  /** `schedule` lists the initial producers. Default: all nodes. */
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

    const startDate = rules.genesis.time * 1000
    super(nodes, (env, ids) => new SimulatedProducer(env, ids, rules), { ...options, startDate })
    this.interval = rules.blockInterval
  }

  /** Lets this many turns pass, and delivers their messages. */
  pass(turns: number): void {
    for (let i = 0; i < turns; i++) {
      this.slot++
      this.now += this.interval
      this.fireAll('turn')
    }
  }
}
