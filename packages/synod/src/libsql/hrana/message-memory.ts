/**
 * Takes the memory for one message from its member's budget. "Memory" in README.md has the rules.
 *
 * @module
 */
import type { SqlOutcome } from '../sql/contract.ts'
import { ResultRefused, type ResultSize } from '../sql/result-size.ts'
import { resultCodes } from '../client/result-codes.ts'
import { HttpError } from './access.ts'
import type { Budget, Share } from './budget.ts'
import { costPerBlob, costPerEncodedByte, costPerResultByte, inMebibytes, moreMemory, type Limits } from './limits.ts'
import { costOfJson, costOfSql, hasMoreResultsThan } from './request-cost.ts'
import { parseMessage, type Endpoint, type Message } from './requests.ts'

interface MessageMemoryParts {
  readonly budget: Budget
  readonly limits: Limits
}

/** A statement that has found no room waits for this many times what it has had, so it is seldom run more than twice. */
const growthAfterWait = 16

/** A client gets this only if the statement cannot wait, because its message's earlier results hold a share. */
const noRoom = 'other requests have the memory that the result needs: try again, or send fewer queries at once'

export function isForLackOfRoom(outcome: SqlOutcome | undefined): boolean {
  return outcome?.type === 'failure' && outcome.message === noRoom
}

export class MessageMemory {
  private readonly budget: Budget
  private readonly limits: Limits
  private readonly share: Share
  /** Undefined until the message is admitted. */
  private message: Message | undefined
  /** The cost of the request, and of the results that are encoded. */
  private cost = 0
  /** Whether a share must have room for the largest results, because a later statement could not wait for that. */
  private needsReserve = false
  /** While statements run that could be stopped and run again, this is their number. */
  private repeatable: number | undefined
  /** The share for which they must wait, once they were stopped. */
  private wanted = 0
  /** Whether statements are running that must not fail for lack of room. */
  private mustFinish = false
  private isCancelled = false
  private isReleased = false

  constructor({ budget, limits }: MessageMemoryParts) {
    this.budget = budget
    this.limits = limits
    this.share = budget.newShare()
  }

  private get reserve(): number {
    return this.limits.responseBytes * costPerResultByte
  }

  /**
   * Parses a message once there is room for it. Returns undefined if it is cancelled first. Throws `Malformed`, or an
   * `HttpError` if the message can never fit.
   */
  async admit(endpoint: Endpoint, body: Uint8Array, holdsWriteLock: boolean): Promise<Message | undefined> {
    const jsonCost = costOfJson(body)
    checkFits(jsonCost, this.limits)

    if (!this.isCancelled && !this.take(jsonCost, holdsWriteLock)) await this.budget.claim(this.share, jsonCost)

    // The whole cost shows only in the parsed message. If there is no room for that, the message is parsed again later.
    while (!this.isCancelled && !this.tryParse(endpoint, body, jsonCost, holdsWriteLock))
      await this.budget.claim(this.share, this.wanted)
    return this.message
  }

  private tryParse(endpoint: Endpoint, body: Uint8Array, jsonCost: number, holdsWriteLock: boolean): boolean {
    const message = parseMessage(endpoint, body)
    const { bytes: sqlCost, hasScriptWithRows } = costOfSql(message)
    this.cost = jsonCost + sqlCost
    checkFits(this.cost, this.limits)

    const isLarge = this.cost > this.limits.smallMessageBytes
    this.needsReserve = hasScriptWithRows || (isLarge && hasMoreResultsThan(0, message))
    this.wanted = this.cost + (this.needsReserve ? this.reserve : 0)

    if (this.take(this.wanted, holdsWriteLock)) this.message = message
    return this.message !== undefined
  }

  /** Gives the share this size, and says whether that was possible without waiting. */
  private take(bytes: number, mayOverdraw: boolean): boolean {
    const { budget, share } = this
    if (bytes <= this.limits.smallMessageBytes) return true
    if (!mayOverdraw) return budget.tryResize(share, bytes)

    budget.resize(share, bytes)
    return true
  }

  /**
   * Calls `attempt`, which runs this many statements, all or none. If it says that they have found no room for their
   * rows, this waits for that, and calls it again.
   */
  async withRoom<Result>(
    count: number,
    attempt: () => Promise<Result>,
    lacksRoom: (result: Result) => boolean,
  ): Promise<Result> {
    // Any other message holds memory that it could not give back while it waits.
    const mayWait = this.share.bytes === 0

    this.repeatable = mayWait ? count : undefined
    try {
      for (;;) {
        const result = await attempt()
        if (!mayWait || !lacksRoom(result)) return result

        if (!this.isCancelled) await this.budget.claim(this.share, this.wanted)
        if (this.isCancelled) return result
      }
    } finally {
      this.repeatable = undefined
    }
  }

  /** Calls `run`, whose statements could not run again if they were stopped. Their rows may overdraw the budget. */
  withoutStopping<Result>(run: () => Promise<Result>): Promise<Result> {
    this.mustFinish = true
    return run().finally(() => (this.mustFinish = false))
  }

  /** Makes room for rows of this size, or throws `ResultRefused`. */
  growForRows({ bytes, blobs }: ResultSize, holdsWriteLock: boolean): void {
    // A statement that was given up may still return rows. Nobody would give their share back if the message has ended,
    // or if it waits for a new share.
    if (this.isReleased || this.budget.isWaiting(this.share)) return

    const { message, repeatable, share } = this
    const needed = this.cost + bytes * costPerResultByte + blobs * costPerBlob
    if (needed <= share.bytes + this.limits.smallMessageBytes) return
    if (holdsWriteLock || this.mustFinish) return this.budget.resize(share, needed)

    // Once the message has a share, its later statements cannot wait, so it must take their room now.
    if (share.bytes === 0 && message !== undefined) this.needsReserve = hasMoreResultsThan(repeatable ?? 0, message)

    const reserved = Math.max(needed, this.cost + this.reserve)
    if (this.budget.tryResize(share, this.needsReserve ? reserved : needed)) return

    // Only many blobs need more than the reserve.
    const most = needed < reserved ? reserved : 2 * needed
    this.wanted = this.needsReserve ? most : Math.min(most, needed * growthAfterWait)
    throw new ResultRefused(noRoom, resultCodes.busy)
  }

  /** Counts a part of the response, whose rows, if any, are no longer needed. */
  noteEncoded(length: number): void {
    this.cost += length * costPerEncodedByte
    if (this.cost > this.share.bytes + this.limits.smallMessageBytes) this.budget.resize(this.share, this.cost)
  }

  /** Called when the caller has gone. The message then waits for nothing. */
  cancel(): void {
    this.isCancelled = true
    this.budget.withdrawClaim(this.share)
  }

  release(): void {
    this.isReleased = true
    this.budget.resize(this.share, 0)
  }
}

/** Throws what `admit` would. The parsed message is garbage at once, so it needs no share. */
export function checkMessage(endpoint: Endpoint, body: Uint8Array, limits: Limits): void {
  const jsonCost = costOfJson(body)
  checkFits(jsonCost, limits)
  checkFits(jsonCost + costOfSql(parseMessage(endpoint, body)).bytes, limits)
}

function checkFits(cost: number, { requestCost }: Limits): void {
  if (cost <= requestCost) return

  const problem = `the request needs about ${inMebibytes(cost)} of memory, but may have ${inMebibytes(requestCost)}`
  throw new HttpError(413, 'SQLITE_TOOBIG', `${problem}: split it into several, or ${moreMemory}`)
}
