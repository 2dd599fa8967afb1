import type { TimerOperation } from '../log/operations.ts'
import type { Thrown } from '../values/outcome.ts'
import { decodeValue, isRichText } from '../values/values.ts'
import type { SystemLimits } from './limits.ts'
import { hashOf } from './pages.ts'
import type { TimedRow } from './row-text.ts'
import { TimedTable } from './timed-table.ts'

/** An operation that moves or deletes timers, and runs no command. */
export type TimerChange = Exclude<TimerOperation, { type: 'fireInVersion' }>

/**
 * How many timers one operation suspends or resumes at most. The limit keeps it short, since it cannot be interrupted.
 */
const movedMax = 1000
/** A failed timer keeps this many characters of its error. */
const errorLengthMax = 1000

/**
 * The timers that commands have set, as part of the replicated state. When a timer is due, its command is applied.
 *
 * A timer is a row in one of three tables:
 *
 * - `pending`: the timer will fire when it is due. Every timer starts here.
 * - `waiting`: the timer is _suspended_, because some member's code lacks its command. It is _resumed_, which moves it
 *   back to `pending`, once all members have the command.
 * - `failed`: the timer's command has thrown. An operator may retry the timer, which moves it back to `pending`.
 *
 * A row's `value` is the encoded command. Its `unchecked` is a second text, which members leave out when they compare
 * their states. The meaning of a row's fields depends on its table:
 *
 * | Table | `time` | `unchecked` |
 * |---|---|---|
 * | `pending`, `waiting` | When the timer is due | The executors that have attempted it, such as `17 42` |
 * | `failed` | When it failed | The error as a JSON string. Members may word it differently. |
 *
 * An _executor_ is a leader that runs commands with `execution: 'leader'`, and is identified by a number.
 */
export class TimerTables {
  readonly pending: TimedTable
  readonly waiting: TimedTable
  readonly failed: TimedTable
  /** How many pending timers each command has, by the command's name. */
  readonly pendingCommands: Map<string, number> = new Map()
  /** The same for the waiting timers. */
  readonly waitingCommands: Map<string, number> = new Map()
  /** The length of the failed timers' commands. It omits the errors, so that all members reach the limit together. */
  private failedLength = 0
  private readonly limits: SystemLimits

  /**
   * `isSaved` says that the storage saves changed rows in its own files, so the tables must track their changes. `seed`
   * is for hashing the timers' names.
   */
  constructor(isSaved: boolean, seed: number, limits: SystemLimits) {
    this.limits = limits

    this.pending = new TimedTable(isSaved, seed, (value, sign) => countCommand(this.pendingCommands, value, sign))
    this.waiting = new TimedTable(isSaved, seed, (value, sign) => countCommand(this.waitingCommands, value, sign))
    this.failed = new TimedTable(isSaved, seed, (value, sign) => {
      this.failedLength += sign * value.length
    })
  }

  /** The checksum that members compare. Without the factors, moving a timer to another table might not change it. */
  get sum(): number {
    return this.pending.sum ^ Math.imul(this.waiting.sum, 3) ^ Math.imul(this.failed.sum, 5)
  }

  /** The space that counts toward the limit `timersLength`. */
  get length(): number {
    return this.pending.pages.length + this.waiting.pages.length
  }

  /** Replaces any timer with the same name. */
  schedule(timer: TimedRow): void {
    this.waiting.delete(timer.name)
    this.failed.delete(timer.name)
    this.pending.put(timer)
  }

  cancel(name: string): void {
    this.pending.delete(name)
    this.waiting.delete(name)
    this.failed.delete(name)
  }

  /**
   * Records that an executor is about to run a timer's command. If the command hangs or crashes the process, this
   * record is its only trace. An executor is listed only once: if it tries again, it has survived its earlier attempt.
   */
  attempt(name: string, executor: number): void {
    const timer = this.pending.get(name)
    if (timer === undefined || isAttemptedBy(timer, executor)) return

    const executors = [...executorsOf(timer), executor]
    this.pending.setUnchecked(name, executors.join(' '))
  }

  /** Keeps a timer as failed. Returns the earlier failures that were dropped to stay within the limits. */
  fail({ name, value }: TimedRow, time: number, thrown: Thrown): TimedRow[] {
    const { failed, limits } = this
    const error = `${thrown.name}: ${thrown.message}`.slice(0, errorLengthMax)
    this.pending.delete(name)
    failed.put({ name, time, value, unchecked: JSON.stringify(error) })

    const dropped: TimedRow[] = []
    for (let oldest = failed.first(); oldest !== undefined; oldest = failed.first()) {
      if (failed.size <= limits.failedTimers && this.failedLength <= limits.failedTimersLength) break

      failed.deleteFirst()
      dropped.push(oldest)
    }
    return dropped
  }

  /** Returns the timers to which a change applies. */
  affectedBy(change: TimerChange): TimedRow[] {
    switch (change.type) {
      case 'suspendTimers':
        return withCommand(this.pending, change.command)
      case 'resumeTimers':
        return withCommand(this.waiting, change.command)
      case 'retryTimers':
        return change.names.flatMap((name) => this.failed.get(name) ?? [])
      case 'dropTimers':
        return change.names.flatMap((name) => this.failed.get(name) ?? this.waiting.get(name) ?? [])
    }
  }

  /** Moves or deletes `timers`, which is the result of `affectedBy`. */
  change({ type }: TimerChange, timers: readonly TimedRow[]): void {
    for (const timer of timers) {
      this.cancel(timer.name)
      if (type === 'suspendTimers') this.waiting.put(timer)
      // A timer that is resumed or retried starts with no recorded attempts.
      else if (type !== 'dropTimers') this.pending.put({ ...timer, unchecked: '' })
    }
  }
}

/**
 * A hash of one timer's command, which tells the timer from an earlier one with the same name and time. It is unrelated
 * to `TimerTables.sum`.
 */
export function sumOfTimer({ value }: TimedRow): number {
  return hashOf(0, value) >>> 0
}

/** Returns the executors that have attempted a pending timer. */
function executorsOf({ unchecked }: TimedRow): number[] {
  return unchecked === '' ? [] : unchecked.split(' ').map(Number)
}

export function isAttemptedBy(timer: TimedRow, executor: number): boolean {
  return executorsOf(timer).includes(executor)
}

/**
 * Counts the other executors that have attempted the timer. Each lost its leadership before the command had an outcome.
 */
export function attemptsOfOthers(timer: TimedRow, executor: number): number {
  return executorsOf(timer).filter((other) => other !== executor).length
}

/** Returns the name and the message of the error in a row of `failed`. */
export function errorOfFailed({ unchecked }: TimedRow): string {
  return JSON.parse(unchecked) as string
}

/** Matches the JSON string at the start of an array, such as `"send"` in `["send",42]`. */
const leadingName = /^\[("(?:[^"\\]|\\.){0,1000}")[,\]]/

/** Returns the name in an encoded `[name, input]`, or undefined for any other command. */
export function commandNameIn(value: string): string | undefined {
  // A rich text has values beyond JSON, and a different form, so it must be decoded.
  if (isRichText(value)) {
    const command = decodeValue(value)
    return Array.isArray(command) && typeof command[0] === 'string' ? command[0] : undefined
  }

  // This runs for every timer that is stored or loaded, so it does not parse the input.
  const quoted = leadingName.exec(value)?.[1]
  return quoted === undefined ? undefined : (decodeValue(quoted) as string)
}

function countCommand(counts: Map<string, number>, value: string, sign: number): void {
  const name = commandNameIn(value)
  if (name === undefined) return

  const count = (counts.get(name) ?? 0) + sign
  if (count === 0) counts.delete(name)
  else counts.set(name, count)
}

/** Returns up to `movedMax` timers with this command. The quoted name lets `find` skip the pages that lack it. */
function withCommand(table: TimedTable, command: string): TimedRow[] {
  return table.find(movedMax, JSON.stringify(command), ({ value }) => commandNameIn(value) === command)
}
