import crypto from 'node:crypto'
import { syncBuiltinESMExports } from 'node:module'
import { engines, neverStarted } from '../../assembly/index.ts'
import { isByzantineEngine, isError, Malformed } from '../../core/index.ts'
import type { Halt, LogEngine, SnapshotSink } from '../../core/index.ts'
import { notesIn, ReplicatedMachine, StorageFailure, type MachineCode } from '../../machine/index.ts'
import { salvageMember, survivorOf, type Salvaged, type SurvivorChoice } from '../../member/index.ts'
import { nativeChecksum, nativeDigest, ReadOnlyDisk, type NodeDisk } from '../../runtime/index.ts'
import { OutcomeGuard } from '../agreement/outcome-guard.ts'
import { withInputs } from '../ambient/command-scope.ts'
import { wrapPlatform } from '../ambient/platform-wrappers.ts'
import { ByzantineFilter } from '../byzantine/filter.ts'
import { batchVerifier } from '../clients/vouched/statements.ts'
import type { RecoveredSurvivor } from './backup-file.ts'
import { loadKeptState } from './kept-state.ts'
import { silent } from '../options.ts'
import { reportingErrors } from '../base/reporting-errors.ts'
import { EntryPlayer } from '../base/entry-player.ts'
import { isSuspect, type StoppedMember } from './stopped-member.ts'

// The main step of `backupFromDirectory`: rebuilding a stopped member's state from its snapshot and its log.
//
// The _machine_ is the user's state machine, together with Synod's own replicated state. Where a running member would
// _halt_, which means stop because of a fatal error, the recovery notes the reason and throws at its next check.

/** The result of `backupFromDirectory`. */
export interface DirectoryBackup {
  /** Number of commands in the backup, as in `metrics()`. It does not show which survivor is the newest. */
  readonly commands: number
  /** Number of included log entries that the member did not know to be committed. They may have been acknowledged. */
  readonly uncommittedEntries: number
  /** Describes each damaged part that `skipDamaged` has left out. */
  readonly damage: readonly string[]
  /** Set if several directories were given: which of them the backup is from, and why. */
  readonly choice?: SurvivorChoice
}

/** What `Recovery.rebuild` has found in a directory. */
export interface Rebuilt {
  /** The description of the backup, for the user. */
  readonly result: DirectoryBackup
  readonly survivor: RecoveredSurvivor | undefined
}

/**
 * The machine runs its callbacks through `enter`, with which a running member catches their exceptions. No member runs
 * during a recovery, so the callbacks are simply called.
 */
const enter = (call: () => void): void => call()

/** Brings a machine to the end of a stopped member's log, under the same rules as in a restart. */
export class Recovery {
  readonly machine: ReplicatedMachine
  private readonly data: string
  private readonly member: StoppedMember
  /**
   * Keeps each command applied or rejected as it was the first time, even if `apply` has changed since. The guard knows
   * the original outcomes from a file of its own, and from votes on them that the members have put into the log.
   */
  private readonly guard: OutcomeGuard
  /** With PBFT, filters out the operations that a faulty member had no right to submit. */
  private readonly filter: ByzantineFilter | undefined
  /** The consensus engine, which `readLog` creates to read the journal. Undefined if the journal is unreadable. */
  private engine: LogEngine<unknown, unknown, unknown> | undefined
  private haltReason: Halt | undefined

  /** `data` is the member's directory, which stays unchanged. The machine and `disk` write to `copy` instead. */
  constructor(data: string, copy: string, disk: NodeDisk, member: StoppedMember, code: MachineCode) {
    const { self, protocol, cluster } = member
    const { isByzantine } = engines[protocol].faultModel
    // Only the first reason is kept.
    const halt = (reason: Halt): void => {
      this.haltReason ??= reason
    }

    this.data = data
    this.member = member

    const ports = { disk, checksum: nativeChecksum, log: silent, clock: performance }
    const contradicted = (message: string): void => halt({ code: 'diverged', message })
    this.guard = new OutcomeGuard({ self, ports, isByzantine, code: code.sums, halt, contradicted })
    this.filter = isByzantine ? new ByzantineFilter() : undefined

    const options = { directory: copy, isByzantine, checksum: nativeChecksum }
    const { guard, filter } = this
    const verifyBatch = batchVerifier(cluster)
    try {
      this.machine = new ReplicatedMachine({ code, options, guard, filter, verifyBatch, withInputs, halt, enter })
    } catch (cause) {
      if (!(cause instanceof StorageFailure) || cause.code !== 'corrupt') throw cause
      // Name the original file in the message, because the copy is gone by the time anyone reads it.
      throw new StorageFailure(cause.message.split(copy).join(data), { code: cause.code, cause })
    }
  }

  /** Loads the newest state that the directory has, and replays the rest of the log. */
  async rebuild(skipDamaged: boolean): Promise<Rebuilt> {
    const { data, guard, machine, member } = this

    // Commands must get the same values from functions such as `crypto.randomUUID` as in the running member.
    if (machine.state.code.hasCommands) wrapPlatform({ crypto, syncBuiltinESMExports })

    // This also loads the snapshot into the machine.
    const log = await this.readLog()
    this.throwIfHalted()

    if (log.damage.length > 0 && !skipDamaged)
      throw new Error(
        `${data} is damaged: ${log.damage.join('; ')}. Use another member's directory, or set \`skipDamaged\` to save what is left`,
      )

    // A member whose state has diverged from the others' saves it in a separate file. If that is newer than the
    // snapshot, start from there. `loadedIndex` is the last log index that the machine's state now includes.
    const loadedIndex = await loadKeptState(data, log.snapshotIndex, this.install)
    const applied = Math.max(loadedIndex, machine.stored?.index ?? 0)
    const end = survivorOf(member, engines[member.protocol].faultModel, log, applied)

    // Start the guard as a member would: it reads its file (`load`, which reports any reason to halt), learns how many
    // commands the loaded state contains (`snapshotAt`), and learns where the member's log ends (`opened`).
    this.haltReason ??= await new Promise<Halt | undefined>((done) => guard.load(done))
    guard.snapshotAt(machine.state.commands)
    if (this.engine !== undefined) guard.opened({ status: this.engine.status, diskId: member.diskId })

    await this.replay(log, loadedIndex)
    this.throwIfHalted()

    // `log.commands` has one element for each entry after the snapshot, even for an entry without a command.
    const lastIndex = log.snapshotIndex + log.commands.length
    const committedIndex = log.decided
    const uncommittedEntries = lastIndex - committedIndex
    const isIntact = log.damage.length === 0 && !isSuspect(data)
    const membership = isIntact ? this.engine?.status.membership : undefined
    const survivor = end === undefined ? undefined : { ...end, founding: machine.state.founding?.lineage, membership }
    return { result: { commands: machine.state.commands, uncommittedEntries, damage: log.damage }, survivor }
  }

  /** Throws if the machine or the guard has halted. */
  private throwIfHalted(): void {
    const { data, haltReason } = this
    if (haltReason !== undefined)
      throw new Error(`${data} cannot be recovered: ${haltReason.message}`, { cause: haltReason.cause })
  }

  /** Returns a sink that loads a snapshot into the machine, with error messages that are fit for the operator. */
  private readonly install = (index?: number): SnapshotSink =>
    reportingErrors(this.machine.install(index), (error) =>
      error instanceof Malformed ? error.message : `the machine cannot load it: ${String(error)}`,
    )

  /** Loads the newest intact snapshot into the machine, and returns the entries after it. */
  private async readLog(): Promise<Salvaged> {
    const { data, install, machine } = this
    const { codec, create } = engines[this.member.protocol]
    const parts = { disk: new ReadOnlyDisk(data), checksum: nativeChecksum, codec, install, stored: machine.stored }
    // The engine only reads the journal and never runs, so it gets placeholder settings.
    const settings = neverStarted({ digest: nativeDigest })

    // `salvageMember` reads whatever is intact in the directory. It calls this to create the engine, which is kept here
    // because the guard and the filter later need its status and its memberships.
    const createEngine = (env: Parameters<typeof create>[0]): ReturnType<typeof create> => {
      const engine = create(env, settings)
      this.engine = engine
      return engine
    }

    const log = await new Promise<Salvaged | Error>((done) => salvageMember({ ...parts, engine: createEngine }, done))

    if (isError(log)) throw new Error(`${data} cannot be recovered: ${log.message}`, { cause: log })
    if (log.snapshotIndex + log.commands.length === 0)
      throw new Error(`${data} has no data to recover: ${log.damage.join('; ') || 'its member never received any'}`)
    return log
  }

  /** Applies the entries after the index `loadedIndex`. The event loop runs between its time slices. */
  private async replay(log: Salvaged, loadedIndex: number): Promise<void> {
    const entries = entriesOf(log)
    this.announceAsDecided(entries)

    const player = new EntryPlayer(this.machine, () => {
      this.haltIfWaitingForVotes()
      this.throwIfHalted()
    })
    for (const { index, bytes } of entries.filter((entry) => entry.index > loadedIndex)) {
      this.throwIfHalted()
      await player.apply(index, bytes)
    }
  }

  /** Shows the entries to the guard and the filter. A running member does that too, before it applies an entry. */
  private announceAsDecided(entries: readonly Entry[]): void {
    const { guard, engine, filter } = this
    for (const { index, origin, bytes } of entries) {
      // Notes are messages between members that travel in the log. They carry the votes on the commands' outcomes.
      for (const note of notesIn(bytes)) if (note.type === 'votes') guard.decided(index, origin, note)
      if (engine !== undefined && isByzantineEngine(engine)) filter?.decided(index, origin, engine.membershipAt(index))
    }
  }

  /**
   * The guard may wait for the members' votes on a command. All votes in the log are counted already, and no more can
   * arrive, so such a wait would never end.
   */
  private haltIfWaitingForVotes(): void {
    if (!this.guard.isWaiting) return
    this.haltReason ??= { code: 'diverged', message: undecidedMessage(this.machine.state.commands + 1) }
  }
}

/** A log entry that holds a command: its `bytes`, the member that has proposed it (`origin`), and its index. */
type Entry = NonNullable<Salvaged['commands'][number]> & { readonly index: number }

/** Gives each entry after the snapshot its index, and leaves out those that hold no command. */
function entriesOf(log: Salvaged): Entry[] {
  return log.commands.flatMap((command, i) =>
    command === undefined ? [] : { ...command, index: log.snapshotIndex + 1 + i },
  )
}

function undecidedMessage(command: number): string {
  return (
    `\`apply\` has changed, and throws at command ${command}, which the previous code may have acknowledged: ` +
    'pass the machine that this member last ran'
  )
}
