import type { NodeId } from 'synod/internal/core'
import type { OutcomeCounts, Violation } from 'synod/internal/simulator'
import { keepsDown, type Cuts } from './faults.ts'
import type { TimedEvent } from './story.ts'
import type { Lens, Look, Looks } from './lens.ts'
import type { Message } from './message.ts'
import { plain } from './phrase.ts'
import type { SwitchedPlan } from './rule-switch.ts'
import type { Scheduler } from './scheduler.ts'
import { firstAfter, latest, timeOf } from './sorted.ts'

// The playground simulates a run once and records all that it may need to draw, so that it can show any moment later.
// This file has the result (`Recorded`), and functions that look a moment up in it.
//
// Terms:
// - The plan is the script of a run: its members, faults and client requests.
// - The lens tells the page how to show a protocol. It turns a member's real state into a look: its visible state.
// - The story is the list of sentences that describe the run.

/** A member's visible state from `at` on. `look` is undefined while it is down. */
export interface StateSample {
  readonly at: number
  readonly look: Look | undefined
}

/** From `at` on, a member's timer (`Lens.timer`) is due at `due`. Undefined: the timer is not set. */
export interface Timeout {
  readonly at: number
  readonly due: number | undefined
}

/** A client's request. */
export interface Call {
  readonly at: number
  readonly node: NodeId
  readonly text: string
  /** The row of the timeline in which the call is drawn, from 0. Calls that overlap have different rows. */
  readonly row: number
  /** Undefined while the client waits. */
  ended: CallEnd | undefined
}

interface CallEnd {
  readonly at: number
  /** The outcome, such as `ok` or `unknown`. */
  readonly how: keyof OutcomeCounts
  /** For a read: its result. */
  readonly told?: string
  /** For a read: whether it missed a confirmed write. */
  readonly isStale?: boolean
}

/** Everything that was observed in a run, ordered by time, so that rewinding is a lookup. */
export interface Recorded {
  /** Undefined if the run cannot be changed: a model checker path, or a run of a user's protocol. */
  readonly plan: SwitchedPlan | undefined
  /** The model's parameters, on a model checker path. */
  readonly bounds?: Readonly<Record<string, unknown>>
  readonly unit: 'ms' | 'step'
  /** How long a message usually takes. */
  readonly typicalLatency: number
  /** The Byzantine members. */
  readonly liars: readonly NodeId[]
  /** The parts of the lens that the page still needs once the looks and sentences are recorded. */
  readonly lens: Omit<Lens<never>, 'look' | 'narrate' | 'damage'>
  /** The initial members, and those that are added later. */
  readonly members: readonly NodeId[]
  /** The time up to which the run has been simulated. */
  readonly now: number
  /** Whether the run has ended. */
  readonly isOver: boolean
  readonly violation: Violation | undefined
  readonly messages: readonly Message[]
  readonly calls: readonly Call[]
  readonly story: readonly TimedEvent[]
  /** The network links that are cut, over time. */
  readonly cuts: readonly Cuts[]
  /** Set if an adversary decides when messages arrive. */
  readonly scheduler?: Scheduler | undefined
  /** The hash of all events so far. */
  readonly trace: string
  /** Simulates up to this time. */
  advance(until: number): void
  /** Simulates the rest of the plan, and runs the final checks. */
  finish(): Promise<void>
  /** A member's visible states, oldest first. */
  samples(id: NodeId): readonly StateSample[]
  /** The deadlines that a member's timer has had, oldest first. */
  timeouts(id: NodeId): readonly Timeout[]
  /** A file that `synod simulate` or `synod explore` replays. */
  artefact(): string
}

/** A member's visible state at a moment. Undefined while it is down. */
export function lookAt(record: Recorded, id: NodeId, at: number): Look | undefined {
  return latest(record.samples(id), at)?.look
}

/** Like `lookAt`, but for a member that is down it returns the last state, because its disk survives. */
export function lastLookAt(record: Recorded, id: NodeId, at: number): Look | undefined {
  const samples = record.samples(id)
  return samples.slice(0, firstAfter(samples, at, timeOf)).findLast(({ look }) => look !== undefined)?.look
}

/** Whether a member has not run yet, although no fault keeps it down. Its first startup takes a moment. */
export function isYetToStart(record: Recorded, id: NodeId, at: number): boolean {
  if (lastLookAt(record, id, at) !== undefined) return false
  return record.plan?.faults.some((fault) => keepsDown(fault, id, at)) !== true
}

/** The visible states of all members that are up at a moment. */
export function looksAt(record: Pick<Recorded, 'members' | 'samples'>, at: number): Looks {
  return record.members.flatMap((id) => {
    const look = latest(record.samples(id), at)?.look
    return look === undefined ? [] : [{ id, look }]
  })
}

/** How long a message usually takes. */
export function typicalLatencyOf({ latency }: SwitchedPlan): number {
  return latency.kind === 'exponential' ? latency.min + latency.mean : (latency.min + latency.max) / 2
}

/** When a member's timer will fire, unless it is reset first. */
export function timeoutAt(record: Recorded, id: NodeId, at: number): number | undefined {
  return latest(record.timeouts(id), at)?.due
}

/** In a long run, `inFlight` searches only this many of the latest messages. */
const inFlightSearchMax = 300

/** The messages that have been sent by this time, and will arrive later. Lost messages are left out. */
export function inFlight({ messages }: Recorded, at: number): readonly Message[] {
  const sentCount = firstAfter(messages, at, ({ sent }) => sent)
  const recent = messages.slice(Math.max(0, sentCount - inFlightSearchMax), sentCount)
  return recent.filter(({ arrives }) => arrives !== undefined && arrives > at)
}

/** Whether two looks have the same content. */
export function isSame(a: Look | undefined, b: Look | undefined): boolean {
  return a === b || JSON.stringify(a) === JSON.stringify(b)
}

/** The sentences of a run as plain text. */
export function storyText(record: Recorded): string[] {
  return record.story.map((event) => plain(event.phrase))
}
