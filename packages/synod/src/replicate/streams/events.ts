import type { NodeId } from '../../core/index.ts'
import type { MachineState } from '../../machine/index.ts'
import { isHealthy } from '../../member/index.ts'
import type { Alarm } from '../base/alarm.ts'
import type { LocalMember, MachineMember } from '../base/local-member.ts'
import { nameOf } from '../base/names.ts'
import type { Signals } from '../base/signals.ts'
import type { ReplicaState } from '../base/states.ts'
import type { PeerFailures } from '../base/peer-failures.ts'
import type { Transitions } from '../transitions.ts'
import type { VersionSwitch } from '../upgrade/version-switch.ts'
import type { ClusterEvent, ReplicatedEvent } from '../base/event-types.ts'
import { Feed } from './feed.ts'
import { ReadinessCheck, type Readiness } from './readiness.ts'

interface EventsParts {
  readonly member: Pick<LocalMember, 'alarm'>
  readonly machine: Pick<MachineState, 'awaitsMigration'>
  /** The underlying member, whose status and health the events describe. */
  readonly watched: Pick<MachineMember, 'status' | 'applied' | 'reads' | 'health' | 'options'>
  readonly state: ReplicaState
  readonly transitions: Pick<Transitions, 'obstacle'>
  readonly peerFailures: Pick<PeerFailures, 'addTo'>
  readonly versionSwitch: Pick<VersionSwitch, 'events'>
  readonly signals: Signals
  readonly joinsAutomatically?: boolean | undefined
}

/**
 * Implements `Replicated.events` and `Replicated.ready`. Whenever something may have changed, `update` looks at the
 * member's leader, state and health, and emits an event for each difference from what it has reported before.
 */
export class Events {
  private readonly parts: EventsParts
  private readonly alarm: Alarm
  /** A feed passes each event to all of its readers. This one has only the leader and this member's readiness. */
  private readonly feed = new Feed<ReplicatedEvent>()
  /** For the readers that have asked for all events. */
  private readonly fullFeed = new Feed<ClusterEvent>()
  /** The last reported events about the cluster's health and version. The keys are their JSON texts, for comparison. */
  private clusterFacts = new Map<string, ClusterEvent>()
  private leader: NodeId | undefined
  /**
   * Whether this member can serve calls, as last reported: `ready`, `quorum-lost` or `unhealthy`. Undefined while the
   * member starts, and once it has stopped.
   */
  private readiness: Readiness | undefined
  private readonly readinessCheck: ReadinessCheck
  private isStopped = false

  constructor(parts: EventsParts) {
    this.parts = parts
    this.alarm = parts.member.alarm(() => this.update())
    this.readinessCheck = new ReadinessCheck(parts)

    const { state, signals } = parts
    const { statusChanged, healthChanged, migrated } = signals
    for (const signal of [state.changed, statusChanged, healthChanged, migrated]) signal.on(this.alarm.soon)

    // No signal announces that the member has caught up after a lost quorum, so check after each of its steps.
    signals.ticked.on(() => {
      if (this.readiness?.type === 'quorum-lost') this.alarm.soon()
    })
  }

  get isReady(): boolean {
    return this.readiness?.type === 'ready'
  }

  /** Why this member is not ready. Undefined if it is. */
  get problem(): string | undefined {
    const { readiness } = this
    const { peerFailures } = this.parts
    if (this.isStopped) return 'it is stopping'
    if (this.awaitsMigration) return this.parts.transitions.obstacle
    if (readiness === undefined)
      return peerFailures.addTo('it is catching up, or waits for a quorum (in a new cluster, for all members)')
    if (readiness.type === 'ready') return undefined
    return readiness.type === 'unhealthy' ? readiness.reason : peerFailures.addTo('it reaches no quorum')
  }

  /** Whether the member has caught up, and cannot become ready before its state is migrated. */
  private get awaitsMigration(): boolean {
    const { state, machine } = this.parts
    return state.name === 'awaitingUpgrade' && machine.awaitsMigration
  }

  private update(): void {
    const { watched, versionSwitch } = this.parts
    const { status } = watched
    if (this.isStopped) return

    if (status.leader !== this.leader) {
      this.leader = status.leader
      this.addToBothFeeds(this.leaderEvent())
    }

    const readiness = this.readinessCheck.update({ isStarting: this.readiness === undefined })
    // Undefined means that the last readiness still holds. A new reason for being unhealthy is stored, but not emitted.
    if (readiness !== undefined) {
      if (readiness.type !== this.readiness?.type) this.addToBothFeeds(readiness)
      this.readiness = readiness
    }

    // A member that is still catching up passes through old versions of the machine, which must not be reported.
    const hasCaughtUp = this.readiness !== undefined || this.awaitsMigration
    const toleranceEvent = this.toleranceEvent()
    const versionEvents = hasCaughtUp ? versionSwitch.events : []
    this.reportChangedFacts([toleranceEvent, ...versionEvents])
  }

  private addToBothFeeds(event: ReplicatedEvent): void {
    this.feed.add(event)
    this.fullFeed.add(event)
  }

  /** Takes the events that describe the cluster now, and reports those that were not among them last time. */
  private reportChangedFacts(events: readonly ClusterEvent[]): void {
    const before = this.clusterFacts
    this.clusterFacts = new Map(events.map((event) => [JSON.stringify(event), event]))
    for (const [text, event] of this.clusterFacts) if (!before.has(text)) this.report(event)
  }

  /** Passes an event only to the readers that have asked for all events. */
  report(event: ClusterEvent): void {
    this.fullFeed.add(event)
  }

  /** Says how many more failures the cluster can tolerate, and which members are unhealthy. */
  private toleranceEvent(): ClusterEvent {
    const { tolerance: failures, members } = this.parts.watched.health.view()
    const unhealthy = members
      .filter(({ condition }) => !isHealthy(condition))
      .map(({ id, condition }) => [nameOf(id, this.parts.watched.status.membership), condition] as const)
    return { type: 'tolerance', failures, unhealthy: Object.fromEntries(unhealthy) }
  }

  private leaderEvent(): ReplicatedEvent {
    return {
      type: 'leader',
      leader: this.leader === undefined ? undefined : nameOf(this.leader, this.parts.watched.status.membership),
    }
  }

  /** Stops looking for changes, but leaves the streams open. Called when the member no longer accepts calls. */
  stop(): void {
    this.isStopped = true
    this.readiness = undefined
    this.leader = undefined
    this.clusterFacts.clear()
  }

  /** Like `stop`, but also ends the readers' streams. If `why` is set, they end with an error. */
  end(why: string | undefined): void {
    this.stop()
    this.feed.end(why)
    this.fullFeed.end(why)
  }

  /** Opens a stream of the events about the leader and this member's readiness. */
  openStream(signal: AbortSignal | undefined): AsyncGenerator<ReplicatedEvent, void, void> {
    return this.feed.from(() => this.initialEvents(), signal)
  }

  /** Opens a stream of all events. */
  openFullStream(signal: AbortSignal | undefined): AsyncGenerator<ClusterEvent, void, void> {
    return this.fullFeed.from(() => [...this.initialEvents(), ...this.clusterFacts.values()], signal)
  }

  /** What a new reader gets first: the current leader and readiness, if they are known. */
  private initialEvents(): ReplicatedEvent[] {
    const events: ReplicatedEvent[] = []
    if (this.leader !== undefined) events.push(this.leaderEvent())
    if (this.readiness !== undefined) events.push(this.readiness)
    return events
  }
}
