import { isError, present, type Logger } from '../../core/index.ts'
import { retryMs, type Alarm } from '../alarm.ts'
import type { LocalMember } from '../local-member.ts'
import type { Signals } from '../signals.ts'
import type { ReplicaState } from '../states.ts'
import type { Events } from '../streams/events.ts'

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

/** A call of `perform` that is in progress. */
interface Call {
  readonly began: number
  readonly abort: AbortController
  readonly fail: (error: unknown) => void
}

/** Maximum number of effects that are started but not recorded. A new leader may repeat all of them. */
const unrecordedMax = 5000
/** The pause after each failure. The last one repeats. */
const pausesMs = [1000, 2000, 4000, 8000, 16_000, 32_000, 60_000]
/** An effect is reported from this failure on. */
const reportedFailure = 3
/** Calls that keep all other effects waiting for this long are reported. */
const blockedMs = 10_000
/** A `perform` that never waits must not block the event loop for longer than this. */
const sliceMs = 10

/**
 * Performs the state machine's effects on the leader, and starts them in order. The log records which effects are done,
 * so the next leader continues with the rest. It may repeat those that were performed but not yet recorded.
 *
 * `advance` begins effects until `concurrency` calls of `perform` are in progress. `begin` takes one effect through its
 * call and its record in the log. If either fails, the effect is paused, for longer after each failure.
 */
export class Effects<Effect> {
  private readonly parts: EffectsParts<Effect>
  private readonly alarm: Alarm
  /** The ID of the machine's newest effect when this class last looked. */
  private lastSeen = 0
  /** The effects that are being performed or recorded. */
  private readonly begun = new Set<number>()
  /** Performed here, and not recorded in the log yet. */
  private readonly performed = new Set<number>()
  /** How often each effect has failed under the current leadership. */
  private readonly failureCounts = new Map<number, number>()
  /** For each length of a pause, `until` maps the IDs of its effects to the times of their retries, earliest first. */
  private readonly paused = pausesMs.map((pause) => ({ pause, until: new Map<number, number>() }))
  /** The rest of the current pass over the machine's effects. It includes those that are added meanwhile. */
  private pass: Iterator<number> | undefined
  /** By the effect's ID, oldest first. */
  private readonly calls = new Map<number, Call>()
  /** When the calls count as blocking, unless another one begins first. */
  private blockedAt = Infinity
  /**
   * The recent failures. Until `failuresEnd`, each counts as a call in progress, which slows retries during an outage.
   */
  private failures = 0
  private failuresEnd = 0
  /** When `beginMore` must yield to the event loop. */
  private sliceEnd = 0
  /** Whatever was due at this time has been dealt with. */
  private advancedAt = 0
  /** The current leadership. `ready` is set once earlier leaders' work is known. */
  private leadership: { readonly term: number; ready: boolean } | undefined

  constructor(parts: EffectsParts<Effect>) {
    this.parts = parts
    this.alarm = parts.member.alarm(() => this.advance())
  }

  start(): void {
    const { member, machine, state, signals } = this.parts
    signals.statusChanged.on(this.alarm.soon)

    signals.applied.on(() => {
      if (machine.lastEffect === this.lastSeen) return
      this.lastSeen = machine.lastEffect
      if (member.status.leading) this.alarm.soon()
    })
    state.changed.on(() => {
      // The listeners of an abort are the user's code, which must not run inside the member.
      if (state.isDoubted || state.name === 'stopped') queueMicrotask(() => this.end())
      else this.alarm.soon()
    })
  }

  /** Starts the pending effects. */
  private advance(): void {
    const { member, machine, state } = this.parts
    this.advancedAt = member.now()
    if (!this.leads) this.end()
    this.expireCalls()

    const { leading, term } = member.status
    if (!leading || !state.allows.leaderWork || machine.effects.size === 0) return this.setAlarm()

    if (this.leadership === undefined) {
      this.leadership = { term, ready: false }
      void this.prepare(this.leadership)
    }

    if (member.now() >= this.failuresEnd) this.failures = 0
    this.pass ??= machine.effects.keys()
    this.sliceEnd = member.now() + sliceMs
    this.reportIfBlocked()
    this.beginMore()
  }

  /** Sets the alarm for the next timeout or retry. Anything else that lets an effect begin wakes this part by itself. */
  private setAlarm(): void {
    const { timeout } = this.parts
    const [oldestCall] = this.calls.values()
    const retries = this.paused.map(({ until }) => until.values().next().value ?? Infinity)

    const times = [(oldestCall?.began ?? Infinity) + timeout, this.blockedAt, this.failuresEnd, ...retries]
    this.alarm.at(Math.min(...times.filter((time) => time > this.advancedAt)))
  }

  /** Fails and aborts the calls that have exceeded their timeout. */
  private expireCalls(): void {
    const { member, timeout } = this.parts
    for (const call of this.calls.values()) {
      if (member.now() - call.began < timeout) return

      const error = new DOMException(
        `\`perform\` took longer than the \`effectTimeout\` of ${timeout} ms`,
        'TimeoutError',
      )
      call.fail(error)
      call.abort.abort(error)
    }
  }

  private reportIfBlocked(): void {
    const { member, machine, concurrency, log, events } = this.parts
    const waiting = machine.effects.size - this.begun.size
    if (this.calls.size < concurrency || waiting <= 0 || member.now() < this.blockedAt) return

    this.blockedAt = Infinity
    const ids = [...this.calls.keys()]
    log.warn('slow effects are blocking the others: lower `effectTimeout`, or raise `concurrentEffects`', {
      ids,
      waiting,
    })
    events.report({ type: 'effects-blocked', ids, waiting })
  }

  /** Whether this member still leads in the term of `leadership`. */
  private get leads(): boolean {
    const { leading, term } = this.parts.member.status
    return leading && this.leadership?.term === term
  }

  /**
   * Makes the leadership ready with a linearizable read, after which all that earlier leaders recorded is applied here.
   */
  private async prepare(leadership: { ready: boolean }): Promise<void> {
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
      if (now >= this.sliceEnd) return this.alarm.after(0)

      const id = this.nextRetry(now) ?? this.nextInPass()
      if (id === undefined) break
      if (machine.effects.has(id)) void this.begin(id, machine.effects.get(id) as Effect)
      else this.forget(id)
    }
    this.setAlarm()
  }

  private get mayBegin(): boolean {
    const { state, concurrency } = this.parts
    const hasCapacity = this.calls.size + this.failures < concurrency && this.begun.size < unrecordedMax
    return hasCapacity && state.allows.leaderWork && this.leadership?.ready === true && this.leads
  }

  /** Takes an effect whose pause has ended, if there is one. */
  private nextRetry(now: number): number | undefined {
    for (const { until } of this.paused) {
      if (until.size === 0) continue
      const [earliest] = until
      const [id, retryAt] = present(earliest, 'the map is not empty')
      if (retryAt > now) continue

      until.delete(id)
      return id
    }
    return undefined
  }

  /** Continues the pass to the next effect that is neither in progress nor paused. */
  private nextInPass(): number | undefined {
    for (let next = this.pass?.next(); next?.done === false; next = this.pass?.next())
      if (!this.begun.has(next.value) && !this.failureCounts.has(next.value)) return next.value

    this.pass = undefined
    return undefined
  }

  /** Performs an effect, unless only its record is missing, and records it as done. */
  private async begin(id: number, effect: Effect): Promise<void> {
    const { leadership } = this
    this.begun.add(id)

    try {
      if (!this.performed.has(id)) await this.performOne(id, effect)
      await this.record(id)
      this.forget(id)
      // The event loop has had a turn while the record was committed, so a new time slice begins.
      this.sliceEnd = this.parts.member.now() + sliceMs
    } catch (error) {
      this.parts.log.warn('an effect failed and will be retried', { id, error })
      if (this.leadership === leadership) this.pause(id, effect, error)
    }
    this.begun.delete(id)

    // If the leadership has changed, its pass has skipped this effect, which was still running. Begin another pass.
    if (this.leadership !== leadership) this.alarm.soon()
    this.beginMore()
  }

  private pause(id: number, effect: Effect, error: unknown): void {
    const { member, events } = this.parts
    const attempts = (this.failureCounts.get(id) ?? 0) + 1
    this.failureCounts.set(id, attempts)

    const { pause, until } = present(this.paused[attempts - 1] ?? this.paused.at(-1), 'there are pauses')
    until.set(id, member.now() + pause)

    if (attempts >= reportedFailure)
      events.report({ type: 'effect-failing', id, effect: structuredClone(effect), attempts, error })
  }

  private forget(id: number): void {
    this.performed.delete(id)
    this.failureCounts.delete(id)
  }

  /** The next effect starts as soon as this one is performed, and does not wait for its record. */
  private async performOne(id: number, effect: Effect): Promise<void> {
    const began = this.parts.member.now()
    const abort = new AbortController()
    this.blockedAt = began + blockedMs

    try {
      await new Promise<void>((resolve, fail) => {
        this.calls.set(id, { began, abort, fail })
        this.call(id, effect, abort).then(resolve, fail)
      })
    } catch (error) {
      // A timeout does not count, so that a waiting effect takes the free place at once, before this one's retry can.
      if (!abort.signal.aborted) this.countFailure()
      throw error
    } finally {
      this.calls.delete(id)
    }

    this.beginMore()
  }

  private countFailure(): void {
    if (this.failures === 0) this.failuresEnd = this.parts.member.now() + retryMs
    this.failures++
  }

  /** A call that succeeds after its timeout still counts, or a slow effect would be repeated forever. */
  private async call(id: number, effect: Effect, abort: AbortController): Promise<void> {
    const details = {
      id,
      // A getter, because Node.js creates the signal on first use, and that costs more than the rest of an effect.
      get signal() {
        return abort.signal
      },
    }
    // A copy, because the original is replicated state, which snapshots and later attempts use.
    await this.parts.perform(structuredClone(effect), details)
    if (this.parts.machine.effects.has(id)) this.performed.add(id)
  }

  /**
   * Records the effect as done, even if leadership was lost, so that the new leader need not repeat it. Throws
   * immediate rejections, such as a full disk, because retrying them without a pause would be a busy loop.
   */
  private async record(id: number): Promise<void> {
    for (;;) {
      const recorded = await this.parts.member.submit({ type: 'performed', effect: id })
      if (!isError(recorded) || recorded.detail.code === 'stopping') return
      if (recorded.detail.code === 'no-space' || recorded.detail.code === 'overloaded') throw recorded
    }
  }

  /** Called when this member loses leadership, stops, or finds that its state may be wrong. */
  private end(): void {
    if (this.leadership === undefined) return

    for (const { abort } of this.calls.values()) abort.abort()
    for (const { until } of this.paused) until.clear()
    this.failureCounts.clear()
    this.leadership = undefined
    this.pass = undefined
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
