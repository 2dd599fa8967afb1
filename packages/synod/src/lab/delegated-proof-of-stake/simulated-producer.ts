import type { NodeId } from '../../core/index.ts'
import {
  DelegatedProofOfStake,
  type DelegatedProofOfStakeEnvironment,
  type DelegatedProofOfStakeOptions,
} from '../../protocols/delegated-proof-of-stake/index.ts'
import { paymentOf, type Give } from '../chains/account-owner.ts'

/**
 * A producer for simulations: the production class, with two inputs that pay from the node's account and cast its vote.
 */
export class SimulatedProducer extends DelegatedProofOfStake {
  /** The least number of producers in one of its votes. It never votes for just one, which might be Byzantine. */
  private readonly leastNames: number

  constructor(
    env: DelegatedProofOfStakeEnvironment,
    nodes: readonly NodeId[],
    options: DelegatedProofOfStakeOptions,
    fillsAllSeats: boolean = false,
  ) {
    super(env, nodes, options)
    this.leastNames = fillsAllSeats ? options.producers : 2
  }

  give(order: Give): boolean {
    return this.pay(paymentOf(this, this.env, order))
  }

  /** Votes for the producers at these positions, and for the ones after them if it needs more names. */
  favor(positions: readonly number[]): boolean {
    const { nodes, env, options } = this
    const nameAt = (position: number): NodeId => nodes[position % nodes.length] ?? env.self

    const chosen = new Set(positions.map(nameAt))
    const wanted = Math.min(this.leastNames, nodes.length)
    for (let position = positions.at(-1) ?? 0; chosen.size < wanted; position++) chosen.add(nameAt(position))

    return this.elect([...chosen].slice(0, options.producers))
  }
}
