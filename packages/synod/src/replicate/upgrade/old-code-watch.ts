import { isError, type NodeId } from '../../core/index.ts'
import type { MachineCode, MachineState } from '../../machine/index.ts'
import { retryMs, type Alarm } from '../base/alarm.ts'
import type { LocalMember } from '../base/local-member.ts'
import { nameIn } from '../base/names.ts'
import type { Signals } from '../base/signals.ts'
import { supportersOf } from './versions.ts'

interface OldCodeWatchParts {
  readonly member: Pick<
    LocalMember,
    'self' | 'status' | 'now' | 'alarm' | 'enter' | 'halt' | 'read' | 'electionTimeout' | 'isUnreachable'
  >
  readonly code: MachineCode
  readonly machine: Pick<MachineState, 'version' | 'awaitsMigration'>
  readonly signals: Signals
}

/**
 * How many election timeouts to wait before stopping. A peer that has just got the new code needs time to announce it.
 */
const graceTimeouts = 10

/**
 * Suppose that the cluster runs version 1 of the user's state machine, and this member starts with code that has only
 * version 2 and the migration to it. The member can do nothing until the cluster switches to version 2, which needs the
 * new code on the other voters too.
 *
 * If other voters keep running version 1 instead, this class stops the member. The member would have to stop anyway at
 * the next command, which it cannot run. Until that command, it could become the leader, and then no timers would fire
 * and no effects would be performed.
 *
 * A voter that is down is no reason to stop, since it may be about to start with the new code.
 */
export class OldCodeWatch {
  private readonly parts: OldCodeWatchParts
  private readonly alarm: Alarm
  /** Since when there have been peers with the old code. */
  private seenSince: number | undefined
  /** Whether `confirmAndStop` is waiting for its read. */
  private isConfirming = false

  constructor(parts: OldCodeWatchParts) {
    this.parts = parts
    this.alarm = parts.member.alarm(() => this.advance())
  }

  /** Checks again whenever the membership, the leader or a peer's health changes, or a snapshot replaces the state. */
  start(): void {
    const { statusChanged, healthChanged, replaced } = this.parts.signals
    for (const signal of [statusChanged, healthChanged, replaced]) signal.on(this.alarm.soon)
  }

  /** The running voters that can run the cluster's current version, but none of the versions in this member's code. */
  private get peersWithOldCode(): NodeId[] {
    const { member, machine, code } = this.parts
    const { membership, leader } = member.status
    if (!machine.awaitsMigration || leader === undefined) return []

    const upgraded = new Set(code.versions.flatMap((version) => supportersOf(membership, version)))
    return supportersOf(membership, machine.version).filter(
      (voter) => voter !== member.self && !upgraded.has(voter) && !member.isUnreachable(voter),
    )
  }

  /** Goes on to stop the member once there have been peers with the old code for the whole grace period. */
  private advance(): void {
    const { member } = this.parts
    if (this.isConfirming) return
    if (this.peersWithOldCode.length === 0) {
      this.seenSince = undefined
      return
    }

    this.seenSince ??= member.now()
    const due = this.seenSince + graceTimeouts * member.electionTimeout
    if (member.now() >= due) void this.confirmAndStop()
    else this.alarm.at(due)
  }

  private async confirmAndStop(): Promise<void> {
    const { member, machine, code } = this.parts

    // A member that lags has an outdated membership, so list the peers again after a linearizable read has let it catch
    // up. The read returns that list as its `state`.
    this.isConfirming = true
    const read = await member.read(() => this.peersWithOldCode)
    this.isConfirming = false
    if (isError(read)) return this.alarm.after(retryMs)

    const confirmedPeers = read.state
    if (confirmedPeers.length === 0) return this.alarm.after(retryMs)

    const peerNames = confirmedPeers.map(nameIn)
    const message = code.besideOldCode(machine.version, peerNames)
    member.enter(() => member.halt({ code: 'incompatible', message }))
  }
}
