import { choose, encodeUtf8, present, type Milliseconds, type NodeId, type RandomState } from '../../../core/index.ts'
import type { Change } from '../../../history/index.ts'
import type { Check } from '../../../simulator/index.ts'
import { Watches, type Watch, type WatchEvent, type WatchReader } from '../../../store/watch/watches.ts'
import type { ReplicatedStore, StoreObserver } from '../../../store/index.ts'
import { changeOf } from '../store/store-client.ts'

// Simulated clients that check that watches miss nothing and repeat nothing. The file has four classes:
//
// - `MemberWatches` runs the production `Watches` for one process of a member.
// - `WatchingClient` is one client. It checks what it receives, and moves to another member now and then.
// - `Connection` links a client to a member's `Watches`, and delays the responses.
// - `WatchingClients` creates the clients, and is what a run uses.

/** A member's response to a watch. */
type Response =
  /** The events up to the revision `through`, grouped by revision. */
  | { readonly type: 'events'; readonly through: number; readonly changes: ReadonlyMap<number, readonly Change[]> }
  /** There are no further events up to the revision `through`. */
  | { readonly type: 'progress'; readonly through: number }
  /**
   * The next events were compacted, and `oldest` is the oldest revision that is still available. This ends the watch.
   */
  | { readonly type: 'compacted'; readonly oldest: number }

/** The watching clients' view of the world. */
export interface WatchedWorld {
  readonly random: RandomState
  now(): Milliseconds
  /** Schedules an event that belongs to no member. */
  after(delay: Milliseconds, run: () => void): void
  /** Returns the running members. */
  up(): readonly NodeId[]
  /** The changes of each revision, as the members applied them. */
  readonly revisions: ReadonlyMap<number, readonly Change[]>
  readonly check: Check
}

/** The longest delay of a response in milliseconds. The clients take these in turn, so every other one is slow. */
const latencies = [20, 4000] as const
/** The maximum number of responses in flight. Beyond it, the member waits for the client. */
const inFlightMax = 3
/** The interval at which a client checks its member, requests progress, or switches members. */
const pollInterval = 250
/** At each poll, a client moves to another member with a chance of one in this many. */
const movesOnceIn = 40
/** The interval between two steps of a member's watch processing. */
const stepTime = 0.1

/** The watches of one incarnation of a member, which is its process from one start to the next. */
class MemberWatches {
  readonly watches: Watches
  private readonly machine: ReplicatedStore
  /** True once the member has been restarted, which ends this incarnation's connections. */
  isOver = false

  constructor(machine: ReplicatedStore, after: WatchedWorld['after']) {
    this.machine = machine

    // `Watches` does its work in steps, and calls `wake` when it has some. `work` returns true if more remains.
    let isWoken = false
    const work = (): void => {
      isWoken = false
      if (!this.isOver && this.watches.work()) wake()
    }
    const wake = (): void => {
      if (isWoken) return
      isWoken = true
      after(stepTime, work)
    }
    this.watches = new Watches(machine.store, wake)
  }

  get revision(): number {
    return this.machine.store.revision
  }
}

/**
 * A client that watches one key or all keys. If it loses its member, responses in flight are lost, and it resumes on
 * another. It compares everything that it receives with what the members applied.
 */
class WatchingClient {
  private readonly name: string
  private readonly key: string | undefined
  private readonly latency: Milliseconds
  private readonly world: WatchedWorld
  private connection: Connection | undefined
  /** The next revision that the client expects. It is 0 until the first response, which asks to watch from now on. */
  nextRevision = 0

  constructor(name: string, key: string | undefined, latency: Milliseconds, world: WatchedWorld) {
    this.name = name
    this.key = key
    this.latency = latency
    this.world = world
  }

  /**
   * Usually the client stays with its member, which sends it a progress notification. It moves to a random running
   * member now and then, and whenever it has no open connection.
   */
  poll(members: ReadonlyMap<NodeId, MemberWatches>): void {
    const { world } = this
    const isStaying = this.connection?.isOpen === true && choose(world.random, movesOnceIn) !== 0
    if (isStaying) {
      this.connection?.sendProgress()
      return
    }

    this.connection?.close()
    const up = world.up()
    // `choose` needs at least one alternative. If no member is running, the client stays without a connection.
    const id = up[choose(world.random, Math.max(1, up.length))]
    const member = id === undefined ? undefined : members.get(id)
    this.connection = member === undefined ? undefined : this.connect(member)
  }

  /** At the end of a run, reconnects to this store without latency, and checks that all missed events arrive. */
  catchUp(machine: ReplicatedStore): void {
    this.connection?.close()
    // A client that never received anything has no revision to resume from.
    if (this.nextRevision === 0) return

    // No more simulated time passes, so deliver the responses at once, and do the member's work right here.
    const worldWithoutDelays = { ...this.world, after: (_: Milliseconds, run: () => void): void => run() }
    const neverSchedule = (): void => {}
    const member = new MemberWatches(machine, neverSchedule)
    const connection = this.connect(member, worldWithoutDelays)

    let hasWork = true
    while (hasWork) hasWork = member.watches.work()
    connection.sendProgress()

    // A closed connection means that the missed events were compacted, which is allowed.
    if (connection.isOpen && this.nextRevision <= member.revision)
      this.fail(`never receives revision ${this.nextRevision}`)
  }

  private connect(member: MemberWatches, world: WatchedWorld = this.world): Connection {
    // As in etcd, a request selects all keys if both its key and its range end are a single zero byte.
    const watchesAllKeys = this.key === undefined
    const request = {
      key: encodeUtf8(this.key ?? '\0'),
      rangeEnd: watchesAllKeys ? Uint8Array.of(0) : new Uint8Array(0),
    }
    return new Connection(member, { ...request, from: this.nextRevision }, this.latency, world, (response) =>
      this.receive(response),
    )
  }

  /** Checks a response against the revision that the client expects, and against what the members applied. */
  private receive(response: Response): void {
    if (response.type === 'compacted') {
      if (response.oldest <= this.nextRevision)
        this.fail(
          `is told that revision ${this.nextRevision} is compacted, but the oldest available revision is ${response.oldest}`,
        )
      this.nextRevision = response.oldest
      return
    }

    const changes = response.type === 'events' ? response.changes : new Map<number, readonly Change[]>()
    if (this.nextRevision === 0) {
      // The watch begins at its first event, or just after its first progress notification.
      const [firstRevision] = changes.keys()
      this.nextRevision = firstRevision ?? response.through + 1
    }

    for (const revision of changes.keys()) {
      if (revision < this.nextRevision)
        this.fail(`receives revision ${revision} after it has received all revisions below ${this.nextRevision}`)
    }

    // The response covers every revision up to `through`, including those for which it has no events.
    for (; this.nextRevision <= response.through; this.nextRevision++) {
      this.world.check.markInForce()
      const received = JSON.stringify(changes.get(this.nextRevision) ?? [])
      const applied = JSON.stringify(this.watchedChanges(this.nextRevision))
      if (received !== applied)
        this.fail(`receives ${received} for revision ${this.nextRevision}, but the store applied ${applied}`)
    }
  }

  private watchedChanges(revision: number): readonly Change[] {
    const all = this.world.revisions.get(revision) ?? []
    return this.key === undefined ? all : all.filter(({ key }) => key === this.key)
  }

  private fail(what: string): void {
    this.world.check.fail(`${this.name} ${what}`)
  }
}

/** A watch on one member, with its responses in flight. */
class Connection implements WatchReader {
  private readonly member: MemberWatches
  private readonly latency: Milliseconds
  private readonly world: WatchedWorld
  private readonly receive: (response: Response) => void
  /** Undefined if the request could match nothing, so that no watch was added. */
  private readonly watch: Watch | undefined
  /** The responses on their way. They arrive from this queue, so that rounding errors in times cannot reorder them. */
  private readonly inFlight: Response[] = []
  /** The time at which the newest response arrives. */
  private lastArrival = 0
  private isClosed = false

  constructor(
    member: MemberWatches,
    request: { readonly key: Uint8Array; readonly rangeEnd: Uint8Array; readonly from: number },
    latency: Milliseconds,
    world: WatchedWorld,
    receive: (response: Response) => void,
  ) {
    this.member = member
    this.latency = latency
    this.world = world
    this.receive = receive
    this.watch = member.watches.add({ ...request, puts: true, deletions: true }, this)
  }

  get isOpen(): boolean {
    return !this.isClosed && !this.member.isOver
  }

  /** Whether `Watches` may hand over more events. */
  get isReady(): boolean {
    return this.inFlight.length < inFlightMax
  }

  /** Called by `Watches` with the next events, which cover all revisions up to `through`. */
  take(events: readonly WatchEvent[], through: number): void {
    const changes = new Map<number, Change[]>()
    for (const { kv } of events) {
      const change = changeOf(kv)
      const ofRevision = changes.get(kv.modRevision)
      if (ofRevision === undefined) changes.set(kv.modRevision, [change])
      else ofRevision.push(change)
    }
    this.send({ type: 'events', through, changes })
  }

  /** Called by `Watches` if the events that the watch needs next were compacted. */
  compacted(oldest: number): void {
    this.send({ type: 'compacted', oldest })
  }

  /** Sends a progress notification, but only if the watch has been given all events so far. */
  sendProgress(): void {
    const { watch, member } = this
    if (watch === undefined || !this.isReady || !member.watches.isCurrent(watch)) return
    this.send({ type: 'progress', through: member.revision })
  }

  private send(response: Response): void {
    const { world } = this
    this.inFlight.push(response)
    // Each response gets a random delay, but never overtakes the previous one.
    const delay = (this.latency * choose(world.random, 100)) / 100
    this.lastArrival = Math.max(this.lastArrival, world.now() + delay)
    world.after(this.lastArrival - world.now(), () => this.arrive())
  }

  private arrive(): void {
    const response = this.inFlight.shift()
    // Responses in flight are lost with the connection.
    if (response === undefined || !this.isOpen) return

    this.receive(response)
    // A compaction ends the watch. After any other response, there is room for the next, so let the member go on.
    if (response.type === 'compacted') this.close()
    else if (this.watch !== undefined) this.member.watches.resume(this.watch)
  }

  close(): void {
    if (this.watch !== undefined && this.isOpen) this.member.watches.remove(this.watch)
    this.isClosed = true
  }
}

/** The watching clients of a run. */
export class WatchingClients {
  private readonly world: WatchedWorld
  private readonly members = new Map<NodeId, MemberWatches>()
  private readonly clients: readonly WatchingClient[]

  /** Creates one client for each key. Undefined stands for all keys. */
  constructor(keys: readonly (string | undefined)[], world: WatchedWorld) {
    this.world = world
    this.clients = keys.map((key, i) => {
      const latency = present(latencies[i % latencies.length], 'the index is within the latencies')
      return new WatchingClient(`watching client ${i + 1}`, key, latency, world)
    })
    this.poll()
  }

  private poll(): void {
    for (const client of this.clients) client.poll(this.members)
    this.world.after(pollInterval, () => this.poll())
  }

  /** Called when a member starts. Returns the observer that must be told of the changes in its store. */
  began(id: NodeId, machine: ReplicatedStore): StoreObserver {
    // A restart ends the connections to the member's previous process.
    const previous = this.members.get(id)
    if (previous !== undefined) previous.isOver = true

    const member = new MemberWatches(machine, (delay, run) => this.world.after(delay, run))
    this.members.set(id, member)
    return member.watches
  }

  /** Checks at the end of a run that every client can receive all remaining events. */
  judge(machine: ReplicatedStore): void {
    for (const client of this.clients) client.catchUp(machine)
  }
}
