import { isError, type NodeId } from '../../core/index.ts'
import type { MachineCode, MachineState } from '../../machine/index.ts'
import { retryMs, type Alarm } from '../alarm.ts'
import type { LocalMember } from '../local-member.ts'
import { nameIn } from '../names.ts'
import type { Signals } from '../signals.ts'
import { supportersOf } from './versions.ts'

interface OldCodeWatchParts {
  readonly member: Pick<
    LocalMember,
    'self' | 'status' | 'now' | 'alarm' | 'enter' | 'read' | 'electionTimeout' | 'isUnreachable'
  >
  readonly code: MachineCode
  readonly machine: Pick<MachineState, 'version' | 'awaitsMigration'>
  readonly signals: Signals
}

/**
 * How many election timeouts to wait before the stop, so that a peer that has just got the new code can publish that.
 */
const publishTimeout = 10

/**
 * Stops a member whose code can migrate the state, but cannot run the cluster's current version of the machine, if
 * other voters keep running that version. The member would have to stop at their next command anyway, and as their
 * leader it would hold up their timers and effects until then.
 *
 * A voter that is down stops nobody, since it may be about to start with the new code.
 */
export class OldCodeWatch {
  private readonly parts: OldCodeWatchParts
  private readonly alarm: Alarm
  /** Since when there have been peers with the old code. */
  private seenSince: number | undefined
  private isConfirming = false

  constructor(parts: OldCodeWatchParts) {
    this.parts = parts
    this.alarm = parts.member.alarm(() => this.advance())
  }

  start(): void {
    const { statusChanged, healthChanged, replaced } = this.parts.signals
    for (const signal of [statusChanged, healthChanged, replaced]) signal.on(this.alarm.soon)
  }

  /** The running voters that support the cluster's version, and none of this member's. */
  private get peersWithOldCode(): NodeId[] {
    const { member, machine, code } = this.parts
    const { membership, leader } = member.status
    if (!machine.awaitsMigration || leader === undefined) return []

    const upgraded = new Set(code.versions.flatMap((version) => supportersOf(membership, version)))
    return supportersOf(membership, machine.version).filter(
      (voter) => voter !== member.self && !upgraded.has(voter) && !member.isUnreachable(voter),
    )
  }

  private advance(): void {
    const { member } = this.parts
    if (this.isConfirming) return
    if (this.peersWithOldCode.length === 0) {
      this.seenSince = undefined
      return
    }

    this.seenSince ??= member.now()
    const due = this.seenSince + publishTimeout * member.electionTimeout
    if (member.now() >= due) void this.confirmAndStop()
    else this.alarm.at(due)
  }

  private async confirmAndStop(): Promise<void> {
    const { member, machine, code, signals } = this.parts

    // Check again after a linearizable read, since a member that lags has an outdated membership.
    this.isConfirming = true
    const read = await member.read(() => this.peersWithOldCode)
    this.isConfirming = false
    if (isError(read) || read.state.length === 0) return this.alarm.after(retryMs)

    const message = code.besideOldCode(machine.version, read.state.map(nameIn))
    member.enter(() => signals.failed.emit({ code: 'incompatible', message }))
  }
}
