import { valueLengthMax } from './messages.ts'

const mebibyte = 2 ** 20

/**
 * How much memory all of a member's clients together may use. A call passes through three stages, each with its own
 * limits: its message arrives, its input is decoded, and its response waits to be sent.
 */
export interface Limits {
  /** The number of calls in flight. Beyond this, a call is refused as `overloaded`, and its client repeats it. */
  readonly calls: number
  /** The total length of the messages of the calls in flight. Beyond this, a call is refused in the same way. */
  readonly input: number
  /**
   * The total length of the messages that are still arriving. Beyond this, a long message is refused as `overloaded`.
   */
  readonly partialInput: number
  /** The bytes of heap that all decoded inputs take. Beyond this, a call waits. */
  readonly decodedInput: number
  /** The bytes of heap that one decoded input may take. A larger one is refused for good. */
  readonly oneDecodedInput: number
  /** The total length of the responses that are unsent or expected. Beyond this, a call waits. */
  readonly output: number
  /** Like `output`, but for one connection, so that a slow reader does not hold up the others. */
  readonly connectionOutput: number
  /**
   * The last resort: if unsent output and partial input together exceed this, connections are closed. The other limits
   * prevent that, unless results are much larger than expected.
   */
  readonly buffered: number
}

/**
 * Gives clients a fraction of the heap. Most of it is left to the state, and to the copies that a command needs on its
 * way through the log.
 */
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
    // A message is admitted as long as the use is below the limit. So `partialInput` and `output` can each be exceeded
    // by one message of the greatest length, which must not yet close connections.
    buffered: partialInput + output + 2 * valueLengthMax,
  }
}

/** A connection that has calls waiting for the budget. */
export interface Waiter {
  /** Whether it still has such calls. */
  readonly isWaiting: boolean
  /**
   * Whether its client has read nearly all of its own responses. If such a connection has to wait, the output is being
   * used up by other clients.
   */
  readonly keepsUpWithResponses: boolean
  /** Lets one call continue. Returns false if none fits. */
  admitNext(): boolean
}

/** For how many calls of `tick` slow readers may hold up the other clients. There are ten ticks in a second. */
const stalledTicksMax = 50

/**
 * Counts the memory that a member spends on its clients, and wakes waiting calls when some is freed. A member has one
 * budget, and each of its connections updates the counts through a `Share`.
 *
 * A call is admitted whenever the current use is below the limit, even if the call's own size takes it beyond.
 * Otherwise a very large call might never get its turn.
 */
export class Budget {
  readonly limits: Limits
  // The current use. Each of these four is bounded by the limit of the same name.
  calls = 0
  input = 0
  partialInput = 0
  decodedInput = 0

  // The sum of the next two is bounded by `limits.output`.
  /** The length of the responses that the operating system has not accepted yet. */
  unsent = 0
  /** The expected length of the responses to the calls that are still running. */
  reserved = 0

  // These predict how much a call must add to `reserved`.
  readonly commandResults: ResultSizes
  readonly queryResults: ResultSizes

  /** The connections with waiting calls, in the order of their turns. */
  private readonly waiters = new Set<Waiter>()
  /** Whether a microtask for `admitWaitingCalls` is queued. */
  private isScheduled = false
  /** For how many ticks in a row slow readers have held up the other clients. */
  private stalledTicks = 0

  constructor(limits: Limits) {
    this.limits = limits
    this.commandResults = new ResultSizes(limits.connectionOutput)
    this.queryResults = new ResultSizes(limits.connectionOutput)
  }

  /**
   * Clients that do not read their responses can fill `limits.output`, and then all others have to wait. This is true
   * once that has lasted for so long that the listener must disconnect one of the slow readers.
   */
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
    queueMicrotask(() => this.admitWaitingCalls())
  }

  /** Called periodically by the listener. Counts how long slow readers have held up the other clients. */
  tick(): void {
    const areOthersHeldUp =
      this.unsent >= this.limits.output && [...this.waiters].some((waiter) => waiter.keepsUpWithResponses)
    this.stalledTicks = areOthersHeldUp ? this.stalledTicks + 1 : 0
    this.changed()
  }

  /**
   * Lets the connections take turns, one call at a time, until no more calls fit. A connection that has had its turn is
   * moved to the end of the set. A loop over a `Set` also visits what is added meanwhile, so it gets another turn.
   */
  private admitWaitingCalls(): void {
    this.isScheduled = false
    for (const waiter of this.waiters) {
      const hasAdmitted = waiter.admitNext()
      // If none of its calls fits, the connection keeps its place for the next time.
      if (waiter.isWaiting && !hasAdmitted) continue

      this.waiters.delete(waiter)
      if (waiter.isWaiting) this.waiters.add(waiter)

      // There is space for output again, so the stall, if any, is over.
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

  /**
   * The prediction rises to a larger size at once, and otherwise falls by 5% with each result. Pass only names that the
   * machine declares: no name is ever removed, so a client could otherwise fill the map.
   */
  record(name: string, size: number): void {
    const decayedSize = Math.floor(0.95 * (this.sizes.get(name) ?? 0))
    this.sizes.set(name, Math.max(size, decayedSize))
  }
}
