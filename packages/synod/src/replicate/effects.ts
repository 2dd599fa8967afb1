import type { Logger } from '../core/index.ts'
import type { LocalMember } from './local-member.ts'

/** The second argument of `perform`. */
export interface EffectDetails {
  /** Identifies the effect. It is the same for every attempt, so use it as an idempotency key. */
  readonly id: number
  /** Aborted when this member loses leadership or stops. From then on, another member may perform the effect. */
  readonly signal: AbortSignal
}

/** A function that performs one effect, such as sending an email. It may return a promise. */
export type Perform<Effect> = (effect: Effect, details: EffectDetails) => unknown

export interface EffectsParts<Effect> {
  readonly member: Pick<LocalMember, 'status' | 'now' | 'read' | 'submit'>
  readonly state: { readonly effects: ReadonlyMap<number, unknown> }
  readonly perform: Perform<Effect>
  /** Maximum number of concurrent calls of `perform`. */
  readonly concurrency: number
  readonly log: Logger
}

/** Maximum number of effects that are started but not recorded. A new leader may repeat all of them. */
const unrecordedMax = 5000
const retryMs = 1000
/** A `perform` that never waits must not block the event loop for longer than this. */
const sliceMs = 10

/**
 * Performs the state machine's effects on the leader, and starts them in order. The log records which effects are done,
 * so the next leader continues with the rest. It may repeat those that were performed but not yet recorded.
 */
export class Effects<Effect> {
  private readonly parts: EffectsParts<Effect>
  private readonly begun = new Set<number>()
  /** Performed here, and not recorded in the log yet. */
  private readonly performed = new Set<number>()
  /** When each failed effect is retried, earliest first. */
  private readonly pausedUntil = new Map<number, number>()
  /** The rest of the current pass over the machine's effects. It includes those that are added meanwhile. */
  private pass: Iterator<number> | undefined
  private performing = 0
  /** Each failure since the last `advance` counts as a call in progress, which slows retries during an outage. */
  private failures = 0
  private sliceEnd = 0
  /** The current leadership. `end` is aborted when it is lost. `ready` is set once earlier leaders' work is known. */
  private leadership: { readonly term: number; readonly end: AbortController; ready: boolean } | undefined

  constructor(parts: EffectsParts<Effect>) {
    this.parts = parts
  }

  /** Called periodically, outside the member. Starts the pending effects. */
  advance(): void {
    const { member, state } = this.parts
    if (!this.leads) this.end()
    const { leading, term } = member.status
    if (!leading || state.effects.size === 0) return
    if (this.leadership === undefined) {
      const leadership = { term, end: new AbortController(), ready: false }
      this.leadership = leadership
      void this.prepare(leadership)
    }
    this.failures = 0
    this.pass ??= state.effects.keys()
    this.sliceEnd = member.now() + sliceMs
    this.beginMore()
  }

  private get leads(): boolean {
    const { leading, term } = this.parts.member.status
    return leading && this.leadership?.term === term
  }

  /** After a linearizable read, everything that earlier leaders recorded has been applied here. */
  private async prepare(leadership: { ready: boolean }): Promise<void> {
    const read = await this.parts.member.read(() => undefined)
    if (!(read instanceof Error)) leadership.ready = true
    else if (this.leadership === leadership) this.leadership = undefined
  }

  private beginMore(): void {
    const { member, state, concurrency } = this.parts
    while (this.performing + this.failures < concurrency && this.begun.size < unrecordedMax) {
      const { leadership } = this
      const now = member.now()
      if (leadership?.ready !== true || now >= this.sliceEnd || !this.leads) return
      const id = this.next(now)
      if (id === undefined) return
      if (state.effects.has(id)) void this.begin(id, state.effects.get(id) as Effect, leadership.end.signal)
      else this.performed.delete(id)
    }
  }

  private next(now: number): number | undefined {
    const [retry] = this.pausedUntil
    if (retry !== undefined && retry[1] <= now) {
      this.pausedUntil.delete(retry[0])
      return retry[0]
    }
    for (let next = this.pass?.next(); next?.done === false; next = this.pass?.next())
      if (!this.begun.has(next.value) && !this.pausedUntil.has(next.value)) return next.value
    this.pass = undefined
    return undefined
  }

  private async begin(id: number, effect: Effect, signal: AbortSignal): Promise<void> {
    const { member, log } = this.parts
    this.begun.add(id)
    try {
      if (!this.performed.has(id)) await this.performOne(effect, { id, signal })
      await this.record(id)
      this.performed.delete(id)
      // The record took at least one tick.
      this.sliceEnd = member.now() + sliceMs
    } catch (error) {
      log.warn('an effect failed and will be retried', { id, error })
      this.pausedUntil.set(id, member.now() + retryMs)
    }
    this.begun.delete(id)
    this.beginMore()
  }

  /** The next effect starts as soon as this one is performed, and does not wait for its record. */
  private async performOne(effect: Effect, details: EffectDetails): Promise<void> {
    this.performing++
    try {
      // A copy, because the original is replicated state, which snapshots and later attempts use.
      await this.parts.perform(structuredClone(effect), details)
    } catch (error) {
      this.failures++
      throw error
    } finally {
      this.performing--
    }
    this.performed.add(details.id)
    this.beginMore()
  }

  /**
   * Records the effect as done, even if leadership was lost, so that the new leader need not repeat it. Throws
   * immediate rejections, such as a full disk, because retrying them without a pause would be a busy loop.
   */
  private async record(id: number): Promise<void> {
    for (;;) {
      const recorded = await this.parts.member.submit({ type: 'performed', effect: id })
      if (!(recorded instanceof Error) || recorded.detail.code === 'stopping') return
      if (recorded.detail.code === 'no-space' || recorded.detail.code === 'overloaded') throw recorded
    }
  }

  /** Called when this member loses leadership or stops. */
  end(): void {
    this.leadership?.end.abort()
    this.leadership = undefined
    this.pass = undefined
  }
}
