import { Code, type Streaming, type StreamHandler } from 'synod/internal/grpc'
import { refuseReading } from 'synod/internal/store'
import type { KeyValue } from 'synod/internal/store'
import type { Watch, WatchEvent, WatchReader } from 'synod/internal/store'
import { decode } from '../../proto/codec.ts'
import { noBytes } from 'synod/internal/wire'
import type { Needs } from '../parts.ts'
import { failCall, leaveOpen, refuse, serverStopped } from '../failures.ts'
import { firstUnder, keysOf } from './queue-place.ts'

type Parts = Needs<'member' | 'responses' | 'access' | 'watches'>

/**
 * One Election/Observe call. Reports the current leader and each value that it proclaims, then the next leader. May
 * skip leaders that lasted only an instant, or only while the client was not reading.
 *
 * It has one watch at a time: on the leader's key, or on all keys of the election while there is no leader.
 */
export class ElectionObserver implements StreamHandler, WatchReader {
  private readonly etcd: Parts
  private readonly call: Streaming
  private name: Uint8Array | undefined
  private watch: Watch | undefined
  /** Whether the client is reading its responses. */
  private isWritable = true

  constructor(etcd: Parts, call: Streaming) {
    this.etcd = etcd
    this.call = call
  }

  message(message: Uint8Array): void {
    const name = decode('v3electionpb.LeaderRequest', message).name.slice()
    // The method takes a single request, so any further one is ignored.
    if (this.name !== undefined) return
    this.name = name

    const { watches, member } = this.etcd
    if (watches.isStopped) return refuse(this.call, serverStopped)

    watches.waiting.add(this)
    member.read(
      () => this.findLeader(),
      (failure) => {
        this.cancelled()
        failCall(this.call, failure, 'read')
      },
    )
  }

  /** Reports the leader and watches its key. Without a leader, waits for any key in the election. */
  private findLeader(): void {
    const { etcd, call, name } = this
    if (call.isOver || name === undefined || !this.checkPermission()) return

    const leader = firstUnder(etcd.member.store, name)
    if (leader === undefined) return this.follow(keysOf(name), { deletions: false })

    this.follow({ key: leader.key, rangeEnd: noBytes }, { deletions: true })
    this.sendLeader(leader, etcd.member.store.revision)
  }

  usersChanged(): void {
    this.checkPermission()
  }

  /** Ends the call and returns false if the user may no longer read the election's keys. */
  private checkPermission(): boolean {
    const { etcd, call, name } = this
    if (name === undefined) return true

    const refused = etcd.access.refusal(call, (store, caller) => refuseReading(store, caller, keysOf(name)))
    if (refused === undefined) return true

    this.cancelled()
    refuse(call, { code: Code.unknown, message: refused.message })
    return false
  }

  /** Watches the keys for puts, and for deletions if asked. If `from` is 0, the watch starts with the next change. */
  private follow(
    keys: { readonly key: Uint8Array; readonly rangeEnd: Uint8Array },
    { deletions, from = 0 }: { readonly deletions: boolean; readonly from?: number },
  ): void {
    this.watch = this.etcd.watches.watches.add({ ...keys, from, puts: true, deletions }, this)
  }

  /** Called by the store with the events of the current watch. */
  take(events: readonly WatchEvent[]): void {
    // Only the watch on a leader's key includes deletions.
    const isWatchingLeader = this.watch?.deletions === true
    for (const { kv, isDeletion } of events) {
      if (isDeletion) return this.unwatchThen(() => this.findLeader())
      this.sendLeader(kv, kv.modRevision)
      if (isWatchingLeader) continue

      // The first key in an empty election is the leader's, so watch only that from now on.
      const key = kv.key.slice()
      return this.unwatchThen(() =>
        this.follow({ key, rangeEnd: noBytes }, { deletions: true, from: kv.modRevision + 1 }),
      )
    }
  }

  /** Called by the store if a compaction has removed events that the watch had not received. */
  compacted(): void {
    this.unwatchThen(() => this.findLeader())
  }

  /** Ends the watch, and calls `then` in a later tick, because watches must not be added while events are delivered. */
  private unwatchThen(then: () => void): void {
    this.unwatch()
    setImmediate(() => {
      if (!this.call.isOver) then()
    })
  }

  private sendLeader(kv: KeyValue, revision: number): void {
    const { etcd, call } = this
    this.isWritable = call.send(etcd.responses.encode('v3electionpb.LeaderResponse', { kv }, revision))
  }

  get isReady(): boolean {
    return this.isWritable && this.call.maySend?.() !== false
  }

  writable(): void {
    this.isWritable = true
    if (this.watch !== undefined) this.etcd.watches.watches.resume(this.watch)
  }

  private unwatch(): void {
    if (this.watch !== undefined) this.etcd.watches.watches.remove(this.watch)
    this.watch = undefined
  }

  cancelled(): void {
    this.unwatch()
    this.etcd.watches.waiting.delete(this)
  }

  stop(): void {
    this.cancelled()
    leaveOpen(this.call, serverStopped)
  }
}
