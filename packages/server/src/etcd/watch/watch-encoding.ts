import type { KeyValue } from 'synod/internal/store'
import type { WatchEvent } from 'synod/internal/store'
import { noBytes, ProtoWriter, TooLong, writeWatchEvent } from 'synod/internal/wire'

// Encodes the events of watch responses. Many watches may receive the same events, so the encodings are cached.
// `prevKv` says whether the watch has asked for each key's previous value.
//
// The events of a small response are encoded into one buffer. Those of a large response are encoded into several
// buffers, called parts. If the client allows it, the parts are sent as several messages, called fragments.

const writer = new ProtoWriter()

/**
 * Encodes the events into parts. A part is smaller than `fragmentBytes`, unless it holds a single event. Throws
 * `TooLong` if the whole response, including the `earlierParts` that it already has, would exceed `bytesMax`.
 */
export function encodedInParts(
  events: readonly WatchEvent[],
  prevKv: boolean,
  earlierParts: readonly Uint8Array[],
  { fragmentBytes, bytesMax }: { readonly fragmentBytes: number; readonly bytesMax: number },
): Uint8Array[] {
  // The total is checked after each event, so that a response that is too long is given up as early as possible.
  let responseBytes = earlierParts.reduce((sum, part) => sum + part.length, 0)
  const measureAndCheck = (event: WatchEvent): number => {
    const { length } = encodeOnce(event, prevKv)
    responseBytes += length
    if (responseBytes > bytesMax) throw new TooLong(responseBytes, bytesMax)
    return length
  }

  const groups = groupBySize(events, fragmentBytes, measureAndCheck)
  return groups.map((group) => encodedTogether(group, prevKv))
}

/** Groups the parts into fragments. A fragment is smaller than `fragmentBytes`, unless it holds a single part. */
export function fragmentsOf(parts: readonly Uint8Array[], fragmentBytes: number): Uint8Array[][] {
  return groupBySize(parts, fragmentBytes, ({ length }) => length)
}

/** Splits the items into consecutive groups. Each has at least one item, and as many as stay below `limitBytes`. */
function groupBySize<Item>(items: readonly Item[], limitBytes: number, bytesOf: (item: Item) => number): Item[][] {
  const groups: Item[][] = []
  let lastGroupBytes = 0
  for (const item of items) {
    const itemBytes = bytesOf(item)
    if (groups.length === 0 || lastGroupBytes + itemBytes >= limitBytes) {
      groups.push([])
      lastGroupBytes = 0
    }
    groups.at(-1)?.push(item)
    lastGroupBytes += itemBytes
  }
  return groups
}

/** The latest result of `encodedTogether`. Watches on the same key ask for the same events one after the other. */
let lastBatch: { readonly events: readonly WatchEvent[]; readonly prevKv: boolean; readonly bytes: Uint8Array } = {
  events: [],
  prevKv: false,
  bytes: noBytes,
}

/** Encodes the events into one buffer. Other streams may get the same buffer, so it must not be changed. */
export function encodedTogether(events: readonly WatchEvent[], prevKv: boolean): Uint8Array {
  const [first] = events
  if (first !== undefined && events.length === 1) return encodeOnce(first, prevKv)

  const cached = lastBatch.events
  const isSame =
    lastBatch.prevKv === prevKv && cached.length === events.length && cached.every((event, i) => event === events[i])
  if (isSame) return lastBatch.bytes

  // `encodeOnce` uses the same writer, so all events are encoded before the writer is reset.
  const encodings = events.map((event) => encodeOnce(event, prevKv))
  writer.reset()
  // The writer fills its buffer from the end, so the last event is written first.
  for (const bytes of encodings.toReversed()) writer.raw(bytes)

  lastBatch = { events, prevKv, bytes: writer.finish().slice() }
  return lastBatch.bytes
}

/** Returns an event's encoding, and caches it on the event for the other watches that receive it. */
function encodeOnce(event: WatchEvent, prevKv: boolean): Uint8Array {
  if (prevKv) {
    event.encodedWithPrevious ??= encodeEvent(event.kv, event.previous)
    return event.encodedWithPrevious
  }

  event.encoded ??= encodeEvent(event.kv, undefined)
  return event.encoded
}

function encodeEvent(kv: KeyValue, previous: KeyValue | undefined): Uint8Array {
  writeWatchEvent(writer.reset(), kv, previous)
  return writer.finish().slice()
}
