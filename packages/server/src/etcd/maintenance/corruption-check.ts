import { randomBytes } from 'node:crypto'
import { existsSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Halt, Logger, NodeId } from 'synod/internal/core'
import { readContact } from 'synod/internal/member'
import { startInterval, syncDirectory, withResolvers } from 'synod/internal/runtime'
import { StateHash } from 'synod/internal/store'
import type { HashReportOperation, HashRequestOperation, StoreObserver } from 'synod/internal/store'
import { type CorruptionCheckSettings } from '../../config/corruption-checks.ts'
import { messageOf } from '../../base/exit.ts'
import { hexadecimal } from '../../base/identity.ts'
import type { ServerConfig } from '../../config/server-config.ts'
import type { LocalMember } from '../local-member.ts'
import { markerFile } from './failed-check.ts'
import { HashComparison, isSame, type HashResult } from './hash-comparison.ts'

const tickMs = 200
/** The time between checks while this member waits for one to pass. */
const retryMs = 10_000
/** A follower waits this many times the interval, so that it starts a check only if the leader does not. */
const followerDelay = 1.5
const advice = 'see docs/operate/troubleshooting.md#members-have-different-data'

interface Running {
  readonly log: Logger
  readonly halt: (reason: Halt) => void
  readonly timer: NodeJS.Timeout
}

/**
 * Compares this member's keys and history with those of the others, and halts it if a majority of the voters agree on
 * other data. No alarm is raised, because that would stop the writes of the intact members too.
 *
 * A check goes through the log. Every member hashes its store as of the `hashRequest`, and proposes a `hashReport`.
 * A new request ends the previous check. Reports are not signed, so there are no checks in Byzantine mode.
 */
export class CorruptionCheck implements StoreObserver {
  /** When the last check that confirmed this member's data began, in Unix milliseconds, or 0. */
  passedAt = 0
  /** The number of other members whose data differed in the latest check. */
  differing = 0
  private readonly member: LocalMember
  private readonly settings: CorruptionCheckSettings
  private readonly directory: string
  private running: Running | undefined
  private comparison: HashComparison | undefined
  /** The members that the log has already named for this comparison. */
  private readonly loggedMembers = new Set<NodeId>()
  /** This member's result, until its report is in the log or on its way. */
  private unreported: HashResult | undefined
  /** When this member last finished hashing, or else when it started. */
  private hashedAt = 0
  private isRequesting = false
  /** Whether to start a check without waiting for the interval. */
  private wantsCheck = false
  /** Whether this process has had a request for a check applied. Until then, a check may be replayed from the log. */
  private isRecent = false
  /** Set after a failed check, while this member must not serve clients. Calling it lets `start` resolve. */
  private allowServing: (() => void) | undefined

  constructor(member: LocalMember, config: Pick<ServerConfig, 'corruptionChecks' | 'directory'>) {
    this.member = member
    this.settings = config.corruptionChecks
    this.directory = config.directory
  }

  /** Resolves when the member may serve clients: at once, unless it has failed its last check. */
  async start(log: Logger, halt: Running['halt']): Promise<void> {
    if (this.member.faultModel.isByzantine) return

    this.running = { log, halt, timer: startInterval(() => this.tick(), tickMs) }
    this.hashedAt = performance.now()

    const hasPeers = this.voters.some((voter) => voter !== this.member.identity.self)
    // An empty store has revision 1, and nothing to compare.
    this.wantsCheck = this.settings.atStartup && hasPeers && this.member.store.revision > 1

    if (!existsSync(join(this.directory, markerFile))) return
    log.warn(`this member failed its last corruption check, and serves no clients until it passes one: ${advice}`)

    const { promise, resolve } = withResolvers<void>()
    this.allowServing = resolve
    this.wantsCheck = true
    await promise

    rmSync(join(this.directory, markerFile), { force: true })
    log.info("this member's data matches that of the majority again")
  }

  stop(): void {
    clearInterval(this.running?.timer)
    this.running = undefined
    this.comparison?.close()
  }

  /** Called by the store when it applies one of the check's operations. */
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

    this.comparison = new HashComparison(id, identity.self, new StateHash(store, store.revision), (own) => {
      this.hashedAt = performance.now()
      this.unreported = own
    })
  }

  private tick(): void {
    const { comparison, running } = this
    if (running !== undefined && comparison?.own !== undefined) {
      this.report(comparison)
      this.evaluate(running, comparison, comparison.own)
    }

    // The evaluation may have stopped the checks.
    if (this.running === undefined || this.isRequesting) return
    if (this.wantsCheck || this.isDue) this.requestCheck()
  }

  /** The interval counts from the end of the last hash, so that checks cannot follow each other without a pause. */
  private get isDue(): boolean {
    const isHashing = this.comparison !== undefined && this.comparison.own === undefined
    if (isHashing) return false

    const elapsed = performance.now() - this.hashedAt
    if (this.allowServing !== undefined) return elapsed >= retryMs

    const { leading } = this.member.replica.status
    const intervalMs = this.settings.intervalMs * (leading ? 1 : followerDelay)
    return this.voters.length > 1 && elapsed >= intervalMs
  }

  private requestCheck(): void {
    if (this.member.replica.status.leader === undefined) return

    this.isRequesting = true
    // If it fails, the next tick tries again.
    const done = (): void => void (this.isRequesting = false)
    const applied = (): void => {
      this.wantsCheck = false
      this.isRecent = true
      done()
    }

    const check = randomBytes(8).readBigInt64BE()
    this.member.submit({ type: 'hashRequest', check }, { applied, readable: done, failed: done })
  }

  /** Proposes this member's result, once. If the proposal fails, the next tick tries again. */
  private report(comparison: HashComparison): void {
    const own = this.unreported
    if (own === undefined) return
    this.unreported = undefined

    const failed = (): void => {
      if (this.comparison === comparison) this.unreported = own
    }

    const member = BigInt(`0x${this.member.identity.self}`)
    this.member.submit(
      { type: 'hashReport', check: comparison.id, member, ...own },
      { applied: () => {}, readable: failed, failed },
    )
  }

  /** Halts the member if the majority has another result. Otherwise logs who differs, and records a pass. */
  private evaluate(running: Running, comparison: HashComparison, own: HashResult): void {
    const majority = comparison.majorityOf(this.voters)
    if (majority !== undefined && !isSame(own, majority)) return this.fail(running, own, majority)

    const differing = comparison.differingFrom(own)
    this.differing = differing.length

    const { contacts } = this.member.replica.status.committedMembership
    const notYetLogged = differing.filter(([id]) => !this.loggedMembers.has(id))
    for (const [id, result] of notYetLogged) {
      this.loggedMembers.add(id)
      const verdict = majority === undefined ? 'no majority agrees yet' : 'the majority agrees with this member'
      running.log.error(
        `corruption check: member ${readContact(contacts[id]).name || id} has ${describe(result)}, but this member ` +
          `has ${describe(own)}, and ${verdict}: ${advice}`,
      )
    }

    if (majority === undefined) return
    this.passedAt = comparison.beganAt

    if (!this.isRecent) return
    this.allowServing?.()
    this.allowServing = undefined
  }

  private fail({ log, halt }: Running, own: HashResult, majority: HashResult): void {
    this.stop()
    const finding = `it has ${describe(own)}, but the majority has ${describe(majority)}`
    try {
      writeFileSync(join(this.directory, markerFile), `${finding}\n`, { mode: 0o600 })
      syncDirectory(this.directory)
    } catch (error) {
      log.error(`cannot record the failed corruption check, so do not restart this member: ${messageOf(error)}`)
    }

    halt({ code: 'diverged', message: `its data is corrupt: ${finding}. Replace this member: ${advice}` })
  }
}

function describe({ revision, hash }: HashResult): string {
  return `hash ${hash} at revision ${revision}`
}
