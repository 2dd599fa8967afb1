import type { Client, ConnectOptions } from '@synod/client'
import type { FaultType } from './fault-types.ts'

/** Options for `World.inject`. */
export interface InjectOptions {
  /** How long the fault lasts, in milliseconds. By default it lasts until it is ended or the world is healed. */
  readonly duration?: number
  /** Limits a network fault to the link between the target and this member or process. */
  readonly peer?: string
  /** How far a `clock-jump` moves the wall clock, in milliseconds. Negative is back. Default: random, up to an hour. */
  readonly offset?: number
}

/** The simulated cluster that a scenario runs in. Members and processes are identified by their host names. */
export interface World {
  /** The seed of this run. */
  readonly seed: number
  /** The names of the members: `m1`, `m2` and so on. */
  readonly members: readonly string[]
  /** The members' client URLs, for code that calls `connect` itself. */
  readonly endpoints: readonly string[]
  /** Creates a client for all members. It belongs to the calling process, and only that process should use it. */
  connect(options?: ConnectOptions): Client
  /**
   * Runs `main` as a process on a machine of its own, where faults can hit it. After a crash or `process.exit`,
   * `main` is called again. Resolves with its first result. If it rejects, the seed fails.
   */
  process<Result>(name: string, main: () => Promise<Result>): Promise<Result>
  /** Starts a fault at a member or process. Returns a function that ends it. */
  inject(type: FaultType, target: string, options?: InjectOptions): () => void
  /** Compacts the history up to the newest revision. A watch or read of an earlier revision then fails. */
  compact(): Promise<void>
  /** Ends all faults, and stops the random ones. Resolves when all members are running and follow one leader. */
  heal(): Promise<void>
  /** Waits until a majority of the members follow one leader, and returns its name. */
  leader(): Promise<string>
  /** Adds a line to the timeline that is printed if the seed fails. */
  log(text: string): void
}
