const mebi = 2 ** 20

/**
 * Limits on what the replicated state keeps beside the user's data: idempotency keys, timers, events and the outcomes
 * of clients' calls. Lengths count the characters of the encoded values.
 */
export interface SystemLimits {
  /** The idempotency keys, with their outcomes. */
  readonly keysLength: number
  /** The pending and the waiting timers. */
  readonly timersLength: number
  /** The number of failed timers. */
  readonly failedTimers: number
  /** The commands of the failed timers. */
  readonly failedTimersLength: number
  readonly eventsLength: number
  /** The timers and events of one command. */
  readonly commandLength: number
  /** The number of clients that have a record, and below, the length of the outcomes in those records. */
  readonly clients: number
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

/** Whether a value can be an idempotency key or a timer's name. UTF-8 cannot encode an unpaired surrogate. */
export function isName(value: unknown): value is string {
  return typeof value === 'string' && value.length >= 1 && value.length <= 256 && !/\p{Surrogate}/u.test(value)
}
