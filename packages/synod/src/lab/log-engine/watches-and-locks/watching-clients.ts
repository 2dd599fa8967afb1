import { choose, encodeUtf8, present, type Milliseconds, type NodeId } from '../../../core/index.ts'
import type { Change } from '../../../history/index.ts'
import type { ReplicatedStore, StoreObserver } from '../../../store/index.ts'
import { Connection, MemberWatches, type WatchedWorld, type WatchResponse } from './watch-connection.ts'

// Simulated clients that check that watches miss nothing and repeat nothing. A run uses `WatchingClients`, which
// creates one `WatchingClient` for each watched key. A client reaches a member's watches (`MemberWatches`) through a
// `Connection`, which delays the responses. The `world` is the simulation around them: it has the random numbers and
// the timers, and records in `revisions` which changes the members have applied.

/** The longest delay of a response in milliseconds. The clients take these in turn, so every other one is slow. */
const latencies = [20, 4000] as const

/** The interval at which a client checks its member, requests progress, or switches members. */
const pollInterval = 250
/** At each poll, a client moves to another member with a chance of one in this many. */
const movesOnceIn = 40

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
  /** The next revision that the client expects. Until the first response it is 0, which means "watch from now on". */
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
    const runningIds = world.up()
    // `choose` needs at least one alternative. If no member is running, the client stays without a connection.
    const id = runningIds[choose(world.random, Math.max(1, runningIds.length))]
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

    // Each call of `work` does one step of sending the missed events, and returns true if more remain.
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
      from: this.nextRevision,
    }
    const receive = (response: WatchResponse): void => this.receive(response)
    return new Connection(member, request, this.latency, world, receive)
  }

  /** Checks a response against the revision that the client expects, and against what the members applied. */
  private receive(response: WatchResponse): void {
    if (response.type === 'compacted') {
      if (response.oldest <= this.nextRevision)
        this.fail(
          `is told that revision ${this.nextRevision} is compacted, but the oldest available revision is ${response.oldest}`,
        )
      this.nextRevision = response.oldest
      return
    }

    // The response has events by revision, or is a progress notification. Both cover the revisions up to `through`.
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

    // Compare every revision that the response covers, including those for which it has no events.
    for (; this.nextRevision <= response.through; this.nextRevision++) {
      // Tell the simulator that this run has put the check to the test.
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
