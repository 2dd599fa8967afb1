import { isError, Rejected, type Failure } from '../../core/index.ts'
import { decodeValue, isPosition, type LoggedEvent, type MachineState } from '../../machine/index.ts'
import { abortable } from '../abort.ts'
import { Alarm, retryMs } from '../alarm.ts'
import { asRejected, type LocalMember } from '../local-member.ts'
import type { MemberHost } from '../member-host.ts'
import type { Signals } from '../signals.ts'
import type { ReplicaState } from '../states.ts'
import { closable } from './closable.ts'

/** Options for `subscribe`. */
export interface SubscribeOptions {
  /** The position of an event or a read, from any member. The events after it are delivered. Default: the current one. */
  readonly after?: string | undefined
  /** Ends the subscription. */
  readonly signal?: AbortSignal | undefined
}

/** An event that a command has emitted. */
export interface Emitted<Event> {
  /** Pass it as `after` to resume with the next event. A later position is a greater string. */
  readonly position: string
  /** A copy of the value that was passed to `emit`. */
  readonly event: Event
}

interface SubscriptionsParts {
  readonly member: Pick<LocalMember, 'read' | 'now' | 'refusal' | 'isNewCluster'>
  readonly machine: Pick<MachineState, 'system' | 'position'>
  readonly host: Pick<MemberHost, 'now' | 'startTimer'>
  readonly state: ReplicaState
  readonly signals: Signals
}

/** A subscriber with a backlog pauses once it has blocked the event loop for this long. */
const sliceMs = 25

/**
 * Implements `subscribe` on a member, for its own callers and for its clients. The replicated state keeps the recent
 * events, so a subscriber is only a position among them, and nothing is buffered for it.
 */
export class Subscriptions {
  private readonly parts: SubscriptionsParts
  /** The checks of the pending `until` calls. Each is called after every change, until it removes itself. */
  private readonly waits = new Set<() => void>()
  /** Set by `end`. `why` is undefined after an orderly end. */
  private ended: { readonly why: string | undefined } | undefined
  /** The subscriptions that wait for their first position. */
  private readonly starting: ((position: string | Failure) => void)[] = []
  private readonly alarm: Alarm

  constructor(parts: SubscriptionsParts) {
    this.parts = parts
    // The waits must also end after the member has stopped.
    this.alarm = new Alarm(parts.host, () => {
      for (const wait of this.waits) wait()
    })

    const { state, signals } = parts
    signals.emitted.on(() => this.changed())
    signals.replaced.on(() => this.changed())
    signals.opened.on(() => this.stateChanged())
    state.changed.on(() => this.stateChanged())
  }

  private changed(): void {
    if (this.waits.size > 0) this.alarm.soon()
  }

  /** The position is taken before any waiting command is sent, so a subscriber misses none of their events. */
  private stateChanged(): void {
    const position = this.startingPosition()
    if (position !== undefined) for (const start of this.starting.splice(0)) start(position)
    this.changed()
  }

  /**
   * Returns the current position, or the failure if the member has stopped. Returns undefined, so that the subscription
   * waits, while the member passes through its history or its state is in doubt.
   */
  private startingPosition(): string | Failure | undefined {
    const { member, machine, state } = this.parts
    const isCurrent = state.allows.localReads && (state.name !== 'catchingUp' || member.isNewCluster)
    return isCurrent ? machine.position : member.refusal
  }

  /** Ends the streams. If `why` is set, they end with an error. */
  end(why: string | undefined): void {
    this.ended ??= { why }
    this.changed()
  }

  /** Returns the position at which a subscription without `after` begins. Throws `Rejected` if the member stops. */
  async start(): Promise<string> {
    const position = await this.currentPosition()
    if (isError(position)) throw position
    return position
  }

  /** The starting position is taken now, not when the caller first asks for an event. */
  from(
    { after, signal }: SubscribeOptions = {},
    decode: (text: string) => unknown = decodeValue,
  ): AsyncGenerator<Emitted<unknown>, void, void> {
    if (after !== undefined && !isPosition(after))
      throw new Rejected('`after` must be the position of an event or a read', { code: 'position-unknown' })

    const start = after === undefined ? this.currentPosition() : Promise.resolve(after)
    return closable(signal, (closed) => this.follow(start, closed, decode))
  }

  private async currentPosition(): Promise<string | Failure> {
    return this.startingPosition() ?? new Promise((resolve) => this.starting.push(resolve))
  }

  private async *follow(
    start: Promise<string | Failure>,
    signal: AbortSignal | undefined,
    decode: (text: string) => unknown,
  ): AsyncGenerator<Emitted<unknown>, void, void> {
    const { member, machine } = this.parts
    const first = await abortable(start, signal)
    // There is no position only if the signal was aborted or the member has stopped, and the loop is then skipped.
    let position = typeof first === 'string' ? first : ''
    let pausedAt = member.now()

    while (!this.isOver(signal)) {
      for (const next of await this.eventsAfter(position, signal)) {
        if (this.isOver(signal)) break
        position = next.position
        yield { position, event: decode(next.text) }
      }

      // A backlog needs no waiting, so give the event loop a turn after each time slice.
      const hasBacklog = machine.position !== position
      if (hasBacklog && member.now() - pausedAt < sliceMs) continue
      if (hasBacklog) await this.sleep(0, signal)
      pausedAt = member.now()
    }

    // If the member has stopped, wait for `end`, which tells whether that is an error.
    await this.until(() => false, signal)
    if (signal?.aborted !== true && this.ended?.why !== undefined)
      throw new Rejected(this.ended.why, { code: 'stopping' })
  }

  private isOver(signal: AbortSignal | undefined): boolean {
    return signal?.aborted === true || this.parts.member.refusal !== undefined
  }

  /** Waits for the next few events. Returns none if the subscription is over, or the state is in doubt. */
  private async eventsAfter(position: string, signal: AbortSignal | undefined): Promise<readonly LoggedEvent[]> {
    const { machine, state } = this.parts
    await this.until(() => machine.position !== position && state.allows.localReads, signal)

    let events = machine.system.events.after(position)
    if (events === 'ahead') {
      // The position may come from a member that has applied more than this one.
      await abortable(this.caughtUp(signal), signal)
      events = machine.system.events.after(position)
    }

    if (this.isOver(signal) || !state.allows.localReads) return []
    if (typeof events === 'string') throw events === 'expired' ? expired(position) : unknown(position)
    return events
  }

  /** Returns the position at a linearizable read. It waits for a quorum until the subscription is over. */
  private async caughtUp(signal: AbortSignal | undefined): Promise<string | Failure> {
    const { member, machine } = this.parts
    for (;;) {
      const read = await member.read(() => machine.position)
      if (!isError(read)) return read.state
      if (this.isOver(signal)) return asRejected(read)
      await this.sleep(retryMs, signal)
    }
  }

  private async sleep(delay: number, signal: AbortSignal | undefined): Promise<void> {
    let hasRung = false
    const cancel = this.parts.host.startTimer(delay, () => {
      hasRung = true
      this.changed()
    })

    await this.until(() => hasRung, signal)
    cancel()
  }

  /** Also resolves when the signal is aborted or the streams end. */
  private async until(condition: () => boolean, signal: AbortSignal | undefined): Promise<void> {
    const isDone = (): boolean => condition() || signal?.aborted === true || this.ended !== undefined
    if (isDone()) return

    await new Promise<void>((resolve) => {
      const check = (): void => {
        if (!isDone()) return
        this.waits.delete(check)
        signal?.removeEventListener('abort', check)
        resolve()
      }
      this.waits.add(check)
      signal?.addEventListener('abort', check)
    })
  }
}

const remedy = 'read the state again, and subscribe after the position of that read'

function expired(position: string): Rejected {
  return new Rejected(`the events after position ${position} are no longer kept: ${remedy}`, {
    code: 'position-expired',
  })
}

function unknown(position: string): Rejected {
  return new Rejected(
    `position ${position} belongs to another cluster, or to events that were lost in a restore from a backup: ${remedy}`,
    { code: 'position-unknown' },
  )
}
