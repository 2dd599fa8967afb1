import { assert, present, type NodeId } from '../../core/index.ts'
import type { Incoming, Outgoing, Synchronous } from '../lock-step/index.ts'
import type { OralMessage, Order } from './messages.ts'
import { assertOptions, type GeneralsOptions } from './options.ts'

/** The state of a general that runs `OralMessages`. */
export interface OralState {
  /** On the commander, the order that it gives. It is undefined on all other generals, the lieutenants. */
  readonly order: Order | undefined
  /** On a lieutenant, the orders received, keyed by the path on which each arrived. */
  readonly heard: Readonly<Record<string, Order>>
}

/**
 * Algorithm OM(m), "oral messages" (Lamport, Shostak and Pease 1982, §3), which tolerates m traitors. It requires that
 * more than two thirds of the generals are loyal; the constructor throws `AssertionFailed` otherwise. Run it with
 * `LockStep`.
 *
 * The commander sends its order to the lieutenants. Each of them tells the others what it has heard, and obeys the
 * majority of the reports. An order that does not arrive counts as "retreat".
 *
 * In the paper, OM(m) is recursive: each lieutenant acts as the commander of OM(m − 1) for the order that it received.
 * Here all calls at the same depth share a round, and a message's path identifies its call. For example, the path
 * [a, b, c] means "c says that b says that the commander a gave this order".
 */
export class OralMessages implements Synchronous<OralState, OralMessage> {
  readonly rounds: number
  private readonly self: NodeId
  private readonly generals: readonly NodeId[]
  private readonly options: GeneralsOptions

  /** `generals` lists all generals, including the commander and this one. */
  constructor({ self }: { readonly self: NodeId }, generals: readonly NodeId[], options: GeneralsOptions) {
    assertOptions(generals, options)
    this.assertEnough(generals.length, options.traitors)
    this.rounds = options.traitors + 1
    this.self = self
    this.generals = generals
    this.options = options
  }

  /** With n ≤ 3m, no algorithm without signatures works (§2). The model checker overrides this check to show that. */
  protected assertEnough(generals: number, traitors: number): void {
    assert(generals > 3 * traitors, 'oral messages: n > 3m')
  }

  initial(order: Order | undefined): OralState {
    const isCommander = this.self === this.options.commander
    return { order: isCommander ? (order ?? this.retreat) : undefined, heard: {} }
  }

  /**
   * In round 1, the commander sends its order. In each later round, the lieutenants relay what they have just heard.
   */
  send({ order, heard }: OralState, round: number): Outgoing<OralMessage>[] {
    const { self } = this
    // Only the commander has an order of its own, and it sends only in round 1.
    if (round === 1) return order === undefined ? [] : this.messagesFor([self], order)
    if (order !== undefined) return []

    return this.paths(round - 1).flatMap((path) => {
      const received = heard[this.key(path)] ?? this.retreat
      return this.messagesFor([...path, self], received)
    })
  }

  /**
   * Records the first valid order for each path. A message counts only if its sender is the last general on its path.
   */
  receive(state: OralState, round: number, incoming: readonly Incoming<OralMessage>[]): OralState {
    // The commander listens to nobody.
    if (state.order !== undefined) return state

    const heard: Record<string, Order> = { ...state.heard }
    for (const { from, message } of incoming) {
      const { path, order } = message
      const isFromLastGeneral = path.at(-1) === from
      // A path grows by one general in each round.
      const isOfThisRound = path.length === round
      if (!isFromLastGeneral || !isOfThisRound || !this.isValidPath(path)) continue
      if (this.options.orders.includes(order)) heard[this.key(path)] ??= order
    }
    return { order: undefined, heard }
  }

  decision(state: OralState): Order {
    return state.order ?? this.resolveOrder(state, [this.options.commander])
  }

  /**
   * The most messages that one loyal general sends to this one in the round. There is one for each path from the
   * commander that ends with that sender.
   */
  mostMessages(round: number): number {
    // In round r, a path has r generals, so r − 2 of them are between the commander and the sender. The first can be
    // any general but three: the commander, the sender and this one. Each further position has one choice less. With
    // seven generals, that gives 1, 1, 4 and 4 × 3 paths in the rounds 1 to 4.
    let paths = 1
    for (let between = 0; between < round - 2; between++) paths *= this.generals.length - 3 - between
    return paths
  }

  /**
   * The order that this general attributes to the last general on the path. It is the majority of what that general
   * said directly, and of what the others report it to have said. Nobody reports on a path of the full length, so there
   * the direct order counts alone.
   *
   * For example, in OM(1) with the commander a, lieutenant b has heard "attack" on the paths [a] and [a, c], and
   * "retreat" on [a, d]. The path [a] resolves to the majority of these three, which is "attack".
   */
  private resolveOrder(state: OralState, path: readonly NodeId[]): Order {
    const received = state.heard[this.key(path)] ?? this.retreat
    if (path.length === this.rounds) return received

    const others = this.generals.filter((id) => id !== this.self && !path.includes(id))
    return this.majority([received, ...others.map((id) => this.resolveOrder(state, [...path, id]))])
  }

  /** The order that has more than half of the votes, or "retreat" if none has. */
  private majority(votes: readonly Order[]): Order {
    const hasMajority = (order: Order): boolean => 2 * votes.filter((vote) => vote === order).length > votes.length
    return this.options.orders.find(hasMajority) ?? this.retreat
  }

  /** The default order, which is the first of the possible ones. */
  private get retreat(): Order {
    return present(this.options.orders[0], 'there is an order')
  }

  /** Addresses the order to every general that is not on its path. */
  private messagesFor(path: readonly NodeId[], order: Order): Outgoing<OralMessage>[] {
    return this.generals.filter((id) => !path.includes(id)).map((to) => ({ to, message: { path, order } }))
  }

  /** All paths of this length on which this general may receive an order. */
  private paths(length: number): readonly (readonly NodeId[])[] {
    if (length === 1) return [[this.options.commander]]
    return this.paths(length - 1).flatMap((path) =>
      this.generals.filter((id) => id !== this.self && !path.includes(id)).map((id) => path.concat(id)),
    )
  }

  /** Whether the path starts at the commander, and consists of distinct generals other than this one. */
  private isValidPath(path: readonly NodeId[]): boolean {
    return (
      path[0] === this.options.commander &&
      new Set([...path, this.self]).size === path.length + 1 &&
      path.every((id) => this.generals.includes(id))
    )
  }

  /** The path's key in `heard`: the positions of its generals, such as "0 2 1". */
  private key(path: readonly NodeId[]): string {
    return path.map((id) => this.generals.indexOf(id)).join(' ')
  }
}
