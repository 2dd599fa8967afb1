import { isError } from 'synod/internal/core'
import type { EventLoop } from '../os/event-loop.ts'
import type { Route } from '../os/network.ts'
import type { Process } from '../os/process.ts'
import { sketch } from './sketch.ts'

/**
 * The text of a line, or a function that formats it. The function is called only if the timeline is printed or
 * compared, so it must not read anything that may have changed by then.
 */
export type Text = string | (() => string)

export function textOf(text: Text): string {
  return typeof text === 'string' ? text : text()
}

/**
 * Decides what a long timeline keeps. Every `fault` is shown. An `incident` is unusual, and is shown with the lines
 * around it. A `log` line is from `world.log`, and `output` is what a process has printed. `routine` lines are folded
 * first.
 */
export type Importance = 'fault' | 'incident' | 'log' | 'output' | 'routine'

/** A line that is not about a call. */
export interface Note {
  /** Milliseconds of world time. */
  readonly at: number
  /** The name in the line's second column: a member, a process, or a label such as `fault 3`. */
  readonly source: string
  readonly text: Text
  readonly importance: Importance
  /** The member or process that it concerns. */
  readonly subject: string
}

/** A call appears twice: when it begins, and when it ends. */
export type TimelineEntry = Note | Call

/** What a process asks for. */
export interface Request {
  /** Calls with the same method are counted together, and each method gets its share of the faults. */
  readonly method: string
  readonly isWrite: boolean
  readonly text: Text
  /** Set if the call yields many results, as a watch does. */
  readonly isStream?: boolean
  /** The part of the result that has arrived, for a call that has not ended. */
  readonly partialResult?: () => string | undefined
  /** Set if a user's process serves it. The request then has its own line, before what that process does. */
  readonly isServedByUser?: boolean
  /** Returns whether the response can arrive on this route. Default: it can arrive on any. */
  readonly isAnsweredOn?: (route: Route) => boolean
  /** Says what a call without a result is waiting for, at the end of the run. */
  readonly waitsFor?: (() => string | undefined) | undefined
}

/** `applied` is known only for writes to the members' store. It comes before the response is sent. */
export type CallMoment = 'began' | 'applied' | 'ended'

/** A call that a process has begun. Only its first outcome counts. */
export class Call {
  readonly process: Process
  readonly request: Request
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
  return () => `${name}: ${message.split('\n', 1).join()}`
}

/**
 * What has happened in one run: the calls of its processes, and notes about faults, elections and restarts. A failure's
 * report prints it. Its listeners hear of each call as it happens, which is how faults are aimed at calls.
 */
export class Timeline {
  readonly entries: TimelineEntry[] = []
  readonly listeners: Set<(call: Call, moment: CallMoment) => void> = new Set()
  private readonly loop: EventLoop

  constructor(loop: EventLoop) {
    this.loop = loop
  }

  note(source: string, text: Text, importance: Importance = 'incident', subject: string = source): void {
    this.entries.push({ at: this.loop.now, source, text, importance, subject })
  }

  /** Call this before the request is sent. */
  call(process: Process, request: Request): Call {
    const call = new Call(this, process, request)
    this.entries.push(call)
    this.announce(call, 'began')
    return call
  }

  announce(call: Call, moment: CallMoment): void {
    for (const listener of this.listeners) listener(call, moment)
  }

  /** The world times at which this source wrote a fixed text that begins with `start`. */
  timesOf(source: string, start: string): number[] {
    const matches = (note: Note): boolean => typeof note.text === 'string' && note.text.startsWith(start)
    return this.entries
      .filter((entry) => !(entry instanceof Call) && entry.source === source && matches(entry))
      .map(({ at }) => at)
  }
}
