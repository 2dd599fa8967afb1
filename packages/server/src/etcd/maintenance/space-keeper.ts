import type { Logger } from 'synod/internal/core'
import { alarmTypes, checkQuota, copiedBy, errors, takesSpace } from 'synod/internal/store'
import type { Alarm, LeaseGrantOperation, PutRequest, StoreContext, TxnRequest } from 'synod/internal/store'
import type { ServerConfig } from '../../config/server-config.ts'
import { tooManyRequests } from '../statuses.ts'
import type { Status } from '../statuses.ts'
import type { LocalMember } from '../local-member.ts'
import { MemoryRelease } from './memory-release.ts'
import { QuotaUsage } from './quota-usage.ts'
import { Reclaimer } from './reclaimer.ts'
import { describeMemoryShortage, describeQuotaShortage } from './shortage-reasons.ts'

type Write = PutRequest | TxnRequest | LeaseGrantOperation
type Limits = Pick<ServerConfig, 'quotaBytes' | 'storeHeapBytes'>

/** How often to check whether space is available again. */
const tickMs = 500
/** The alarm clears only when this share of the quota is free. Otherwise every other put would raise it again. */
const freeShare = 1 / 16
/**
 * Writes are checked against the quota before they are proposed, so concurrent writes can exceed it together. Normally
 * the member's limit on the size of pending requests bounds that excess. But a put with `ignore_value` is a small
 * request that stores a copy of the key's whole value. Such copies therefore have a limit of their own.
 */
const copiedBytesPerTick = 64 * 1024 * 1024

/**
 * Keeps the store within its quota and within this process's memory, by means of the NOSPACE alarm. Alarms go through
 * the log, and while one is active, all members reject writes that take space.
 *
 * A member raises the alarm, under its own ID, in two cases:
 * - It has rejected a write for lack of space.
 * - Its own heap is nearly full, even if it has rejected nothing, since members with more memory may be proposing the
 *   writes. V8 aborts a process whose heap is full, and would do so again at every restart.
 *
 * A member clears its alarm when a compaction has freed enough space. The leader also clears the alarms of other
 * members, since those may be gone. It does not know their limits, so each alarm carries a `quotaBytes`:
 *
 *     why the alarm was raised   its `quotaBytes`                    when the leader clears it
 *     the quota was reached      the quota of that member            once the store is well below that size
 *     memory ran out             the store's size when it happened   once the store is well below that size
 *     an operator raised it      0                                   never: it must be cleared manually
 */
export class SpaceKeeper {
  private readonly member: LocalMember
  private readonly limits: Limits
  /** This member's ID, in the form that alarms use. */
  private readonly self: bigint
  /** Forces a garbage collection after the store has shrunk a lot. */
  private readonly memoryRelease = new MemoryRelease()
  /** The store's size for the quota. It leaves out compacted revisions that a reader, such as a backup, still holds. */
  private readonly usage: QuotaUsage
  /** Frees compacted revisions in small steps. */
  private readonly reclaimer: Reclaimer
  private timer: NodeJS.Timeout | undefined
  private log: Logger | undefined
  /** Whether a proposal to raise or clear an alarm has no outcome yet. */
  private proposing = false
  /**
   * The quota usage when this member last raised the alarm (the store's size, if memory was short), or Infinity if it
   * never has. A large write can raise the alarm while the store is well below its quota. If the alarm were cleared
   * before the usage has fallen, the client's retry would only raise it again.
   */
  private bytesAtAlarm = Infinity
  /** The bytes copied by `ignore_value` puts since the last tick. */
  private copiedBytes = 0

  constructor(member: LocalMember, limits: Limits) {
    this.member = member
    this.limits = limits
    this.usage = new QuotaUsage(member, limits.quotaBytes)
    this.reclaimer = new Reclaimer(member, this.usage)
    this.self = BigInt(`0x${member.identity.self}`)
  }

  start(log: Logger): void {
    this.log = log
    this.timer = setInterval(() => this.tick(), tickMs)
    this.timer.unref()
  }

  stop(): void {
    clearInterval(this.timer)
    this.reclaimer.stop()
  }

  /**
   * Returns the error with which a write must be refused, or undefined if the write may be proposed. It is refused if:
   *
   * - An alarm is active. If this member has not heard of the alarm yet, the store rejects the write later.
   * - There is no space for it. This also raises the alarm.
   * - It copies values, and `copiedBytesPerTick` is used up.
   *
   * `isPermitted` says whether the user may make this write. The store will reject a forbidden write, so it must not
   * raise the alarm or count as a copy. This is a function, so that most writes need no check of permissions here.
   */
  refuse(request: Write, isPermitted: () => boolean = () => true): Status | undefined {
    const { store } = this.member
    const alarmError = store.checkAlarms(request)
    if (alarmError !== undefined) return alarmError === errors.noSpace ? this.noSpaceError() : alarmError

    // The size of the values that puts with `ignore_value` would copy.
    const copied = request.type === 'leaseGrant' ? 0 : copiedBy(store, request)

    const lacksSpace =
      this.exceedsQuota(request, copied) || (this.memoryShortage() !== undefined && takesSpace(request))
    if (lacksSpace) {
      // A request that is too large even for an empty store does not show that the store is full. `checkQuota` returns
      // an error if the request does not fit on top of the given number of bytes, here only its own copies.
      const fitsEmptyStore = checkQuota(request, copied, this.limits.quotaBytes) === undefined
      if (fitsEmptyStore && isPermitted()) this.raise()
      return this.noSpaceError()
    }

    return copied > 0 && isPermitted() ? this.chargeCopies(copied) : undefined
  }

  private exceedsQuota(request: Write, copied: number): boolean {
    const { quotaBytes } = this.limits
    if (checkQuota(request, this.usage.bytes + copied, quotaBytes) === undefined) return false

    // A compaction since the last tick may have lowered the usage, so measure and check again.
    this.usage.measure()
    return checkQuota(request, this.usage.bytes + copied, quotaBytes) !== undefined
  }

  /** Charges copied bytes to this tick's allowance. Returns an error instead if the allowance is used up. */
  private chargeCopies(bytes: number): Status | undefined {
    if (this.copiedBytes >= copiedBytesPerTick) return tooManyRequests
    this.copiedBytes += bytes
    return undefined
  }

  /**
   * Describes this member's shortage of memory and its remedy, or returns undefined if there is none. With a `share`
   * below 1, reaching that fraction of a limit already counts as a shortage.
   */
  memoryShortage(share = 1): string | undefined {
    return describeMemoryShortage(this.member.store, this.limits.storeHeapBytes, share)
  }

  /** etcd's error, with the reason if this member knows it. */
  private noSpaceError(): Status {
    return { ...errors.noSpace, reason: this.memoryShortage() ?? this.quotaText() }
  }

  private quotaText(): string {
    return describeQuotaShortage(this.member.store, this.self, this.limits.quotaBytes, this.usage.compactedBytes)
  }

  private raise(): void {
    if (this.proposing) return

    const { store } = this.member
    const shortage = this.memoryShortage()
    this.log?.warn(`NOSPACE: all members reject writes: ${shortage ?? this.quotaText()}`)

    let { quotaBytes } = this.limits
    if (shortage === undefined) {
      this.bytesAtAlarm = this.usage.bytes
    } else {
      // Memory has run out at the store's current size, so that size acts as the quota. The quota must not be 0, which
      // marks an alarm that was raised manually.
      quotaBytes = Math.max(1, Math.min(quotaBytes, store.sizeBytes))
      this.bytesAtAlarm = store.sizeBytes
    }

    this.propose('raise', { alarm: alarmTypes.noSpace, member: this.self, quotaBytes })
  }

  /** Runs every `tickMs`. Frees memory, raises the alarm if memory is short, and clears an alarm that is over. */
  tick(): void {
    const { store } = this.member
    this.copiedBytes = 0
    this.reclaimer.run()
    this.memoryRelease.check(store.sizeBytes)

    // A member that repairs a damaged log may have had to discard its store. Until it has caught up again, the store's
    // size and alarms are out of date.
    if (this.member.isRolledBack) return

    if (this.memoryShortage() !== undefined && store.alarms.find(alarmTypes.noSpace, this.self) === undefined)
      this.raise()

    const clearable = store.alarms.list.find((active) => active.alarm === alarmTypes.noSpace && this.mayClear(active))
    if (clearable !== undefined) this.propose('clear', clearable)
  }

  /** Whether this member may clear a NOSPACE alarm now. */
  private mayClear({ member: raisedBy, quotaBytes: quotaInAlarm }: Alarm): boolean {
    const { replica } = this.member
    const wasRaisedManually = quotaInAlarm === 0
    const isOwn = raisedBy === this.self
    if (wasRaisedManually || (!isOwn && !replica.status.leading)) return false

    // `freeShare` of the memory limit must be free too, and not just of the quota.
    if (this.memoryShortage(1 - freeShare) !== undefined) return false

    // Nothing has been freed since this member raised the alarm.
    if (isOwn && this.usage.bytes >= this.bytesAtAlarm) return false

    // For its own alarm, a member uses its current quota, which the operator may have raised at a restart.
    const quota = isOwn ? this.limits.quotaBytes : quotaInAlarm
    return this.usage.bytes <= quota * (1 - freeShare)
  }

  private propose(action: 'raise' | 'clear', alarm: Alarm): void {
    if (this.proposing) return
    this.proposing = true

    const done = (): void => {
      this.proposing = false
    }
    // A failure needs no handling, because the next refused request or the next tick tries again.
    const context: StoreContext = { applied: done, readable: done, failed: done }
    this.member.submit({ ...alarm, type: 'alarm', on: action === 'raise' }, context)
  }
}
