import { isError, Rejected, type Failure } from '../../core/index.ts'
import { decodeValue, isPosition, type LoggedEvent, type MachineState } from '../../machine/index.ts'
import { abortable } from '../base/abort.ts'
import { retryMs } from '../base/alarm.ts'
import { asRejected, type LocalMember } from '../base/local-member.ts'
import type { MemberHost } from '../base/member-host.ts'
import type { Signals } from '../base/signals.ts'
import type { ReplicaState } from '../base/states.ts'
import { closable } from './closable.ts'
import { SubscriberWaits } from './subscriber-waits.ts'

/** Options for `subscribe`. */
export interface SubscribeOptions {
  /**
   * The position of an event or a read, from any member. The events after it are delivered. Default: the current one.
   */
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
const timeSliceMs = 25

/**
 * Implements `subscribe`, which streams the events that commands emit. It serves this member's own callers and its
 * remote clients.
 *
 * The replicated state keeps the recent events, and each has a _position_, a string that orders it. So nothing is
 * buffered for a subscriber. It only remembers its position, and reads the later events from the state.
 *
 * A member shuts down in two steps. First it stops serving calls, and sets `member.refusal` to the error that calls get
 * from then on. The subscriptions then stop delivering events. Later the member calls `end`, and only then do they
 * return or throw.
 */
export class Subscriptions {
  private readonly parts: SubscriptionsParts
  private readonly waits: SubscriberWaits
  /** For each new subscription that waits for its starting position, the function that resolves its promise. */
  private readonly awaitingStart: ((position: string | Failure) => void)[] = []

  constructor(parts: SubscriptionsParts) {
    this.parts = parts
    this.waits = new SubscriberWaits(parts.host)

    const { state, signals } = parts
    // A snapshot may bring new events.
    signals.replaced.on(() => this.waits.recheck())
    signals.opened.on(() => this.stateChanged())
    state.changed.on(() => this.stateChanged())
  }

  /** Called when a command has emitted events. */
  eventsEmitted(): void {
    this.waits.recheck()
  }

  /**
   * Gives the waiting subscriptions their starting position, if there is one now.
   *
   * Suppose that a program subscribes and then sends a command, while the member is still catching up. Both wait for
   * the same change of state. This method takes the position synchronously, before the command is sent, so the
   * subscriber does not miss the command's events.
   */
  private stateChanged(): void {
    const position = this.startingPositionNow()
    if (position !== undefined) for (const resolve of this.awaitingStart.splice(0)) resolve(position)
    this.waits.recheck()
  }

  /**
   * Returns the position at which a new subscription begins, or a failure if the member has stopped. Returns undefined
   * if the subscription must wait, because the member is still catching up, or its state may not be read.
   */
  private startingPositionNow(): string | Failure | undefined {
    const { member, machine, state } = this.parts
    // A member that is catching up would start the subscription in the past, unless its cluster is new and has no past.
    const isCurrent = state.allows.localReads && (state.name !== 'catchingUp' || member.isNewCluster)
    return isCurrent ? machine.position : member.refusal
  }

  /** Ends all subscriptions. If `why` is set, they throw an error with that message. */
  end(why: string | undefined): void {
    this.waits.end(why)
  }

  /**
   * Returns the position at which a subscription without `after` would begin, for a remote client. Throws `Rejected` if
   * the member stops.
   */
  async start(): Promise<string> {
    const position = await this.waitForStartingPosition()
    if (isError(position)) throw position
    return position
  }

  /**
   * Opens a subscription. Its starting position is taken now, and not when the caller first asks for an event.
   * `decode` turns the stored text of an event into the value to deliver.
   */
  from(
    { after, signal }: SubscribeOptions = {},
    decode: (text: string) => unknown = decodeValue,
  ): AsyncGenerator<Emitted<unknown>, void, void> {
    if (after !== undefined && !isPosition(after))
      throw new Rejected('`after` must be the position of an event or a read', { code: 'position-unknown' })

    const start = after === undefined ? this.waitForStartingPosition() : Promise.resolve(after)
    return closable(signal, (closed) => this.streamEvents(start, closed, decode))
  }

  private async waitForStartingPosition(): Promise<string | Failure> {
    return this.startingPositionNow() ?? new Promise((resolve) => this.awaitingStart.push(resolve))
  }

  private async *streamEvents(
    start: Promise<string | Failure>,
    signal: AbortSignal | undefined,
    decode: (text: string) => unknown,
  ): AsyncGenerator<Emitted<unknown>, void, void> {
    const { member, machine } = this.parts
    const startOrFailure = await abortable(start, signal)
    // A failure means that the signal was aborted or the member has stopped. The loop below does not run then, so the
    // empty position is never used.
    let position = typeof startOrFailure === 'string' ? startOrFailure : ''
    let timeSliceBegan = member.now()

    while (!this.mustStopDelivering(signal)) {
      for (const next of await this.eventsAfter(position, signal)) {
        if (this.mustStopDelivering(signal)) break
        position = next.position
        yield { position, event: decode(next.text) }
      }

      // A subscriber that is behind never has to wait for events, so it would keep the event loop to itself. Make it
      // pause after each time slice. Without a backlog, it waits for the next event anyway, and a new one begins.
      const hasBacklog = machine.position !== position
      if (hasBacklog && member.now() - timeSliceBegan < timeSliceMs) continue
      if (hasBacklog) await this.waits.sleep(0, signal)
      timeSliceBegan = member.now()
    }

    // Unless the signal was aborted, the member has stopped. Wait for `end`, which tells whether that is an error.
    await this.waits.untilEnd(signal)
    const why = this.waits.ended?.why
    if (signal?.aborted !== true && why !== undefined) throw new Rejected(why, { code: 'stopping' })
  }

  private mustStopDelivering(signal: AbortSignal | undefined): boolean {
    return signal?.aborted === true || this.parts.member.refusal !== undefined
  }

  /**
   * Waits for the next few events. Returns none if delivery must stop, or if the state may not be read at present,
   * because it is disputed or being repaired. Throws `Rejected` if the events after `position` are not available.
   */
  private async eventsAfter(position: string, signal: AbortSignal | undefined): Promise<readonly LoggedEvent[]> {
    const { machine, state } = this.parts
    await this.waits.until(() => machine.position !== position && state.allows.localReads, signal)

    let events = machine.system.events.after(position)
    if (events === 'ahead') {
      // The position is ahead of this member's state. It may come from a member that has applied more of the log.
      await abortable(this.catchUp(signal), signal)
      events = machine.system.events.after(position)
    }

    if (this.mustStopDelivering(signal) || !state.allows.localReads) return []
    if (events === 'expired') throw expiredPosition(position)
    // Any other string says that the position is not part of this cluster's history.
    if (typeof events === 'string') throw unknownPosition(position)
    return events
  }

  /**
   * Catches up with the cluster through a linearizable read, and returns the position then. Without a quorum, it keeps
   * trying until delivery must stop.
   */
  private async catchUp(signal: AbortSignal | undefined): Promise<string | Failure> {
    const { member, machine } = this.parts
    for (;;) {
      const read = await member.read(() => machine.position)
      if (!isError(read)) return read.state
      if (this.mustStopDelivering(signal)) return asRejected(read)
      await this.waits.sleep(retryMs, signal)
    }
  }
}

const remedy = 'read the state again, and subscribe after the position of that read'

function expiredPosition(position: string): Rejected {
  return new Rejected(`the events after position ${position} are no longer kept: ${remedy}`, {
    code: 'position-expired',
  })
}

function unknownPosition(position: string): Rejected {
  return new Rejected(
    `position ${position} belongs to another cluster, or to events that were lost in a restore from a backup: ${remedy}`,
    { code: 'position-unknown' },
  )
}
