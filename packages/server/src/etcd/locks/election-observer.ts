import { Code, type Streaming, type StreamHandler } from 'synod/internal/grpc'
import { refuseReading } from 'synod/internal/store'
import type { KeyValue } from 'synod/internal/store'
import type { Watch, Watches, WatchEvent, WatchReader } from 'synod/internal/store'
import { noBytes } from 'synod/internal/wire'
import { decode } from '../../proto/codec.ts'
import type { Needs } from '../parts.ts'
import { failCall, failInDoubt, refuse } from '../failures.ts'
import { serverStopped } from '../statuses.ts'
import { firstUnder, keysOf } from './queue-keys.ts'

type Parts = Needs<'member' | 'responses' | 'access' | 'watches'>

/**
 * One Election/Observe call. It reports the current leader of an election and each value that the leader proclaims, and
 * then does the same for the next leader. It may skip a leader that lasted only an instant, or only while the client
 * was not reading.
 *
 * Each candidate has a key under the election's name, and the oldest key is the leader's. The observer has one watch at
 * a time, on the leader's key if there is a leader, and otherwise on the whole election:
 *
 *     it watches           event        what it does
 *     the whole election   a put        reports this first candidate as the leader, and watches its key from then on
 *     the leader's key     a put        reports the new value
 *     the leader's key     a deletion   looks for the next leader (`findLeader`)
 *     either               compaction   starts again from the current state (`findLeader`)
 */
export class ElectionObserver implements StreamHandler, WatchReader {
  private readonly etcd: Parts
  private readonly call: Streaming
  /** The election's name, once the request has arrived. */
  private name: Uint8Array | undefined
  private watch: Watch | undefined
  /** Whether the client is reading its responses. */
  private isWritable = true

  constructor(etcd: Parts, call: Streaming) {
    this.etcd = etcd
    this.call = call
  }

  // Called by the transport

  message(message: Uint8Array): void {
    const name = decode('v3electionpb.LeaderRequest', message).name.slice()
    // The method takes a single request, so any further one is ignored.
    if (this.name !== undefined) return
    this.name = name

    const { watches: memberWatches, member } = this.etcd
    if (memberWatches.isStopped) return refuse(this.call, serverStopped)

    // The member tells each call in this set when permissions change (`usersChanged`), and when it shuts down (`stop`).
    memberWatches.waiting.add(this)

    // Begin with a linearizable read, so that the first report is not stale.
    member.read(
      () => this.findLeader(),
      (failure) => {
        this.unregister()
        failCall(this.call, failure, 'read')
      },
    )
  }

  writable(): void {
    this.isWritable = true
    if (this.watch !== undefined) this.storeWatches.resume(this.watch)
  }

  cancelled(): void {
    this.unregister()
  }

  // Called by the member

  usersChanged(): void {
    this.checkPermission()
  }

  /** The member is shutting down. `failInDoubt` ends the call without claiming that it was rejected. */
  stop(): void {
    this.unregister()
    failInDoubt(this.call, serverStopped)
  }

  // Called by the store, for the current watch

  /** The store holds events back while this is false. */
  get isReady(): boolean {
    return this.isWritable && this.call.maySend?.() !== false
  }

  take(events: readonly WatchEvent[]): void {
    // The watch is either on the leader's key or on the whole election. Only the first kind asks for deletions.
    const isWatchingLeader = this.watch?.deletions === true

    for (const { kv, isDeletion } of events) {
      // The leader has resigned, or its lease has expired.
      if (isDeletion) return this.unwatchThen(() => this.findLeader())

      // Either the leader has proclaimed a new value, or the first candidate has appeared and so become the leader.
      this.sendLeader(kv, kv.modRevision)
      if (!isWatchingLeader) return this.switchToLeader(kv)
    }
  }

  /** A compaction has removed events that the watch had not received yet, so start again from the current state. */
  compacted(): void {
    this.unwatchThen(() => this.findLeader())
  }

  // Internals

  /** Reports the leader and watches its key. Without a leader, waits for any key in the election. */
  private findLeader(): void {
    const { etcd, call, name } = this
    if (call.isOver || name === undefined || !this.checkPermission()) return

    const leader = firstUnder(etcd.member.store, name)
    if (leader === undefined) return this.startWatch(keysOf(name), { deletions: false })

    this.startWatch({ key: leader.key, rangeEnd: noBytes }, { deletions: true })
    this.sendLeader(leader, etcd.member.store.revision)
  }

  /** Replaces the watch on the whole election with one on the new leader's key, from the revision after `leader`. */
  private switchToLeader(leader: KeyValue): void {
    const key = leader.key.slice()
    this.unwatchThen(() =>
      this.startWatch({ key, rangeEnd: noBytes }, { deletions: true, from: leader.modRevision + 1 }),
    )
  }

  /** Returns true if the user may still read the election's keys. Otherwise ends the call, and returns false. */
  private checkPermission(): boolean {
    const { etcd, call, name } = this
    if (name === undefined) return true

    const refused = etcd.access.checkRule(call, (store, caller) => refuseReading(store, caller, keysOf(name)))
    if (refused === undefined) return true

    // etcd's election service gives every error the code UNKNOWN.
    this.unregister()
    refuse(call, { code: Code.unknown, message: refused.message })
    return false
  }

  private sendLeader(kv: KeyValue, revision: number): void {
    const { etcd, call } = this
    this.isWritable = call.send(etcd.responses.encode('v3electionpb.LeaderResponse', { kv }, revision))
  }

  /** Watches the keys for puts, and for deletions if asked. `from` is the first revision, or 0 for the next change. */
  private startWatch(
    keys: { readonly key: Uint8Array; readonly rangeEnd: Uint8Array },
    { deletions, from = 0 }: { readonly deletions: boolean; readonly from?: number },
  ): void {
    this.watch = this.storeWatches.add({ ...keys, from, puts: true, deletions }, this)
  }

  /** Ends the watch, and calls `then` in a later tick, because watches must not be added while events are delivered. */
  private unwatchThen(then: () => void): void {
    this.unwatch()
    setImmediate(() => {
      if (!this.call.isOver) then()
    })
  }

  private unwatch(): void {
    if (this.watch !== undefined) this.storeWatches.remove(this.watch)
    this.watch = undefined
  }

  private unregister(): void {
    this.unwatch()
    this.etcd.watches.waiting.delete(this)
  }

  private get storeWatches(): Watches {
    return this.etcd.watches.watches
  }
}
