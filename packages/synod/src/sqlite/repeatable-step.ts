import { assert, present } from '../core/index.ts'
import type { Inputs } from './statements/functions.ts'
import { redoBytesMax } from './redo-log.ts'

/** The memory that is needed to keep one random number. */
const bytesPerDraw = 8

/**
 * A statement or a migration that may have to run again, because SQLite has rolled back the transaction that contained
 * it. `run` notes its random numbers and its error. `repeat` gives it the same time and numbers, and expects the same
 * outcome.
 *
 * The _redo log_ keeps the steps of the open transaction for that purpose, up to a memory limit of `redoBytesMax`.
 */
export class RepeatableStep<Result> {
  private readonly now: number
  /** Whether this is one of the migrations that create a new cluster's database. It is only passed on to `work`. */
  private readonly isInitial: boolean
  private readonly work: (inputs: Inputs) => Result
  /** The random numbers of the first run, in order. */
  private readonly draws: number[] = []
  /** The error of the first run, or undefined if that has succeeded. */
  private firstError: string | undefined

  constructor({ now, isInitial = false }: Inputs, work: (inputs: Inputs) => Result) {
    this.now = now
    this.isInitial = isInitial
    this.work = work
  }

  /** The memory that the kept random numbers take. */
  get bytes(): number {
    return bytesPerDraw * this.draws.length
  }

  /** Runs the work for the first time, with numbers from `random`. */
  run(random: () => number): Result {
    const drawAndKeep = (): number => {
      const drawn = random()
      // Beyond this size, the redo log overflows anyway, and the step will never be repeated.
      if (this.bytes <= redoBytesMax) this.draws.push(drawn)
      return drawn
    }

    try {
      return this.runWith(drawAndKeep)
    } catch (error) {
      this.firstError = String(error)
      throw error
    }
  }

  /** Runs the work again. Throws unless it ends as the first run did: with the same error, or with none. */
  readonly repeat = (): void => {
    let nextDraw = 0
    try {
      this.runWith(() => present(this.draws[nextDraw++], 'a repeated statement draws the same random numbers'))
    } catch (error) {
      if (String(error) === this.firstError) return
      throw error
    }
    assert(this.firstError === undefined, 'a repeated statement fails again')
  }

  private runWith(random: () => number): Result {
    return this.work({ now: this.now, isInitial: this.isInitial, random })
  }
}
