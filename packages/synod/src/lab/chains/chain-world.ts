import type { ChainBlock, Exchanges } from '../../chain/index.ts'
import {
  overlay,
  type Dated,
  type Decides,
  type Environment,
  type Milliseconds,
  type NodeId,
  type Protocol,
  type Reorganizes,
  type Signs,
  type TimerName,
} from '../../core/index.ts'
import { VirtualSignatures } from '../../simulator/index.ts'
import { ManualWorld, type ManualWorldOptions } from '../../testing/manual-world.ts'

/** The environment of any blockchain node. */
export type ChainEnvironment<Message, Durable> = Environment<Message, Durable> & Decides & Reorganizes & Dated & Signs

/** A network of blockchain nodes in which the caller controls time and partitions. */
export class ChainWorld<
  P extends Protocol<unknown, Message, Durable> & Exchanges<Block, Derived>,
  Message,
  Durable,
  Block extends ChainBlock,
  Derived,
> {
  readonly manual: ManualWorld<P, Message, Durable>
  readonly signatures: VirtualSignatures
  /** The time of day. */
  now: Milliseconds
  /** How far each node's clock is ahead of `now`. Default: 0. */
  readonly clockErrors: Map<NodeId, Milliseconds> = new Map()
  /** The partition group of each node. */
  private readonly groups = new Map<NodeId, number>()

  /** `signatures` may be shared with another world that runs second copies of the same nodes. */
  constructor(
    ids: readonly NodeId[],
    begins: Milliseconds,
    make: (env: ChainEnvironment<Message, Durable>, ids: readonly NodeId[]) => P,
    signatures: VirtualSignatures = new VirtualSignatures(),
    options: ManualWorldOptions = {},
  ) {
    this.now = begins
    this.signatures = signatures
    const abilitiesOf = (id: NodeId): Signs & Dated & Reorganizes => ({
      ...signatures.port(id),
      date: () => this.now + (this.clockErrors.get(id) ?? 0),
      adopt: () => undefined,
    })
    this.manual = new ManualWorld<P, Message, Durable>(
      ids,
      (env, all) => make(overlay(env, abilitiesOf(env.self)), all),
      options,
    )
    this.exchange()
  }

  get nodes(): readonly P[] {
    return this.manual.ids.filter((id) => this.manual.isUp(id)).map((id) => this.manual.node(id))
  }

  /** Partitions the network into these groups. */
  partition(...groups: readonly (readonly NodeId[])[]): void {
    this.groups.clear()
    for (const [group, ids] of groups.entries()) for (const id of ids) this.groups.set(id, group)
  }

  heal(): void {
    this.groups.clear()
  }

  /** Fires this timer on every node that has set it, and delivers the resulting messages. */
  fireAll(timer: TimerName): void {
    for (const { env } of this.nodes)
      if (this.manual.timers(env.self).includes(timer)) this.manual.fire(env.self, timer)
    this.exchange()
  }

  /** Delivers all messages within the groups; the others are lost. */
  exchange(): void {
    const { manual, groups } = this
    for (let one = manual.underWay[0]; one !== undefined; one = manual.underWay[0]) {
      if (groups.get(one.from) === groups.get(one.to)) manual.deliver(one)
      else manual.lose(one)
    }
  }
}
