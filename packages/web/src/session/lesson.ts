// The format of the playground's lessons. A lesson walks the student through a recorded run, step by step, with a
// picture beside each step's text. It then asks a question, and ends with a challenge in which the student changes the
// run by hand (free play).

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
  /**
   * The code that the lesson is about: a file below `packages/synod/src/protocols`, as in `raft/election.ts#campaign`.
   */
  readonly source: string
  /** Further runs, by name. A variant's `plan` lists only the fields that differ from the lesson's own plan. */
  readonly variants?: Readonly<Record<string, LessonRun>>
}

/** The run that a lesson shows. It has one of these two fields. */
export interface LessonRun {
  /** The script for the simulator: members, faults, requests, and the protocol rules that are switched off. */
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
  /**
   * The parts of the picture to highlight. Each part has several names, and an entry selects the parts that have all
   * of its words: `"a entry-2"` selects entry 2 in the log of member a.
   */
  readonly focus?: readonly string[]
  /** Selects one of the picture's views, if it has several. */
  readonly view?: string
  /** One or two groups of members to outline. */
  readonly quorums?: readonly Quorum[]
  /**
   * The client requests to draw, by their position among the run's requests. Default: those that are waiting, or that
   * have ended since the previous step.
   */
  readonly clients?: readonly number[]
  /** For the picture of logs: what the lesson has introduced so far. Default: every `LogMark`, and no `LogPanel`. */
  readonly shows?: readonly (LogMark | LogPanel)[]
}

/** A notation in the picture of logs. */
export type LogMark =
  | 'committed' // The legend for committed and uncommitted entries.
  | 'term' // The term in each entry.
  | 'commit' // Each member's commit index.
  | 'next' // The leader's nextIndex for each follower.
  | 'no-op' // The legend for empty entries.
  | 'timer' // The election timers.
  | 'detail' // The line below a member's name, such as "voted for b".

/** An additional panel in the picture of logs. */
export type LogPanel =
  | 'machine' // Each member's state machine.
  | 'fields' // The fields of a highlighted message.
  | 'disk' // Each member's memory and disk.
  | 'roles' // Raft's roles, with the latest transition between them.
  | 'copy-on-write' // The leader's store and its snapshot.

/** A group of members that the picture outlines. */
export interface Quorum {
  readonly label: string
  /** Selects the members that have done something, such as `accepted 1.a`. Each protocol defines such facts. */
  readonly fact?: string
  /** The moment at which `fact` is tested. Default: the moment of the scene. */
  readonly at?: number
  /** Adds members by name, where no fact can select them: for a hypothetical group, or for Byzantine members. */
  readonly members?: readonly string[]
  /** A proposed value, such as `red`. The outline gets its color. */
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
  /**
   * What must be true of the run at this step, so that the text is right. Only the tests read this. They describe the
   * moment in short statements (`factsAt` in lessons.vite.test.ts), and each entry must be the start of one.
   */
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
   * One or more regular expressions. The challenge is solved when the sentences that describe the run match them in
   * order. After a fault, they are also matched against the page's status line, which begins with `Stopped` if too few
   * members are left for a quorum.
   */
  readonly goal: string | readonly string[]
  /** The parts of the picture that show the result, as in a `Scene`. They are highlighted with the explanation. */
  readonly focus: readonly string[]
  /** The moves that the student may make: `"crash"` for any target, or `"crash a"` for one. */
  readonly allowed: readonly string[]
  /** Moves that reach the goal. "Show me" plays them. */
  readonly solution: readonly Move[]
  /** Answers the question in `text`, and says why the solution works. */
  readonly explanation: string
}

/**
 * A move of the student. Its target is one of these:
 * - A member: `[900, "crash", "a"]`.
 * - The oldest message in flight on a link: `[900, "drop", "a>b"]`.
 * - A protocol rule to switch off: `[900, "without", "compare-logs"]`.
 */
export type Move = readonly [at: number, action: string, target: string]
