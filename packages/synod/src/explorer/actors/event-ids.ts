/**
 * The model checker encodes an event as one integer. The lowest two bits hold its kind, and the other bits its
 * _subject_. For `local`, that is the ID of what happens at the node. For the other kinds, it is the ID of the message
 * in flight. For example, the loss of message 5 is 4 × 5 + 1 = 21.
 */
export const eventKind = {
  delivery: 0,
  loss: 1,
  /** Any event on one node other than the delivery of a message in flight, such as a timeout or a crash. */
  local: 2,
  /** A delivery that leaves a duplicate in flight. */
  duplicate: 3,
} as const

export function eventId(kind: number, subject: number): number {
  return 4 * subject + kind
}

export function kindOf(event: number): number {
  return event & 3
}

export function subjectOf(event: number): number {
  return event >>> 2
}
