import { Rejected } from '../../core/index.ts'
import type { Budget, Waiter } from './budget.ts'

/** What one call takes from the budget. */
export interface Claim {
  /** The length of its message. */
  readonly length: number
  /** The heap size of its input. */
  readonly inputSize: number
  readonly isCommand: boolean
  readonly cancelled: boolean
  /** Whether its `inputSize` counts as decoded input in the budget. `Share` sets this. */
  isDecoded: boolean
  /** The size that is reserved for its response. `Share` sets this. */
  reserved: number
}

interface Buffers {
  readonly unsent: number
  readonly partialInput: number
}

/** A call that waits for the budget. */
interface Turn {
  readonly claim: Claim
  /** The size of the expected response. */
  readonly size: number
  readonly resolve: () => void
  readonly reject: (failure: Rejected) => void
}

/** An input or a result up to this size need not wait, because the limit on calls already bounds their sum. */
const smallSize = 2048
/** How long one connection's queries may run between two ticks. The member then attends to its peers and to pings. */
const querySliceMs = 100

/**
 * One connection's part of the `Budget`. A call waits here before its input is decoded, and before its response is
 * produced. `begin` and `reserveResult` return a promise only if the call must wait. It rejects if the call has
 * been cancelled when its turn comes.
 */
export class Share implements Waiter {
  private readonly budget: Budget
  /**
   * The calls that wait to decode their input, to be proposed, and to read. Commands keep their order. Reads have their
   * own queue, because commands may be waiting for a quorum.
   */
  private readonly queues = { inputs: [] as Turn[], commands: [] as Turn[], reads: [] as Turn[] }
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

  /**
   * Little is unsent, so this client reads its responses. If its calls wait for output, other clients are the cause.
   */
  get isHeldUp(): boolean {
    return this.unsent <= smallSize
  }

  /** Whether no response should be produced now. */
  get isCongested(): boolean {
    const { limits, unsent } = this.budget
    return this.unsent >= limits.connectionOutput || unsent >= limits.output
  }

  get mayRunQuery(): boolean {
    return !this.isCongested && this.queryMs < querySliceMs
  }

  /** Counts a call until `finish`. Returns undefined if its input may be decoded now, or else a promise to wait for. */
  begin(claim: Claim): Promise<void> | undefined {
    const { budget, queues } = this
    budget.calls++
    budget.input += claim.length

    const isSmallRead = !claim.isCommand && claim.inputSize <= smallSize
    if (!isSmallRead && (queues.inputs.length > 0 || !this.hasInputSpace)) return this.wait(queues.inputs, claim, 0)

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

  /** Waits until a query or a stream may try again. The reservation keeps too many from trying at once. */
  async readTurn(claim: Claim, size: number): Promise<void> {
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

  tick(): void {
    this.queryMs = 0
  }

  /** Called whenever the connection's buffers have changed. */
  count({ unsent, partialInput }: Buffers): void {
    const { budget } = this
    budget.unsent += unsent - this.unsent
    budget.partialInput += partialInput - this.partialInput
    this.unsent = unsent
    this.partialInput = partialInput
    budget.changed()
  }

  /** Wakes all waiting calls, which must have been cancelled. */
  close(): void {
    this.count({ unsent: 0, partialInput: 0 })
    for (const queue of Object.values(this.queues)) for (const turn of queue.splice(0)) wake(turn)
  }

  /** Wakes one waiting call, and returns false if none fits. Responses go before new inputs. */
  admitNext(): boolean {
    const turn = this.nextResponse()
    if (turn !== undefined) {
      this.reserve(turn.claim, turn.size)
      wake(turn)
      return true
    }

    const input = this.hasInputSpace ? this.queues.inputs.shift() : undefined
    if (input === undefined) return false

    this.takeInput(input.claim)
    wake(input)
    return true
  }

  private nextResponse(): Turn | undefined {
    const { commands, reads } = this.queues
    const [command] = commands
    if (command !== undefined && this.fitsResult(command.size)) return commands.shift()
    return this.hasOutputSpace && this.mayRunQuery ? reads.shift() : undefined
  }

  private get hasInputSpace(): boolean {
    return this.budget.decodedInput < this.budget.limits.decodedInput
  }

  private get hasOutputSpace(): boolean {
    const { limits, unsent, reserved } = this.budget
    return this.unsent + this.reserved < limits.connectionOutput && unsent + reserved < limits.output
  }

  private fitsResult(size: number): boolean {
    return size <= smallSize || this.hasOutputSpace
  }

  private takeInput(claim: Claim): void {
    claim.isDecoded = true
    this.budget.decodedInput += claim.inputSize
  }

  /** Calls resume in the order in which they are woken, provided that each awaits this very promise. */
  private wait(queue: Turn[], claim: Claim, size: number): Promise<void> {
    return new Promise((resolve, reject) => {
      queue.push({ claim, size, resolve, reject })
      this.budget.enqueue(this)
    })
  }
}

function wake({ claim, resolve, reject }: Turn): void {
  if (claim.cancelled) reject(cancelled())
  else resolve()
}

export function cancelled(): Rejected {
  return new Rejected('the client no longer waits for this call', { code: 'aborted' })
}
