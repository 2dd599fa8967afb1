import { isError, type Logger } from '../../core/index.ts'
import { retryMs, type Alarm } from '../base/alarm.ts'
import type { LocalMember } from '../base/local-member.ts'
import type { Signals } from '../base/signals.ts'
import type { ReplicaState } from '../base/states.ts'
import type { Events } from '../streams/events.ts'
import { PerformCalls } from './perform-calls.ts'
import { RetrySchedule } from './retry-schedule.ts'

/** The second argument of `perform`. */
export interface EffectDetails {
  /** Identifies the effect. It is the same for every attempt, so use it as an idempotency key. */
  readonly id: number
  /** Aborted after `effectTimeout`, or when this member loses leadership or stops. Another attempt may then begin. */
  readonly signal: AbortSignal
}

/** A function that performs one effect, such as sending an email. It may return a promise. */
export type Perform<Effect> = (effect: Effect, details: EffectDetails) => unknown

export interface EffectsParts<Effect> {
  readonly member: Pick<LocalMember, 'status' | 'now' | 'alarm' | 'read' | 'submit'>
  /** `effects` has the effects that are not yet recorded as done, by ID. `lastEffect` is the newest ID. */
  readonly machine: { readonly effects: ReadonlyMap<number, unknown>; readonly lastEffect: number }
  readonly state: ReplicaState
  readonly signals: Signals
  readonly perform: Perform<Effect>
  /** Maximum number of concurrent calls of `perform`. */
  readonly concurrency: number
  /** How long a call of `perform` may take, in milliseconds. */
  readonly timeout: number
  readonly events: Pick<Events, 'report'>
  readonly log: Logger
}

/** Maximum number of effects that are started but not recorded. A new leader may repeat all of them. */
const unrecordedMax = 5000
/** Once an effect has failed this often, each failure is reported as an event. */
const failuresBeforeReport = 3
/** A `perform` that never waits must not block the event loop for longer than this. */
const timeSliceMs = 10

/**
 * A command can request an _effect_: work outside the state machine, such as sending an email. This class does that
 * work on the leader. For each effect, in order, it calls the user's `perform`, and then _records_ in the log that the
 * effect is done. The next leader continues with the unrecorded effects, so it may repeat some that were performed.
 *
 * The work is driven by `advance`, which runs whenever the alarm goes off. It begins effects until `concurrency` calls
 * of `perform` are in progress. An effect goes through these stages:
 *
 * 1. It waits in `machine.effects`, until the `scan` over that map reaches it.
 * 2. `perform` is called. The effect is now in `begun` and in `calls`.
 * 3. The call succeeds. The effect moves from `calls` to `performed`, and its record is proposed.
 * 4. The record is applied. The effect leaves `machine.effects`, `begun` and `performed`.
 *
 * If the call or the record fails, the effect leaves `begun`, and pauses in `retries` until its next attempt.
 */
export class Effects<Effect> {
  private readonly parts: EffectsParts<Effect>
  private readonly alarm: Alarm
  /** The ID of the machine's newest effect when this class last looked. */
  private lastSeenId = 0
  /**
   * This member's current period as the leader. `ready` is set once it knows which effects earlier leaders have
   * recorded. Each period has a new object, so code that has waited compares the objects to detect a change.
   */
  private leadership: { readonly term: number; ready: boolean } | undefined
  /** Iterates over the IDs in `machine.effects`, including those added meanwhile. Undefined once it has seen all. */
  private scan: Iterator<number> | undefined

  /** The IDs of the effects that are being performed or recorded. */
  private readonly begun = new Set<number>()
  /**
   * The calls of `perform` that are in progress. Each takes one of `concurrency` _places_. After a failure, the place
   * stays _held_ for a moment. Otherwise, an outage in which every call fails at once would cause a burst of calls.
   */
  private readonly calls: PerformCalls
  /** The IDs of the effects that were performed here, but are not recorded in the log yet. */
  private readonly performed = new Set<number>()

  /** The effects that have failed under the current leadership. */
  private readonly retries = new RetrySchedule()

  /** When `beginMore` must yield to the event loop. */
  private timeSliceEnd = 0
  /** When `advance` last ran. Whatever was due by then has been dealt with, and needs no alarm. */
  private advancedAt = 0

  constructor(parts: EffectsParts<Effect>) {
    this.parts = parts
    this.alarm = parts.member.alarm(() => this.advance())
    this.calls = new PerformCalls(parts)
  }

  start(): void {
    const { member, machine, state, signals } = this.parts
    signals.statusChanged.on(this.alarm.soon)

    signals.applied.on(() => {
      if (machine.lastEffect === this.lastSeenId) return
      this.lastSeenId = machine.lastEffect
      if (member.status.leading) this.alarm.soon()
    })
    state.changed.on(() => {
      // While this member's state may be wrong, or once it has stopped, its calls of `perform` are aborted. That runs
      // the user's abort listeners, which must not run inside the member, so it is left to a microtask.
      if (state.isDoubted || state.name === 'stopped') queueMicrotask(() => this.endLeadership())
      else this.alarm.soon()
    })
  }

  /** Does whatever is due: notices a change of leadership, expires slow calls, and begins pending effects. */
  private advance(): void {
    const { member, machine, state } = this.parts
    this.advancedAt = member.now()
    if (!this.isStillLeading) this.endLeadership()
    this.calls.expire()

    const { leading, term } = member.status
    if (!leading || !state.allows.leaderWork || machine.effects.size === 0) return this.setAlarm()

    if (this.leadership === undefined) {
      this.leadership = { term, ready: false }
      void this.catchUp(this.leadership)
    }

    this.calls.freeHeldPlacesIfDue()
    this.scan ??= machine.effects.keys()
    this.timeSliceEnd = member.now() + timeSliceMs
    this.reportIfBlocked()
    this.beginMore()
  }

  /** Sets the alarm for the next deadline. Other reasons to continue, such as a call's end, need no alarm. */
  private setAlarm(): void {
    const deadlines = [...this.calls.deadlines, ...this.retries.nextTimes]
    this.alarm.at(Math.min(...deadlines.filter((time) => time > this.advancedAt)))
  }

  /** Warns once if slow calls have occupied all of `concurrency` for a long time, while other effects are waiting. */
  private reportIfBlocked(): void {
    const { machine, log, events } = this.parts
    const waiting = machine.effects.size - this.begun.size
    const ids = waiting > 0 ? this.calls.takeBlocking() : undefined
    if (ids === undefined) return

    log.warn('slow effects are blocking the others: lower `effectTimeout`, or raise `concurrentEffects`', {
      ids,
      waiting,
    })
    events.report({ type: 'effects-blocked', ids, waiting })
  }

  /** Whether this member still leads in the term of `leadership`. */
  private get isStillLeading(): boolean {
    const { leading, term } = this.parts.member.status
    return leading && this.leadership?.term === term
  }

  /**
   * A new leader may not have applied all that earlier leaders recorded, and would perform those effects again. So it
   * first waits for a linearizable read, which completes only when it has caught up. If that fails, `advance` retries.
   */
  private async catchUp(leadership: { ready: boolean }): Promise<void> {
    const read = await this.parts.member.read(() => undefined)
    if (!isError(read)) {
      leadership.ready = true
      return this.alarm.soon()
    }

    if (this.leadership === leadership) this.leadership = undefined
    this.alarm.after(retryMs)
  }

  /** Begins effects until a limit is reached, or the time slice ends. */
  private beginMore(): void {
    const { member, machine } = this.parts
    while (this.mayBegin) {
      const now = member.now()
      if (now >= this.timeSliceEnd) return this.alarm.after(0)

      const id = this.retries.takeDue(now) ?? this.nextInScan()
      if (id === undefined) break

      // An effect that is missing from the map has been recorded during its pause.
      if (machine.effects.has(id)) void this.begin(id, machine.effects.get(id) as Effect)
      else this.forget(id)
    }
    this.setAlarm()
  }

  private get mayBegin(): boolean {
    const { state } = this.parts
    const hasCapacity = this.calls.hasFreePlace && this.begun.size < unrecordedMax
    return hasCapacity && state.allows.leaderWork && this.leadership?.ready === true && this.isStillLeading
  }

  /** Continues the scan to the next effect that is neither in progress nor paused. */
  private nextInScan(): number | undefined {
    for (let next = this.scan?.next(); next?.done === false; next = this.scan?.next()) {
      const id = next.value
      if (!this.begun.has(id) && !this.retries.hasFailed(id)) return id
    }

    this.scan = undefined
    return undefined
  }

  /** Performs an effect, and records it as done. If only the recording failed last time, only that is repeated. */
  private async begin(id: number, effect: Effect): Promise<void> {
    const { leadership } = this
    this.begun.add(id)

    try {
      if (!this.performed.has(id)) await this.performOne(id, effect)
      await this.record(id)
      this.forget(id)
      // The event loop has had a turn while the record was committed, so a new time slice begins.
      this.timeSliceEnd = this.parts.member.now() + timeSliceMs
    } catch (error) {
      this.parts.log.warn('an effect failed and will be retried', { id, error })
      if (this.leadership === leadership) this.pause(id, effect, error)
    }
    this.begun.delete(id)

    // If a new leadership has begun meanwhile, its scan has skipped this effect as being in progress. The alarm starts
    // another scan, which finds the effect if it is still not done.
    if (this.leadership !== leadership) this.alarm.soon()
    this.beginMore()
  }

  private pause(id: number, effect: Effect, error: unknown): void {
    const { member, events } = this.parts
    const attempts = this.retries.addFailure(id, member.now())

    if (attempts >= failuresBeforeReport)
      events.report({ type: 'effect-failing', id, effect: structuredClone(effect), attempts, error })
  }

  private forget(id: number): void {
    this.performed.delete(id)
    this.retries.forget(id)
  }

  /** Waits until `perform` has finished or timed out. Then begins the next effect, without waiting for the record. */
  private async performOne(id: number, effect: Effect): Promise<void> {
    const began = this.parts.member.now()
    const controller = new AbortController()

    try {
      // Either the call itself settles this promise, or `calls.expire` rejects it after the timeout, by calling `fail`.
      await new Promise<void>((resolve, fail) => {
        this.calls.add(id, { began, controller, fail })
        this.callPerform(id, effect, controller).then(resolve, fail)
      })
    } catch (error) {
      // Hold the place of a failed call, unless the call was aborted, as after a timeout. That place is freed at once,
      // so that a waiting effect takes it before the slow effect is retried.
      if (!controller.signal.aborted) this.calls.holdPlace()
      throw error
    } finally {
      this.calls.delete(id)
    }

    this.beginMore()
  }

  /**
   * Calls the user's `perform`, and notes its success. A success counts even if it comes after the timeout, because an
   * effect that is always slow would otherwise be repeated forever.
   */
  private async callPerform(id: number, effect: Effect, controller: AbortController): Promise<void> {
    const details = {
      id,
      // A getter, because Node.js creates the signal on first use, and that costs more than the rest of an effect.
      get signal() {
        return controller.signal
      },
    }
    // A copy, because the original is replicated state, which snapshots and later attempts use.
    await this.parts.perform(structuredClone(effect), details)
    if (this.parts.machine.effects.has(id)) this.performed.add(id)
  }

  /**
   * Records in the log that an effect is done. It does so even after a loss of leadership, so that the new leader need
   * not repeat the effect. It retries until it succeeds or the member stops.
   */
  private async record(id: number): Promise<void> {
    for (;;) {
      const recorded = await this.parts.member.submit({ type: 'performed', effect: id })
      if (!isError(recorded)) return

      const { code } = recorded.detail
      if (code === 'stopping') return
      // These failures come back immediately, so retrying here would be a busy loop. The caller pauses the effect.
      if (code === 'no-space' || code === 'overloaded') throw recorded
    }
  }

  /** Called when this member loses leadership, stops, or finds that its state may be wrong. */
  private endLeadership(): void {
    if (this.leadership === undefined) return

    this.calls.abortAll()
    this.retries.clear()
    this.leadership = undefined
    this.scan = undefined
  }
}

/** Logs once if the machine requests effects, although the replica has no `perform`. */
export function warnOfUnperformedEffects({
  machine,
  signals,
  log,
}: Pick<EffectsParts<never>, 'machine' | 'signals' | 'log'>): void {
  let hasWarned = false

  const check = (): void => {
    if (hasWarned || machine.effects.size === 0) return
    hasWarned = true
    log.error('`apply` returned effects, but they cannot be performed: set the `perform` option')
  }
  signals.opened.on(check)
  signals.applied.on(check)
}
