import type { Caller, Watch, WatchEvent, WatchReader } from 'synod/internal/store'
import { TooLong } from 'synod/internal/wire'
import type { WatchAnswer, WatchCreate } from 'synod/internal/wire'
import { encodedInParts, encodedTogether, fragmentsOf } from './watch-encoding.ts'

/** The watch ID in a response that belongs to no watch: a refusal, or progress for the whole stream. */
export const noId: bigint = -1n

export interface ResponseLimits {
  /** The size limit of one fragment. */
  readonly fragmentBytes: number
  /** The size limit of all fragments of a response together. */
  readonly bytesMax: number
}

/** The gRPC stream that carries a watch. */
interface CarryingStream {
  readonly limits: ResponseLimits
  maySend(): boolean
  send(answer: WatchAnswer, revision: number, encodedEvents?: Uint8Array | readonly Uint8Array[]): void
  cancelWithReason(watch: ClientWatch, reason: string): void
  cancelCompacted(watch: ClientWatch, compactRevision: number): void
}

/**
 * One watch that a client has asked for. Its counterpart in the store, a `Watch`, finds the events. The store delivers
 * them through this class's `WatchReader` methods, which encode them and send them on the stream.
 *
 * The events of a large response are encoded into several buffers, called _parts_. The parts are then grouped into
 * _fragments_, each of which is one gRPC message. A client that does not accept fragments gets one large message.
 */
export class ClientWatch implements WatchReader {
  /** `noId` until the store has accepted the watch, so that a refused watch uses up no ID. */
  id: bigint = noId
  /** The store's side of this watch, once the store has accepted it. */
  storeWatch: Watch | undefined = undefined
  /** Whether it has received events since progress notifications were last due. */
  hadEvents = false
  /** The user who created it, or undefined if authentication was disabled. */
  readonly caller: Caller | undefined
  /** Whether the client wants periodic progress notifications while there are no events. */
  readonly progressNotify: boolean
  /** Whether events include the key's previous value. */
  private readonly prevKv: boolean
  private readonly acceptsFragments: boolean
  private readonly stream: CarryingStream

  constructor({ progressNotify, prevKv, fragment }: WatchCreate, caller: Caller | undefined, stream: CarryingStream) {
    this.caller = caller
    this.progressNotify = progressNotify
    this.prevKv = prevKv
    this.acceptsFragments = fragment
    this.stream = stream
  }

  /** The store delivers events only while this is true. */
  get isReady(): boolean {
    return this.stream.maySend()
  }

  /**
   * The store builds a large response over several ticks, from several batches of events. It calls `pack` for each
   * batch but the last, and `take` for the last. `pack` returns the batch encoded into parts. The store collects those
   * parts, and passes the ones so far as `packed`, because they count toward the size limit.
   */
  pack(events: readonly WatchEvent[], packed: readonly Uint8Array[]): readonly Uint8Array[] {
    try {
      return encodedInParts(events, this.prevKv, packed, this.stream.limits)
    } catch (error) {
      this.cancelTooLong(error)
      return []
    }
  }

  /** Sends one response: `packed`, if any, followed by `events`. It covers all changes up to the revision `through`. */
  take(events: readonly WatchEvent[], through: number, packed: readonly Uint8Array[]): void {
    this.hadEvents = true

    const { id, prevKv, acceptsFragments, stream } = this
    try {
      // The common case: all events fit into one buffer, and go out in one message.
      if (!acceptsFragments && packed.length === 0)
        return stream.send({ watchId: id }, through, encodedTogether(events, prevKv))

      const { limits } = stream
      const parts = [...packed, ...encodedInParts(events, prevKv, packed, limits)]
      const fragments = fragmentsOf(parts, acceptsFragments ? limits.fragmentBytes : Infinity)
      for (const fragmentParts of fragments) {
        // On the wire, `fragment` means that more fragments follow.
        const isLast = fragmentParts === fragments.at(-1)
        stream.send({ watchId: id, fragment: !isLast }, through, fragmentParts)
      }
    } catch (error) {
      this.cancelTooLong(error)
    }
  }

  /** Called if the watch needs revisions that were compacted. `oldest` is the first that remains. */
  compacted(oldest: number): void {
    this.stream.cancelCompacted(this, oldest)
  }

  /** Cancels the watch if its response has exceeded `bytesMax`. Any other error is thrown again. */
  private cancelTooLong(error: unknown): void {
    if (!(error instanceof TooLong)) throw error
    this.stream.cancelWithReason(this, error.message)
  }
}
