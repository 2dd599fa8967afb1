import crypto from 'node:crypto'
import { copyFile, mkdir, readdir } from 'node:fs/promises'
import { syncBuiltinESMExports } from 'node:module'
import { join, resolve } from 'node:path'
import { setImmediate as nextTick } from 'node:timers/promises'
import { engines, neverStarted } from '../../assembly/index.ts'
import { isEngineName, type EngineName } from '../../assembly/names/index.ts'
import { isByzantineEngine, isError, Malformed, present } from '../../core/index.ts'
import type { Halt, LogEngine, SnapshotSink } from '../../core/index.ts'
import { MachineCode, notesIn, ReplicatedMachine, StorageFailure } from '../../machine/index.ts'
import { Directory, salvageMember, type Identity, type Salvaged } from '../../member/index.ts'
import { lockDirectory, nativeChecksum, nativeDigest, NodeDisk, ReadOnlyDisk } from '../../runtime/index.ts'
import { OutcomeGuard } from '../agreement/outcome-guard.ts'
import { withInputs } from '../ambient/command-scope.ts'
import { wrapPlatform } from '../ambient/platform-wrappers.ts'
import { ByzantineFilter } from '../byzantine-filter.ts'
import { batchVerifier } from '../clients/vouched/statements.ts'
import { loadKeptState } from '../agreement/kept-state.ts'
import { checkKind } from '../kind-marker.ts'
import { silent, type ReplicateOptions } from '../options.ts'
import { reportingErrors, writeBackup } from './backup-file.ts'

/** Options for `backupFromDirectory`. The stopped member's options for `replicate` will do. */
export interface DirectoryBackupOptions<State, Command, Result, Piece, Effect> extends Pick<
  ReplicateOptions<State, Command, Result, Piece, Effect>,
  'data' | 'machine'
> {
  /** Set this to save the newest intact state of a damaged directory, instead of throwing. Default: false. */
  readonly skipDamaged?: boolean
}

/** The result of `backupFromDirectory`. */
export interface DirectoryBackup {
  /** Number of commands in the backup, as in `metrics()`. If several directories survive, restore the highest. */
  readonly commands: number
  /** Number of included log entries that the member did not know to be committed. They may have been acknowledged. */
  readonly uncommittedEntries: number
  /** Describes each damaged part that `skipDamaged` has left out. */
  readonly damage: readonly string[]
}

type Member = Identity & { readonly protocol: EngineName }

/** The files that a recovery only reads. All others are copied first, since they may be the machine's, which writes. */
const readInPlace = /^(?:\.|lost\+found$|journal-|snapshot-|increment-|diverged-|before-repair)/

/** The replay yields to the event loop after this long. */
const sliceMs = 15
/** Runs a callback at once, since there is no running member to enter. */
const enter = (call: () => void): void => call()

/**
 * Implements `backupFromDirectory`: replays a stopped member's snapshot and log into a machine that works on copies of
 * its files, and writes that machine's state as a backup.
 */
export async function recover<State, Command, Result, Piece, Effect>(
  options: DirectoryBackupOptions<State, Command, Result, Piece, Effect>,
  file: string,
): Promise<DirectoryBackup> {
  const member = await memberIn(options.data)
  const code = new MachineCode(options.machine)
  checkKind(options.data, await readdir(options.data), code)

  const lock = await lockDirectory(options.data)
  let recovery: Recovery | undefined
  let result: DirectoryBackup | undefined
  try {
    await writeBackup(file, async (scratch) => {
      const copy = join(scratch, 'data')
      await copyFiles(options.data, copy, resolve(scratch))
      const disk = new NodeDisk(copy, enter)
      try {
        recovery = new Recovery(options.data, copy, disk, member, code)
        result = await recovery.rebuild(options.skipDamaged ?? false)
        // With a scratch directory, a database is compacted first. SQLite may be unable to compact a damaged one.
        const source = recovery.machine.backup(options.skipDamaged === true ? undefined : scratch)
        return { next: (isBorrowed) => source.next(isBorrowed), close: () => recovery?.machine.close() }
      } catch (error) {
        recovery?.machine.close()
        throw error
      } finally {
        await disk.close()
      }
    })
  } finally {
    lock.release()
  }

  return present(result, 'the state was rebuilt')
}

/** Reads the identity of the member that owns a data directory. Throws if there is none. */
export async function memberIn(data: string): Promise<Member> {
  const directory = new Directory(new ReadOnlyDisk(data), nativeChecksum)
  const identity = await new Promise<Identity | Error | undefined>((done) => directory.readIdentity(done))
  if (isError(identity)) throw identity
  if (identity === undefined || !isEngineName(identity.protocol))
    throw new TypeError(`data: ${data} is not the directory of a member: it needs the files "identity" and "journal-…"`)
  return { ...identity, protocol: identity.protocol }
}

/**
 * Copies a directory, except for the files that are read in place, and the scratch directory `except` if it is inside.
 */
async function copyFiles(from: string, to: string, except: string): Promise<void> {
  await mkdir(to)
  for (const entry of await readdir(from, { withFileTypes: true })) {
    const source = resolve(from, entry.name)
    const target = join(to, entry.name)
    if (readInPlace.test(entry.name) || source === except) continue
    await (entry.isDirectory() ? copyFiles(source, target, except) : copyFile(source, target))
  }
}

/** Brings a machine to the end of a stopped member's log, under the same rules as in a restart. */
class Recovery {
  readonly machine: ReplicatedMachine
  private readonly data: string
  private readonly protocol: EngineName
  private readonly diskId: string
  private readonly guard: OutcomeGuard
  private readonly filter: ByzantineFilter | undefined
  /** The engine that has read the journal. Undefined if the journal is unreadable. */
  private engine: LogEngine<unknown, unknown, unknown> | undefined
  private halted: Halt | undefined

  /** The machine and `disk` write to the directory `copy`, which has copies of their files from `data`. */
  constructor(data: string, copy: string, disk: NodeDisk, member: Member, code: MachineCode) {
    const { self, diskId, protocol, cluster } = member
    const { isByzantine } = engines[protocol].faultModel
    const halt = (reason: Halt): void => void (this.halted ??= reason)

    this.data = data
    this.protocol = protocol
    this.diskId = diskId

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
      // The copy is gone by the time anyone reads the message.
      throw new StorageFailure(cause.message.split(copy).join(data), { code: cause.code, cause })
    }
  }

  /** Loads the snapshot, or the state that the member kept when it diverged, and replays the rest of the log. */
  async rebuild(skipDamaged: boolean): Promise<DirectoryBackup> {
    const { data, guard, machine } = this
    wrapPlatform({ crypto, syncBuiltinESMExports })
    const log = await this.readLog()
    this.checkRunning()

    if (log.damage.length > 0 && !skipDamaged)
      throw new Error(
        `${data} is damaged: ${log.damage.join('; ')}. Use another member's directory, or set \`skipDamaged\` to save what is left`,
      )

    const loaded = await loadKeptState(data, log.snapshotIndex, this.install)
    this.halted ??= await new Promise<Halt | undefined>((done) => guard.load(done))
    guard.snapshotAt(machine.state.commands)
    if (this.engine !== undefined) guard.opened({ status: this.engine.status, diskId: this.diskId })

    await this.replay(log, loaded)
    this.checkRunning()

    const uncommittedEntries = log.snapshotIndex + log.commands.length - log.decided
    return { commands: machine.state.commands, uncommittedEntries, damage: log.damage }
  }

  /** Throws if the machine or the guard has halted. */
  private checkRunning(): void {
    const { data, halted } = this
    if (halted !== undefined) throw new Error(`${data} cannot be recovered: ${halted.message}`, { cause: halted.cause })
  }

  private readonly install = (index?: number): SnapshotSink =>
    reportingErrors(this.machine.install(index), (error) =>
      error instanceof Malformed ? error.message : `the machine cannot load it: ${String(error)}`,
    )

  /** Loads the newest intact snapshot into the machine, and returns the entries after it. */
  private async readLog(): Promise<Salvaged> {
    const { data, install, machine } = this
    const { codec, create } = engines[this.protocol]
    const parts = { disk: new ReadOnlyDisk(data), checksum: nativeChecksum, codec, install, stored: machine.stored }
    const settings = neverStarted({ digest: nativeDigest })

    const log = await new Promise<Salvaged | Error>((done) =>
      salvageMember({ ...parts, engine: (env) => (this.engine = create(env, settings)) }, done),
    )

    if (isError(log)) throw new Error(`${data} cannot be recovered: ${log.message}`, { cause: log })
    if (log.snapshotIndex + log.commands.length === 0)
      throw new Error(`${data} has no data to recover: ${log.damage.join('; ') || 'its member never received any'}`)
    return log
  }

  /** Applies the entries after the index `loaded`. */
  private async replay(log: Salvaged, loaded: number): Promise<void> {
    const { machine, guard, engine, filter } = this
    const entries = log.commands.flatMap((command, i) =>
      command === undefined ? [] : { ...command, index: log.snapshotIndex + 1 + i },
    )

    // The guard and the filter must see each entry before it is applied, as they do when a member decides it.
    for (const { index, origin, bytes } of entries) {
      for (const note of notesIn(bytes)) if (note.type === 'votes') guard.decided(index, origin, note)
      if (engine !== undefined && isByzantineEngine(engine)) filter?.decided(index, origin, engine.membershipAt(index))
    }

    let pauseAt = 0
    // This tells the machine when to pause within an entry.
    const control = {
      get isSliceOver() {
        return performance.now() >= pauseAt
      },
      // `block` returns the function that ends a wait. The loop below continues in each tick, so that need do nothing.
      block: () => () => undefined,
    }

    for (const { index, bytes } of entries.filter((entry) => entry.index > loaded)) {
      this.checkRunning()
      let isUnfinished = machine.applyInSteps(index, bytes, undefined, control)
      while (isUnfinished || control.isSliceOver) {
        // All votes in the log are counted already, and no more can arrive.
        if (guard.isWaiting) this.halted ??= { code: 'diverged', message: undecidedMessage(machine.state.commands + 1) }
        this.checkRunning()
        await nextTick()
        pauseAt = performance.now() + sliceMs
        isUnfinished &&= machine.proceed(control)
      }
    }
  }
}

function undecidedMessage(command: number): string {
  return (
    `\`apply\` has changed, and throws at command ${command}, which the previous code may have acknowledged: ` +
    'pass the machine that this member last ran'
  )
}
