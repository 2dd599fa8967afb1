import { interval } from '../mvcc/key-text.ts'
import type { Interval } from '../mvcc/key-text.ts'
import type { WatchEvent } from './watch-event.ts'

/** Selects the events that a watch receives. */
export interface WatchRequest {
  readonly key: Uint8Array
  /** As in a range request, empty selects only `key`, and `\0` means no upper bound. */
  readonly rangeEnd: Uint8Array
  /** The first revision to report, or 0 for the next revision. */
  readonly from: number
  /** Whether to report puts. */
  readonly puts: boolean
  /** Whether to report deletions. */
  readonly deletions: boolean
}

/**
 * Receives a watch's events. It is called by `Watches`, the object that manages all watches of a store. During such a
 * call, the reader may use `Watches.remove`, but no other method of `Watches`.
 */
export interface WatchReader {
  /**
   * Whether the reader can take events now. If not, the watch waits until `Watches.resume` is called, and then catches
   * up from the history.
   */
  readonly isReady: boolean
  /**
   * Receives events in order, without duplicates, and never only part of a revision. The watch is then complete up to
   * revision `through`. If `pack` (below) has encoded some events, they are in `packed`, and come before `events`.
   */
  take(events: readonly WatchEvent[], through: number, packed: readonly Uint8Array[]): void
  /**
   * Encodes some events of a very large revision ahead of time, because a million event objects do not fit in V8's
   * heap. `packed` has the parts that earlier calls have returned, and this call returns only the new parts. It does
   * not deliver the events: all parts are later passed to `take`, or discarded.
   */
  pack?(events: readonly WatchEvent[], packed: readonly Uint8Array[]): readonly Uint8Array[]
  /** The watch has ended because its next revision is compacted. `oldest` is the first revision that can be watched. */
  compacted(oldest: number): void
}

/**
 * - `live`: the watch receives changes as they happen.
 * - `behind`: the watch is catching up, by reading the store's history.
 * - `waiting`: the watch will catch up once its reader is ready again.
 * - `over`: the watch has ended.
 */
export type WatchState = 'live' | 'behind' | 'waiting' | 'over'

/** Events that a reader has encoded. */
interface Packed {
  /** The revision of the first event. */
  readonly from: number
  /** The number of events. */
  readonly count: number
  readonly parts: readonly Uint8Array[]
}

/** The state of one watch: its keys, how far it has come, and its undelivered events. Only `Watches` modifies it. */
export class Watch {
  /** The range of keys that is watched. */
  readonly interval: Interval
  readonly puts: boolean
  readonly deletions: boolean
  readonly reader: WatchReader
  state: WatchState = 'live'
  /** The revision at which reading the history continues. A watch gets no events from earlier revisions. */
  next: number
  /** Events that wait to be delivered to the reader. */
  pending: WatchEvent[] = []
  /** Encoded events that precede the pending ones. If this is set, at least one event is pending. */
  packed: Packed | undefined = undefined

  constructor({ key, rangeEnd, puts, deletions }: WatchRequest, next: number, reader: WatchReader) {
    this.interval = interval(key, rangeEnd)
    this.puts = puts
    this.deletions = deletions
    this.reader = reader
    this.next = next
  }

  /**
   * Has the reader encode all pending events except the last. That one stays, because a watch with an empty `pending`
   * list is taken to have no events.
   */
  pack(): void {
    const { reader, pending, packed } = this
    const [first] = pending
    if (reader.pack === undefined || first === undefined || pending.length === 1) return

    const earlier = packed ?? { from: first.kv.modRevision, count: 0, parts: [] }
    const events = pending.slice(0, -1)
    const newParts = reader.pack(events, earlier.parts)
    // The reader may have removed the watch during that call.
    if (this.state === 'over') return

    this.packed = {
      from: earlier.from,
      count: earlier.count + pending.length - 1,
      parts: [...earlier.parts, ...newParts],
    }
    this.pending = pending.slice(-1)
  }

  /** Discards the undelivered events, and moves `next` back to the first of them, so that they are read again. */
  rewind(): void {
    // The packed events come before the pending ones. If there are neither, `next` stays as it is.
    this.next = this.packed?.from ?? this.pending[0]?.kv.modRevision ?? this.next
    this.pending = []
    this.packed = undefined
  }
}
