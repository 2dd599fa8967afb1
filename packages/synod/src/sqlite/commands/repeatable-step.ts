import { assert, present } from '../../core/index.ts'
import type { Inputs } from './statements/functions.ts'
import { redoBytesMax } from './redo-log.ts'

/** The memory that is needed to keep one random number. */
const bytesPerDraw = 8
/** Random numbers move out of the JavaScript heap in blocks of this many, because the heap may be too small for all. */
const drawsPerBlock = 8192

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
  /** The random numbers of the first run, in order: the full blocks, and then the rest. */
  private readonly blocks: Float64Array[] = []
  private lastDraws: number[] = []
  /** The error of the first run, or undefined if that has succeeded. */
  private firstError: string | undefined

  constructor({ now, isInitial = false }: Inputs, work: (inputs: Inputs) => Result) {
    this.now = now
    this.isInitial = isInitial
    this.work = work
  }

  /** The memory that the kept random numbers take. */
  get bytes(): number {
    return bytesPerDraw * (drawsPerBlock * this.blocks.length + this.lastDraws.length)
  }

  /** Runs the work for the first time, with numbers from `random`. */
  run(random: () => number): Result {
    const drawAndKeep = (): number => {
      const drawn = random()
      // Beyond this size, the redo log overflows anyway, and the step will never be repeated.
      if (this.bytes <= redoBytesMax) this.keep(drawn)
      return drawn
    }

    try {
      return this.runWith(drawAndKeep)
    } catch (error) {
      this.firstError = String(error)
      throw error
    }
  }

  private keep(drawn: number): void {
    this.lastDraws.push(drawn)
    if (this.lastDraws.length < drawsPerBlock) return

    this.blocks.push(Float64Array.from(this.lastDraws))
    this.lastDraws = []
  }

  /** Returns the random number that the first run has drawn after this many others. */
  private drawAt(position: number): number {
    const block = this.blocks[Math.floor(position / drawsPerBlock)] ?? this.lastDraws
    return present(block[position % drawsPerBlock], 'a repeated statement draws the same random numbers')
  }

  /** Runs the work again. Throws unless it ends as the first run did: with the same error, or with none. */
  readonly repeat = (): void => {
    let nextDraw = 0
    try {
      this.runWith(() => this.drawAt(nextDraw++))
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
