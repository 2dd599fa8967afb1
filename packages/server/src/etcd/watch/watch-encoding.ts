import type { KeyValue } from 'synod/internal/store'
import type { WatchEvent } from 'synod/internal/store'
import { noBytes, ProtoWriter, TooLong, writeWatchEvent } from 'synod/internal/wire'

const events = new ProtoWriter()

/**
 * Encodes the events in parts that are smaller than `most` bytes, or hold a single event. Throws `TooLong` if they
 * exceed `bytesMax` together with `before`.
 */
export function encodedInParts(
  newEvents: readonly WatchEvent[],
  prevKv: boolean,
  before: readonly Uint8Array[],
  { most, bytesMax }: { readonly most: number; readonly bytesMax: number },
): Uint8Array[] {
  let bytes = before.reduce((sum, part) => sum + part.length, 0)
  const groups = grouped(newEvents, most, (event) => {
    const { length } = encoded(event, prevKv)
    bytes += length
    if (bytes > bytesMax) throw new TooLong(bytes, bytesMax)
    return length
  })
  return groups.map((group) => encodedTogether(group, prevKv))
}

/** Divides the parts among responses that stay below `most` bytes. */
export function fragmentsOf(parts: readonly Uint8Array[], most: number): Uint8Array[][] {
  return grouped(parts, most, ({ length }) => length)
}

/** Each group has at least one item, and as many as stay below `most` bytes. */
function grouped<Item>(items: readonly Item[], most: number, bytesOf: (item: Item) => number): Item[][] {
  const groups: Item[][] = []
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
let lastTold: { readonly of: readonly WatchEvent[]; readonly prevKv: boolean; readonly bytes: Uint8Array } = {
  of: [],
  prevKv: false,
  bytes: noBytes,
}

/** Encodes the events into one buffer, which all streams share. */
export function encodedTogether(newEvents: readonly WatchEvent[], prevKv: boolean): Uint8Array {
  const [first] = newEvents
  if (first !== undefined && newEvents.length === 1) return encoded(first, prevKv)
  const { of } = lastTold
  const isSame =
    lastTold.prevKv === prevKv && of.length === newEvents.length && of.every((event, i) => event === newEvents[i])
  if (isSame) return lastTold.bytes
  const each = newEvents.map((event) => encoded(event, prevKv))
  events.reset()
  for (const bytes of each.toReversed()) events.raw(bytes)
  lastTold = { of: newEvents, prevKv, bytes: events.finish().slice() }
  return lastTold.bytes
}

/** Encodes an event only once, however many watches receive it. */
function encoded(event: WatchEvent, withPrevious: boolean): Uint8Array {
  if (!withPrevious) return (event.encoded ??= written(event.kv, undefined))
  return (event.encodedWithPrevious ??= written(event.kv, event.previous))
}

function written(kv: KeyValue, previous: KeyValue | undefined): Uint8Array {
  writeWatchEvent(events.reset(), kv, previous)
  return events.finish().slice()
}
