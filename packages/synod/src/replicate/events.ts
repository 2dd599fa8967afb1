import type { Index, NodeId } from '../core/index.ts'
import { Feed } from './feed.ts'
import type { MachineMember, MemberHost } from './local-member.ts'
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

type Host = Pick<MemberHost, 'now' | 'enter'> & { readonly member: MachineMember }
type Condition = Exclude<ReplicatedEvent, { type: 'leader' }>

/** Counted in checks, so that a pause of the whole process counts only once. An election takes up to two. */
const silentChecksMax = 3

/** Watches a member's leader and health. It asks a quorum for a read index once per election timeout. */
export class Events {
  private readonly host: Host
  private readonly hasVersion: () => boolean
  private readonly stateProblem: () => string | undefined
  private readonly feed = new Feed<ReplicatedEvent>()
  private leader: NodeId | undefined
  /** Undefined while the member starts, and once it has stopped. */
  private condition: Condition | undefined
  private nextCheck = -Infinity
  private confirmations = 0
  private silentChecks = 0
  /** The first commit index that a quorum confirmed after the start, or after it was lost. */
  private target: Index | undefined
  private hasEnded = false

  /** `hasVersion` is false while a new cluster has yet to choose its machine's version. */
  constructor(host: Host, hasVersion: () => boolean, stateProblem: () => string | undefined) {
    this.stateProblem = stateProblem
    this.host = host
    this.hasVersion = hasVersion
  }

  get isReady(): boolean {
    return this.condition?.type === 'ready'
  }

  /** Called periodically, outside the member. */
  advance(): void {
    if (this.hasEnded) return
    const { status, reads } = this.host.member
    if (status.leader !== this.leader) {
      this.leader = status.leader
      this.feed.add(this.leaderEvent())
    }
    if (reads.confirmations.count > this.confirmations) {
      this.confirmations = reads.confirmations.count
      this.silentChecks = 0
      this.target ??= reads.confirmations.index
    }
    if (this.host.now() >= this.nextCheck) this.check()
    const condition = this.currentCondition()
    if (condition === undefined || condition.type === this.condition?.type) return
    this.condition = condition
    this.feed.add(condition)
  }

  private check(): void {
    const { host } = this
    const { member } = host
    this.nextCheck = host.now() + member.options.electionTimeout
    if (++this.silentChecks > silentChecksMax) this.target = undefined
    host.enter(() => {
      // The health check does not probe before the engine starts, or while the disk is full.
      member.reads.probe()
      member.checkHealth()
    })
  }

  /** Returns undefined while the member waits for a quorum or catches up. */
  private currentCondition(): Condition | undefined {
    const { applied, problem = this.stateProblem() } = this.host.member
    if (this.silentChecks > silentChecksMax) return { type: 'quorum-lost' }
    if (problem !== undefined) return { type: 'unhealthy', reason: problem }
    // Whoever waits for `ready` before stopping the next member counts on this one's vote.
    if (this.host.member.status.repairing) return undefined
    return applied >= (this.target ?? Infinity) && this.hasVersion() ? { type: 'ready' } : undefined
  }

  private leaderEvent(): ReplicatedEvent {
    return { type: 'leader', leader: this.leader === undefined ? undefined : nameIn(this.leader) }
  }

  /** The member no longer accepts calls. */
  stop(): void {
    this.hasEnded = true
    this.condition = undefined
    this.leader = undefined
  }

  end(why: string | undefined): void {
    this.stop()
    this.feed.end(why)
  }

  from(signal: AbortSignal | undefined): AsyncGenerator<ReplicatedEvent, void, void> {
    return this.feed.from(
      () => [
        ...(this.leader === undefined ? [] : [this.leaderEvent()]),
        ...(this.condition === undefined ? [] : [this.condition]),
      ],
      signal,
    )
  }
}
