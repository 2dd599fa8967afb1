import type { Outcome, Plan, Violation } from 'synod/internal/simulator'
import type { TimelineEntry } from './timeline-recording.ts'
import type { Scenario } from './files/scenario.ts'

// The messages between the main thread of `synod simulate` (thread.ts) and its worker threads (serve.ts).

/** The `workerData` of a campaign's thread. */
export interface ThreadData {
  /** The protocol's name or file, as given on the command line. */
  readonly protocol: string
  readonly scenario: Scenario
  /** Counts events, so that the parent can distinguish a running thread from one that hangs. */
  readonly beats: Int32Array<SharedArrayBuffer>
}

/** The tasks of a thread, which gets one at a time. */
export type Task =
  | { readonly type: 'run'; readonly seed: number; readonly withTimeline: boolean }
  | { readonly type: 'replay'; readonly plan: Plan; readonly withTimeline: boolean }
  | {
      readonly type: 'shrink'
      readonly plan: Plan
      /** A smaller plan is kept only if it still violates this invariant. */
      readonly invariant: string
      /**
       * Shrinking stops once all its runs together have simulated this many events, including steps of final checks.
       */
      readonly eventsMax: number
      /**
       * A nonzero value stops shrinking with the best result so far. It is shared memory, because a thread cannot
       * receive messages while it shrinks.
       */
      readonly stopFlag: Int32Array<SharedArrayBuffer>
    }

/** The result of a run, as threads send it to each other. */
export interface Result {
  readonly plan: Plan
  readonly violation: Violation | undefined
  /** If the violation is an exception, the places in the user's code through which it was thrown, innermost first. */
  readonly thrownAt?: readonly string[] | undefined
  /** A hash of all events of the run. Two runs with the same hash were identical. */
  readonly trace: string
  /** The number of events that were simulated. */
  readonly events: number
  /** The simulated time, in milliseconds. */
  readonly simulated: number
  /** The clients' operations, counted by outcome. */
  readonly answers: Outcome['answers']
  /** The admin operations, counted by outcome. */
  readonly errands: Outcome['errands']
  /** The names of all coverage goals: things that should happen in some run, such as an election. */
  readonly situations: readonly string[]
  /** The coverage goals that this run reached. */
  readonly reached: readonly string[]
  /** How often each type of fault took effect. */
  readonly fired: ReadonlyMap<string, number>
  /** The types of faults that were planned, but never took effect. */
  readonly silent: readonly string[]
  /** Whether a fault took effect between the first input and the last decision. Undefined if that was not measured. */
  readonly faultsOverlapped?: boolean | undefined
  /** Which nodes the liveness check waited for, and how long they took. Undefined unless that check passed. */
  readonly progress: Outcome['progress']
  /** The protocol's own measurements. */
  readonly figures: Outcome['figures']
  /** Each check by name, with whether its precondition held in this run, so that it could have failed. */
  readonly checks?: Outcome['checks']
  /** How many short runs the seed had after its main run. Default: none. */
  readonly shortRuns?: number
  readonly timeline: readonly TimelineEntry[]
}

/** A failing run whose plan has as few faults and operations as possible. `runs` is how many attempts that took. */
export interface ShrunkRun {
  readonly plan: Plan
  readonly violation: Violation
  readonly trace: string
  readonly runs: number
  readonly stoppedEarly: boolean
}

/** A thread's replies. `smaller` reports progress during shrinking, with the size of what is left. */
export type Reply =
  | { readonly type: 'ran'; readonly result: Result }
  | { readonly type: 'smaller'; readonly sizeText: string; readonly runs: number }
  | { readonly type: 'shrunk'; readonly small: ShrunkRun | undefined }
