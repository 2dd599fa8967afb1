import {
  assert,
  present,
  type Command,
  type Decides,
  type Environment,
  type Index,
  type NodeId,
} from '../core/index.ts'
import type { Milliseconds, Protocol, Term, TimerName } from '../core/index.ts'

/** A message that was sent and not yet delivered. */
export interface UnderWay<Message> {
  readonly from: NodeId
  readonly to: NodeId
  readonly message: Message
}

/** A decision that a node of a `ManualWorld` reported. */
export interface Decided {
  readonly id: NodeId
  readonly index: Index
  readonly term: Term
  readonly command: Command | undefined
}

/** Options for `ManualWorld`. */
export interface ManualWorldOptions {
  /**
   * When records become durable. With `by hand`, records and the messages sent after them wait until you call `sync`.
   * Default: `at once`.
   */
  readonly disks?: 'at once' | 'by hand'
  /** Implements `env.choose`: returns an integer below `alternatives`. Default: always 0. */
  readonly coin?: (id: NodeId, alternatives: number) => number
}

/**
 * Runs protocol instances under manual control. Nothing happens until you deliver a message, fire a timer or crash a
 * node, so a test can describe one exact schedule, or implement an adversarial scheduler. All nodes start in the
 * constructor.
 */
export class ManualWorld<P extends Protocol<unknown, Message, Durable>, Message, Durable> {
  /** The messages in flight, in the order in which they were sent. */
  readonly underWay: UnderWay<Message>[] = []
  readonly decided: Decided[] = []
  readonly ids: readonly NodeId[]
  private readonly make: (env: Environment<Message, Durable> & Decides, ids: readonly NodeId[]) => P
  private readonly options: ManualWorldOptions
  private readonly slots = new Map<NodeId, NodeSlot<P, Message, Durable>>()

  constructor(
    ids: readonly NodeId[],
    make: (env: Environment<Message, Durable> & Decides, ids: readonly NodeId[]) => P,
    options: ManualWorldOptions = {},
  ) {
    this.ids = ids
    this.make = make
    this.options = options
    for (const id of ids) this.slots.set(id, { up: undefined, durable: [], unsynced: [], held: [], timers: new Map() })
    for (const id of ids) this.start(id)
  }

  /** Restarts a crashed node from the records on its disk. */
  start(id: NodeId): void {
    const slot = this.slot(id)
    assert(slot.up === undefined, `${id} is down`)
    const protocol = this.make(this.environment(id, slot), this.ids)
    for (const record of slot.durable) protocol.restore(record)
    slot.up = protocol
    this.act(id, () => protocol.start())
  }

  /** Cuts a node's power. It loses its unsynced records, its timers, and its messages to itself. */
  crash(id: NodeId): void {
    const slot = this.slot(id)
    slot.up = undefined
    slot.unsynced = []
    slot.held = []
    slot.timers.clear()
    const rest = this.underWay.filter(({ from, to }) => from !== id || to !== id)
    this.underWay.splice(0, this.underWay.length, ...rest)
  }

  /** Returns the node's durable records. */
  disk(id: NodeId): readonly Durable[] {
    return this.slot(id).durable
  }

  isUp(id: NodeId): boolean {
    return this.slot(id).up !== undefined
  }

  /** Returns the node's protocol instance. Throws if the node is down. */
  node(id: NodeId): P {
    return present(this.slot(id).up, `${id} is up`)
  }

  /** Calls an input method on a node. */
  ask(id: NodeId, input: (node: P) => void): void {
    this.act(id, () => input(this.node(id)))
  }

  /** Returns the names of the node's timers that are set. */
  timers(id: NodeId): readonly TimerName[] {
    return [...this.slot(id).timers.keys()].toSorted()
  }

  /** Returns the delay range with which a timer was set, or undefined if it is not set. */
  wait(id: NodeId, timer: TimerName): Wait | undefined {
    return this.slot(id).timers.get(timer)
  }

  /** Fires a timer. Throws if it is not set. */
  fire(id: NodeId, timer: TimerName): void {
    const { timers } = this.slot(id)
    assert(timers.delete(timer), `${id} has armed ${timer}`)
    this.act(id, () => this.node(id).timeout(timer))
  }

  /** Makes the node's records durable, and releases the messages that were waiting for them. */
  sync(id: NodeId): void {
    const slot = this.slot(id)
    slot.durable.push(...slot.unsynced.splice(0))
    this.underWay.push(...slot.held.splice(0))
  }

  /** Delivers a message from `underWay`. It is dropped if the recipient is down. */
  deliver(one: UnderWay<Message>): void {
    this.take(one)
    const { up } = this.slot(one.to)
    if (up !== undefined) this.act(one.to, () => up.receive(one.message, one.from))
  }

  /** Drops a message from `underWay`. */
  lose(one: UnderWay<Message>): void {
    this.take(one)
  }

  /** Delivers the messages that `which` selects, oldest first and including new ones, until none is left. */
  deliverAll(which: (one: UnderWay<Message>) => boolean = () => true): void {
    for (let next = this.underWay.find(which); next !== undefined; next = this.underWay.find(which)) this.deliver(next)
  }

  private take(one: UnderWay<Message>): void {
    const at = this.underWay.indexOf(one)
    assert(at >= 0, 'the message is in flight')
    this.underWay.splice(at, 1)
  }

  private act(id: NodeId, what: () => void): void {
    what()
    if (this.options.disks !== 'by hand') this.sync(id)
  }

  private slot(id: NodeId): NodeSlot<P, Message, Durable> {
    return present(this.slots.get(id), `${id} takes part`)
  }

  private environment(id: NodeId, slot: NodeSlot<P, Message, Durable>): Environment<Message, Durable> & Decides {
    return {
      self: id,
      persist: (record) => void slot.unsynced.push(record),
      send: (to, message) => {
        const isHeld = slot.unsynced.length > 0
        ;(isHeld ? slot.held : this.underWay).push({ from: id, to, message })
      },
      sendAhead: (to, message) => void this.underWay.push({ from: id, to, message }),
      setTimer: (timer, min, max) => void slot.timers.set(timer, { min, max }),
      clearTimer: (timer) => void slot.timers.delete(timer),
      choose: (alternatives) => this.options.coin?.(id, alternatives) ?? 0,
      decide: (index, term, command) => void this.decided.push({ id, index, term, command }),
    }
  }
}

interface Wait {
  readonly min: Milliseconds
  readonly max: Milliseconds
}

/** One node, whether it is up or down. */
interface NodeSlot<P, Message, Durable> {
  up: P | undefined
  readonly durable: Durable[]
  unsynced: Durable[]
  held: UnderWay<Message>[]
  readonly timers: Map<TimerName, Wait>
}
