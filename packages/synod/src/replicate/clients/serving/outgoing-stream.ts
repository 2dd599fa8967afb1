import { readValue, writeValue } from '../../base/message-values.ts'
import type { EncodedEvent } from './service.ts'

// A member's side of a call that sends a series of items to the client: its flow control, and the items' encoding.
//
// The member sends each item as text, and adds the text's length to `unconsumed`. When the client falls too far behind,
// the stream waits. The client reports how much it has read, and `noteConsumed` then wakes the stream.

/** A subscription or an administrative call. It may send many items, and the client can cancel it. */
export interface OutgoingStream {
  /** Aborting it cancels the stream. */
  readonly controller: AbortController
  /** The length of the items that the client has not consumed yet. */
  unconsumed: number
  /** Resumes the stream if it waits for the client to consume items. */
  wake: (() => void) | undefined
}

export function isAsyncIterable(value: unknown): value is AsyncIterable<unknown> {
  return typeof value === 'object' && value !== null && Symbol.asyncIterator in value
}

/** Encodes an item as text. If that is impossible, as for a function, the error calls the value an "item". */
export function writeItem(item: unknown): string {
  return writeValue(item, 'item')
}

/**
 * Encodes a subscription's item: an event, and its position in the series of events.
 *
 * The event arrives as text, which all waiting subscribers share, so that waiting costs little memory. But the client
 * expects the event's value, and not a text within a text. So it is decoded here, and encoded again with its position.
 */
export function writeEvent(item: unknown): string {
  const { position, event } = item as EncodedEvent
  return writeItem({ position, event: readValue(event) })
}

/** Handles the client's report that it has read items of this total length. The stream may have ended meanwhile. */
export function noteConsumed(stream: OutgoingStream | undefined, length: number): void {
  if (stream === undefined) return
  stream.unconsumed -= length
  stream.wake?.()
}
