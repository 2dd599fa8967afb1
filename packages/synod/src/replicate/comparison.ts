import type { Index, Logger } from '../core/index.ts'
import {
  compareFeature,
  findDifference,
  noMajorityAt,
  noteOperation,
  StorageFailure,
  tallyOf,
} from '../machine/index.ts'
import type { ContentSums, Digest, OwnDigest, ReplicatedMachine, Tally } from '../machine/index.ts'
import type { Quarantine } from './divergence/quarantine.ts'
import { peersHave } from './features.ts'
import type { MemberCalls, MemberHost } from './member-calls.ts'
import { nameIn } from './names.ts'
import { lacksNotes } from './rejections.ts'
import { libraryHint } from './version-support.ts'

type Compared = Omit<ReplicatedMachine<unknown, unknown, unknown>, 'observer'>

interface ComparisonParts {
  readonly host: MemberHost
  readonly machine: Compared
  readonly contents: ContentSums
  readonly quarantine: Quarantine
  readonly log: Logger
}

/** A verdict names the command and lets a restart repair the member, so it is worth a short wait. */
const verdictTimeoutMs = 3000
/** How long the leader leaves a state uncompared, at most. The others wait longer, so that usually only one asks. */
const intervalMs = 1000
/** A digest that reads the whole state adds a millisecond to the interval for this many characters. */
const lengthPerMs = 250

const replayRemedy =
  'This member had another state there before it restarted: start it with the previous code and Synod release. If ' +
  'neither has changed, use `repairFromPeers`, or `backupFromDirectory` if no majority is intact'

/**
 * Compares this member's state with those of the others, and halts the member if it differs from the majority. That
 * happens if `apply` is not deterministic, mutates a state, or is a version that treats commands differently.
 *
 * A member asks for comparisons until a majority has taken part in one of its current state, so an idle cluster is silent.
 */
export class Comparison {
  private readonly host: MemberHost
  private readonly calls: MemberCalls
  private readonly machine: Compared
  private readonly contents: ContentSums
  private readonly quarantine: Quarantine
  private readonly log: Logger
  /** The newest digest that this process has made. */
  private own: (OwnDigest & { readonly commands: number }) | undefined
  private compared: readonly Digest[] | undefined
  private differsSince: number | undefined
  /** The number of commands in the newest state that needs no further comparison. */
  private settledCommands: number | undefined
  /** The number of commands in the newest state that a majority is known to share. */
  private sharedCommands = 0
  /** When this member last had no reason to ask for a comparison. */
  private waitingSince: number
  private isAsking = false
  /** Only a comparison after this index can end a doubt. After a start, it is unknown until the member has caught up. */
  private doubtedThrough: Index = Infinity

  constructor({ host, machine, contents, quarantine, log }: ComparisonParts, calls: MemberCalls) {
    this.host = host
    this.calls = calls
    this.machine = machine
    this.contents = contents
    this.quarantine = quarantine
    this.log = log
    this.waitingSince = host.now()
  }

  /** Why this member must not serve calls for now, if so. */
  get problem(): string | undefined {
    const { doubt } = this.quarantine
    if (doubt === undefined || !this.peersRespond) return undefined
    return doubt === 'repairing'
      ? 'this member is being repaired, and a majority has not confirmed its new state yet'
      : `a comparison has found different states, and a majority has not confirmed this member’s: start all members${this.hint}`
  }

  /** Whether a comparison with the peers is still to confirm the state after this number of commands. */
  isPendingFor(commands: number): boolean {
    const { voters } = this.host.member.status.committedMembership
    return commands > this.sharedCommands && this.peersRespond && voters.some((voter) => voter !== this.host.self)
  }

  private get hint(): string {
    return libraryHint(this.host.member.status.membership, this.host.self, this.machine.library)
  }

  /** Earlier releases compare only by the count of commands, and other reports would displace theirs. */
  private get peersRespond(): boolean {
    return peersHave(compareFeature, this.host.member.status.committedMembership, this.host.self)
  }

  /** Called periodically, outside the member. */
  advance(): void {
    this.askIfDue()
    const made = this.makeDigest()
    if (made !== undefined) {
      this.own = made
      void this.report(made)
    }
    if (made !== undefined || this.machine.digests.reports !== this.compared) this.compare()
  }

  private compare(): void {
    const { machine, own } = this
    const { self, member } = this.host
    const { voters } = member.status.committedMembership
    this.compared = machine.digests.reports
    const discardedAt = this.quarantine.doubt === 'repairing' ? this.doubtedThrough : (machine.guard?.overruledAt ?? 0)
    const valid = this.compared
      .filter((report) => report.member !== self || report.index > discardedAt)
      .map((report) => this.contents.withExtraSums(report))
    const contentOf = (report: Digest): number | null | undefined => this.contentOf(report)
    const difference = findDifference(valid, self, own, voters, contentOf)
    const tally = own && tallyOf(valid, self, own, voters, contentOf)
    if (difference !== undefined && !this.waitsBeforeStop(difference, tally))
      this.stop(difference, tally?.logged === 'different' && !machine.hasSaved)
    else if (own !== undefined && tally !== undefined) this.host.enter(() => this.follow(own, tally, voters.length))
  }

  /** Acts on a comparison that has not stopped this member. */
  private follow({ index, commands }: NonNullable<Comparison['own']>, tally: Tally, voters: number): void {
    const { machine, quarantine } = this
    const { same, different, logged } = tally
    const mayLie = this.host.member.engine.faultModel.witnesses(voters) - 1
    if (2 * same.length > voters) {
      this.sharedCommands = commands
      // The repair of the others must get this state, and not the commands that they could not reproduce.
      if (different.length > 0) machine.obsoleteThrough = Math.max(machine.obsoleteThrough, index)
      if (quarantine.doubt !== undefined && index > this.doubtedThrough) this.confirm()
    } else if (different.length > mayLie && quarantine.doubt === undefined) {
      this.doubtedThrough = index - 1
      quarantine.suspect()
      const names = different.map(nameIn).join(', ')
      this.log.error(
        `this member’s state at index ${index} differs from that of ${names}: waiting for a majority${this.hint}`,
      )
    }
    const isCurrent = quarantine.doubt === undefined || index > this.doubtedThrough
    if (isCurrent && logged === 'same' && 2 * (same.length + different.length) > voters) this.settledCommands = commands
  }

  private confirm(): void {
    if (this.quarantine.doubt === 'repairing') this.machine.guard?.repaired(this.doubtedThrough)
    this.quarantine.confirm()
    this.log.info('a majority has confirmed this member’s state')
  }

  private get needsComparison(): boolean {
    const { commands, version, stored, isDigesting, lacksRunningSum } = this.machine
    // The comparisons that others ask for do not reset the checksum.
    if (lacksRunningSum && this.peersRespond) return true
    // Before the first command, a state in memory is rebuilt at each start, so its definition may still change.
    const hasState = commands > 0 || (stored !== undefined && version > 0) || this.quarantine.doubt !== undefined
    return hasState && commands !== this.settledCommands && !isDigesting
  }

  private askIfDue(): void {
    const now = this.host.now()
    if (this.isAsking || !this.needsComparison) this.waitingSince = now
    const interval =
      Math.min(intervalMs, this.host.member.options.electionTimeout) + (this.own?.length ?? 0) / lengthPerMs
    if (now - this.waitingSince >= (this.host.member.status.leading ? interval : 2 * interval)) void this.ask()
  }

  private async ask(): Promise<void> {
    this.isAsking = true
    // A member that lags may find in the log the comparison that it needs.
    const isDue = (await this.catchUp()) && this.needsComparison && this.peersRespond
    if (isDue)
      await this.calls.submit(noteOperation({ type: 'compare', ...(this.machine.lacksRunningSum && { reset: true }) }))
    this.isAsking = false
  }

  /** Returns false if no quorum responds. */
  private async catchUp(): Promise<boolean> {
    const read = await this.calls.read(() => this.host.member.applied)
    if (read instanceof Error) return false
    this.doubtedThrough = Math.min(this.doubtedThrough, read.state)
    return true
  }

  /** The peers prepare a snapshot for the repair only if they see this member's report. It serves nothing meanwhile. */
  private waitsBeforeStop(difference: string, tally: Tally | undefined): boolean {
    const now = this.host.now()
    this.differsSince ??= now
    this.compared = undefined
    const { voters } = this.host.member.status.committedMembership
    // The quorum ends with this stop, so the peers must first learn from a heartbeat that the last report is committed.
    const stopsAll = this.own !== undefined && difference === noMajorityAt(this.own.index) && this.peersRespond
    if (stopsAll && now < this.differsSince + this.host.member.options.electionTimeout) return true
    const isUnreported = tally !== undefined && tally.logged === undefined && 2 * tally.different.length > voters.length
    const awaitsReport = isUnreported && this.quarantine.doubt !== 'repairing' && this.peersRespond
    return (awaitsReport || this.machine.guard?.awaitsVerdict === true) && now < this.differsSince + verdictTimeoutMs
  }

  /** A note is missing if a snapshot has passed over it, or if the report dates from before its member's upgrade. */
  private contentOf(report: Digest): number | null | undefined {
    const content = this.contents.of(report)
    if (content !== undefined) return content
    if (this.machine.hasExtraSums) return this.peersRespond ? undefined : null
    const expectsNote = this.machine.hasSnapshotFormat && !lacksNotes(this.host.member.status.membership, report.member)
    return expectsNote ? undefined : null
  }

  private makeDigest(): Comparison['own'] {
    try {
      return this.machine.stepDigest()
    } catch (cause) {
      const why = cause instanceof Error ? cause.message : String(cause)
      const reason =
        cause instanceof StorageFailure
          ? { code: cause.code, message: why, cause }
          : ({ code: 'diverged', message: `the state cannot be serialized: ${why}` } as const)
      this.host.enter(() => this.machine.onHalt(reason))
      return undefined
    }
  }

  /** If the report is lost, this member asks for another comparison. */
  private async report({ index, sum, length, content, extra }: OwnDigest): Promise<void> {
    // A member that lags may be about to learn that it has applied a rejected command. It must not report that state.
    if (!(await this.catchUp())) return
    if (content !== undefined) void this.calls.submit(noteOperation({ type: 'content', index, sum, content, extra }))
    await this.calls.submit({ type: 'digest', digest: { member: this.host.self, index, sum, length } })
  }

  /** A replay that went wrong has left the disk intact, so a start with the previous code can be confirmed. */
  private stop(difference: string, isOnlyReplay: boolean): void {
    const message =
      `${difference}: check that \`apply\` is deterministic, leaves old states unchanged, and treats the commands in ` +
      `the log as its previous version did${this.hint}`
    this.host.enter(() => {
      if (!isOnlyReplay) return this.quarantine.stop({ code: 'diverged', message })
      this.quarantine.suspect()
      this.host.member.halt({ code: 'diverged', message: `${message}. ${replayRemedy}` })
    })
  }
}
