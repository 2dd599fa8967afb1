import {
  assert,
  choose,
  present,
  random,
  seeded,
  simpleMembership,
  type ChangeRefused,
  type Command,
  type Index,
  type Invariant,
  type LogEngine,
  type Membership,
  type MembershipChange,
  type Milliseconds,
  type NodeId,
  type RandomState,
  type SnapshotId,
  type TakesSnapshots,
  type Term,
  type TimerName,
  type Watch,
} from '../../src/core/index.ts'
import type { EngineEnvironment } from '../../src/member/index.ts'
import {
  copyOf,
  cutPower,
  makeDurable,
  recoverFromDisk,
  stoppedMember,
  type EngineMember,
  type EngineNode,
  type Machine,
} from './engine-member.ts'
import { NextEvent } from './next-event.ts'
import { ReadsInFlight } from './reads-in-flight.ts'

/** Describes a log engine to `logEngineClaims`. */
export interface LogEngineParts<State, Message, Durable, Node> {
  readonly name: string
  /** Creates the engine. It must have an election timeout of 100 ms, and put at most a few commands into a message. */
  create(env: EngineEnvironment<Message, Durable> & TakesSnapshots): LogEngine<State, Message, Durable>
  readonly invariants: readonly Invariant<Node>[]
  /** Converts a node to the view that the engine's invariants need. */
  look(node: EngineNode<State>): Node
}

/** The engines' election timeout T. They start an election after a random time in [T, 2T). */
export const electionTimeout: Milliseconds = 100

/** The faults and delays of a small world. Times are virtual milliseconds, [min, max). */
export interface EngineWorldOptions {
  readonly seed: number
  readonly members: readonly NodeId[]
  /** The time that a message takes. */
  readonly delay: readonly [number, number]
  /** The time that a disk sync takes. */
  readonly sync: readonly [number, number]
  /** Messages lost per thousand. */
  readonly lost: number
  /** Messages duplicated per thousand. */
  readonly duplicated: number
  /**
   * The extra delay of "news": a message that an engine marks as deferrable, because no client waits for it. A real
   * member sends news along with its next other message, but here it always takes this long.
   */
  readonly newsDelay: Milliseconds
}

/** A message in flight. Packets that are due at the same time arrive in their `order`. */
interface Packet<Message> {
  readonly at: number
  readonly order: number
  readonly from: NodeId
  readonly to: NodeId
  readonly message: Message
}

/** What a test can observe through `EngineWorld.listen`. `readable` completes a read, and `unreadable` fails one. */
export type Happening<Message> =
  | { type: 'sent'; from: NodeId; to: NodeId; message: Message; lost: boolean }
  // `node` has learned that `by` leads, or that nobody does.
  | { type: 'led'; node: NodeId; by: NodeId | undefined; term: Term }
  | { type: 'decided'; node: NodeId; index: Index; term: Term; command: Command | undefined }
  | { type: 'readable'; node: NodeId; id: number; index: Index }
  | { type: 'unreadable'; node: NodeId; id: number }
  | { type: 'installed'; node: NodeId; snapshot: SnapshotId }
  | { type: 'reconfigured'; node: NodeId; membership: Membership; index: Index }

/** A command that is identified by its origin and sequence. */
export function commandOf(origin: NodeId, sequence: number, size = 1): Command {
  return { origin, sequence, checksum: sequence, bytes: new Uint8Array(size) }
}

/**
 * A small simulator for log engines, such as Raft, without the rest of a server. Only the engines are production code.
 * Their disks, links, clocks and state machines are simple stand-ins. All invariants are checked after every event, and
 * the same seed gives the same run.
 *
 * A test drives it directly: it calls `startAll`, acts with `propose`, `crash` or `partition`, and lets time pass with
 * `run` or `until`. The conformance suite (`logEngineClaims`) and the random runs (`playRandomly`) are built on it.
 */
export class EngineWorld<State = unknown, Message = unknown, Durable = unknown, Node = unknown> {
  readonly parts: LogEngineParts<State, Message, Durable, Node>
  options: EngineWorldOptions
  readonly members: Map<NodeId, EngineMember<State, Message, Durable>> = new Map()
  /** The links that are cut, each written as `from>to`. */
  readonly cut: Set<string> = new Set()
  readonly random: RandomState
  now: number = 0
  /** The read index of each completed read, by the read's ID. */
  readonly answered: Map<number, Index> = new Map()
  /** The receiver of each deferrable message ("news") that has been sent. No client waits for such a message. */
  readonly news: NodeId[] = []
  /** The IDs of the reads that an engine has abandoned. */
  readonly dropped: Set<number> = new Set()
  /** The number of snapshots installed. */
  installed: number = 0
  /** A test may replace this, to observe the run. */
  listen: (happening: Happening<Message>) => void = () => undefined
  /** A test may replace this, to give chosen messages an additional delay. */
  slow: (sent: { readonly from: NodeId; readonly to: NodeId; readonly message: Message }) => Milliseconds = () => 0
  /** A test may give a member its own range of sync times here, in place of `options.sync`. */
  readonly syncOf: Map<NodeId, readonly [number, number]> = new Map()
  /**
   * The contents of every snapshot that any member has taken, by index. A member that installs one copies it from here.
   */
  readonly snapshots: Map<Index, Machine> = new Map()
  /** The messages in flight. */
  packets: Packet<Message>[] = []
  /** The `order` of the next packet. */
  private order: number = 0
  /** Each member as the invariants see it. */
  private readonly nodes = new Map<NodeId, Node>()
  /** For each invariant, the function that checks a node, and describes a violation if it finds one. */
  private watches: readonly { readonly name: string; readonly watch: Watch<Node> }[]
  private readonly reads = new ReadsInFlight()

  constructor(
    parts: LogEngineParts<State, Message, Durable, Node>,
    options: Partial<EngineWorldOptions> & Pick<EngineWorldOptions, 'members'>,
  ) {
    this.parts = parts
    this.options = { seed: 1, delay: [1, 1], sync: [1, 1], lost: 0, duplicated: 0, newsDelay: 0, ...options }
    this.random = seeded(this.options.seed)
    this.watches = parts.invariants.map(({ name, watch }) => ({ name, watch: watch() }))

    for (const id of this.options.members) this.createMember(id, simpleMembership(this.options.members))
  }

  /** Disables invariants that the test violates on purpose. */
  ignore(...names: readonly string[]): void {
    this.watches = this.watches.filter(({ name }) => !names.includes(name))
  }

  /** Adds a node with an empty disk and an empty membership. */
  add(id: NodeId): void {
    assert(!this.members.has(id), `node ${id} already exists`)
    this.createMember(id, simpleMembership([]))
  }

  private createMember(id: NodeId, membership: Membership): void {
    const member = stoppedMember(id, membership, () => this.createEngine(id))
    this.members.set(id, member)
    this.nodes.set(id, this.parts.look(member))
  }

  private createEngine(id: NodeId): LogEngine<State, Message, Durable> {
    return this.parts.create(this.environment(id))
  }

  member(id: NodeId): EngineMember<State, Message, Durable> {
    return present(this.members.get(id), `unknown member ${id}`)
  }

  engine(id: NodeId): LogEngine<State, Message, Durable> {
    return this.member(id).engine
  }

  // The simulated disk, network and state machine

  /** Returns the environment of a member's engine, which connects it to the virtual disk, links and clock. */
  private environment(id: NodeId): EngineEnvironment<Message, Durable> & TakesSnapshots {
    // The first engine is created before its member, so look the member up only when it is needed.
    const member = (): EngineMember<State, Message, Durable> => this.member(id)
    return {
      self: id,
      persist: (record) => {
        member().journal.push(record)
        this.beginSync(member())
      },
      send: (to, message) => {
        const { journal, synced, held } = member()
        if (journal.length === synced) this.transmit(id, to, message)
        else held.push({ after: journal.length, to, message })
      },
      sendAhead: (to, message, isDeferrable = false) => {
        if (isDeferrable) this.news.push(to)
        this.transmit(id, to, message, isDeferrable ? this.options.newsDelay : 0)
      },
      setTimer: (timer, min, max) => {
        member().timers.set(timer, this.now + min + random(this.random) * (max - min))
      },
      clearTimer: (timer) => {
        member().timers.delete(timer)
      },
      choose: (alternatives) => choose(this.random, alternatives),
      decide: (index, term, command) => {
        const { machine } = member()
        assert(index === machine.applied + 1, `${id} decided out of order: ${index} after ${machine.applied}`)
        machine.applied = index
        if (command !== undefined) machine.commands.push(`${command.origin}${command.sequence}`)
        this.listen({ type: 'decided', node: id, index, term, command })
      },
      led: (by, term) => this.listen({ type: 'led', node: id, by, term }),
      // The engine completes a read with the index that must be applied before it is served.
      readable: (readId, index) => {
        this.reads.completed(readId, id, index)
        this.answered.set(readId, index)
        this.listen({ type: 'readable', node: id, id: readId, index })
      },
      unreadable: (readId) => {
        this.reads.failed(readId)
        this.dropped.add(readId)
        this.listen({ type: 'unreadable', node: id, id: readId })
      },
      reconfigured: (membership, index) => this.listen({ type: 'reconfigured', node: id, membership, index }),
      install: (snapshot) => {
        const contents = present(
          this.snapshots.get(snapshot.index),
          'an installed snapshot must have been taken by some member',
        )
        member().machine = copyOf(contents)
        this.installed++
        this.listen({ type: 'installed', node: id, snapshot })
      },
      takeSnapshot: (snapshot) => {
        this.snapshots.set(snapshot.index, copyOf(member().machine))
        member().pendingSnapshots.push(snapshot)
      },
    }
  }

  /** Puts a message on the network, which may lose, delay or duplicate it. */
  private transmit(from: NodeId, to: NodeId, message: Message, extraDelay: Milliseconds = 0): void {
    const deliverAt = (at: number): void => {
      this.packets.push({ at, order: this.order, from, to, message })
      this.order++
    }

    // A message to oneself is neither delayed nor lost.
    if (from === to) {
      deliverAt(this.now)
      return
    }

    const chance = (thousandths: number): boolean => thousandths > 0 && choose(this.random, 1000) < thousandths
    const lost = this.cut.has(`${from}>${to}`) || !this.members.has(to) || chance(this.options.lost)
    this.listen({ type: 'sent', from, to, message, lost })
    if (lost) return

    const copies = chance(this.options.duplicated) ? 2 : 1
    for (let copy = 0; copy < copies; copy++) {
      const networkDelay = this.draw(this.options.delay)
      const delayByTest = this.slow({ from, to, message })
      deliverAt(this.now + extraDelay + networkDelay + delayByTest)
    }
  }

  private draw([min, max]: readonly [number, number]): number {
    return min + random(this.random) * (max - min)
  }

  /** Starts a sync of the member's new records, unless one is in progress or there are none. */
  private beginSync(member: EngineMember<State, Message, Durable>): void {
    const { syncing, journal } = member

    if (syncing !== undefined) {
      // A sync that began at this very instant takes the new records too, as if they had all been written together.
      // Otherwise they wait for the next sync, which `endSync` starts.
      if (syncing.beganAt === this.now) syncing.through = journal.length
      return
    }
    if (member.synced === journal.length) return

    const time = this.draw(this.syncOf.get(member.id) ?? this.options.sync)
    member.syncing = { beganAt: this.now, endsAt: this.now + time, through: journal.length }
  }

  /** Makes the first `through` records durable, and sends the messages that waited for them. */
  private endSync(member: EngineMember<State, Message, Durable>, through: number): void {
    const released = makeDurable(member, through)
    for (const { to, message } of released) this.transmit(member.id, to, message)
    this.beginSync(member)
  }

  /** Tells the engine that the oldest snapshot that it requested is complete, so that it compacts its log. */
  private endSnapshot({ engine, pendingSnapshots }: EngineMember<State, Message, Durable>): void {
    const snapshot = present(pendingSnapshots.shift(), 'a snapshot must have been requested')
    engine.compact(snapshot, snapshot.index)
  }

  // Starting and crashing members

  /** Starts a member with new engines, which recover their state from its journal. */
  start(id: NodeId): void {
    const member = this.member(id)
    assert(!member.up, `${id} is already running`)

    member.up = true
    member.incarnation++
    recoverFromDisk(member, () => this.createEngine(id))

    // The state machine starts from the engine's snapshot, or empty if there is none.
    const { snapshot } = member.engine.status
    member.machine = copyOf(this.snapshots.get(snapshot?.index ?? 0) ?? { applied: 0, commands: [] })

    member.engine.start()
    this.check()
  }

  startAll(): void {
    for (const [id, { up }] of this.members) if (!up) this.start(id)
  }

  /** Cuts the member's power. Only the first `keep` unsynced records survive. */
  crash(id: NodeId, keep = 0): void {
    cutPower(this.member(id), keep)
    this.reads.crashed(id)
  }

  // Letting time pass

  /**
   * Runs the next event: a message delivery, a completed sync or snapshot, or a timer. Returns false if none is due by
   * the time `until`.
   */
  step(until: number, firesTimers = true): boolean {
    const next = new NextEvent(until)
    for (const packet of this.packets) next.consider(packet.at, () => this.arrive(packet), packet.order)
    for (const member of this.members.values()) {
      const { syncing } = member
      if (syncing !== undefined) next.consider(syncing.endsAt, () => this.endSync(member, syncing.through))
      // Taking a snapshot needs no time.
      if (member.pendingSnapshots.length > 0) next.consider(this.now, () => this.endSnapshot(member))
      if (!firesTimers) continue
      for (const [timer, deadline] of member.timers) next.consider(deadline, () => this.fire(member.id, timer))
    }
    if (next.run === undefined) return false

    this.now = Math.max(this.now, next.at)
    next.run()
    this.check()
    return true
  }

  private arrive(packet: Packet<Message>): void {
    this.packets.splice(this.packets.indexOf(packet), 1)
    const { from, to, message } = packet
    const member = this.member(to)
    // A message is also lost if its link was cut while it was in flight.
    const isCut = from !== to && this.cut.has(`${from}>${to}`)
    if (member.up && !isCut) member.engine.receive(message, from)
  }

  /** Fires a timer now, regardless of its deadline. */
  fire(id: NodeId, timer: TimerName): void {
    const member = this.member(id)
    member.timers.delete(timer)
    member.engine.timeout(timer)
    this.check()
  }

  /** Runs all events of the next `time` milliseconds. */
  run(time: number): void {
    const until = this.now + time
    while (this.step(until));
    this.now = until
  }

  /** Runs until no message or disk operation is in flight, without firing timers. */
  deliver(): void {
    const firesTimers = false
    while (this.step(Infinity, firesTimers));
  }

  /** Drops all messages in flight. */
  drop(): void {
    this.packets = []
  }

  /** Runs until `condition` holds, and returns true. Returns false on timeout. */
  until(condition: () => boolean, timeout: Milliseconds = 100 * electionTimeout, firesTimers = true): boolean {
    const end = this.now + timeout
    while (!condition()) {
      const hasStepped = this.step(end, firesTimers)
      if (!hasStepped) return condition()
    }
    return true
  }

  // Requests, faults and queries for tests

  /**
   * Proposes a command of `size` bytes at a member. `origin` is where its client waits. Returns whether it was
   * accepted.
   */
  propose(id: NodeId, sequence: number, size = 1, origin: NodeId = id): boolean {
    const { up, engine } = this.member(id)
    const isAccepted = up && engine.propose(commandOf(origin, sequence, size))
    this.check()
    return isAccepted
  }

  /** Requests a membership change at a member. Returns the index of its log entry, or why it was refused. */
  change(id: NodeId, ...changes: readonly MembershipChange[]): { readonly index: Index } | ChangeRefused {
    const outcome = this.engine(id).change(changes)
    this.check()
    return outcome
  }

  /** Starts a read, which must see everything that any member has decided so far. Returns whether it was accepted. */
  read(id: NodeId, read: number): boolean {
    const { up, engine } = this.member(id)
    if (!up) return false

    this.reads.began(read, id, this.decided())
    const isAccepted = engine.read(read)
    if (!isAccepted) this.reads.rejected(read)
    this.check()
    return isAccepted
  }

  /** The last index that any member has decided. */
  decided(): Index {
    return Math.max(...[...this.members.values()].map(({ engine }) => engine.status.decided))
  }

  /** Takes a snapshot of the applied state, durable at once, and compacts all but the last `keep` entries before it. */
  compact(id: NodeId, keep = 0): void {
    const { engine, machine } = this.member(id)
    const snapshot = engine.snapshotAt(machine.applied)
    this.snapshots.set(snapshot.index, copyOf(machine))
    engine.compact(snapshot, Math.max(engine.status.compacted, snapshot.index - keep))
    this.check()
  }

  /** Cuts the links between different groups. A member in no group is isolated. */
  partition(...groups: readonly (readonly NodeId[])[]): void {
    this.cut.clear()
    const group = (id: NodeId): number => groups.findIndex((members) => members.includes(id))
    for (const from of this.members.keys()) {
      for (const to of this.members.keys()) {
        if (from !== to && (group(from) < 0 || group(from) !== group(to))) this.cut.add(`${from}>${to}`)
      }
    }
  }

  heal(): void {
    this.cut.clear()
  }

  /** Returns the running leader with the highest term, if any. */
  leader(): NodeId | undefined {
    let leader: EngineMember<State, Message, Durable> | undefined
    for (const member of this.members.values()) {
      if (!member.up || !member.engine.status.leading) continue
      if (leader === undefined || member.engine.status.term > leader.engine.status.term) leader = member
    }
    return leader?.id
  }

  /** Throws if an invariant is violated. */
  private check(): void {
    const nodes = [...this.nodes.values()]
    for (const { name, watch } of this.watches) {
      for (const node of nodes) {
        const broken = watch(node, nodes)
        if (broken !== undefined) assert(false, `${name}: ${broken}`)
      }
    }
  }
}
