import { readValue, writeValue } from '../messages.ts'
import type { EncodedEvent } from './service.ts'

// A member's side of a call that sends a series of items to the client: its flow control, and the items' encoding.

/** A subscription or an administrative call. It may send many items, and the client can cancel it. */
export interface OutgoingStream {
  readonly controller: AbortController
  /** The length of the items that the client has not consumed yet. */
  unconsumed: number
  /** Resumes the stream if it waits for the client to consume items. */
  wake: (() => void) | undefined
}

export function isAsyncIterable(value: unknown): value is AsyncIterable<unknown> {
  return typeof value === 'object' && value !== null && Symbol.asyncIterator in value
}

export function writeItem(item: unknown): string {
  return writeValue(item, 'item')
}

/**
 * Encodes an event for the client. The event arrives as text, which all waiting subscribers share. It is decoded only
 * here, when this subscriber's turn has come, so that waiting costs little memory.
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
