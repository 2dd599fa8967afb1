import type { Logger } from 'synod/internal/core'
import { alarmTypes, checkQuota, copiedBy, countsOf, indexShare, errors, takesSpace } from 'synod/internal/store'
import type { Alarm, LeaseGrantOperation, PutRequest, StoreContext, TxnRequest } from 'synod/internal/store'
import type { ServerConfig } from '../../config/server-config.ts'
import { size } from '../../base/size.ts'
import { tooManyRequests } from '../failures.ts'
import type { Status } from '../failures.ts'
import type { LocalMember } from '../local-member.ts'
import { MemoryRelease } from './memory-release.ts'

type Write = PutRequest | TxnRequest | LeaseGrantOperation
type Limits = Pick<ServerConfig, 'quotaBytes' | 'storeHeapBytes'>

/** How often to check whether space is available again. */
const tickMs = 500
/**
 * Compacted memory is reclaimed in small steps after each command. Commands may be rare, so reclaiming also continues
 * here, with this many pages (of up to 1,024 revisions) per tick.
 */
const pagesPerTick = 2
/** The alarm clears only when this share of the quota is free. Otherwise every other put would raise it again. */
const freeShare = 1 / 16
/**
 * A put with `ignore_value` is small, but stores the whole value again. So the member's limit on pending bytes does not
 * bound how far concurrent puts of this kind can exceed the quota.
 */
const copiedBytesPerTick = 64 * 1024 * 1024

/**
 * Keeps the store within its quota and within this process's memory. A member that rejects a write for lack of space
 * raises NOSPACE under its own ID, through the log, so that all members reject writes. It clears the alarm when a
 * compaction has freed space. The leader also clears other members' alarms, since they may be gone. An alarm that was
 * raised manually must be cleared manually.
 *
 * V8 aborts a process whose heap is full, and would do so again at every restart. So a member also raises the alarm
 * when its own heap is nearly full, even if it has rejected nothing: members with more memory may be proposing the
 * writes.
 */
export class SpaceKeeper {
  private readonly member: LocalMember
  private readonly limits: Limits
  private readonly self: bigint
  private readonly release = new MemoryRelease()
  private readonly usage: QuotaUsage
  private timer: NodeJS.Timeout | undefined
  /** The scheduled tick in which reclaiming continues. */
  private nextReclaim: NodeJS.Immediate | undefined
  private log: Logger | undefined
  /** An alarm is being raised or cleared. */
  private proposing = false
  /** The quota usage when this member last raised the alarm. The alarm clears only if it has fallen since. */
  private bytesAtAlarm = Infinity
  /** The bytes copied by `ignore_value` puts since the last tick. */
  private copiedBytes = 0

  constructor(member: LocalMember, limits: Limits) {
    this.member = member
    this.limits = limits
    this.usage = new QuotaUsage(member, limits.quotaBytes)
    this.self = BigInt(`0x${member.identity.self}`)
  }

  start(log: Logger): void {
    this.log = log
    this.timer = setInterval(() => this.tick(), tickMs)
    this.timer.unref()
  }

  stop(): void {
    clearInterval(this.timer)
    clearImmediate(this.nextReclaim)
    this.nextReclaim = undefined
  }

  /**
   * Returns the reason if a request must be rejected before it is proposed: an alarm is active, or there is no space,
   * which raises one. If this member does not know of an alarm yet, the request is rejected when it is applied.
   *
   * A request from a user without write permission takes no space, because the store rejects it, so it must not block
   * other users' writes. `isPermitted` is called only where that matters.
   */
  refuse(request: Write, isPermitted: () => boolean = () => true): Status | undefined {
    const { store } = this.member
    const forbidden = store.checkAlarms(request)
    if (forbidden !== undefined) return forbidden === errors.noSpace ? this.noSpace() : forbidden

    // A put with `ignore_value` stores a copy of the current value.
    const copied = request.type === 'leaseGrant' ? 0 : copiedBy(store, request)
    const overQuota = this.exceedsQuota(request, copied)
    if (!overQuota && (this.memoryShortage() === undefined || !takesSpace(request))) {
      return copied > 0 && isPermitted() ? this.refuseCopies(copied) : undefined
    }

    // A request that would not even fit in an empty store does not mean that the store is full, so raise no alarm.
    if (checkQuota(request, copied, this.limits.quotaBytes) === undefined && isPermitted()) this.raise()
    return this.noSpace()
  }

  private exceedsQuota(request: Write, copied: number): boolean {
    const { quotaBytes } = this.limits
    if (checkQuota(request, this.usage.bytes + copied, quotaBytes) === undefined) return false

    // There may have been a compaction since the last tick.
    this.usage.measure()
    return checkQuota(request, this.usage.bytes + copied, quotaBytes) !== undefined
  }

  /** Counts the bytes that a put with `ignore_value` copies, or refuses it if this tick's allowance is used up. */
  private refuseCopies(bytes: number): Status | undefined {
    if (this.copiedBytes >= copiedBytesPerTick) return tooManyRequests
    this.copiedBytes += bytes
    return undefined
  }

  /**
   * Describes the memory shortage and its remedy, or returns undefined if there is none. `share` is the fraction of the
   * store's limits to compare with.
   */
  memoryShortage(share = 1): string | undefined {
    const { store } = this.member
    // The store's heap use, plus an estimate for its index.
    const heapBytes = store.heapBytes + Math.floor(store.sizeBytes * indexShare)
    if (heapBytes >= share * this.limits.storeHeapBytes) {
      return (
        `the store uses ${size(heapBytes)} of the Node.js heap on this member, and its limit is ${size(this.limits.storeHeapBytes)}: ` +
        'delete keys and compact, revoke leases, or give the members a larger heap, as in NODE_OPTIONS=--max-old-space-size=8192'
      )
    }

    for (const [noun, count, limit] of countsOf(store)) {
      if (count >= share * limit)
        return `the store has ${count} ${noun}, and its limit is ${limit}: delete keys and compact, or revoke leases`
    }
    return undefined
  }

  /** etcd's error, with the reason if this member knows it. */
  private noSpace(): Status {
    return { ...errors.noSpace, reason: this.memoryShortage() ?? this.quotaText() }
  }

  private quotaText(): string {
    const { store } = this.member
    const noSpaceAlarms = store.alarms.list.filter(({ alarm }) => alarm === alarmTypes.noSpace)
    const others = noSpaceAlarms.filter(({ member }) => member !== this.self).map(({ member }) => member.toString(16))
    if (others.length > 0) return `member ${others.join(', ')} raised the alarm: its log says which limit was reached`

    const { compactedBytes } = this.usage
    const advice =
      compactedBytes > 0
        ? `${size(compactedBytes)} are compacted, and are freed when the backups, snapshots and reads in progress have ended`
        : 'delete keys and compact'
    return `the store uses ${size(store.sizeBytes)} of its quota of ${size(this.limits.quotaBytes)}: ${advice}`
  }

  private raise(): void {
    if (this.proposing) return

    const { store } = this.member
    const shortage = this.memoryShortage()
    this.log?.warn(`NOSPACE: all members reject writes: ${shortage ?? this.quotaText()}`)

    // The alarm carries the size below which it may be cleared, because the leader may have to clear it and does not
    // know this member's limits. After a memory shortage, that is the store's current size. It is never 0, which marks
    // an alarm that was raised manually.
    const quotaBytes =
      shortage === undefined ? this.limits.quotaBytes : Math.max(1, Math.min(this.limits.quotaBytes, store.sizeBytes))
    this.bytesAtAlarm = shortage === undefined ? this.usage.bytes : store.sizeBytes

    this.propose({ alarm: alarmTypes.noSpace, member: this.self, quotaBytes }, true)
  }

  tick(): void {
    const { store } = this.member
    this.copiedBytes = 0
    if (this.nextReclaim === undefined) this.reclaim()
    this.release.check(store.sizeBytes)

    // While a repair has discarded the store, its size and its alarms are out of date.
    if (this.member.isRolledBack) return
    if (this.memoryShortage() !== undefined && store.alarms.find(alarmTypes.noSpace, this.self) === undefined)
      this.raise()

    const clearable = store.alarms.list.find((active) => active.alarm === alarmTypes.noSpace && this.mayClear(active))
    if (clearable !== undefined) this.propose(clearable, false)
  }

  /**
   * Does one step of measuring or freeing compacted revisions, and schedules the next. Nothing can be freed while a
   * reader has pinned the revision log. A later `tick` continues then.
   */
  private reclaim(): void {
    const { store } = this.member
    const hasMore = this.usage.measure() || (store.reclaim(pagesPerTick) && !store.log.pinned)
    this.nextReclaim = hasMore ? setImmediate(() => this.reclaim()) : undefined
  }

  /**
   * Whether there is enough space again to clear the alarm. This member's own alarm is checked against its current
   * quota, which may have been raised at a restart.
   */
  private mayClear({ member, quotaBytes }: Alarm): boolean {
    const { replica } = this.member
    const wasRaisedManually = quotaBytes === 0
    const isOwn = member === this.self
    if (wasRaisedManually || (!isOwn && !replica.status.leading)) return false

    if (this.memoryShortage(1 - freeShare) !== undefined) return false
    const quota = isOwn ? this.limits.quotaBytes : quotaBytes
    return this.usage.bytes < this.bytesAtAlarm && this.usage.bytes <= quota * (1 - freeShare)
  }

  /** Raises the alarm if `on` is true, and otherwise clears it. */
  private propose(alarm: Alarm, on: boolean): void {
    if (this.proposing) return
    this.proposing = true

    const done = (): void => {
      this.proposing = false
    }
    // The next refused request, or the next tick, tries again.
    const context: StoreContext = { applied: done, readable: done, failed: done }
    this.member.submit({ ...alarm, type: 'alarm', on }, context)
  }
}

/** The most compacted bytes that are exempt from the quota. There is a limit because they still use memory. */
const exemptBytesMax = 512 * 1024 * 1024

/**
 * How much of the quota the store uses. A backup, a snapshot or a long read keeps compacted revisions in memory. They
 * are exempt from the quota, or one slow download would make all members reject writes.
 */
class QuotaUsage {
  private readonly member: LocalMember
  private readonly exemptMax: number
  private measuring: Iterator<unknown> | undefined

  constructor(member: LocalMember, quotaBytes: number) {
    this.member = member
    this.exemptMax = Math.min(quotaBytes, exemptBytesMax)
  }

  /** Too high until the latest compaction has been measured. */
  get bytes(): number {
    return this.member.store.sizeBytes - Math.min(this.compactedBytes, this.exemptMax)
  }

  /** The size of the compacted revisions that are known to be waiting to be freed. */
  get compactedBytes(): number {
    const { store } = this.member
    return store.isReclaiming ? store.log.measuredObsoleteSize : 0
  }

  /**
   * Does one step of measuring the compacted revisions, if a reader keeps them in memory. Returns true if steps remain.
   * Nothing is reclaimed until they are done.
   */
  measure(): boolean {
    const { log, compacted, isReclaiming } = this.member.store
    if (isReclaiming && log.pinned) this.measuring ??= log.measure(compacted)
    if (this.measuring?.next().done === true) this.measuring = undefined
    return this.measuring !== undefined
  }
}
