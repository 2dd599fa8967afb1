import {
  assert,
  AssertionFailed,
  choose,
  present,
  random,
  seeded,
  type Command,
  type Decides,
  type Environment,
  type Index,
  type Milliseconds,
  type NodeId,
  type Protocol,
  type RandomState,
  type Term,
  type TimerName,
} from '../core/index.ts'
import { VirtualSignatures } from '../simulator/index.ts'
import { ManualCapabilities, type ManualEnvironment } from './manual-environment.ts'
import { findNonce, hashesUntilFound } from './virtual-mining.ts'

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
  /** Seeds the delays of timers and the time that mining takes. The same seed gives the same run. Default: 1. */
  readonly seed?: number
  /**
   * What `env.date` returns while `now` is 0, in milliseconds since the Unix epoch. Default: 1,700,000,000,000, which
   * is the default genesis time of the blockchains.
   */
  readonly startDate?: Milliseconds
  /** Returns a miner's hashes per second when it begins a search. With 0, it finds no blocks. Default: 100. */
  readonly hashRate?: (id: NodeId) => number
  /** Pass the `signatures` of another world to accept what its nodes have signed. */
  readonly signatures?: VirtualSignatures
}

/** The range from which a timer's delay is drawn. */
interface Wait {
  readonly min: Milliseconds
  readonly max: Milliseconds
}

interface DueTimer {
  readonly id: NodeId
  readonly timer: TimerName
  readonly due: Milliseconds
}

/**
 * Everything that the world keeps for one node, whether the node is up or down.
 *
 * If a handler calls `persist(vote)` and then `send(reply)`, the vote goes into `unsynced` and the reply into `held`. A
 * sync moves the vote to `durable`, and the reply to the world's `underWay`. A crash before that loses both.
 */
interface NodeSlot<P, Message, Durable> {
  /** The running protocol instance, or undefined while the node is down. */
  up: P | undefined
  /** The records that are on the node's disk. */
  readonly durable: Durable[]
  /** The records that the node has persisted since the last sync. A crash loses them. */
  unsynced: Durable[]
  /** The messages that wait for `unsynced` to become durable. */
  held: UnderWay<Message>[]
  readonly timers: Map<TimerName, { readonly wait: Wait; readonly due: Milliseconds }>
}

const defaultStartDate = 1_700_000_000_000
const defaultHashRate = 100

/** A run fails if it handles this many messages and timers while the clock stands still. */
const eventsPerInstantMax = 100_000

/**
 * Runs the nodes of any protocol in memory, with a virtual network, disk and clock. All nodes start in the constructor,
 * and nothing else happens until you call a method.
 *
 * `runFor` and `runUntilQuiet` deliver messages without delay, and fire timers when they are due. To describe one exact
 * schedule or an adversarial scheduler, use `deliver`, `lose` and `fire`, which do not move the clock.
 */
export class ManualWorld<P extends Protocol<unknown, Message, Durable>, Message, Durable> {
  /** The messages in flight, in the order in which they were sent. */
  readonly underWay: UnderWay<Message>[] = []
  /** The decisions of all nodes, in the order in which they were reported. */
  readonly decided: Decided[] = []
  readonly ids: readonly NodeId[]
  /** Signs and verifies for all nodes. `signatures.port(id)` signs in the name of a node or an account. */
  readonly signatures: VirtualSignatures
  /** The virtual clock, which starts at 0. Setting it fires no timers: the next run fires those that are overdue. */
  now: Milliseconds = 0
  private readonly make: (env: ManualEnvironment<Message, Durable>, ids: readonly NodeId[]) => P
  private readonly options: ManualWorldOptions
  private readonly slots = new Map<NodeId, NodeSlot<P, Message, Durable>>()
  /**
   * The random numbers for timer delays and mining times. The protocol's own random choices come from `coin` instead.
   */
  private readonly timingRandom: RandomState
  /** For each node that the current partition names: the number of its group. */
  private partitionGroups = new Map<NodeId, number>()

  /** `make` creates a node's protocol instance, at its first start and after each crash. */
  constructor(
    ids: readonly NodeId[],
    make: (env: ManualEnvironment<Message, Durable>, ids: readonly NodeId[]) => P,
    options: ManualWorldOptions = {},
  ) {
    this.ids = ids
    this.make = make
    this.options = options
    this.signatures = options.signatures ?? new VirtualSignatures()
    this.timingRandom = seeded(options.seed ?? 1)

    for (const id of ids) this.slots.set(id, { up: undefined, durable: [], unsynced: [], held: [], timers: new Map() })
    for (const id of ids) this.start(id)
  }

  /** Restarts a crashed node from the records on its disk. */
  start(id: NodeId): void {
    const slot = this.slotOf(id)
    assert(slot.up === undefined, `node "${id}" is already running: crash it before you start it again`)

    const protocol = this.make(this.createEnvironment(id, slot), this.ids)
    for (const record of slot.durable) protocol.restore(record)
    slot.up = protocol
    this.runHandler(id, () => protocol.start())
  }

  /** Cuts a node's power. It loses its unsynced records, its timers, and its messages to itself. */
  crash(id: NodeId): void {
    const slot = this.slotOf(id)
    slot.up = undefined
    slot.unsynced = []
    slot.held = []
    slot.timers.clear()

    const isToItself = ({ from, to }: UnderWay<Message>): boolean => from === id && to === id
    const remaining = this.underWay.filter((sent) => !isToItself(sent))
    this.underWay.splice(0, this.underWay.length, ...remaining)
  }

  /** Returns the node's durable records. */
  disk(id: NodeId): readonly Durable[] {
    return this.slotOf(id).durable
  }

  isUp(id: NodeId): boolean {
    return this.slotOf(id).up !== undefined
  }

  /** Returns the node's protocol instance. Throws if the node is down. */
  node(id: NodeId): P {
    return present(this.slotOf(id).up, `node "${id}" is down: start it first`)
  }

  /** Gives a node an input from outside, as in `world.ask('a', (node) => node.propose(value))`. */
  ask(id: NodeId, input: (node: P) => void): void {
    this.runHandler(id, () => input(this.node(id)))
  }

  /** Returns the names of the node's timers that are set. */
  timers(id: NodeId): readonly TimerName[] {
    return [...this.slotOf(id).timers.keys()].toSorted()
  }

  /** Returns the delay range with which a timer was set, or undefined if it is not set. */
  wait(id: NodeId, timer: TimerName): Wait | undefined {
    return this.slotOf(id).timers.get(timer)?.wait
  }

  /** Fires a timer. Throws if it is not set. */
  fire(id: NodeId, timer: TimerName): void {
    const { timers } = this.slotOf(id)
    const wasSet = timers.delete(timer)
    assert(wasSet, `node "${id}" has not set the timer "${timer}"`)
    this.runHandler(id, () => this.node(id).timeout(timer))
  }

  /** Makes the node's records durable, and releases the messages that were waiting for them. */
  sync(id: NodeId): void {
    const slot = this.slotOf(id)
    slot.durable.push(...slot.unsynced.splice(0))
    this.underWay.push(...slot.held.splice(0))
  }

  /** Delivers a message from `underWay`. It is dropped if the recipient is down, or across a partition. */
  deliver(one: UnderWay<Message>): void {
    this.removeFromFlight(one)
    const { up } = this.slotOf(one.to)
    // Nodes that no partition names have the group undefined, and so are connected with each other.
    const isConnected = this.partitionGroups.get(one.from) === this.partitionGroups.get(one.to)
    if (up !== undefined && isConnected) this.runHandler(one.to, () => up.receive(one.message, one.from))
  }

  /** Drops a message from `underWay`. */
  lose(one: UnderWay<Message>): void {
    this.removeFromFlight(one)
  }

  /** Delivers the messages that `which` selects, oldest first and including new ones, until none is left. */
  deliverAll(which: (one: UnderWay<Message>) => boolean = () => true): void {
    for (let next = this.underWay.find(which); next !== undefined; next = this.underWay.find(which)) this.deliver(next)
  }

  /**
   * Splits the network into these groups, in place of any earlier partition. The nodes that are not named form one more
   * group. A message is dropped if its sender and recipient are in different groups when it is delivered.
   */
  partition(...groups: readonly (readonly NodeId[])[]): void {
    const groupOf = new Map<NodeId, number>()
    for (const [group, ids] of groups.entries()) {
      // Catch a caller without type checking that writes `partition('a', 'b')`.
      if (typeof ids === 'string') throw new TypeError(`partition takes arrays of nodes, as in partition(['a'], ['b'])`)

      for (const id of ids) {
        if (!this.slots.has(id)) throw this.unknownNode(id)
        if (groupOf.has(id)) throw new RangeError(`node "${id}" appears twice in the partition`)
        groupOf.set(id, group)
      }
    }

    this.partitionGroups = groupOf
  }

  /** Ends the partition. The messages that it dropped stay lost. */
  heal(): void {
    this.partitionGroups.clear()
  }

  /** Advances the clock by `duration`, and handles every message and timer on the way. */
  runFor(duration: Milliseconds): void {
    const end = this.timeAfter(duration)
    this.runThrough(end)
    this.now = end
  }

  /**
   * Runs until no message is in flight and no timer is set. Throws if that takes longer than `limit`, by default one
   * virtual minute. A protocol with heartbeats or blocks is never quiet, and needs `runFor`.
   */
  runUntilQuiet(limit: Milliseconds = 60_000): void {
    this.runThrough(this.timeAfter(limit))

    const pending = this.nextDueTimer()
    if (pending === undefined) return
    throw new Error(
      `the nodes are not quiet after ${limit} ms: node "${pending.id}" still has the timer "${pending.timer}" set. ` +
        'Use runFor if the protocol never stops, or pass a higher limit.',
    )
  }

  private timeAfter(duration: Milliseconds): Milliseconds {
    if (Number.isFinite(duration) && duration >= 0) return this.now + duration
    throw new RangeError(`the time to run must be a finite number of milliseconds, 0 or more, not ${duration}`)
  }

  /** Handles events until the next one is later than `end`. Messages take no time, so they come before timers. */
  private runThrough(end: Milliseconds): void {
    // Nodes that answer each other forever would keep the clock from moving, and this method from returning. To detect
    // that, count the events since the clock last moved.
    let eventsInInstant = 0
    const countEvent = (describeEvent: () => string): void => {
      eventsInInstant++
      if (eventsInInstant <= eventsPerInstantMax) return
      throw new Error(
        `the nodes are in a loop: ${eventsPerInstantMax} events took no time at ${this.now} ms, and the next is ${describeEvent()}`,
      )
    }

    for (;;) {
      const message = this.underWay[0]
      if (message !== undefined) {
        countEvent(() => `a message from "${message.from}" to "${message.to}"`)
        this.deliver(message)
        continue
      }

      const next = this.nextDueTimer()
      if (next === undefined || next.due > end) return
      // A timer may be overdue, if the caller has set `now` by hand. The clock must not go back for it.
      if (next.due > this.now) {
        this.now = next.due
        eventsInInstant = 0
      }
      countEvent(() => `the timer "${next.timer}" of "${next.id}"`)
      this.fire(next.id, next.timer)
    }
  }

  /** Returns the timer that is due first. Of timers that are due together, that of the first node in `ids` wins. */
  private nextDueTimer(): DueTimer | undefined {
    let first: DueTimer | undefined
    for (const [id, { timers }] of this.slots) {
      for (const [timer, { wait, due }] of timers) {
        // The time is NaN if the delay was not a number, as happens when one of the protocol's options is missing.
        if (Number.isNaN(due)) {
          const delay = `a delay from ${wait.min} to ${wait.max}`
          throw new RangeError(`node "${id}" has set the timer "${timer}" with ${delay}: check the protocol's options`)
        }
        if (first === undefined || due < first.due) first = { id, timer, due }
      }
    }
    return first
  }

  private unknownNode(id: NodeId): AssertionFailed {
    return new AssertionFailed(`there is no node "${id}": the nodes are ${this.ids.join(', ')}`)
  }

  private removeFromFlight(sent: UnderWay<Message>): void {
    const at = this.underWay.indexOf(sent)
    assert(at >= 0, 'the message is not in flight: pass an element of underWay')
    this.underWay.splice(at, 1)
  }

  /** Runs one of a node's handlers, and then syncs its disk, unless the caller does that by hand. */
  private runHandler(id: NodeId, handler: () => void): void {
    handler()
    if (this.options.disks !== 'by hand') this.sync(id)
  }

  private slotOf(id: NodeId): NodeSlot<P, Message, Durable> {
    const slot = this.slots.get(id)
    if (slot === undefined) throw this.unknownNode(id)
    return slot
  }

  private createEnvironment(id: NodeId, slot: NodeSlot<P, Message, Durable>): ManualEnvironment<Message, Durable> {
    const basics: Environment<Message, Durable> & Decides = {
      self: id,
      persist: (record) => void slot.unsynced.push(record),
      send: (to, message) => {
        // A message waits until the records that were persisted before it are durable.
        const queue = slot.unsynced.length > 0 ? slot.held : this.underWay
        queue.push({ from: id, to, message })
      },
      sendAhead: (to, message) => void this.underWay.push({ from: id, to, message }),
      setTimer: (timer, min, max) => {
        const due = this.now + min + random(this.timingRandom) * (max - min)
        slot.timers.set(timer, { wait: { min, max }, due })
      },
      clearTimer: (timer) => void slot.timers.delete(timer),
      choose: (alternatives) => this.options.coin?.(id, alternatives) ?? 0,
      decide: (index, term, command) => void this.decided.push({ id, index, term, command }),
    }
    // The capabilities must remain methods of their class, so the basics are copied onto them, and not the reverse.
    return Object.assign(this.createCapabilities(basics), basics)
  }

  /** The optional parts of a node's environment, which only some protocols use: clocks, signatures and mining. */
  private createCapabilities(basics: Environment<Message, Durable>): ManualCapabilities {
    const { self } = basics
    return new ManualCapabilities({
      now: () => this.now,
      date: () => (this.options.startDate ?? defaultStartDate) + this.now,
      sign: (statement) => this.signatures.port(self).sign(statement),
      verify: (...signed) => this.signatures.port(self).verify(...signed),
      mine: (timer, _header, target) => this.startMining(basics, timer, target),
      minedNonce: findNonce,
    })
  }

  /**
   * Simulates the search for a block, without computing hashes. The node's timer fires after a random time that a real
   * search could have taken, and the node then asks `minedNonce` for the result.
   */
  private startMining(env: Environment<Message, Durable>, timer: TimerName, target: bigint): void {
    const hashRate = this.options.hashRate?.(env.self) ?? defaultHashRate
    // This form of the comparison also rejects NaN.
    if (!(hashRate >= 0)) throw new RangeError(`the hash rate of "${env.self}" must be 0 or more, not ${hashRate}`)
    if (hashRate === 0) {
      env.clearTimer(timer)
      return
    }

    const hashes = hashesUntilFound(target, (alternatives) => choose(this.timingRandom, alternatives))
    const duration = (hashes / hashRate) * 1000
    env.setTimer(timer, duration, duration)
  }
}
