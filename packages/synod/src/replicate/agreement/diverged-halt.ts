import type { Index } from '../../core/index.ts'
import type { MachineState, ReplicatedMachine } from '../../machine/index.ts'
import type { LocalMember } from '../base/local-member.ts'
import type { Hints } from './hints.ts'
import type { OutcomeGuard } from './outcome-guard.ts'
import type { Quarantine } from './quarantine.ts'
import type { Difference, Tally } from './tally.ts'

interface DivergedHaltParts {
  readonly member: Pick<LocalMember, 'applied' | 'electionTimeout' | 'now'>
  readonly machine: Pick<ReplicatedMachine, 'state' | 'hasSaved'>
  readonly guard: Pick<OutcomeGuard, 'awaitsVerdict' | 'discardReports'>
  readonly quarantine: Quarantine
  readonly hints: Pick<Hints, 'text'>
}

/** How long a member may put off its halt to wait for its own report, or for a vote on a command. */
const delayMaxMs = 3000

/** The advice for a member whose state differs from the one that it had itself before its restart. */
const replayRemedy =
  'This member had another state there before it restarted: start it with the previous code and Synod release. If ' +
  'neither has changed, use `repairFromPeers`, or `backupFromDirectory` if no majority is intact'
/** The advice for a member that was outvoted right after its start. */
const rollbackRemedy =
  'This member has served no calls since it started, and has not saved that state: start it with the previous code. If ' +
  'the code has not changed, use `repairFromPeers`'

/**
 * Halts a member that has diverged from its peers. It decides when to halt, and whether the member may then simply be
 * restarted (`quarantine.halt`) or needs a repair first (`quarantine.haltUntilRepaired`).
 *
 * Members put checksums of their states into the log, as _reports_. From those, `Comparison` finds a `Difference`: a
 * majority has another state (`outvoted`), or no state has a majority (`split`).
 *
 * A `Tally` compares the reports with the checksum that this process has computed, and is undefined until there is one.
 * It lists the voters that are `different`. Its field `logged` says whether this member's own report in the log is the
 * `same` or `different`, and is undefined without such a report. The report may date from before a restart.
 */
export class DivergedHalt {
  private readonly parts: DivergedHaltParts
  /** When this member first found a `Difference`. */
  private differsSince: number | undefined
  /** The newest comparison that ended in a split, and when this member learned of it. */
  private split: { readonly index: Index; readonly since: number } | undefined

  constructor(parts: DivergedHaltParts) {
    this.parts = parts
  }

  /** Whether the member must keep running for now, although it differs. */
  mustWait({ type, index }: Difference, tally: Tally | undefined): boolean {
    const { member, guard } = this.parts
    const now = member.now()
    this.differsSince ??= now

    // In a split, every member must halt. But the peers see the split only once a heartbeat has told them that the last
    // report is committed, so keep running for one more election timeout.
    if (type === 'split' && now < this.splitSince(index, now) + member.electionTimeout) return true

    // There are two more reasons to wait, for at most `delayMaxMs`. One is this member's own report. The other is a
    // verdict: if its command has caused the difference, then a restart is enough to repair the state.
    const awaitsOwnReport = tally !== undefined && this.owesReport(tally)
    return (awaitsOwnReport || guard.awaitsVerdict) && now < this.differsSince + delayMaxMs
  }

  /**
   * Whether a majority differs from this member, whose own report is not in the log yet. It should still send that
   * report, because only then do the peers prepare a snapshot for its repair.
   */
  private owesReport({ logged, different, voters }: Tally): boolean {
    const isOutvotedBeforeReporting = logged === undefined && 2 * different.length > voters
    return isOutvotedBeforeReporting && !this.isUnderRepair
  }

  /** Whether this member's state is already being repaired from its peers. */
  private get isUnderRepair(): boolean {
    return this.parts.quarantine.doubt === 'repairing'
  }

  /**
   * Returns when this member first saw the split at `index`. The wait starts over for each new comparison, because a
   * peer judges only the newest one in which it takes part.
   */
  private splitSince(index: Index, now: number): number {
    if (this.split?.index !== index) this.split = { index, since: now }
    return this.split.since
  }

  /**
   * Halts the member, which usually needs a repair afterward. But the wrong state may be due only to the code with
   * which the member was last started. There are two signs of that:
   *
   * - `hasChangedInRestart`: its checksum differs from the report that it logged for the same index before its restart.
   * - `hasNeverServed`: it was outvoted while `isUnproven`, that is, before it served any call.
   *
   * If such a state has not reached the disk, the member may be restarted with the previous code, and compared again.
   */
  haltForDifference(difference: Difference, tally: Tally | undefined, isUnproven: boolean): void {
    const { member, machine, guard, quarantine, hints } = this.parts
    const message = differenceMessage(difference, machine.state) + hints.text()

    const hasChangedInRestart = tally?.logged === 'different'
    const hasNeverServed = isUnproven && difference.type === 'outvoted' && !this.isUnderRepair
    const mayBeDueToNewCode = hasChangedInRestart || hasNeverServed
    const mayBeOnDisk = machine.hasSaved
    const isRestartEnough = mayBeDueToNewCode && !mayBeOnDisk
    if (!isRestartEnough) return quarantine.haltUntilRepaired({ code: 'diverged', message })

    // With only `hasNeverServed`, the member's logged report may come from this incarnation, and so describe the
    // wrong state.
    // The next start must ignore that report, or the correct state would seem to have changed in the restart.
    if (!hasChangedInRestart) guard.discardReports(member.applied)
    // After its restart, the member serves no calls until a majority confirms its state.
    quarantine.suspect()
    const remedy = hasChangedInRestart ? replayRemedy : rollbackRemedy
    quarantine.halt({ code: 'diverged', message: `${message}. ${remedy}` })
  }

  /**
   * Halts because this member has applied a command that must be rejected, or the reverse. If the wrong state is
   * already on disk (`isSaved`), the member cannot start again without a repair.
   */
  haltForWrongOutcome(why: string, isSaved: boolean): void {
    const { quarantine, hints } = this.parts
    const reason = { code: 'diverged', message: why + hints.text() } as const

    if (isSaved) quarantine.haltUntilRepaired(reason)
    else quarantine.halt(reason)
  }
}

function differenceMessage({ type, index }: Difference, { code, execution }: MachineState): string {
  const finding =
    type === 'outvoted'
      ? `its state at index ${index} differs from the majority’s`
      : `no majority of the members has the same state at index ${index}`

  if (!code.hasCommands) return finding
  if (execution === 'leader')
    return `${finding}: commands run on the leader, so check that migrations are deterministic`
  return (
    `${finding}: check that \`apply\` is deterministic, leaves old states unchanged, and treats the commands in the ` +
    'log as its previous version did'
  )
}
