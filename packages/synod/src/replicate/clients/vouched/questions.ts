/**
 * A PBFT client that trusts no single member sends the same _question_ to all members, and each returns a signed
 * _answer_, which is a list of text fields. This file has what both sides must agree on: the size limits for questions
 * with a batch of calls, and the encoding of questions and answers about events.
 *
 * @module
 */
import type { LoggedEvent } from '../../../machine/index.ts'

/** The limit for the encoded input of one call. */
export const inputBytesMax: number = 12 * 2 ** 20
/** A batch takes no further calls once they have this total length. */
export const fullBatchLength: number = 256 * 1024
/** The limit for a whole batch: the largest input, and a mebibyte for the rest. It still fits into a PBFT operation. */
export const batchBytesMax: number = inputBytesMax + 2 ** 20

/**
 * Encodes a question for the events after the position `after`. The random `nonce` makes each question unique, so that
 * an old answer cannot be replayed.
 */
export function writeEventsQuestion(nonce: string, after: string): string {
  return `${nonce}\t${after}`
}

/** Returns the position `after` from a result of `writeEventsQuestion`. */
export function readEventsQuestion(text: string): string {
  return text.slice(text.indexOf('\t') + 1)
}

/** Each event is one field of the answer: its position, a space, and its text. */
export function eventsFields(events: readonly LoggedEvent[]): string[] {
  return events.map(({ position, text }) => `${position} ${text}`)
}

/** Decodes one of the fields that `eventsFields` has written. */
export function eventIn(field: string): LoggedEvent {
  const space = field.indexOf(' ')
  return { position: field.slice(0, space), text: field.slice(space + 1) }
}
