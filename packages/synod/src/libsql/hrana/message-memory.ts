/**
 * Counts the memory of one message, as it is taken. "Memory" in README.md has the rules.
 *
 * @module
 */
import type { SqlOutcome } from '../sql/contract.ts'
import { ResultRefused, type ResultSize } from '../sql/result-size.ts'
import { resultCodes } from '../client/result-codes.ts'
import type { Budget, Share } from './budget.ts'
import { costPerBlob, costPerEncodedByte, costPerResultByte } from './limits.ts'

/** A statement that has found no room waits for this many times what its rows had taken, so it seldom runs a third time. */
const growthAfterWait = 8

/** No client sees this, because the statement runs again unless its caller has gone. */
const noRoom = 'other requests have the memory that the result needs'

export function isForLackOfRoom(outcome: SqlOutcome | undefined): boolean {
  return outcome?.type === 'failure' && outcome.message === noRoom
}

export class MessageMemory {
  private readonly budget: Budget
  private readonly share: Share
  /** The share may be this much smaller than what the message has taken. */
  private readonly uncountedBytes: number
  /** The cost of the request, and of the results that are encoded. */
  private cost: number
  /** Whether statements are running that can be stopped, and run again. */
  private mayStop = false
  /** The share for which they must wait, once they were stopped. */
  private wanted = 0
  private isCancelled = false
  private isEnded = false

  constructor(budget: Budget, requestCost: number, uncountedBytes: number) {
    this.budget = budget
    this.share = budget.newShare()
    this.cost = requestCost
    this.uncountedBytes = uncountedBytes
  }

  /** Takes the memory for the request, and says whether that was possible without waiting. */
  tryAdmit(holdsWriteLock: boolean): boolean {
    return this.tryGrow(this.cost, holdsWriteLock)
  }

  /** Waits for that memory, and takes it. Returns false if the caller has gone. */
  async admitLater(): Promise<boolean> {
    return (await this.waitFor(this.cost)) && this.tryGrow(this.cost, true)
  }

  /** Returns false if the caller has gone. */
  private async waitFor(bytes: number): Promise<boolean> {
    if (!this.isCancelled) await this.budget.claim(this.share, bytes)
    return !this.isCancelled
  }

  /**
   * Calls `attempt`, whose statements run all or none. If they have found no room for their rows, this waits for that,
   * and calls it again. The rows of any other statement may overdraw the budget.
   */
  async withRoom<Result>(attempt: () => Promise<Result>, lacksRoom: (result: Result) => boolean): Promise<Result> {
    this.mayStop = true
    try {
      for (;;) {
        const result = await attempt()
        if (!lacksRoom(result)) return result

        // The rows are garbage by now.
        this.budget.resize(this.share, Math.min(this.share.bytes, this.cost))
        if (!(await this.waitFor(this.wanted))) return result
      }
    } finally {
      this.mayStop = false
    }
  }

  /** Makes room for rows of this size, or throws `ResultRefused`. */
  growForRows({ bytes, blobs }: ResultSize, holdsWriteLock: boolean): void {
    // A statement that was given up may still return rows. Nobody would give their share back.
    if (this.isEnded) return

    const rowsCost = bytes * costPerResultByte + blobs * costPerBlob
    if (this.tryGrow(this.cost + rowsCost, holdsWriteLock || !this.mayStop)) return

    this.wanted = this.cost + rowsCost * growthAfterWait
    throw new ResultRefused(noRoom, resultCodes.busy)
  }

  /** Counts a part of the response, whose rows, if any, are no longer needed. */
  noteEncoded(length: number): void {
    this.cost += length * costPerEncodedByte
    this.tryGrow(this.cost, true)
  }

  private tryGrow(bytes: number, mayOverdraw: boolean): boolean {
    const { budget, share } = this
    if (bytes <= share.bytes + this.uncountedBytes) return true
    if (!mayOverdraw) return budget.tryResize(share, bytes)

    budget.resize(share, bytes)
    return true
  }

  /** Called when the caller has gone. The message then waits for nothing. */
  cancel(): void {
    this.isCancelled = true
    this.budget.withdrawClaim(this.share)
  }

  /** Gives back all but the memory for the response. Whoever sends that must release the returned share. */
  end(responseBytes: number): Share {
    this.isEnded = true

    const cost = responseBytes * costPerEncodedByte
    if (cost > this.uncountedBytes) this.budget.resize(this.share, cost)
    else this.budget.release(this.share)
    return this.share
  }
}
