import type { NodeId } from '../../core/index.ts'
import {
  DelegatedProofOfStake,
  type DelegatedProofOfStakeEnvironment,
  type DelegatedProofOfStakeOptions,
} from '../../protocols/delegated-proof-of-stake/index.ts'
import { paymentOf, type Give } from '../chains/account-owner.ts'

/**
 * A node of delegated proof of stake for simulations. It is the production class with two more methods, which the
 * simulator calls with random arguments: `give` makes a payment, and `favor` votes for producers.
 */
export class SimulatedProducer extends DelegatedProofOfStake {
  /**
   * How many producers each of this node's votes must name. It is never just one, because that one might be Byzantine.
   */
  private readonly namesPerVoteMin: number
  private readonly absentNames: readonly NodeId[]

  /**
   * With `fillsAllSeats`, each vote names as many producers as are elected, which is `options.producers`. Votes may
   * also contain the `absentNames`, which belong to no node.
   */
  constructor(
    env: DelegatedProofOfStakeEnvironment,
    nodes: readonly NodeId[],
    options: DelegatedProofOfStakeOptions,
    fillsAllSeats: boolean = false,
    absentNames: readonly NodeId[] = [],
  ) {
    super(env, nodes, options)
    this.namesPerVoteMin = fillsAllSeats ? options.producers : 2
    this.absentNames = absentNames
  }

  /** Pays from the node's own account. Returns whether the payment was accepted. */
  give(order: Give): boolean {
    return this.pay(paymentOf(this, this.env, order))
  }

  /** Votes for these positions in the list of nodes and absent names. A position beyond the end wraps around. */
  favor(positions: readonly number[]): boolean {
    const { nodes, env, options } = this
    const candidates = [...nodes, ...this.absentNames]
    const nameAt = (position: number): NodeId => candidates[position % candidates.length] ?? env.self

    // If those are too few, add the candidates that follow the last position.
    const chosen = new Set(positions.map(nameAt))
    const wanted = Math.min(this.namesPerVoteMin, candidates.length)
    for (let position = positions.at(-1) ?? 0; chosen.size < wanted; position++) chosen.add(nameAt(position))

    return this.elect([...chosen].slice(0, options.producers))
  }
}
