/**
 * How an `ActorSpace` encodes an event as one integer. The lowest two bits hold the kind of event. The other bits hold
 * the ID of its subject, which is a local event for `local`, and an envelope for the other kinds.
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

/** Returns the ID of the event's envelope or local event. */
export function subjectOf(event: number): number {
  return event >>> 2
}
