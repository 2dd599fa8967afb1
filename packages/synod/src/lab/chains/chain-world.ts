import type { ChainBlock, Exchanges } from '../../chain/index.ts'
import type { Dated, Decides, Environment, Protocol, Reorganizes, Signs, TimerName } from '../../core/index.ts'
import { ManualWorld } from '../../testing/manual-world.ts'

/** The environment of any blockchain node. */
export type ChainEnvironment<Message, Durable> = Environment<Message, Durable> & Decides & Reorganizes & Dated & Signs

/**
 * A network of blockchain nodes for tests. Its base class, `ManualWorld`, delivers a message or fires a timer only when
 * the test says so. This class adds steps that all nodes take together.
 *
 * `Derived` is the data that the protocol computes for each block from the blocks before it.
 */
export class ChainWorld<
  P extends Protocol<unknown, Message, Durable> & Exchanges<Block, Derived>,
  Message,
  Durable,
  Block extends ChainBlock,
  Derived,
> extends ManualWorld<P, Message, Durable> {
  /** Starts the nodes, and delivers their first messages. */
  constructor(...parameters: ConstructorParameters<typeof ManualWorld<P, Message, Durable>>) {
    super(...parameters)
    this.deliverAll()
  }

  /** The nodes that are up. */
  get nodes(): readonly P[] {
    return this.ids.filter((id) => this.isUp(id)).map((id) => this.node(id))
  }

  /** Fires this timer on every node that has set it, and delivers the resulting messages. */
  fireAll(timer: TimerName): void {
    for (const id of this.ids) {
      if (this.timers(id).includes(timer)) this.fire(id, timer)
    }
    this.deliverAll()
  }
}
