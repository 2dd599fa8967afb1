import { isError } from 'synod/internal/core'
import type { EventLoop } from '../os/event-loop.ts'
import type { Route } from '../os/network.ts'
import type { Process } from '../os/process.ts'
import { sketch } from './sketch.ts'

// The timeline is the log of one simulation: the calls that its processes make, and notes about faults, elections and
// restarts. The report of a failed run prints it.

/**
 * The text of a line, or a function that formats it. The function is called only if the timeline is printed or
 * compared, so it must not read anything that may have changed by then.
 */
export type Text = string | (() => string)

export function textOf(text: Text): string {
  return typeof text === 'string' ? text : text()
}

/** Decides which lines are kept when a long timeline is shortened for a report. */
export type Importance =
  /** Injected by the simulator. It is always shown. */
  | 'fault'
  /** An unusual event, which is shown with the lines around it. */
  | 'incident'
  /** Written by the test, with `world.log`. */
  | 'log'
  /** Printed by a process. */
  | 'output'
  /** Everything else. These lines are left out first. */
  | 'routine'

/** A line that is not about a call. */
export interface Note {
  /** Simulated milliseconds since the start of the run. */
  readonly at: number
  /** The name in the line's second column: a member, a process, or a label such as `fault 3`. */
  readonly source: string
  readonly text: Text
  readonly importance: Importance
  /** The member or process that it concerns. That is usually the source, but for a fault it is the victim. */
  readonly subject: string
}

/** A call appears twice: when it begins, and when it ends. */
export type TimelineEntry = Note | Call

/** What a process asks for. */
export interface Request {
  /** Such as `put`. Reports count calls by method, and the simulator spreads its faults over the methods. */
  readonly method: string
  readonly isWrite: boolean
  readonly text: Text
  /** Set if the call yields many results, as a watch does. */
  readonly isStream?: boolean
  /** The part of the result that has arrived, for a call that has not ended. */
  readonly partialResult?: () => string | undefined
  /**
   * Set if one of the test's own processes serves the request, rather than the cluster. The request then gets a line of
   * its own, so that it appears before that process's work.
   */
  readonly isServedByUser?: boolean
  /** Whether the response can arrive on this route, which is one direction of a connection. Default: on any. */
  readonly isAnsweredOn?: (route: Route) => boolean
  /** Says what a call without a result is waiting for, at the end of the run. */
  readonly waitsFor?: (() => string | undefined) | undefined
}

/**
 * The moments of a call that listeners hear of. `applied` exists only for writes to the cluster's key-value store: the
 * write has taken effect, but its response has not been sent yet.
 */
export type CallMoment = 'began' | 'applied' | 'ended'

/** A call that a process has begun. Only its first outcome counts. */
export class Call {
  readonly process: Process
  readonly request: Request
  /** When the call began. */
  readonly at: number
  /** Undefined until the call ends. It stays so if the process ends first. */
  outcome: { readonly at: number; readonly text: Text; readonly hasFailed: boolean } | undefined
  /** For a write to the store whose caller got no result: what the write did. It is known at the end of the run. */
  effect: (() => string | undefined) | undefined
  private readonly timeline: Timeline

  constructor(timeline: Timeline, process: Process, request: Request) {
    this.timeline = timeline
    this.process = process
    this.request = request
    this.at = process.loop.now
  }

  get source(): string {
    return this.process.host.name
  }

  returned(result: Text): void {
    this.end(result, false)
  }

  /** Takes what the call has thrown, or a string such as an HTTP status. */
  failed(error: unknown): void {
    this.end(errorText(error), true)
  }

  private end(text: Text, hasFailed: boolean): void {
    if (this.outcome !== undefined || !this.process.isAlive) return

    this.outcome = { at: this.process.loop.now, text, hasFailed }
    this.timeline.entries.push(this)
    this.timeline.announce(this, 'ended')
  }
}

function errorText(error: unknown): Text {
  if (!isError(error)) return typeof error === 'string' ? error : sketch(error)

  const { name, message } = error
  // Only the first line of the message is shown.
  return () => `${name}: ${message.split('\n', 1).join()}`
}

export class Timeline {
  readonly entries: TimelineEntry[] = []
  /** They hear of each call as it happens. The simulator uses this to inject a fault in the middle of a call. */
  readonly listeners: Set<(call: Call, moment: CallMoment) => void> = new Set()
  private readonly loop: EventLoop

  constructor(loop: EventLoop) {
    this.loop = loop
  }

  note(source: string, text: Text, importance: Importance = 'incident', subject: string = source): void {
    this.entries.push({ at: this.loop.now, source, text, importance, subject })
  }

  /** Records the beginning of a call, before its request is sent. Later, call `returned` or `failed` on the `Call`. */
  call(process: Process, request: Request): Call {
    const call = new Call(this, process, request)
    this.entries.push(call)
    this.announce(call, 'began')
    return call
  }

  announce(call: Call, moment: CallMoment): void {
    for (const listener of this.listeners) listener(call, moment)
  }

  /** The times of this source's notes that begin with `start`. Notes whose text is a function are not searched. */
  timesOf(source: string, start: string): number[] {
    const matches = (note: Note): boolean => typeof note.text === 'string' && note.text.startsWith(start)
    return this.entries
      .filter((entry) => !(entry instanceof Call) && entry.source === source && matches(entry))
      .map(({ at }) => at)
  }
}
