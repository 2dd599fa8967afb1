import type { TimerName } from '../../core/index.ts'
import type { Bounds, Participant } from './system.ts'

/** The counter that limits one kind of event. */
export interface Cost {
  /** Describes the limit, such as "crashes than 2". `leftOut` completes it to "more crashes than 2". */
  readonly what: string
  /** The counter's value is `(spent >>> shift) & mask`. */
  readonly shift: number
  readonly mask: number
  readonly limit: number
  /** The number of times that the event was skipped because its budget was used up. */
  refused: number
}

/** The budget is stored in a signed 32-bit integer. */
const bitsMax = 31

type Counted = Pick<Bounds<Participant>, 'crashes' | 'losses' | 'duplicates' | 'timeouts' | 'otherTimeouts'> & {
  readonly inputs?: readonly unknown[]
}

/**
 * Limits the total number of events of each kind in a model checker's run, across all nodes. Each kind has a counter of
 * a few bits, and all counters are packed into one integer of the state, called `spent`. This class only knows that
 * integer's layout.
 */
export class Budget {
  /** These three are undefined if their event never happens. `loss` is also undefined if losses are unlimited. */
  readonly crash: Cost | undefined
  readonly loss: Cost | undefined
  readonly duplicate: Cost | undefined
  private readonly inputs: readonly Cost[]
  private readonly timers: ReadonlyMap<TimerName, Cost>
  private readonly otherTimers: Cost | undefined
  /** How many bits are in use. */
  private bits = 0

  constructor({ crashes = 0, losses = 0, duplicates = 0, inputs = [], timeouts = {}, otherTimeouts }: Counted) {
    this.crash = this.counterUnlessZero('crashes', crashes)
    this.loss = losses === 'any' ? undefined : this.counterUnlessZero('losses', losses)
    this.duplicate = this.counterUnlessZero('deliveries of a message that stays under way', duplicates)
    // Each input may happen once. It needs no description, because `leftOut` never lists inputs.
    this.inputs = inputs.map(() => this.addCounter('', 1))
    this.timers = new Map(
      Object.entries(timeouts).map(([timer, limit]) => [timer, this.addCounter(`timeouts of ${timer}`, limit)]),
    )
    this.otherTimers = otherTimeouts === undefined ? undefined : this.addCounter('timeouts', otherTimeouts)
  }

  input(input: number): Cost | undefined {
    return this.inputs[input]
  }

  /** Returns the counter of a timer, or undefined if it may fire any number of times. */
  timer(timer: TimerName): Cost | undefined {
    return this.timers.get(timer) ?? this.otherTimers
  }

  /** Returns whether the event may happen once more. A refusal is counted for `leftOut`. */
  affords(spent: number, cost: Cost): boolean {
    if (((spent >>> cost.shift) & cost.mask) < cost.limit) return true

    cost.refused++
    return false
  }

  /** Describes the limits that the search has reached. */
  leftOut(): string[] {
    const costs = [this.crash, this.loss, this.duplicate, ...this.timers.values(), this.otherTimers]
    const reached = costs.filter((cost) => cost !== undefined).filter(({ refused }) => refused > 0)
    return reached.map(({ what, refused }) => `more ${what}, ${refused} times`)
  }

  private counterUnlessZero(what: string, limit: number): Cost | undefined {
    return limit === 0 ? undefined : this.addCounter(what, limit)
  }

  private addCounter(what: string, limit: number): Cost {
    const shift = this.bits
    // The number of bits that hold the values up to `limit`.
    const bits = 32 - Math.clz32(limit)
    this.bits += bits
    if (this.bits > bitsMax)
      throw new RangeError(`the bounds are too large: their counters must fit in ${bitsMax} bits together`)

    return { what: `${what} than ${limit}`, shift, mask: 2 ** bits - 1, limit, refused: 0 }
  }
}
