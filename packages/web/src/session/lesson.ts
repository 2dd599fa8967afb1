import type { SwitchedPlan } from '../recording/rule-switch.ts'

/**
 * A lesson: a JSON file in `scenarios/`. In its texts, `{a}` names a member, `*term*` marks a term where it is defined,
 * and backticks mark a name from the paper.
 */
export interface Lesson extends LessonRun {
  readonly listing: Listing
  readonly steps: readonly Step[]
  readonly question: Question
  readonly challenge: Challenge
  readonly paper: { readonly title: string; readonly url: string }
  /** A file below `packages/synod/src/protocols`, and a declaration in it: `raft/election.ts#campaign`. */
  readonly source: string
  /** Further runs, by name. The fields of a variant's `plan` replace those of the lesson's plan. */
  readonly variants?: Readonly<Record<string, LessonRun>>
}

export interface LessonRun {
  readonly plan?: Partial<SwitchedPlan>
  /** Instead of a plan: a model checker path, as `synod explore` writes it. */
  readonly exploration?: { readonly model: string }
}

/** The lesson's entry on the front page. */
export interface Listing {
  readonly title: string
  readonly summary: string
  /** A key of `chapters` in course.ts. */
  readonly chapter: string
  /** Orders the lessons within a chapter. */
  readonly position: number
}

/** A moment of a run, and what the picture points out in it. */
export interface Scene {
  /** The variant to show. Default: the lesson's own run. */
  readonly run?: string
  /** In simulated milliseconds, or in steps on a model checker path. */
  readonly at: number
  /** The parts of the picture to highlight. `"a entry-2"` matches the parts that have both names. */
  readonly focus?: readonly string[]
  /** Selects one of the picture's views, if it has several. */
  readonly view?: string
  /** One or two groups of members to outline. */
  readonly quorums?: readonly Quorum[]
  /** Indexes into the run's calls. Default: the calls that wait, or that have ended since the previous step. */
  readonly clients?: readonly number[]
  /** In the picture of logs: the details that the lesson has introduced. Default: the marks, and no panel. */
  readonly shows?: readonly (LogMark | LogPanel)[]
}

/** A notation that the picture of logs explains in its legend, or the line below a member's name (`detail`). */
export type LogMark = 'committed' | 'term' | 'commit' | 'next' | 'no-op' | 'timer' | 'detail'

/** The state machines, a highlighted message's fields, each member's disk, or the leader's store and snapshot. */
export type LogPanel = 'machine' | 'fields' | 'disk' | 'copy-on-write'

/** A group of members, outlined in the color of `value`. */
export interface Quorum {
  readonly label: string
  /** Selects the members that have this fact (`Look.facts`) at the moment `at`, by default that of the scene. */
  readonly fact?: string
  readonly at?: number
  /** Adds members that the run cannot select: those of a hypothetical group, or Byzantine ones. */
  readonly members?: readonly string[]
  /** A proposed value, such as `red`. */
  readonly value?: string
}

/** The lesson stops here until the student continues. */
export interface Step extends Scene {
  readonly title: string
  readonly text: string
  /** The code that this step describes, in the form of the lesson's `source`. It may begin with `../`. */
  readonly source?: string
  /** A second run to show beside the first. */
  readonly beside?: Scene & Pick<Step, 'expect'>
  /** Prefixes of facts that must hold at this step; see `factsAt` in lessons.vite.test.ts. */
  readonly expect: readonly string[]
}

export interface Question {
  readonly text: string
  /** The page shuffles them. */
  readonly answers: readonly string[]
  /** The index of the right answer. */
  readonly right: number
  /** The explanation that is shown after the right answer. */
  readonly because: string
}

/** A task for free play, which starts at `at`. The faults and writes that the run has after that time are dropped. */
export interface Challenge extends Pick<Scene, 'shows'> {
  readonly text: string
  /** The variant in which the challenge is set. Default: the lesson's own run. */
  readonly run?: string
  readonly at: number
  /**
   * One or more regular expressions. The challenge is solved when later events match them in order. A fault also
   * matches by the quorum status after it, such as `^Stopped`.
   */
  readonly goal: string | readonly string[]
  /** The moves that the student may make: `"crash"` for any target, or `"crash a"` for one. */
  readonly allowed: readonly string[]
  /** Moves that reach the goal. "Show me" plays them. */
  readonly solution: readonly Move[]
  /** Answers the question in `text`, and says why the solution works. */
  readonly explanation: string
}

/**
 * An action from actions.ts on a member (`[900, "crash", "a"]`), on the oldest message in flight on a link (`[900,
 * "drop", "a>b"]`), or on a rule (`[900, "without", "compare-logs"]`).
 */
export type Move = readonly [at: number, action: string, target: string]
