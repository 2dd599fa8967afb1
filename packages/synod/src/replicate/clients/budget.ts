import { valueLengthMax } from './messages.ts'

const mebibyte = 2 ** 20

/** What all of a member's clients together may use. Unless noted, these are lengths of encoded text. */
export interface Limits {
  /** The number of calls in flight. Beyond this, a call is refused as `overloaded`, and its client repeats it. */
  readonly calls: number
  /** The messages of the calls in flight. Beyond this, a call is refused in the same way. */
  readonly input: number
  /** Messages that have not arrived completely. Beyond this, a long one is refused as `overloaded`. */
  readonly partialInput: number
  /** The heap size of the decoded inputs. Beyond this, a call waits. */
  readonly decodedInput: number
  /** The heap size of one decoded input. A larger one is refused for good. */
  readonly oneDecodedInput: number
  /** Unsent and expected responses. Beyond this, a call waits. */
  readonly output: number
  /** Like `output`, but for one connection, so that a slow reader does not hold up the others. */
  readonly connectionOutput: number
  /** Unsent output and partial input. Only unexpected results get this far, and connections are then closed. */
  readonly buffered: number
}

/** Most of the heap is left to the state, and to the copies that a command needs on its way through the log. */
export function limitsFor(heapBytes: number): Limits {
  const partialInput = Math.min(heapBytes / 16, 128 * mebibyte)
  const output = Math.min(heapBytes / 8, 256 * mebibyte)
  return {
    calls: Math.min(heapBytes / 16_384, 32_768),
    input: Math.min(heapBytes / 8, 64 * mebibyte),
    partialInput,
    decodedInput: heapBytes / 8,
    oneDecodedInput: heapBytes / 4,
    output,
    connectionOutput: output / 16,
    // `partialInput` and `output` can each be exceeded by one value.
    buffered: partialInput + output + 2 * valueLengthMax,
  }
}

/** A connection that has calls waiting for the budget. */
export interface Waiter {
  readonly isWaiting: boolean
  /** Whether its client has read nearly all of its own responses, so that it waits only because of other clients. */
  readonly isHeldUp: boolean
  /** Lets one call continue. Returns false if none fits. */
  admitNext(): boolean
}

/** For how many ticks slow readers may hold up the other clients. */
const stalledTicksMax = 50

/**
 * The memory that a member spends on its clients. The `ClientListener` has one budget, and each connection keeps its
 * counts current through a `Share`. A call is admitted while a count is below its limit, so that even the largest one
 * gets its turn.
 */
export class Budget {
  readonly limits: Limits
  // The current use. Each of these four is bounded by the limit of the same name.
  calls = 0
  input = 0
  partialInput = 0
  decodedInput = 0
  /** The length of the responses that the operating system has not accepted yet. */
  unsent = 0
  /** The expected size of the responses that calls in flight have reserved. */
  reserved = 0
  readonly commandResults: ResultSizes
  readonly queryResults: ResultSizes
  /** In the order of their turns. */
  private readonly waiters = new Set<Waiter>()
  private isScheduled = false
  private stalledTicks = 0

  constructor(limits: Limits) {
    this.limits = limits
    this.commandResults = new ResultSizes(limits.connectionOutput)
    this.queryResults = new ResultSizes(limits.connectionOutput)
  }

  /** Whether slow readers have used up the output for so long that the listener must disconnect one of them. */
  get isStalled(): boolean {
    return this.stalledTicks >= stalledTicksMax && this.unsent >= this.limits.output
  }

  enqueue(waiter: Waiter): void {
    this.waiters.add(waiter)
    this.changed()
  }

  /** Called when a waiting call may fit now. */
  changed(): void {
    if (this.isScheduled || this.waiters.size === 0) return
    this.isScheduled = true
    queueMicrotask(() => this.admit())
  }

  /** Called periodically by the listener. Counts how long slow readers have held up the other clients. */
  tick(): void {
    const areOthersHeldUp = this.unsent >= this.limits.output && [...this.waiters].some((waiter) => waiter.isHeldUp)
    this.stalledTicks = areOthersHeldUp ? this.stalledTicks + 1 : 0
    this.changed()
  }

  /** Connections take turns. One that has had its turn goes to the end of the set, where this loop meets it again. */
  private admit(): void {
    this.isScheduled = false
    for (const waiter of this.waiters) {
      const hasAdmitted = waiter.admitNext()
      if (waiter.isWaiting && !hasAdmitted) continue

      this.waiters.delete(waiter)
      if (waiter.isWaiting) this.waiters.add(waiter)
      if (this.unsent < this.limits.output) this.stalledTicks = 0
    }
  }
}

/** Predicts the size of a result from the recent ones of the same command or query. */
class ResultSizes {
  private readonly sizes = new Map<string, number>()
  /** The prediction for a name that has had no result yet. */
  private readonly unknownSize: number

  constructor(unknownSize: number) {
    this.unknownSize = unknownSize
  }

  expected(name: string): number {
    return this.sizes.get(name) ?? this.unknownSize
  }

  /** The prediction rises at once, and falls slowly. Pass only declared names, because none is ever removed. */
  record(name: string, size: number): void {
    const decayed = Math.floor(0.95 * (this.sizes.get(name) ?? 0))
    this.sizes.set(name, Math.max(size, decayed))
  }
}
