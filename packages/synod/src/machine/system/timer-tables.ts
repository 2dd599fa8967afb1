import type { TimerOperation } from '../log/operations.ts'
import type { Thrown } from '../sessions.ts'
import { decodeValue, isRichText } from '../values.ts'
import type { SystemLimits } from './limits.ts'
import { hashOf } from './pages.ts'
import { TimedTable, type TimedRow } from './timed-table.ts'

/** An operation that moves or deletes timers, and runs no command. */
export type TimerChange = Exclude<TimerOperation, { type: 'fireInVersion' }>

/** How many timers one operation suspends or resumes at most. The limit keeps it short, since it cannot be interrupted. */
const movedMax = 1000
const errorLengthMax = 1000

/**
 * The timers that commands have set, as part of the replicated state. When a timer is due, its command is applied. Each
 * name is in at most one of three tables. A row's `value` is the encoded command. Its `unchecked` is a second text, which
 * members do not compare.
 *
 * ```text
 * waiting ◀── its command is missing ─── pending ─── its command throws ──▶ failed
 *         ─── all members have it ─────▶         ◀── an operator retries ──
 * ```
 */
export class TimerTables {
  /**
   * With `execution: 'leader'`, an _executor_ is a leader that runs commands. A row's `unchecked` lists the executors
   * that have attempted it, with spaces between them. See `attempt`.
   */
  readonly pending: TimedTable
  readonly waiting: TimedTable
  /** A row has the time of the failure. Its error is unchecked, because members may word it differently. */
  readonly failed: TimedTable
  /** For each declared command, by name, how many pending timers and how many waiting timers have it. */
  readonly pendingCommands: Map<string, number> = new Map()
  readonly waitingCommands: Map<string, number> = new Map()
  /** The length of the failed timers' commands. It omits the errors, so that all members reach the limit together. */
  private failedLength = 0
  private readonly limits: SystemLimits

  constructor(isSaved: boolean, seed: number, limits: SystemLimits) {
    this.limits = limits
    this.pending = new TimedTable(isSaved, seed, (value, sign) => countCommand(this.pendingCommands, value, sign))
    this.waiting = new TimedTable(isSaved, seed, (value, sign) => countCommand(this.waitingCommands, value, sign))
    this.failed = new TimedTable(isSaved, seed, (value, sign) => (this.failedLength += sign * value.length))
  }

  /** The factors make the checksum depend on the table that a row is in. */
  get sum(): number {
    return this.pending.sum ^ Math.imul(this.waiting.sum, 3) ^ Math.imul(this.failed.sum, 5)
  }

  /** The space that counts toward `timersLength`. */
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
   * Records an attempt to run a timer's command on the leader alone. If the command hangs or crashes the process, this is
   * its only trace. An executor that asks again has survived its earlier attempt, so each counts once.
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
      else if (type !== 'dropTimers') this.pending.put({ ...timer, unchecked: '' })
    }
  }
}

/** A hash of the timer's command, which tells it from an earlier timer with the same name and time. */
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

/** Counts the other executors, each of which lost its leadership before the timer's command had an outcome. */
export function attemptsOfOthers(timer: TimedRow, executor: number): number {
  return executorsOf(timer).filter((other) => other !== executor).length
}

/** Returns the name and the message of the error in a row of `failed`. */
export function errorOfFailed({ unchecked }: TimedRow): string {
  return JSON.parse(unchecked) as string
}

/** Matches the JSON string at the start of an array. */
const leadingName = /^\[("(?:[^"\\]|\\.){0,1000}")[,\]]/

/** Returns the name in an encoded `[name, input]`, or undefined for any other command. */
export function commandNameIn(value: string): string | undefined {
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

function withCommand(table: TimedTable, command: string): TimedRow[] {
  return table.find(movedMax, JSON.stringify(command), ({ value }) => commandNameIn(value) === command)
}
