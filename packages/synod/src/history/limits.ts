/** The limits of a linearizability check. When one is reached, the verdict is `unknown`. */
export interface Limits {
  /** The maximum number of steps. A step is one attempt to append an operation to the order. Default: no limit. */
  readonly steps?: number
  /** The time limit in milliseconds. It requires `clock`, or a `TypeError` is thrown. Default: no limit. */
  readonly milliseconds?: number
  /** Returns the time in milliseconds from any origin, for example `() => performance.now()`. */
  readonly clock?: () => number
  /** The search's memory limit in bytes, compared with an estimate that errs on the high side. Default: 1 GiB. */
  readonly bytes?: number
}

/** Which limit was reached. */
export type Exhausted = 'steps' | 'time' | 'memory'

/** Thrown inside a search, and caught by its caller. */
export class LimitReached extends Error {
  override readonly name = 'LimitReached'
  readonly limit: Exhausted

  constructor(limit: Exhausted) {
    super(`the ${limit} limit was reached`)
    this.limit = limit
  }
}

/** Steps that are answered from a cache are fast, so `step` reads the clock only once per this many. */
const stepsPerReading = 512

/** Counts the resources of all searches of one check. Its methods throw `LimitReached` when a limit is reached. */
export class Meter {
  /** The steps taken so far. */
  steps = 0
  /** The memory in use now. */
  bytes = 0
  /** The peak memory use. */
  bytesMax = 0
  private readonly stepsLimit: number
  private readonly bytesLimit: number
  /** The clock's reading at which the time is up. It is unused without a time limit. */
  private readonly deadline: number
  /** Undefined if there is no time limit. */
  private readonly clock: (() => number) | undefined

  constructor({ steps = Infinity, milliseconds, clock, bytes = 2 ** 30 }: Limits) {
    if (milliseconds !== undefined && clock === undefined)
      throw new TypeError('the milliseconds limit requires a clock, such as () => performance.now()')

    this.stepsLimit = steps
    this.bytesLimit = bytes
    this.clock = milliseconds === undefined ? undefined : clock
    this.deadline = (this.clock?.() ?? 0) + (milliseconds ?? 0)
  }

  /** Counts one attempt to place an operation. */
  step(): void {
    if (this.steps >= this.stepsLimit) throw new LimitReached('steps')

    this.steps++
    if (this.steps % stepsPerReading === 0) this.readClock()
  }

  /** Checks the time limit. A search also calls this before each call of the model, which may take any time. */
  readClock(): void {
    if (this.clock !== undefined && this.clock() >= this.deadline) throw new LimitReached('time')
  }

  /** Counts memory that is about to be allocated. */
  take(bytes: number): void {
    if (this.bytes + bytes > this.bytesLimit) throw new LimitReached('memory')
    this.bytes += bytes
    this.bytesMax = Math.max(this.bytesMax, this.bytes)
  }

  release(bytes: number): void {
    this.bytes -= bytes
  }
}
