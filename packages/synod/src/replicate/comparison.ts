import { isError } from '../core/index.ts'
import type { FaultModel, Index, Logger } from '../core/index.ts'
import { ContentSums, extraSumsKeeperOf, findDifference, noMajorityAt, tallyOf } from '../machine/index.ts'
import { PlainStorage, StorageFailure } from '../machine/index.ts'
import type { CountedDigest, Digest, OutcomeGuard, ReplicatedMachine, Report, Tally } from '../machine/index.ts'
import type { Quarantine } from './divergence/quarantine.ts'
import { membersWithout } from './features.ts'
import type { LocalMember } from './local-member.ts'
import { nameIn } from './names.ts'

interface ComparisonParts {
  readonly member: Pick<
    LocalMember,
    'self' | 'status' | 'applied' | 'electionTimeout' | 'peersRespondTo' | 'now' | 'enter' | 'read' | 'note' | 'submit'
  >
  readonly machine: Pick<ReplicatedMachine, 'state' | 'digests' | 'hasSaved' | 'requestSnapshot'>
  readonly guard: Pick<OutcomeGuard, 'overruledAt' | 'awaitsVerdict' | 'repaired'>
  readonly quarantine: Quarantine
  readonly faultModel: FaultModel
  /** See `libraryHint` and `deploymentHint`. */
  readonly hint: () => string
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
  readonly contents: ContentSums = new ContentSums()
  /** The number of commands in the newest state that a majority is known to share, and when that became known. */
  sharedCommands = 0
  sharedAt: number | undefined
  private readonly parts: ComparisonParts
  /** The newest digest that this process has made. */
  private own: CountedDigest | undefined
  private compared: readonly Digest[] | undefined
  private differsSince: number | undefined
  /** The newest comparison without a majority, and when this member learned of it. */
  private split: { readonly index: Index; readonly since: number } | undefined
  /** The number of commands in the newest state that needs no further comparison. */
  private settledCommands: number | undefined
  /** When this member last had no reason to ask for a comparison. */
  private waitingSince: number
  private isAsking = false
  /** Only a comparison after this index can end a doubt. After a start, it is unknown until the member has caught up. */
  private doubtedThrough: Index = Infinity

  constructor(parts: ComparisonParts) {
    this.parts = parts
    this.waitingSince = parts.member.now()
  }

  /** Why this member must not serve calls for now, if so. */
  get problem(): string | undefined {
    const { doubt } = this.parts.quarantine
    if (doubt === undefined || !this.peersRespond) return undefined
    return doubt === 'repairing'
      ? 'this member is being repaired, and a majority has not confirmed its new state yet'
      : `a comparison has found different states, and a majority has not confirmed this member’s: start all members${this.parts.hint()}`
  }

  /** Whether a comparison with the peers is still to confirm the state after this number of commands. */
  isPendingFor(commands: number): boolean {
    const { voters } = this.parts.member.status.committedMembership
    return (
      commands > this.sharedCommands && this.peersRespond && voters.some((voter) => voter !== this.parts.member.self)
    )
  }

  /** Earlier releases compare only by the count of commands, and other reports would displace theirs. */
  private get peersRespond(): boolean {
    return this.parts.member.peersRespondTo('compare')
  }

  /** Called periodically, outside the member. */
  advance(): void {
    this.askIfDue()
    const made = this.makeDigest()
    if (made !== undefined) {
      this.own = made
      void this.report(made)
    }
    if (made !== undefined || this.parts.machine.state.schedule.reports !== this.compared) this.compare()
  }

  private compare(): void {
    const { own } = this
    const { member, machine, guard, quarantine } = this.parts
    const { self } = member
    const { voters } = member.status.committedMembership
    this.compared = machine.state.schedule.reports
    const discardedAt = quarantine.doubt === 'repairing' ? this.doubtedThrough : guard.overruledAt
    const valid = this.compared
      .filter((report) => report.member !== self || report.index > discardedAt)
      .map((report) => this.withSums(report))
    const difference = findDifference(valid, self, own, voters)
    const tally = own && tallyOf(valid, self, own, voters)
    if (difference !== undefined && !this.waitsBeforeStop(difference, tally))
      this.stop(difference, tally?.logged === 'different' && !machine.hasSaved)
    else if (own !== undefined && tally !== undefined) member.enter(() => this.follow(own, tally, voters.length))
  }

  /** Acts on a comparison that has not stopped this member. */
  private follow({ index, commands }: CountedDigest, tally: Tally, voters: number): void {
    const { machine, quarantine, faultModel, log, hint } = this.parts
    const { same, different, logged } = tally
    const faultyMax = faultModel.witnesses(voters) - 1
    if (2 * same.length > voters) {
      this.sharedCommands = commands
      this.sharedAt = this.parts.member.now()
      // The repair of the others must get this state, and not the commands that they could not reproduce.
      if (different.length > 0) machine.requestSnapshot(index)
      if (quarantine.doubt !== undefined && index > this.doubtedThrough) this.confirm()
    } else if (different.length > faultyMax && quarantine.doubt === undefined) {
      this.doubtedThrough = index - 1
      quarantine.suspect()
      const names = different.map(nameIn).join(', ')
      log.error(`this member’s state at index ${index} differs from that of ${names}: waiting for a majority${hint()}`)
    }
    const isCurrent = quarantine.doubt === undefined || index > this.doubtedThrough
    if (isCurrent && logged === 'same' && 2 * (same.length + different.length) > voters) this.settledCommands = commands
  }

  private confirm(): void {
    if (this.parts.quarantine.doubt === 'repairing') this.parts.guard.repaired(this.doubtedThrough)
    this.parts.quarantine.confirm()
    this.parts.log.info('a majority has confirmed this member’s state')
  }

  /** Whether a part of the state cannot be compared until a `compare` note resets its checksum. */
  private get lacksRunningSum(): boolean {
    return extraSumsKeeperOf(this.parts.machine.state.storage)?.lacksRunningSum === true
  }

  private get needsComparison(): boolean {
    const { machine, quarantine } = this.parts
    const { commands, version, storage } = machine.state
    // The comparisons that others ask for do not reset the checksum.
    if (this.lacksRunningSum && this.peersRespond) return true
    // Before the first command, a state in memory is rebuilt at each start, so its definition may still change.
    const hasState = commands > 0 || (storage.files !== undefined && version > 0) || quarantine.doubt !== undefined
    return hasState && commands !== this.settledCommands && !machine.digests.isComputing
  }

  private askIfDue(): void {
    const { member } = this.parts
    const now = member.now()
    if (this.isAsking || !this.needsComparison) this.waitingSince = now
    const interval = Math.min(intervalMs, member.electionTimeout) + (this.own?.length ?? 0) / lengthPerMs
    if (now - this.waitingSince >= (member.status.leading ? interval : 2 * interval)) void this.ask()
  }

  private async ask(): Promise<void> {
    this.isAsking = true
    // A member that lags may find in the log the comparison that it needs.
    const isDue = (await this.catchUp()) && this.needsComparison && this.peersRespond
    if (isDue) await this.parts.member.note({ type: 'compare', ...(this.lacksRunningSum && { reset: true }) })
    this.isAsking = false
  }

  /** Returns false if no quorum responds. */
  private async catchUp(): Promise<boolean> {
    const read = await this.parts.member.read(() => this.parts.member.applied)
    if (isError(read)) return false
    this.doubtedThrough = Math.min(this.doubtedThrough, read.state)
    return true
  }

  /** The peers prepare a snapshot for the repair only if they see this member's report. It serves nothing meanwhile. */
  private waitsBeforeStop(difference: string, tally: Tally | undefined): boolean {
    const { member, guard, quarantine } = this.parts
    const now = member.now()
    this.differsSince ??= now
    this.compared = undefined
    const { voters } = member.status.committedMembership
    // The quorum ends with this stop, so the peers must first learn from a heartbeat that the last report is committed.
    const stopsAll = this.own !== undefined && difference === noMajorityAt(this.own.index) && this.peersRespond
    if (stopsAll && now < this.splitSince(now) + member.electionTimeout) return true
    const isUnreported = tally !== undefined && tally.logged === undefined && 2 * tally.different.length > voters.length
    const awaitsReport = isUnreported && quarantine.doubt !== 'repairing' && this.peersRespond
    return (awaitsReport || guard.awaitsVerdict) && now < this.differsSince + verdictTimeoutMs
  }

  /** Each comparison has its own wait, because a peer judges only the newest one in which it takes part. */
  private splitSince(now: number): number {
    const index = this.own?.index ?? 0
    if (this.split?.index !== index) this.split = { index, since: now }
    return this.split.since
  }

  /** A note is missing if a snapshot has passed over it, or if the report dates from before its member's upgrade. */
  private withSums(report: Digest): Report {
    const note = this.contents.noteFor(report)
    if (note !== undefined) return { ...report, content: note.content, extra: note.extra }
    const { storage } = this.parts.machine.state
    const sendsNotes = !membersWithout('notes', this.parts.member.status.membership).includes(report.member)
    const hasFormat = storage instanceof PlainStorage && storage.hasSnapshotFormat
    const expectsNote = extraSumsKeeperOf(storage) === undefined ? hasFormat && sendsNotes : this.peersRespond
    return { ...report, content: expectsNote ? undefined : null }
  }

  private makeDigest(): CountedDigest | undefined {
    try {
      return this.parts.machine.digests.step()
    } catch (cause) {
      const why = isError(cause) ? cause.message : String(cause)
      const reason =
        cause instanceof StorageFailure
          ? { code: cause.code, message: why, cause }
          : ({ code: 'diverged', message: `the state cannot be serialized: ${why}` } as const)
      this.parts.member.enter(() => this.parts.quarantine.halt(reason))
      return undefined
    }
  }

  private async report(digest: CountedDigest): Promise<void> {
    const isLogged = await this.submit(digest)
    // Even if this member needs no further comparison, two peers that differ may wait for its report.
    if (!isLogged) this.settledCommands = undefined
  }

  /** Returns false if the report may be lost. */
  private async submit({ index, sum, length, content, extra }: CountedDigest): Promise<boolean> {
    const { member } = this.parts
    // A member that lags may be about to learn that it has applied a rejected command. It must not report that state.
    if (!(await this.catchUp())) return false
    if (content !== undefined) void member.note({ type: 'content', index, sum, content, extra })
    const submitted = await member.submit({ type: 'digest', digest: { member: member.self, index, sum, length } })
    return !isError(submitted)
  }

  /** A replay that went wrong has left the disk intact, so a start with the previous code can be confirmed. */
  private stop(difference: string, isOnlyReplay: boolean): void {
    const { member, quarantine } = this.parts
    const message =
      `${difference}: check that \`apply\` is deterministic, leaves old states unchanged, and treats the commands in ` +
      `the log as its previous version did${this.parts.hint()}`
    member.enter(() => {
      if (!isOnlyReplay) return quarantine.stop({ code: 'diverged', message })
      quarantine.suspect()
      quarantine.halt({ code: 'diverged', message: `${message}. ${replayRemedy}` })
    })
  }
}
