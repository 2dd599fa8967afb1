import type { TimerName } from '../../core/index.ts'
import type { Bounds, Participant } from './system.ts'

/** The counter that limits one kind of event. */
export interface Counter {
  /** The end of the phrase "more …" in the report of what was not explored, such as "crashes than 2". */
  readonly limitText: string
  /** The counter's bits within the packed integer `spent`: its value is `(spent >>> shift) & mask`. */
  readonly shift: number
  readonly mask: number
  readonly limit: number
  /** The number of times that the event was skipped because its budget was used up. */
  refused: number
}

/** The budget is stored in a signed 32-bit integer. */
const bitsMax = 31

/** The bounds that limit a number of events. Only the number of inputs matters here, so their type is left open. */
type EventBounds = Pick<Bounds<Participant>, 'crashes' | 'duplicates' | 'timeouts' | 'otherTimeouts'> & {
  readonly inputs?: readonly unknown[]
}

/**
 * Limits how often each kind of event may happen in one run of the model checker, such as "at most two crashes, across
 * all nodes". Each kind has a counter of a few bits. The counts differ from state to state, so they are not kept here:
 * each state has one integer, called `spent`, into which all of its counters are packed. This class assigns the bits.
 */
export class Budget {
  /** Undefined if nodes never crash. */
  readonly crash: Counter | undefined
  /** Undefined if there is nothing to count, because messages are either never lost or lost without limit. */
  readonly loss: Counter | undefined
  /** Undefined if messages are never duplicated. */
  readonly duplicate: Counter | undefined
  /** One counter for each client call in `Bounds.inputs`. */
  private readonly inputs: readonly Counter[]
  /** The counters of the timers that have a limit of their own. */
  private readonly timers: ReadonlyMap<TimerName, Counter>
  /** The counter that all remaining timers share. Undefined if they have no limit. */
  private readonly otherTimers: Counter | undefined
  /** How many bits of `spent` have been assigned. */
  private bitsInUse = 0

  constructor(bounds: EventBounds, losses: number | 'any') {
    const { crashes = 0, duplicates = 0, inputs = [], timeouts = {}, otherTimeouts } = bounds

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

  input(input: number): Counter | undefined {
    return this.inputs[input]
  }

  /** Returns the counter of a timer, or undefined if it may fire any number of times. */
  timer(timer: TimerName): Counter | undefined {
    return this.timers.get(timer) ?? this.otherTimers
  }

  /** Returns whether the event may happen once more. A refusal is counted for `leftOut`. */
  allowOrRecordRefusal(spent: number, counter: Counter): boolean {
    if (((spent >>> counter.shift) & counter.mask) < counter.limit) return true

    counter.refused++
    return false
  }

  /** Describes the limits that have cut the search short, for its report of what was not explored. */
  leftOut(): string[] {
    const counters = [this.crash, this.loss, this.duplicate, ...this.timers.values(), this.otherTimers]
    const reached = counters.filter((counter) => counter !== undefined).filter(({ refused }) => refused > 0)
    return reached.map(({ limitText, refused }) => `more ${limitText}, ${refused} times`)
  }

  private counterUnlessZero(what: string, limit: number): Counter | undefined {
    return limit === 0 ? undefined : this.addCounter(what, limit)
  }

  private addCounter(what: string, limit: number): Counter {
    const shift = this.bitsInUse
    // The length of `limit` in binary, such as 2 bits for a limit of 3.
    const bits = 32 - Math.clz32(limit)
    this.bitsInUse += bits
    if (this.bitsInUse > bitsMax)
      throw new RangeError(`the bounds are too large: their counters must fit in ${bitsMax} bits together`)

    return { limitText: `${what} than ${limit}`, shift, mask: 2 ** bits - 1, limit, refused: 0 }
  }
}
