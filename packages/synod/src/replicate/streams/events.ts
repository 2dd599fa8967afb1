import type { Index, NodeId } from '../../core/index.ts'
import type { MachineState } from '../../machine/index.ts'
import { isHealthy } from '../../member/index.ts'
import type { Alarm } from '../alarm.ts'
import type { LocalMember, MachineMember } from '../local-member.ts'
import { nameIn } from '../names.ts'
import type { Signals } from '../signals.ts'
import type { ReplicaState } from '../states.ts'
import type { Transitions } from '../transitions.ts'
import type { VersionSwitch } from '../upgrade/version-switch.ts'
import type { ClusterEvent, ReplicatedEvent } from './event-types.ts'
import { Feed } from './feed.ts'

interface EventsParts {
  readonly member: Pick<LocalMember, 'alarm'>
  readonly machine: Pick<MachineState, 'awaitsMigration'>
  /** The underlying member, whose status and health the events describe. */
  readonly watched: Pick<MachineMember, 'status' | 'applied' | 'reads' | 'health'>
  readonly state: ReplicaState
  readonly transitions: Pick<Transitions, 'obstacle'>
  readonly versionSwitch: Pick<VersionSwitch, 'events'>
  readonly signals: Signals
}

type Condition = Exclude<ReplicatedEvent, { type: 'leader' }>

/**
 * Implements `Replicated.events` and `Replicated.ready`. It turns changes of the replica's state, and of its member's
 * leader and health, into events. A _condition_ is the last `ready`, `quorum-lost` or `unhealthy` event.
 */
export class Events {
  private readonly parts: EventsParts
  private readonly alarm: Alarm
  private readonly feed = new Feed<ReplicatedEvent>()
  /** For the readers that have asked for all events. */
  private readonly fullFeed = new Feed<ClusterEvent>()
  /** The events that describe the cluster's current state, by their JSON text. */
  private current = new Map<string, ClusterEvent>()
  private leader: NodeId | undefined
  /** Undefined while the member starts, and once it has stopped. */
  private condition: Condition | undefined
  /**
   * The first commit index that a quorum has confirmed after it was lost, or undefined until then. The member is ready
   * again once it has applied that index. It is 0 until the quorum is first lost.
   */
  private readyAtIndex: Index | undefined = 0
  private hasEnded = false

  constructor(parts: EventsParts) {
    this.parts = parts
    this.alarm = parts.member.alarm(() => this.update())

    const { state, signals } = parts
    const { statusChanged, healthChanged, migrated } = signals
    for (const signal of [state.changed, statusChanged, healthChanged, migrated]) signal.on(this.alarm.soon)
    signals.ticked.on(() => {
      if (this.condition?.type === 'quorum-lost') this.alarm.soon()
    })
  }

  get isReady(): boolean {
    return this.condition?.type === 'ready'
  }

  /** Why this member is not ready. Undefined if it is. */
  get problem(): string | undefined {
    const { condition } = this
    if (this.hasEnded) return 'it is stopping'
    if (this.awaitsMigration) return this.parts.transitions.obstacle
    if (condition === undefined) return 'it waits for a quorum, or is catching up'
    if (condition.type === 'ready') return undefined
    return condition.type === 'unhealthy' ? condition.reason : 'it reaches no quorum'
  }

  /** Whether the member has caught up, and cannot become ready before its state is migrated. */
  private get awaitsMigration(): boolean {
    const { state, machine } = this.parts
    return state.name === 'awaitingUpgrade' && machine.awaitsMigration
  }

  private update(): void {
    const { watched, versionSwitch } = this.parts
    const { status, reads, health } = watched
    if (this.hasEnded) return

    if (status.leader !== this.leader) {
      this.leader = status.leader
      this.add(this.leaderEvent())
    }

    if (health.own.isQuorumLost) this.readyAtIndex = undefined
    else this.readyAtIndex ??= reads.confirmations.index

    const condition = this.currentCondition()
    if (condition !== undefined && condition.type !== this.condition?.type) this.add(condition)
    this.condition = condition ?? this.condition

    // A member that is still catching up passes through old versions, which are not reported.
    const isVersionCurrent = this.condition !== undefined || this.awaitsMigration
    this.follow([this.tolerance(), ...(isVersionCurrent ? versionSwitch.events : [])])
  }

  private add(event: ReplicatedEvent): void {
    this.feed.add(event)
    this.fullFeed.add(event)
  }

  /** Replaces the events that describe the cluster's state, and reports those that are new. */
  private follow(events: readonly ClusterEvent[]): void {
    const before = this.current
    this.current = new Map(events.map((event) => [JSON.stringify(event), event]))
    for (const [text, event] of this.current) if (!before.has(text)) this.report(event)
  }

  /** Passes an event to the readers that have asked for all. */
  report(event: ClusterEvent): void {
    this.fullFeed.add(event)
  }

  private tolerance(): ClusterEvent {
    const { tolerance: failures, members } = this.parts.watched.health.view()
    const unhealthy = members
      .filter(({ condition }) => !isHealthy(condition))
      .map(({ id, condition }) => [nameIn(id), condition] as const)
    return { type: 'tolerance', failures, unhealthy: Object.fromEntries(unhealthy) }
  }

  /** Returns undefined if the last condition still stands, as while the member waits for a quorum or catches up. */
  private currentCondition(): Condition | undefined {
    const { watched, state, transitions } = this.parts
    const { applied, health } = watched
    if (health.own.isQuorumLost) return { type: 'quorum-lost' }
    if (health.own.problem !== undefined) return { type: 'unhealthy', reason: health.own.problem }

    const unconfirmed = (): Condition => ({ type: 'unhealthy', reason: transitions.obstacle ?? state.name })
    switch (state.name) {
      case 'disputed':
      case 'repairing':
        return unconfirmed()
      case 'comparing':
        // After a start, this is a part of catching up.
        return this.condition === undefined ? undefined : unconfirmed()
      case 'serving':
        // Whoever waits for `ready` before stopping the next member counts on this one's vote.
        return isHealthy(health.condition) && applied >= (this.readyAtIndex ?? Infinity) ? { type: 'ready' } : undefined
      // An upgrade takes a moment and happens on all members at once, so it must not take them all out of service.
      case 'awaitingUpgrade':
      case 'catchingUp':
      case 'closing':
      case 'stopped':
        return undefined
    }
  }

  private leaderEvent(): ReplicatedEvent {
    return { type: 'leader', leader: this.leader === undefined ? undefined : nameIn(this.leader) }
  }

  /** Called when the member no longer accepts calls. */
  stop(): void {
    this.hasEnded = true
    this.condition = undefined
    this.leader = undefined
    this.current.clear()
  }

  /** Ends the streams. If `why` is set, they end with an error. */
  end(why: string | undefined): void {
    this.stop()
    this.feed.end(why)
    this.fullFeed.end(why)
  }

  from(signal: AbortSignal | undefined): AsyncGenerator<ReplicatedEvent, void, void> {
    return this.feed.from(() => this.initialEvents(), signal)
  }

  all(signal: AbortSignal | undefined): AsyncGenerator<ClusterEvent, void, void> {
    return this.fullFeed.from(() => [...this.initialEvents(), ...this.current.values()], signal)
  }

  /** What a new reader gets first: the current leader and condition, if they are known. */
  private initialEvents(): ReplicatedEvent[] {
    const events: ReplicatedEvent[] = []
    if (this.leader !== undefined) events.push(this.leaderEvent())
    if (this.condition !== undefined) events.push(this.condition)
    return events
  }
}
