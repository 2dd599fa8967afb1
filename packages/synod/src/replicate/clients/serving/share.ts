import { Rejected } from '../../../core/index.ts'
import type { Budget, Waiter } from './budget.ts'

/** What one call takes from the budget. */
export interface Claim {
  /** The length of the call's message, as it arrived. */
  readonly length: number
  /** The bytes of heap that its input takes once it is decoded. */
  readonly inputSize: number
  readonly isCommand: boolean
  readonly cancelled: boolean
  /** Whether its `inputSize` counts as decoded input in the budget. `Share` sets this. */
  isDecoded: boolean
  /** The size that is reserved for the call's response. `Share` sets this. */
  reserved: number
}

/** The lengths of what a connection has buffered: output that is not sent, and a message that is still arriving. */
interface Buffers {
  readonly unsent: number
  readonly partialInput: number
}

/** A call that waits for the budget. */
interface WaitingCall {
  readonly claim: Claim
  /** The size to reserve for its response when it is woken. */
  readonly responseSize: number
  readonly resolve: () => void
  readonly reject: (failure: Rejected) => void
}

/** An input or a result up to this size need not wait, because the limit on calls already bounds their sum. */
const smallSize = 2048
/**
 * How long one connection's queries may run between two calls of `Share.tick`. Further queries wait, so that the member
 * can serve its peers.
 */
const queryTimeSliceMs = 100

/**
 * One connection's part of the `Budget`, the memory that a member spends on all its clients. This class adds the
 * connection's use to the budget's counts, and makes its calls wait while there is no space.
 *
 * A call may have to wait at two points:
 *
 * 1. Before its input is decoded, in `begin`.
 * 2. Before its response is produced. A command waits in `reserveResult`, and a query or a stream in `waitForReadTurn`.
 *
 * When memory has been freed, the budget calls `admitNext`, which ends one such wait. If the call has been cancelled
 * meanwhile, its wait ends with a rejection. Every call that has begun gives its memory back with `finish`.
 *
 * For example, a command's message has 1 MB, its decoded input 5 MB, and its result is expected to have 3 MB:
 *
 * | Step            | May wait for           | Then adds to the budget                |
 * | --------------- | ---------------------- | -------------------------------------- |
 * | `begin`         | nothing                | 1 to `calls`, and 1 MB to `input`      |
 * | `begin`         | space for inputs       | 5 MB to `decodedInput`                 |
 * | `reserveResult` | space for output       | 3 MB to `reserved`                     |
 * | `updateBuffers` | nothing                | the actual result's length to `unsent` |
 */
export class Share implements Waiter {
  private readonly budget: Budget
  private readonly queues = {
    /** The calls that wait to decode their input. */
    inputs: [] as WaitingCall[],
    /** The commands that wait for space for their result. They keep their order. */
    commands: [] as WaitingCall[],
    /** Queries and streams. They do not queue behind commands, which may be waiting for a quorum. */
    reads: [] as WaitingCall[],
  }
  // This connection's part of the budget's counts with the same names.
  private unsent = 0
  private partialInput = 0
  private reserved = 0
  /** How long this connection's queries have run since the last tick. */
  private queryMs = 0

  constructor(budget: Budget) {
    this.budget = budget
  }

  get isWaiting(): boolean {
    const { inputs, commands, reads } = this.queues
    return inputs.length > 0 || commands.length > 0 || reads.length > 0
  }

  /** Whether this connection's client has read nearly all of its responses, and so is not to blame for congestion. */
  get keepsUpWithResponses(): boolean {
    return this.unsent <= smallSize
  }

  /**
   * Whether too much output is unsent, on this connection or on all together, to produce another response. Unlike
   * `hasOutputSpace`, this ignores reservations. A read tests it again after it is woken, when it already holds a
   * reservation, which could otherwise send it back to waiting.
   */
  get isCongested(): boolean {
    const { limits, unsent } = this.budget
    return this.unsent >= limits.connectionOutput || unsent >= limits.output
  }

  get mayRunQuery(): boolean {
    return !this.isCongested && this.queryMs < queryTimeSliceMs
  }

  /** Counts a call until `finish`. Returns undefined if its input may be decoded now, or else a promise to wait for. */
  begin(claim: Claim): Promise<void> | undefined {
    const { budget, queues } = this
    budget.calls++
    budget.input += claim.length

    // A small read never waits. A command waits behind earlier inputs even if it is small, so that commands stay in
    // order.
    const isSmallRead = !claim.isCommand && claim.inputSize <= smallSize
    const mustWait = !isSmallRead && (queues.inputs.length > 0 || !this.hasInputSpace)
    // The last argument is the size of the response, for which nothing is reserved at this stage.
    if (mustWait) return this.wait(queues.inputs, claim, 0)

    this.takeInput(claim)
    return undefined
  }

  /**
   * Reserves space for a command's result before it is proposed, since the result cannot be held back later. Returns
   * undefined if the space is reserved now, or else a promise to wait for.
   */
  reserveResult(claim: Claim, size: number): Promise<void> | undefined {
    const { commands } = this.queues
    if (commands.length > 0 || !this.fitsResult(size)) return this.wait(commands, claim, size)

    this.reserve(claim, size)
    return undefined
  }

  /**
   * Makes a query or a stream wait until it may try again to produce a response. The call holds no reservation while it
   * waits. When it is woken, `size` is reserved for it at once, so that the same free space does not wake many calls.
   */
  async waitForReadTurn(claim: Claim, size: number): Promise<void> {
    this.reserve(claim, 0)
    return this.wait(this.queues.reads, claim, size)
  }

  /** Replaces the size that is reserved for the call's response. A size of 0 releases the reservation. */
  reserve(claim: Claim, size: number): void {
    this.reserved += size - claim.reserved
    this.budget.reserved += size - claim.reserved
    claim.reserved = size
  }

  finish(claim: Claim): void {
    const { budget } = this
    budget.calls--
    budget.input -= claim.length
    if (claim.isDecoded) budget.decodedInput -= claim.inputSize
    this.reserve(claim, 0)
    budget.changed()
  }

  ranQuery(milliseconds: number): void {
    this.queryMs += milliseconds
  }

  /** Called periodically by the connection. Gives its queries a new time slice. */
  tick(): void {
    this.queryMs = 0
  }

  /** Called whenever the connection's buffers have changed. */
  updateBuffers({ unsent, partialInput }: Buffers): void {
    const { budget } = this
    budget.unsent += unsent - this.unsent
    budget.partialInput += partialInput - this.partialInput
    this.unsent = unsent
    this.partialInput = partialInput
    budget.changed()
  }

  /** Called when the connection has closed, and its calls are cancelled. Wakes the waiting ones, so that they fail. */
  close(): void {
    this.updateBuffers({ unsent: 0, partialInput: 0 })
    for (const queue of Object.values(this.queues)) for (const waiting of queue.splice(0)) wake(waiting)
  }

  /** Wakes one waiting call, and returns false if none fits. Responses go before new inputs. */
  admitNext(): boolean {
    const response = this.nextResponse()
    if (response !== undefined) {
      this.reserve(response.claim, response.responseSize)
      wake(response)
      return true
    }

    const input = this.hasInputSpace ? this.queues.inputs.shift() : undefined
    if (input === undefined) return false

    this.takeInput(input.claim)
    wake(input)
    return true
  }

  /** Takes the next call whose response has space out of its queue. Commands go before reads. */
  private nextResponse(): WaitingCall | undefined {
    const { commands, reads } = this.queues
    const [command] = commands
    if (command !== undefined && this.fitsResult(command.responseSize)) return commands.shift()
    return this.hasOutputSpace && this.mayRunQuery ? reads.shift() : undefined
  }

  private get hasInputSpace(): boolean {
    return this.budget.decodedInput < this.budget.limits.decodedInput
  }

  private get hasOutputSpace(): boolean {
    const { limits, unsent, reserved } = this.budget
    return this.unsent + this.reserved < limits.connectionOutput && unsent + reserved < limits.output
  }

  /** Any free space admits a result of any size. Otherwise, a very large one might never get its turn. */
  private fitsResult(size: number): boolean {
    return size <= smallSize || this.hasOutputSpace
  }

  private takeInput(claim: Claim): void {
    claim.isDecoded = true
    this.budget.decodedInput += claim.inputSize
  }

  /**
   * Queues a call. Commands must resume in the order in which they were woken, so `begin` and `reserveResult` return
   * this very promise, and their callers must await it directly. A further promise in between, as in an `async` method,
   * would delay some commands by a microtask.
   */
  private wait(queue: WaitingCall[], claim: Claim, responseSize: number): Promise<void> {
    return new Promise((resolve, reject) => {
      queue.push({ claim, responseSize, resolve, reject })
      this.budget.enqueue(this)
    })
  }
}

function wake({ claim, resolve, reject }: WaitingCall): void {
  if (claim.cancelled) reject(cancelled())
  else resolve()
}

export function cancelled(): Rejected {
  return new Rejected('the client no longer waits for this call', { code: 'aborted' })
}
