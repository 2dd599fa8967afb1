import { retryMs } from '../base/alarm.ts'
import type { LocalMember } from '../base/local-member.ts'

interface PerformCallsParts {
  readonly member: Pick<LocalMember, 'now'>
  readonly concurrency: number
  /** How long a call may take, in milliseconds. */
  readonly timeout: number
}

/** A call of `perform` that is in progress. */
interface Call {
  readonly began: number
  readonly controller: AbortController
  /** Rejects the promise that waits for the call, although `perform` itself may still be running. */
  readonly fail: (error: unknown) => void
}

/** Calls that keep all other effects waiting for this long are reported. */
const blockedMs = 10_000

/**
 * The leader performs each effect, such as sending an email, by calling the user's `perform`. This class keeps the
 * calls in progress. Each takes one of `concurrency` _places_, until it ends or times out.
 */
export class PerformCalls {
  private readonly parts: PerformCallsParts
  /** By the effect's ID, oldest first. */
  private readonly calls = new Map<number, Call>()
  /**
   * A failed call of `perform` keeps its place in `concurrency` for a moment. Otherwise, an outage in which every call
   * fails at once would have all waiting effects tried in a burst. This is the number of places that are held so.
   */
  private heldPlaces = 0
  /** When the held places become free again. */
  private placesHeldUntil = 0

  /** If no new call begins by this time, the calls in progress count as blocking the other effects. */
  private blockedAt = Infinity

  constructor(parts: PerformCallsParts) {
    this.parts = parts
  }

  get hasFreePlace(): boolean {
    return this.calls.size + this.heldPlaces < this.parts.concurrency
  }

  /** The times at which `expire`, `takeBlocking` and `freeHeldPlacesIfDue` are next due. Some may be past. */
  get deadlines(): number[] {
    const [oldestCall] = this.calls.values()
    const nextTimeout = (oldestCall?.began ?? Infinity) + this.parts.timeout
    return [nextTimeout, this.blockedAt, this.placesHeldUntil]
  }

  add(id: number, call: Call): void {
    this.blockedAt = call.began + blockedMs
    this.calls.set(id, call)
  }

  delete(id: number): void {
    this.calls.delete(id)
  }

  holdPlace(): void {
    if (this.heldPlaces === 0) this.placesHeldUntil = this.parts.member.now() + retryMs
    this.heldPlaces++
  }

  freeHeldPlacesIfDue(): void {
    if (this.parts.member.now() >= this.placesHeldUntil) this.heldPlaces = 0
  }

  /**
   * Fails and aborts the calls that have exceeded their timeout. Their places become free a moment later: `fail` ends
   * the wait in `Effects.performOne`, which then calls `delete`.
   */
  expire(): void {
    const { member, timeout } = this.parts
    for (const call of this.calls.values()) {
      // The oldest call comes first, so if this one still has time, all the others do.
      if (member.now() - call.began < timeout) return

      const error = new DOMException(
        `\`perform\` took longer than the \`effectTimeout\` of ${timeout} ms`,
        'TimeoutError',
      )
      call.fail(error)
      call.controller.abort(error)
    }
  }

  /** If slow calls have occupied all places for a long time, returns the IDs of their effects, but only once. */
  takeBlocking(): number[] | undefined {
    const { member, concurrency } = this.parts
    if (this.calls.size < concurrency || member.now() < this.blockedAt) return undefined

    this.blockedAt = Infinity
    return [...this.calls.keys()]
  }

  abortAll(): void {
    for (const { controller } of this.calls.values()) controller.abort()
  }
}
