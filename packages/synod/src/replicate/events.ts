import type { Index, NodeId, Rejected } from '../core/index.ts'
import { isHealthy } from '../member/index.ts'
import { Feed } from './feed.ts'
import type { MachineMember } from './local-member.ts'
import { nameIn } from './names.ts'

/** A change in what one member knows about its cluster. See `Replicated.events`. */
export type ReplicatedEvent =
  /** Another member leads. `leader` is its name, or undefined while this member knows of none. */
  | { readonly type: 'leader'; readonly leader: string | undefined }
  /** This member has caught up with the log and reaches a quorum, so its calls can complete. */
  | { readonly type: 'ready' }
  /** No quorum has responded for three election timeouts. Only local reads complete until the next `ready`. */
  | { readonly type: 'quorum-lost' }
  /** This member cannot serve calls, for example because its disk is full, until the next `ready`. */
  | { readonly type: 'unhealthy'; readonly reason: string }

/** What `Replicated.events` yields with the option `all`. Later releases may add types. */
export type ClusterEvent =
  | ReplicatedEvent
  /** The health of the whole cluster, as this member sees it. */
  | {
      readonly type: 'tolerance'
      /** How many more voters can fail before commands stop. If negative, this many are missing from a quorum. */
      readonly failures: number
      /** The condition of each member that is not healthy, such as `unreachable` or `disk-full`, by its name. */
      readonly unhealthy: Readonly<Record<string, string>>
    }
  /** A timer's command was rejected, and will not be retried. Each member that applies it reports this. */
  | { readonly type: 'timer-rejected'; readonly name: string; readonly command: unknown; readonly error: Rejected }
  /** An effect has failed or timed out at least three times on this leader. It will be retried. */
  | {
      readonly type: 'effect-failing'
      readonly id: number
      readonly effect: unknown
      readonly attempts: number
      readonly error: unknown
    }
  /** The effects with these IDs have used all of `concurrentEffects` for ten seconds, while others are waiting. */
  | { readonly type: 'effects-blocked'; readonly ids: readonly number[]; readonly waiting: number }
  /** The cluster runs this version of the machine. */
  | { readonly type: 'version'; readonly version: number }
  /** This member has a newer version, to which the cluster cannot switch yet. `members` names those that lack it. */
  | {
      readonly type: 'switch-blocked'
      readonly version: number
      readonly members: readonly string[]
      readonly reason: string
    }
  /** The migration to this version has thrown an error, and has changed nothing. */
  | { readonly type: 'migration-failed'; readonly version: number; readonly reason: string }

type WatchedMember = Pick<MachineMember, 'status' | 'applied' | 'reads' | 'health'>
interface Versions {
  /** False while a new cluster has yet to choose its machine's version. */
  readonly isReady: boolean
  readonly events: readonly ClusterEvent[]
}
type Condition = Exclude<ReplicatedEvent, { type: 'leader' }>

/** Turns changes of a member's leader and health into events. */
export class Events {
  private readonly member: WatchedMember
  private readonly versions: Versions
  private readonly stateProblem: () => string | undefined
  private readonly feed = new Feed<ReplicatedEvent>()
  /** For the readers that have asked for all events. */
  private readonly fullFeed = new Feed<ClusterEvent>()
  /** The events that describe the cluster's current state, by their JSON text. */
  private current = new Map<string, ClusterEvent>()
  private leader: NodeId | undefined
  /** Undefined while the member starts, and once it has stopped. */
  private condition: Condition | undefined
  /** The first commit index that a quorum confirmed after the start, or after it was lost. */
  private target: Index | undefined
  private hasEnded = false

  constructor(member: WatchedMember, versions: Versions, stateProblem: () => string | undefined) {
    this.stateProblem = stateProblem
    this.member = member
    this.versions = versions
  }

  get isReady(): boolean {
    return this.condition?.type === 'ready'
  }

  /** Why this member is not ready. Undefined if it is. */
  get problem(): string | undefined {
    const { condition } = this
    if (condition === undefined) return this.hasEnded ? 'it is stopping' : 'it waits for a quorum, or is catching up'
    if (condition.type === 'ready') return undefined
    return condition.type === 'unhealthy' ? condition.reason : 'it reaches no quorum'
  }

  /** Called periodically, outside the member. */
  advance(): void {
    if (this.hasEnded) return
    const { status, reads, health } = this.member
    if (status.leader !== this.leader) {
      this.leader = status.leader
      this.add(this.leaderEvent())
    }
    if (health.own.isQuorumLost) this.target = undefined
    else if (reads.confirmations.count > 0) this.target ??= reads.confirmations.index
    this.follow([this.tolerance(), ...(this.condition === undefined ? [] : this.versions.events)])
    const condition = this.currentCondition()
    if (condition === undefined || condition.type === this.condition?.type) return
    this.condition = condition
    this.add(condition)
  }

  private add(event: ReplicatedEvent): void {
    this.feed.add(event)
    this.fullFeed.add(event)
  }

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
    const { tolerance: failures, members } = this.member.health.view()
    const unhealthy = members
      .filter(({ condition }) => !isHealthy(condition))
      .map(({ id, condition }) => [nameIn(id), condition] as const)
    return { type: 'tolerance', failures, unhealthy: Object.fromEntries(unhealthy) }
  }

  /** Returns undefined while the member waits for a quorum or catches up. */
  private currentCondition(): Condition | undefined {
    const { applied, health } = this.member
    const problem = health.own.problem ?? this.stateProblem()
    if (health.own.isQuorumLost) return { type: 'quorum-lost' }
    if (problem !== undefined) return { type: 'unhealthy', reason: problem }
    // Whoever waits for `ready` before stopping the next member counts on this one's vote.
    if (!isHealthy(health.condition)) return undefined
    return applied >= (this.target ?? Infinity) && this.versions.isReady ? { type: 'ready' } : undefined
  }

  private leaderEvent(): ReplicatedEvent {
    return { type: 'leader', leader: this.leader === undefined ? undefined : nameIn(this.leader) }
  }

  /** The member no longer accepts calls. */
  stop(): void {
    this.hasEnded = true
    this.condition = undefined
    this.leader = undefined
    this.current.clear()
  }

  end(why: string | undefined): void {
    this.stop()
    this.feed.end(why)
    this.fullFeed.end(why)
  }

  from(signal: AbortSignal | undefined): AsyncGenerator<ReplicatedEvent, void, void> {
    return this.feed.from(() => this.present(), signal)
  }

  all(signal: AbortSignal | undefined): AsyncGenerator<ClusterEvent, void, void> {
    return this.fullFeed.from(() => [...this.present(), ...this.current.values()], signal)
  }

  private present(): ReplicatedEvent[] {
    return [this.leader === undefined ? undefined : this.leaderEvent(), this.condition].filter(
      (event) => event !== undefined,
    )
  }
}
