import { randomBytes } from 'node:crypto'
import type { Halt, Logger, NodeId } from 'synod/internal/core'
import { readContact } from 'synod/internal/member'
import { startInterval } from 'synod/internal/runtime'
import { StateHash } from 'synod/internal/store'
import type { HashReportOperation, HashRequestOperation, StoreObserver } from 'synod/internal/store'
import { type CorruptionCheckSettings } from '../../config/corruption-checks.ts'
import { messageOf } from '../../base/exit.ts'
import { hexadecimal } from '../../base/identity.ts'
import type { ServerConfig } from '../../config/server-config.ts'
import type { LocalMember } from '../local-member.ts'
import { CorruptionBar } from './corruption-bar.ts'
import { HashComparison, isSame, type HashResult } from './hash-comparison.ts'

const tickMs = 200
/** The time between checks while this member is barred from serving clients. */
const retryMs = 10_000
/** A follower's interval is this many times the leader's, so that it starts a check only if the leader does not. */
const followerDelay = 1.5
const advice = 'see docs/operate/troubleshooting.md#members-have-different-data'

/** What exists only between `start` and `stop`. */
interface Running {
  readonly log: Logger
  readonly halt: (reason: Halt) => void
  readonly timer: NodeJS.Timeout
}

/**
 * Periodically compares this member's keys and history with those of the other members. A check goes through the log:
 *
 * 1. One member proposes a `hashRequest`. It ends any earlier check.
 * 2. When a member applies the request, it hashes its store as of that point, and proposes a `hashReport`.
 * 3. Every member collects the reports, and compares them with its own hash.
 *
 * If a majority of the voters agree on another hash, this member is corrupt. It writes a marker file and halts. If it
 * is restarted, it is _barred_: it serves no clients until it has passed a check. It raises no alarm, because an alarm
 * would stop the writes of the intact members too.
 *
 * A timer drives the member's own part. Each `tick` proposes its report, judges the reports so far, and requests the
 * next check if that is due.
 *
 * Reports are not signed, so there are no checks in Byzantine mode.
 */
export class CorruptionCheck implements StoreObserver {
  /** When the last check that confirmed this member's data began, in Unix milliseconds, or 0. */
  passedAt = 0
  /** The number of other members whose data differed in the latest check. */
  differing = 0
  private readonly member: LocalMember
  private readonly settings: CorruptionCheckSettings
  /** Manages the marker file, and makes a barred member wait until it has passed a check. */
  private readonly bar: CorruptionBar
  private running: Running | undefined

  // The state of the latest check.

  /** This member's hash (`own`), once it is computed, and the hashes that the others have reported. */
  private comparison: HashComparison | undefined
  /** The members whose differing hash has already been logged in the latest check. */
  private readonly loggedMembers = new Set<NodeId>()
  /** This member's hash, while it still has to be proposed. */
  private unreported: HashResult | undefined

  // What decides when this member requests a check.

  /** When this member last finished hashing, or else when it started. */
  private hashedAt = 0
  /** Whether to request a check without waiting for the interval. */
  private wantsCheckNow = false
  /** Whether this member has proposed a `hashRequest` that has no outcome yet. */
  private isRequesting = false

  constructor(member: LocalMember, config: Pick<ServerConfig, 'corruptionChecks' | 'directory'>) {
    this.member = member
    this.settings = config.corruptionChecks
    this.bar = new CorruptionBar(config.directory)
  }

  /** Resolves when the member may serve clients: at once, unless it has failed its last check. */
  async start(log: Logger, halt: Running['halt']): Promise<void> {
    if (this.member.faultModel.isByzantine) return

    this.running = { log, halt, timer: startInterval(() => this.tick(), tickMs) }
    this.hashedAt = performance.now()

    const hasPeers = this.voters.some((voter) => voter !== this.member.identity.self)
    // A check at startup needs something to compare: other members, and a store that is not empty (revision 1).
    this.wantsCheckNow = this.settings.atStartup && hasPeers && this.member.store.revision > 1

    if (!this.bar.isMarked()) return
    log.warn(`this member failed its last corruption check, and serves no clients until it passes one: ${advice}`)

    this.wantsCheckNow = true
    await this.bar.waitUntilLifted()

    this.bar.unmark()
    log.info("this member's data matches that of the majority again")
  }

  stop(): void {
    clearInterval(this.running?.timer)
    this.running = undefined
    this.comparison?.close()
  }

  /** Called by the store when it applies a request or a report. Reports for an earlier check are ignored. */
  checked(operation: HashRequestOperation | HashReportOperation): void {
    if (this.running === undefined) return

    if (operation.type === 'hashRequest') return this.beginComparison(operation.check)
    if (operation.check === this.comparison?.id) this.comparison.add(hexadecimal(operation.member), operation)
  }

  private get voters(): readonly NodeId[] {
    return this.member.replica.status.committedMembership.voters
  }

  private beginComparison(id: bigint): void {
    const { store, identity } = this.member
    this.comparison?.close()
    this.loggedMembers.clear()
    this.unreported = undefined

    // The comparison hashes the store in the background, and then calls back with this member's own result.
    this.comparison = new HashComparison(id, identity.self, new StateHash(store, store.revision), (own) => {
      this.hashedAt = performance.now()
      this.unreported = own
    })
  }

  private tick(): void {
    const { comparison, running } = this
    if (running !== undefined && comparison?.own !== undefined) {
      this.proposeReport(comparison)
      this.evaluate(running, comparison, comparison.own)
    }

    // `evaluate` may have halted the member, and so cleared `this.running`.
    if (this.running === undefined || this.isRequesting) return
    if (this.wantsCheckNow || this.isDue) this.requestCheck()
  }

  /**
   * Whether it is time for the next check. The interval counts from the end of the last hash, so that there is a pause
   * between checks even if hashing takes longer than the interval.
   */
  private get isDue(): boolean {
    const isHashing = this.comparison !== undefined && this.comparison.own === undefined
    if (isHashing) return false

    const elapsed = performance.now() - this.hashedAt
    if (this.bar.isWaiting) return elapsed >= retryMs

    const { leading } = this.member.replica.status
    const intervalMs = this.settings.intervalMs * (leading ? 1 : followerDelay)
    return this.voters.length > 1 && elapsed >= intervalMs
  }

  private requestCheck(): void {
    if (this.member.replica.status.leader === undefined) return

    this.isRequesting = true
    // If the proposal fails, a check is still wanted or due, so the next tick tries again.
    const done = (): void => {
      this.isRequesting = false
    }
    const applied = (): void => {
      this.wantsCheckNow = false
      // Only from now on can a passed check lift the bar. Earlier ones may be old checks that the log has replayed.
      this.bar.ownRequestApplied()
      done()
    }

    // A random ID connects the reports with their request.
    const check = randomBytes(8).readBigInt64BE()
    // `submit` calls one of three callbacks. `readable` is meant for reads, so here it counts as a failure.
    this.member.submit({ type: 'hashRequest', check }, { applied, readable: done, failed: done })
  }

  /** Proposes this member's result, once. If the proposal fails, the next tick tries again. */
  private proposeReport(comparison: HashComparison): void {
    const own = this.unreported
    if (own === undefined) return
    this.unreported = undefined

    const failed = (): void => {
      if (this.comparison === comparison) this.unreported = own
    }

    // A member's ID is hexadecimal text, but a report carries it as a number.
    const member = BigInt(`0x${this.member.identity.self}`)
    this.member.submit(
      { type: 'hashReport', check: comparison.id, member, ...own },
      { applied: () => {}, readable: failed, failed },
    )
  }

  /** Acts on the reports that have arrived so far. It runs at every tick, because more may arrive. */
  private evaluate(running: Running, comparison: HashComparison, own: HashResult): void {
    const majority = comparison.majorityOf(this.voters)
    if (majority !== undefined && !isSame(own, majority)) return this.fail(running, own, majority)

    const differing = comparison.differingFrom(own)
    this.differing = differing.length

    const verdict = majority === undefined ? 'no majority agrees yet' : 'the majority agrees with this member'
    for (const [id, result] of differing) {
      if (this.loggedMembers.has(id)) continue
      this.loggedMembers.add(id)
      running.log.error(
        `corruption check: member ${this.nameOf(id)} has ${describe(result)}, but this member ` +
          `has ${describe(own)}, and ${verdict}: ${advice}`,
      )
    }

    if (majority !== undefined) this.pass(comparison)
  }

  /** The member's name, or its ID if it has published no name. */
  private nameOf(id: NodeId): string {
    const { contacts } = this.member.replica.status.committedMembership
    return readContact(contacts[id]).name || id
  }

  /** Called when a majority has the same hash as this member. */
  private pass(comparison: HashComparison): void {
    this.passedAt = comparison.beganAt
    this.bar.checkPassed()
  }

  /** Called when a majority agrees on another hash than this member's. */
  private fail({ log, halt }: Running, own: HashResult, majority: HashResult): void {
    this.stop()
    const finding = `it has ${describe(own)}, but the majority has ${describe(majority)}`
    try {
      this.bar.mark(finding)
    } catch (error) {
      log.error(`cannot record the failed corruption check, so do not restart this member: ${messageOf(error)}`)
    }

    // A fork that the members could not compare, as beside release 0.5.0, looks the same as corruption.
    const message =
      `its data differs from the majority's: ${finding}. Keep its directory until you know why. If the others were ` +
      `restored from older copies, it may have writes that they lack: ${advice}`
    halt({ code: 'diverged', message })
  }
}

function describe({ revision, hash }: HashResult): string {
  return `hash ${hash} at revision ${revision}`
}
