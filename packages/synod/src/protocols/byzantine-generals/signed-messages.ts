import { assert, present, type NodeId } from '../../core/index.ts'
import { countersigned, isSound } from '../lock-step/index.ts'
import type { Incoming, Outgoing, Scope, SignedValue, SigningEnvironment, Synchronous } from '../lock-step/index.ts'
import type { Order, SignedMessage } from './messages.ts'
import { assertOptions, type GeneralsOptions } from './options.ts'

/** The state of a general that runs `SignedMessages`. */
export interface SignedState {
  /** The set V in the paper: all orders that this general has seen with the commander's signature. */
  readonly orders: readonly Order[]
  /** Orders to sign and forward in the next round. */
  readonly relay: readonly SignedValue[]
}

/** Options for `SignedMessages`. */
export interface SignedOptions extends GeneralsOptions {
  /** A unique name for this agreement. It is signed with each order, so signatures cannot be reused in another. */
  readonly instance: string
}

/**
 * Algorithm SM(m), "signed messages" (Lamport, Shostak and Pease 1982, §4), for m traitors. It tolerates any number of
 * them, as long as at least two generals are loyal. Run it with `LockStep`.
 *
 * The commander signs its order. Each other general, a lieutenant, adds its signature to any new order that it sees,
 * and forwards it. After m + 1 rounds, all loyal generals have seen the same orders, and choose among them by one rule.
 */
export class SignedMessages implements Synchronous<SignedState, SignedMessage> {
  readonly rounds: number
  private readonly env: SigningEnvironment
  private readonly generals: readonly NodeId[]
  private readonly options: SignedOptions
  /** The data that is signed with each order, so that a signature is valid only in this agreement. */
  private readonly scope: Scope

  constructor(env: SigningEnvironment, generals: readonly NodeId[], options: SignedOptions) {
    const { commander, traitors, instance } = options
    assertOptions(generals, options)
    assert(generals.length >= traitors + 2, 'signed messages: n ≥ m + 2')
    this.rounds = traitors + 1
    this.env = env
    this.generals = generals
    this.options = options
    this.scope = { protocol: 'signed-messages', instance, sender: commander }
  }

  /** The commander starts with its own order, which it signs and sends in round 1. */
  initial(order: Order | undefined): SignedState {
    if (this.env.self !== this.options.commander) return { orders: [], relay: [] }

    const value = order ?? this.defaultOrder()
    return { orders: [value], relay: [{ value, signatures: [] }] }
  }

  /** Sends each order to every general that has not signed it. */
  send({ relay }: SignedState): Outgoing<SignedMessage>[] {
    return relay.flatMap((signed) => {
      const message = countersigned(this.env, this.scope, signed)
      const signers = new Set(message.signatures.map(({ signer }) => signer))
      return this.generals.filter((id) => !signers.has(id)).map((to) => ({ to, message }))
    })
  }

  /**
   * Accepts each new order whose signatures are valid (`isSound`). An order that arrives in round r must have r
   * signatures: with fewer, a traitor has delayed it (§6).
   */
  receive(state: SignedState, round: number, incoming: readonly Incoming<SignedMessage>[]): SignedState {
    const possibleOrders = this.options.orders
    const seen = [...state.orders]
    const relay: SignedValue[] = []
    for (const { message } of incoming) {
      const { value, signatures } = message
      if (seen.includes(value) || !possibleOrders.includes(value)) continue
      if (signatures.length < round || !isSound(this.env, this.generals, this.scope, message)) continue

      seen.push(value)
      // The first signature is the commander's. If m lieutenants have signed too, one of these m + 1 generals is loyal
      // and has sent the order to all others. With fewer, we must forward it ourselves.
      if (signatures.length - 1 < this.options.traitors) relay.push(message)
    }
    return { orders: seen, relay }
  }

  /**
   * The paper's choice(V). Returns the median of the orders seen, as ranked in `GeneralsOptions.orders`, or the default
   * order if there are none. The result does not depend on the order of arrival.
   */
  decision({ orders: seen }: SignedState): Order {
    const ranked = this.options.orders.filter((order) => seen.includes(order))
    const median = ranked[Math.floor((ranked.length - 1) / 2)]
    return median ?? this.defaultOrder()
  }

  /** The most messages that a loyal general sends to one peer in a round: one for each possible order. */
  mostMessages(): number {
    return this.options.orders.length
  }

  /** The first of the possible orders, which is "retreat" in the paper. */
  private defaultOrder(): Order {
    return present(this.options.orders[0], 'there is an order')
  }
}
