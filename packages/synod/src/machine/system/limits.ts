const mebi = 2 ** 20

/**
 * Limits on what the replicated state keeps beside the user's data: idempotency keys, timers, events and the outcomes
 * of clients' calls. Lengths count the characters of the encoded values.
 */
export interface SystemLimits {
  /** The total length of the idempotency keys, with their outcomes. */
  readonly keysLength: number
  /** The total length of the timers that have yet to fire. */
  readonly timersLength: number
  /** The number of failed timers, which are kept after their command has thrown. */
  readonly failedTimers: number
  /** The total length of the failed timers' commands. */
  readonly failedTimersLength: number
  /** The total length of the events that are kept for subscribers. */
  readonly eventsLength: number
  /** The total length of the timers and events that one command may request. It does not limit the command itself. */
  readonly commandLength: number
  /** The number of clients whose outcomes are kept. */
  readonly clients: number
  /** The total length of those outcomes. */
  readonly clientsLength: number
}

/** The limits decide the outcomes of commands, so all members must have the same. */
export const systemLimits: SystemLimits = {
  keysLength: 256 * mebi,
  timersLength: 256 * mebi,
  failedTimers: 10_000,
  failedTimersLength: 32 * mebi,
  eventsLength: 32 * mebi,
  commandLength: 8 * mebi,
  clients: 10_000,
  clientsLength: 64 * mebi,
}

/** The latest time that a `Date` can represent. */
export const clockMax = 8.64e15

/**
 * Whether a value can be an idempotency key or a timer's name. Names are stored as UTF-8, which cannot encode an
 * unpaired surrogate, so the pattern refuses those.
 */
export function isName(value: unknown): value is string {
  return typeof value === 'string' && value.length >= 1 && value.length <= 256 && !/\p{Surrogate}/u.test(value)
}
