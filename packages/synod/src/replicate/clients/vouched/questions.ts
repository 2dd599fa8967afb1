/**
 * The size limits of batches, and the encoding of questions about events. A `VouchedClient` and the members' `Witness`es
 * must agree on both.
 *
 * @module
 */
import type { LoggedEvent } from '../../../machine/index.ts'

/** An input may have this size once it is encoded. */
export const inputBytesMax: number = 12 * 2 ** 20
/** A batch is sent once its calls have this length. */
export const fullBatchLength: number = 256 * 1024
/** A batch of this size still fits into an operation of PBFT. */
export const batchBytesMax: number = inputBytesMax + 2 ** 20

/** A question about events is a result of `newNonce`, a tab, and the position after which they begin. */
export function writeEventsQuestion(nonce: string, after: string): string {
  return `${nonce}\t${after}`
}

/** Returns the question's position. */
export function readEventsQuestion(text: string): string {
  return text.slice(text.indexOf('\t') + 1)
}

/** Each event is one field of the answer: its position, a space, and its text. */
export function eventsFields(events: readonly LoggedEvent[]): string[] {
  return events.map(({ position, text }) => `${position} ${text}`)
}

export function eventIn(field: string): LoggedEvent {
  const space = field.indexOf(' ')
  return { position: field.slice(0, space), text: field.slice(space + 1) }
}
