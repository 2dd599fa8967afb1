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
  /** Whether to report puts, and whether to report deletions. */
  readonly puts: boolean
  readonly deletions: boolean
}

/** Receives a watch's events. Its methods may call `Watches.remove`, but no other method of `Watches`. */
export interface WatchReader {
  /** Whether it can take events now. If not, the watch waits for `resume` and then catches up from the history. */
  readonly isReady: boolean
  /**
   * Receives events in order, without duplicates, and never only part of a revision. The watch is then complete up to
   * revision `through`. `packed` holds the output of `pack` for the events that precede these.
   */
  take(events: readonly WatchEvent[], through: number, packed: readonly Uint8Array[]): void
  /**
   * Encodes some events of a large revision, because a million event objects do not fit in V8's heap. The result is
   * appended to `packed`. This does not deliver the events, and the bytes may be discarded.
   */
  pack?(events: readonly WatchEvent[], packed: readonly Uint8Array[]): readonly Uint8Array[]
  /** The watch has ended because its next revision is compacted. `oldest` is the first revision that can be watched. */
  compacted(oldest: number): void
}

/**
 * A `live` watch receives changes as they happen. A watch that is `behind` reads the history from `next` on. A
 * `waiting` watch will do so once its reader is ready again. A watch that is `over` has ended.
 */
export type WatchState = 'live' | 'behind' | 'waiting' | 'over'

/** Events that a reader has encoded. */
interface Packed {
  /** The revision of the first event. */
  readonly from: number
  readonly count: number
  readonly parts: readonly Uint8Array[]
}

/** The state of one watch: its keys, how far it has come, and its undelivered events. Only `Watches` modifies it. */
export class Watch {
  readonly interval: Interval
  readonly puts: boolean
  readonly deletions: boolean
  readonly reader: WatchReader
  state: WatchState = 'live'
  /** The first revision that is neither pending nor delivered. */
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

    const { from, count, parts } = packed ?? { from: first.kv.modRevision, count: 0, parts: [] }
    const added = reader.pack(pending.slice(0, -1), parts)
    // The reader may have removed the watch during that call.
    if (this.state === 'over') return

    this.packed = { from, count: count + pending.length - 1, parts: [...parts, ...added] }
    this.pending = pending.slice(-1)
  }

  /** Discards the undelivered events, and moves `next` back to the first of them, so that they are read again. */
  rewind(): void {
    this.next = this.packed?.from ?? this.pending[0]?.kv.modRevision ?? this.next
    this.pending = []
    this.packed = undefined
  }
}
