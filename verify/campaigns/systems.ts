// `npm run campaign` simulates five whole _systems_: the server with its clients, `replicate()`, its `join: 'auto'`,
// `synod/libsql`, and the storage of its pages. Each has a scenario of its own, and none uses replay files.

export const systems = ['server', 'replicate', 'joining', 'libsql', 'pages'] as const

export type System = (typeof systems)[number]

export interface SystemTask {
  readonly seed: number
  readonly withTimeline: boolean
  /** For a system that needs real files, a directory that is removed when the campaign ends. */
  readonly scratch: string | undefined
}

/** The outcome of one seed. */
export interface SystemRun {
  /** The simulated time in milliseconds. */
  readonly duration: number
  readonly faults: number
  /** How often each check was made, or each coverage goal reached. */
  readonly checks: ReadonlyMap<string, number>
  /** Each guarantee, with whether it was in force: whether its precondition held, so that it could have failed. */
  readonly inForce: ReadonlyMap<string, boolean>
  /** Only if the task asked for it. */
  readonly timeline: string | undefined
  /** The report on a failed seed. */
  readonly violation: string | undefined
}

/** Runs one seed of a system, in a worker thread. */
export type SimulateSeed = (task: SystemTask) => Promise<SystemRun>
