import { choose, type Milliseconds, type NodeId, type RandomState } from '../../../core/index.ts'
import type { Change } from '../../../history/index.ts'
import type { Check } from '../../../simulator/index.ts'
import { Watches, type Watch, type WatchEvent, type WatchReader } from '../../../store/watch/watches.ts'
import type { ReplicatedStore } from '../../../store/index.ts'
import { changeOf } from '../store/store-to-model.ts'

// The member's side of a simulated watch. `MemberWatches` runs the production `Watches` for one process of a member. A
// `Connection` links one simulated client to those, and delays the responses.

/** A member's response to a watch. */
export type WatchResponse =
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

/** The maximum number of responses in flight. Beyond it, the member waits for the client. */
const inFlightMax = 3

/** The interval between two steps of a member's watch processing. */
const stepTime = 0.1

/** The watches of one incarnation of a member, which is its process from one start to the next. */
export class MemberWatches {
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

/** A watch on one member, with its responses in flight. */
export class Connection implements WatchReader {
  private readonly member: MemberWatches
  private readonly latency: Milliseconds
  private readonly world: WatchedWorld
  private readonly receive: (response: WatchResponse) => void
  /** Undefined if the request could match nothing, so that no watch was added. */
  private readonly watch: Watch | undefined
  /** The responses on their way. They arrive from this queue, so that rounding errors in times cannot reorder them. */
  private readonly inFlight: WatchResponse[] = []
  /** The time at which the newest response arrives. */
  private lastArrival = 0
  private isClosed = false

  constructor(
    member: MemberWatches,
    request: { readonly key: Uint8Array; readonly rangeEnd: Uint8Array; readonly from: number },
    latency: Milliseconds,
    world: WatchedWorld,
    receive: (response: WatchResponse) => void,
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

  private send(response: WatchResponse): void {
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
