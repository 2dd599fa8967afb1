import { ProofOfStake } from '../../protocols/proof-of-stake/index.ts'
import { paymentOf, type Give } from '../chains/account-owner.ts'

/** A validator for simulations: the production class, with an input that pays from the account named after the node. */
export class SimulatedValidator extends ProofOfStake {
  give(order: Give): boolean {
    return this.pay(paymentOf(this, this.env, order))
  }
}
