import { present, type EngineStatus, type Halt, type Index, type Milliseconds, type NodeId } from '../../core/index.ts'
import {
  storedOutcomes,
  type CodeSums,
  type Guard,
  type Place,
  type Thrown,
  type VotesNote,
} from '../../machine/index.ts'
import { OutcomeFile, type OutcomePorts } from './outcome-file.ts'
import { noVerdictMessage, nowThrowsMessage, overruledMessage } from './outcome-messages.ts'
import { writesDifferMessage, wrongSnapshotMessage } from './outcome-messages.ts'
import { SnapshotHistory } from './snapshot-history.ts'
import { UnappliedNotes } from './unapplied-notes.ts'
import { UnvotedCommands } from './unvoted-commands.ts'
import { Verdicts, type Verdict } from './verdicts.ts'

export interface OutcomeGuardParts {
  readonly self: NodeId
  readonly ports: OutcomePorts
  readonly isByzantine: boolean
  /** It affects only the messages. Default: true. */
  readonly hasCommands?: boolean
  /** A checksum of the user's source code for each version of the state machine. It shows when the code has changed. */
  readonly code: CodeSums
  /** Halts the member, because its disk has failed. */
  readonly halt: (reason: Halt) => void
  /** Halts the member as diverged. With `isSaved`, its saved state is wrong, so a restart cannot help. */
  readonly contradicted: (message: string, isSaved: boolean) => void
  /** Called when there may be votes to send or new verdicts. It runs during the member's work, and must not call it. */
  readonly votesChanged?: () => void
}

interface GuardedMember {
  readonly status: EngineStatus
  readonly diskId: string | undefined
}

/** `apply` has thrown at this command, and the member applies nothing more until there is a verdict on the command. */
interface Waiting {
  readonly type: 'waiting'
  readonly command: number
  readonly index: Index
  readonly thrown: Thrown
  /** When the wait began, or when the member was last without a leader. */
  since: Milliseconds
  /** Lets the machine continue. Set by `whenDecided`. */
  wake?: () => void
}

/** Commands are numbered from 1. */
const noCommand = 0
/** This many commands before the newest snapshot are remembered too, because votes on them may still be in flight. */
const commandsKept = 20_000
/** How long a member that knows a leader waits for a verdict on a command that other code may have applied. */
const verdictTimeout: Milliseconds = 5000

/**
 * Makes sure that an applied command stays applied, and a rejected one stays rejected, even if the user's `apply`
 * changes. A command is rejected if `apply` throws. The log holds only the command, so a replay with different code
 * could otherwise contradict what the caller was told.
 *
 * A command's _outcome_ is what this member has done with it: applied it, or rejected it with some error. The _verdict_
 * is what the cluster has decided about it. There are three rules:
 *
 * 1. A member never changes an outcome by itself. It records its outcomes in an `OutcomeFile`. On replay, it skips the
 *    commands that it has rejected, and halts if a command that it has applied now throws.
 * 2. The members agree. A member whose `apply` throws puts its outcome into the log as a _vote_, in a message called a
 *    _note_, and the others respond with theirs. The votes give the verdict. It binds all members, including those that
 *    first see the command with different code. A member whose outcome contradicts it is _overruled_, and halts.
 * 3. A member does not vote against a command that its previous code may have applied. It waits for the others'
 *    verdict, and halts if there is none.
 *
 * For example, the members a, b and c run command 7, which throws only on c. c votes "rejected", and a and b respond
 * with "applied". The verdict is "applied", so c is overruled. It stores the number 7 in `file.overruled`, and halts.
 * After a restart, it clears that mark and runs the command again. If the command still throws, c halts again.
 *
 * The state machine calls `outcomeOf` for each command. A `command` in this file is always a number: the command's
 * position in the order of application. An `index` is the position of a log entry, which may hold several commands.
 */
export class OutcomeGuard implements Guard {
  private readonly parts: OutcomeGuardParts
  private readonly file: OutcomeFile
  private readonly verdicts: Verdicts
  private stage: Waiting | { readonly type: 'running' | 'stopped' } = { type: 'running' }
  /** Undefined until the member has read its directory. */
  private openedMember: GuardedMember | undefined
  /**
   * The last index in the log at startup. The entries up to it are _inherited_: a previous incarnation, perhaps with
   * other code, may have applied them. Later entries are _new_.
   */
  private inheritedThrough: Index = 0
  private appliedIndex: Index = 0

  /** The number of the command that has thrown each error. */
  private readonly commandOfError = new WeakMap<Thrown, number>()
  /** The commands on which this member may still have to vote. */
  private readonly unvoted = new UnvotedCommands()
  /** The notes whose log entries are decided, but not applied yet. */
  private readonly unappliedNotes = new UnappliedNotes()
  /** How many commands each of this member's snapshots contains. */
  private readonly snapshots = new SnapshotHistory()

  constructor(parts: OutcomeGuardParts) {
    this.parts = parts
    this.file = new OutcomeFile(parts.ports, parts.halt)
    // A vote states the number of voters. A Byzantine member could lie about that, so the membership is used instead.
    const trustedVoters = parts.isByzantine ? () => this.voters : undefined
    this.verdicts = new Verdicts(trustedVoters)
  }

  get hasStopped(): boolean {
    return this.stage.type === 'stopped'
  }

  get isWaiting(): boolean {
    return this.stage.type === 'waiting'
  }

  private get member(): GuardedMember {
    return present(this.openedMember, 'the member is open')
  }

  private get voters(): readonly NodeId[] {
    return this.member.status.committedMembership.voters
  }

  /**
   * The log index at which this member last had to discard its state, or 0 if it never has. Members report checksums of
   * their states through the log, and this member's reports up to that index no longer count.
   *
   * The file calls the index `overruledAt`, although being overruled is only one reason to discard a state.
   */
  get discardedThrough(): Index {
    return this.file.overruledAt
  }

  /** Sets `discardedThrough` durably. Called when a repair or a restart replaces the member's state. */
  discardReports(index: Index): void {
    this.dropForeignOutcomes()
    // Change only the index, and keep the number of the overruled command as it is.
    this.file.markOverruled(this.file.overruled, index)
    this.file.flush()
  }

  /** Empties the file if an earlier member in the same directory has written it. Such a member had another disk ID. */
  private dropForeignOutcomes(): void {
    this.file.belongTo(this.member.diskId ?? '')
  }

  /** Whether this member knows of a rejection on which there is no verdict yet. */
  get awaitsVerdict(): boolean {
    return !this.unvoted.isEmpty || this.verdicts.hasOpen
  }

  /** Must finish before the member opens. `done` gets the reason why the member cannot start, if any. */
  load(done: (failure: Halt | undefined) => void): void {
    this.file.load(done)
  }

  /** Called once the member has read its log, before it hears from any peer. */
  opened(member: GuardedMember): void {
    const { lastAccepted, lastIndex } = member.status
    this.openedMember = member
    // Some engines keep undecided entries outside their log, and report the highest of those as `lastAccepted`.
    this.inheritedThrough = lastAccepted ?? lastIndex
  }

  /**
   * Counts the votes in a note as soon as the note is decided, which may be long before it is applied. A member that
   * catches up therefore usually knows a verdict before it reaches the command.
   */
  decided(index: Index, author: NodeId, note: VotesNote): void {
    this.verdicts.add(author, note)
    this.unappliedNotes.push({ index, author, note })
    const { stage } = this
    if (stage.type === 'waiting' && this.verdicts.get(stage.command) !== undefined) this.resume(stage)
  }

  /**
   * Runs a command with `attempt`, unless it was rejected before a restart. Returns the error that rejects it, or
   * undefined if it is applied. It may instead stop the member, or begin to wait for a verdict. `place` has the index
   * of the command's log entry, and the version of the machine that runs it.
   *
   * | Recorded outcome | Verdict          | If `attempt` returns | If it throws                      |
   * | ---------------- | ---------------- | -------------------- | --------------------------------- |
   * | rejected         | none or rejected | rejected, not run    | rejected, not run                 |
   * | applied          | none or applied  | applied              | the member stops                  |
   * | none             | applied          | applied              | the member stops                  |
   * | none             | rejected         | rejected             | rejected                          |
   * | none             | none             | applied              | rejected, or a wait under rule 3  |
   *
   * In the two remaining cases, the verdict contradicts the recorded outcome, so the member is overruled and stops.
   */
  outcomeOf(command: number, attempt: () => Thrown | undefined, place: Place): Thrown | undefined {
    if (this.hasStopped) return errorAfterStop

    const { file } = this
    this.dropForeignOutcomes()
    // Clear the mark if the member was overruled on this command: it has restarted, and is about to follow the verdict.
    if (command === file.overruled) file.markOverruled(noCommand)

    // The outcome recorded before a restart: 'applied', the error that rejected the command, or undefined if none.
    const recorded = file.get(command)
    const verdict = this.verdicts.get(command)
    if (this.stopIfOverruled(command)) return errorAfterStop
    // Rule 1: a command that was rejected is rejected again with the same error, without being run.
    if (typeof recorded === 'object') return this.noteRejection(command, recorded)

    const thrown = attempt()
    const expected: Verdict | undefined = recorded ?? verdict

    // Rules 1 and 2: a command that this member or the cluster has applied must not throw now.
    if (thrown !== undefined && expected === 'applied') {
      const appliedWhere = recorded === undefined ? 'by the other members' : 'before this restart'
      const { hasCommands = true } = this.parts
      this.stop(hasCommands ? nowThrowsMessage(command, appliedWhere, thrown) : writesDifferMessage(command, thrown))
      return errorAfterStop
    }

    // The file remembers which code has applied the log, for rule 3. It keeps the previous incarnation's code for as
    // long as inherited entries are replayed, and gets the current code with the first new entry.
    const isNewEntry = place.index > this.inheritedThrough
    if (isNewEntry) file.setCode(this.parts.code)

    // Rule 3: an inherited command throws, and nothing shows what the previous code did with it.
    const isInheritedWithoutOutcome = !isNewEntry && expected === undefined
    if (thrown !== undefined && isInheritedWithoutOutcome && this.mayHaveBeenApplied(place)) {
      this.stage = { type: 'waiting', command, index: place.index, thrown, since: this.parts.ports.clock.now() }
      return thrown
    }

    // Rule 2: a command that the majority has rejected is rejected here too, even if it has not thrown.
    const rejection = thrown ?? (verdict === 'rejected' ? rejectedByMajority() : undefined)
    if (recorded === undefined) file.set(command, rejection ?? 'applied')
    return rejection === undefined ? undefined : this.noteRejection(command, rejection)
  }

  /**
   * Whether the previous code may have applied a command that was in the log at startup. The file need not show that,
   * because a crash loses its newest outcomes.
   *
   * Waiting in this case protects acknowledged commands. Such a command is in the logs of a majority, and if all those
   * members withhold their vote, no majority can reject it.
   */
  private mayHaveBeenApplied({ index, version, runsNoCode }: Place): boolean {
    // The previous code would have repeated the same stored rejection.
    if (runsNoCode === true) return false

    // The code has one checksum for each version of the machine.
    const previous = this.file.code?.[version]
    return previous !== undefined && previous !== this.parts.code[version] && !this.isCoveredBySnapshot(index)
  }

  /** Calls `wake` when the wait for a verdict ends, or at once if the member is not waiting. */
  whenDecided(wake: () => void): void {
    if (this.stage.type === 'waiting') this.stage.wake = wake
    else wake()
  }

  private resume({ wake }: Waiting): void {
    this.stage = { type: 'running' }
    wake?.()
  }

  /**
   * Ends a wait if a peer's snapshot has made it needless, or stops the member if no verdict has come in time. The
   * timeout runs only while there is a leader to commit votes.
   */
  private endWaitIfDue(waiting: Waiting): void {
    if (this.isCoveredBySnapshot(waiting.index)) return this.resume(waiting)

    const now = this.parts.ports.clock.now()
    if (this.member.status.leader === undefined) waiting.since = now
    if (now - waiting.since >= verdictTimeout) this.stop(noVerdictMessage(waiting.command, waiting.thrown))
  }

  /** Whether a peer's snapshot is about to replace the outcome of this entry. */
  private isCoveredBySnapshot(index: Index): boolean {
    return (this.member.status.snapshot?.index ?? 0) >= index
  }

  /** Whether the verdict rejects the command or, while there is no verdict, whether this member has rejected it. */
  isRejected(command: number): boolean {
    this.dropForeignOutcomes()
    return (this.verdicts.get(command) ?? this.ownVote(command)) === 'rejected'
  }

  /** Schedules this member's vote against the command, and returns `thrown`. */
  private noteRejection(command: number, thrown: Thrown): Thrown {
    this.commandOfError.set(thrown, command)
    this.unvoted.add(command)
    this.parts.votesChanged?.()
    return thrown
  }

  /** Called after the entry at `index`, when the state has `commands` commands. Acts on the votes up to that entry. */
  applied(index: Index, commands: number): void {
    if (this.hasStopped) return
    this.appliedIndex = index

    let next = this.unappliedNotes.takeThrough(index)
    while (next !== undefined) {
      // A note lists the commands that its author has rejected, and those that it has applied.
      for (const command of [...next.note.rejected, ...next.note.applied]) {
        // A vote on a command that does not exist yet is invalid.
        if (command < 1 || command > commands) {
          this.verdicts.discard(command, next.author)
          continue
        }

        if (this.stopIfOverruled(command)) return
        // A peer's vote calls for this member's own.
        this.unvoted.add(command)
      }
      this.parts.votesChanged?.()
      next = this.unappliedNotes.takeThrough(index)
    }

    this.file.write()
  }

  /**
   * Stops the member if its own outcome contradicts the verdict, and returns whether it did. The next start follows the
   * verdict.
   */
  private stopIfOverruled(command: number): boolean {
    const verdict = this.verdicts.get(command)
    if (verdict === undefined) return false
    const ownVote = this.ownVote(command)
    if (ownVote === undefined || ownVote === verdict) return false

    // Record the verdict in place of this member's outcome, for the next start. The present state will be discarded
    // then, so `discardedThrough` moves up to the newest note or, if all notes are applied, to the last applied entry.
    this.file.set(command, verdict === 'applied' ? verdict : rejectedByMajority())
    this.file.markOverruled(command, this.unappliedNotes.newestIndex ?? this.appliedIndex)
    this.file.flush()

    // If one of this member's snapshots already has the wrong outcome, a restart cannot undo it.
    const isSaved = this.snapshots.includes(command)
    const { hasCommands = true } = this.parts
    this.stop(hasCommands ? overruledMessage(command, verdict, isSaved) : writesDifferMessage(command), isSaved)
    return true
  }

  private ownVote(command: number): Verdict | undefined {
    const own = this.file.get(command)
    return typeof own === 'object' ? 'rejected' : own
  }

  private stop(message: string, isSaved = false): void {
    this.stage = { type: 'stopped' }
    this.parts.contradicted(message, isSaved)
  }

  /** Called when a snapshot or a saved database holds the state after this number of commands. */
  snapshotAt(commands: number): void {
    this.snapshots.add(this.appliedIndex, commands)

    // Nothing more is to do unless the snapshot contains a command on which this member was overruled.
    const { overruled } = this.file
    if (overruled === noCommand || commands < overruled || this.hasStopped) return

    // Before the member has opened, the snapshot is its own, and has the wrong outcome. Later, it comes from a peer,
    // and has the right one.
    if (this.openedMember === undefined) this.stop(wrongSnapshotMessage(overruled), /* isSaved */ true)
    else this.file.markOverruled(noCommand)
  }

  /**
   * Returns the verdict on the command that has thrown this error, or `pending` while the members vote. Returns
   * `unknown` if the file no longer has the command because a snapshot covers it. The member may never see those votes.
   */
  verdictOn(thrown: Thrown): Verdict | 'pending' | 'unknown' {
    const command = this.commandOfError.get(thrown)
    if (command === undefined) return 'unknown'

    const verdict = this.verdicts.get(command)
    if (verdict !== undefined) return verdict
    return this.file.get(command) === undefined ? 'unknown' : 'pending'
  }

  /** The votes that this member still has to put into the log, if any. */
  votes(): VotesNote | undefined {
    if (this.unvoted.isEmpty || this.hasStopped) return undefined

    const { voters, parts } = this
    const isVoter = voters.includes(parts.self)
    // `nextNote` calls back for this member's vote on each unvoted command. Undefined means that it casts none.
    return this.unvoted.nextNote(voters.length, (command) =>
      isVoter && this.verdicts.needsVote(command, parts.self) ? this.ownVote(command) : undefined,
    )
  }

  get needsMaintenance(): boolean {
    return this.isWaiting || !this.file.isDurable
  }

  /**
   * Ends an overdue wait, forgets the commands that no restart will replay, and syncs the file. Call it periodically
   * while `needsMaintenance` is true, and within `member.enter`, because it may resume or halt the member.
   */
  maintain(): void {
    if (this.stage.type === 'waiting') this.endWaitIfDue(this.stage)

    // A restart begins at the engine's snapshot, so the outcomes before that are no longer needed.
    const commandsAtRestart = this.snapshots.takeRestartPoint(this.member.status.snapshot?.index)
    if (commandsAtRestart !== undefined) {
      this.file.forgetThrough(commandsAtRestart - commandsKept)
      this.verdicts.forgetThrough(commandsAtRestart - commandsKept)
    }

    this.file.maintain()
  }
}

/** The outcome of the commands that still arrive in the tick in which the member stops. No caller receives it. */
const errorAfterStop: Thrown = { type: 'thrown', name: 'Error', message: 'this member has stopped' }

function rejectedByMajority(): Thrown {
  return { type: 'thrown', name: 'Error', message: storedOutcomes.rejectedByMajority }
}
