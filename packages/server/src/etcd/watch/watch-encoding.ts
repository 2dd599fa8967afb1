import type { KeyValue } from 'synod/internal/store'
import type { WatchEvent } from 'synod/internal/store'
import { noBytes, ProtoWriter, TooLong, writeWatchEvent } from 'synod/internal/wire'

// Encodes watch events for `WatchStream`. Many watches may receive the same events, so the encodings are cached. With
// `prevKv`, an event includes the key's previous value.

const writer = new ProtoWriter()

/**
 * Encodes the events in parts that are smaller than `most` bytes, or hold a single event. `earlierParts` has what is
 * already encoded for the same response. Throws `TooLong` if all parts together exceed `bytesMax`.
 */
export function encodedInParts(
  events: readonly WatchEvent[],
  prevKv: boolean,
  earlierParts: readonly Uint8Array[],
  { most, bytesMax }: { readonly most: number; readonly bytesMax: number },
): Uint8Array[] {
  let bytes = earlierParts.reduce((sum, part) => sum + part.length, 0)
  const groups = groupBySize(events, most, (event) => {
    const { length } = encodeOnce(event, prevKv)
    bytes += length
    if (bytes > bytesMax) throw new TooLong(bytes, bytesMax)
    return length
  })
  return groups.map((group) => encodedTogether(group, prevKv))
}

/** Groups the parts into fragments of less than `most` bytes. Each fragment is sent as one message. */
export function fragmentsOf(parts: readonly Uint8Array[], most: number): Uint8Array[][] {
  return groupBySize(parts, most, ({ length }) => length)
}

/** Each group has at least one item, and as many as stay below `most` bytes. */
function groupBySize<Item>(items: readonly Item[], most: number, bytesOf: (item: Item) => number): Item[][] {
  const groups: Item[][] = []
  // The size of the last group. Infinity makes the first item start a group.
  let bytes = Infinity
  for (const item of items) {
    const length = bytesOf(item)
    if (bytes + length >= most) {
      groups.push([])
      bytes = 0
    }
    groups.at(-1)?.push(item)
    bytes += length
  }
  return groups
}

/** Caches the last batch, because all watches on a key receive the same events. */
let lastBatch: { readonly events: readonly WatchEvent[]; readonly prevKv: boolean; readonly bytes: Uint8Array } = {
  events: [],
  prevKv: false,
  bytes: noBytes,
}

/** Encodes the events into one buffer, which all streams share. */
export function encodedTogether(events: readonly WatchEvent[], prevKv: boolean): Uint8Array {
  const [first] = events
  if (first !== undefined && events.length === 1) return encodeOnce(first, prevKv)

  const cached = lastBatch.events
  const isSame =
    lastBatch.prevKv === prevKv && cached.length === events.length && cached.every((event, i) => event === events[i])
  if (isSame) return lastBatch.bytes

  // The writer goes backwards.
  const encodings = events.map((event) => encodeOnce(event, prevKv))
  writer.reset()
  for (const bytes of encodings.toReversed()) writer.raw(bytes)

  lastBatch = { events, prevKv, bytes: writer.finish().slice() }
  return lastBatch.bytes
}

/** Encodes an event only once, however many watches receive it. */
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
