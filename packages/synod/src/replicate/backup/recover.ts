import crypto from 'node:crypto'
import { copyFile, mkdir, readdir } from 'node:fs/promises'
import { syncBuiltinESMExports } from 'node:module'
import { join, resolve } from 'node:path'
import { setImmediate as nextTick } from 'node:timers/promises'
import { engines, neverStarted } from '../../assembly/index.ts'
import { isEngineName, type EngineName } from '../../assembly/names/index.ts'
import {
  isByzantineEngine,
  Malformed,
  present,
  type Halt,
  type LogEngine,
  type SnapshotSink,
} from '../../core/index.ts'
import { notesIn, OutcomeGuard, ReplicatedMachine, StorageFailure } from '../../machine/index.ts'
import { Directory, salvageMember, type Identity, type Salvaged } from '../../member/index.ts'
import { lockDirectory, nativeChecksum, nativeDigest, NodeDisk, ReadOnlyDisk } from '../../runtime/index.ts'
import { withInputs } from '../ambient/command-scope.ts'
import { wrapPlatform } from '../ambient/platform-wrappers.ts'
import { DistrustfulMachine } from '../distrustful-machine.ts'
import { loadKeptState } from '../divergence/kept-state.ts'
import { checkKind } from '../kind-marker.ts'
import { silent } from '../options.ts'
import { check, writeBackup } from './backup-file.ts'
import type { DirectoryBackup, DirectoryBackupOptions } from './directory-options.ts'

type Options = Pick<DirectoryBackupOptions<never, never, never, never, never>, 'data' | 'skipDamaged'>
type Machine = ReplicatedMachine<unknown, unknown, unknown>
type Engine = LogEngine<unknown, unknown, unknown>
type Member = Identity & { readonly protocol: EngineName }

interface Log {
  readonly log: Salvaged
  /** The engine that has read the journal. Undefined if the journal is unreadable. */
  readonly engine: Engine | undefined
}

/** These files are read where they are. All others may be the machine's, which writes to them. */
const readInPlace = /^(?:\.|lost\+found$|journal-|snapshot-|increment-|diverged-|before-repair)/

const sliceMs = 15

/** See `backupFromDirectory`. */
export async function recover<State, Command, Result, Piece, Effect>(
  options: DirectoryBackupOptions<State, Command, Result, Piece, Effect>,
  file: string,
): Promise<DirectoryBackup> {
  const member = await memberIn(options.data)
  checkKind(options.data, await readdir(options.data), options.machine)
  const lock = await lockDirectory(options.data)
  let result: DirectoryBackup | undefined
  try {
    await writeBackup(file, async (scratch) => {
      const directory = join(scratch, 'data')
      await copyFiles(options.data, directory, resolve(scratch))
      const { isByzantine } = engines[member.protocol].faultModel
      const machine = openCopy(options, directory, isByzantine)
      try {
        result = await rebuild(machine, member, directory, options)
        const source = machine.backup()
        return { next: (isBorrowed) => source.next(isBorrowed), close: () => machine.close() }
      } catch (error) {
        machine.close()
        throw error
      }
    })
  } finally {
    lock.release()
  }
  return present(result, 'the state was rebuilt')
}

/** A failure names the member's directory, because the copy is gone by the time anyone reads the message. */
function openCopy<State, Command, Result, Piece, Effect>(
  { machine, data }: DirectoryBackupOptions<State, Command, Result, Piece, Effect>,
  directory: string,
  isByzantine: boolean,
): ReplicatedMachine<State, Command, Result> {
  try {
    return new ReplicatedMachine(machine, { directory, isByzantine, checksum: nativeChecksum })
  } catch (cause) {
    if (!(cause instanceof StorageFailure) || cause.code !== 'corrupt') throw cause
    throw new StorageFailure(cause.message.split(directory).join(data), { code: cause.code, cause })
  }
}

export async function memberIn(data: string): Promise<Member> {
  const directory = new Directory(new ReadOnlyDisk(data), nativeChecksum)
  const identity = await new Promise<Identity | Error | undefined>((done) => directory.readIdentity(done))
  if (identity instanceof Error) throw identity
  if (identity === undefined || !isEngineName(identity.protocol))
    throw new TypeError(`data: ${data} is not the directory of a member: it needs the files "identity" and "journal-…"`)
  return { ...identity, protocol: identity.protocol }
}

/** `except` may be inside `from`, if the backup is. */
async function copyFiles(from: string, to: string, except: string): Promise<void> {
  await mkdir(to)
  for (const entry of await readdir(from, { withFileTypes: true })) {
    const [source, target] = [resolve(from, entry.name), join(to, entry.name)]
    if (readInPlace.test(entry.name) || source === except) continue
    await (entry.isDirectory() ? copyFiles(source, target, except) : copyFile(source, target))
  }
}

/** Brings the machine to the end of the member's log, under the same rules as in a restart. */
async function rebuild(machine: Machine, member: Member, copy: string, options: Options): Promise<DirectoryBackup> {
  const { data, skipDamaged = false } = options
  let halted: Halt | undefined
  const halt = (reason: Halt): void => void (halted ??= reason)
  const checkRunning = (): void => {
    if (halted !== undefined) throw new Error(`${data} cannot be recovered: ${halted.message}`, { cause: halted.cause })
  }
  machine.onHalt = halt
  machine.withInputs = withInputs
  wrapPlatform({ crypto, syncBuiltinESMExports })
  const { log, engine } = await readLog(machine, member, data)
  checkRunning()
  if (log.damage.length > 0 && !skipDamaged)
    throw new Error(
      `${data} is damaged: ${log.damage.join('; ')}. Use another member's directory, or set \`skipDamaged\` to save what is left`,
    )
  const loaded = await loadKeptState(data, log.snapshotIndex, () => reportingErrors(machine.install()))
  const { isByzantine } = engines[member.protocol].faultModel
  const disk = new NodeDisk(copy, (call) => call())
  try {
    const ports = { disk, checksum: nativeChecksum, log: silent, clock: performance }
    const guarded = {
      get status() {
        return present(engine, 'votes come from a journal').status
      },
      phase: 'opening',
      diskId: member.diskId,
      halt,
    }
    const guard = new OutcomeGuard({ self: member.self, ports, isByzantine, member: () => guarded, code: machine.code })
    halted ??= await new Promise<Halt | undefined>((done) => guard.load(done))
    guard.snapshotAt(machine.commands)
    machine.guard = guard
    await replay(machine, guard, { log, engine, isByzantine, loaded }, checkRunning)
    checkRunning()
  } finally {
    await disk.close()
  }
  const uncommittedEntries = log.snapshotIndex + log.commands.length - log.decided
  return { commands: machine.commands, uncommittedEntries, damage: log.damage }
}

async function replay(
  machine: Machine,
  guard: OutcomeGuard,
  { log, engine, isByzantine, loaded }: Log & { readonly isByzantine: boolean; readonly loaded: number },
  checkRunning: () => void,
): Promise<void> {
  const distrustful = isByzantine ? new DistrustfulMachine(machine) : undefined
  const entries = log.commands.flatMap((command, i) =>
    command === undefined ? [] : { ...command, index: log.snapshotIndex + 1 + i },
  )
  for (const { index, origin, bytes } of entries) {
    for (const note of notesIn(bytes)) if (note.type === 'votes') guard.decided(index, origin, note)
    distrustful?.decided(
      index,
      origin,
      engine !== undefined && isByzantineEngine(engine) ? engine.membershipAt(index) : undefined,
    )
  }
  let pauseAt = 0
  machine.shouldPause = () => performance.now() >= pauseAt
  for (const { index, bytes } of entries.filter((entry) => entry.index > loaded)) {
    checkRunning()
    let isUnfinished = (distrustful ?? machine).applyInSteps(index, bytes, undefined)
    while (isUnfinished || machine.shouldPause()) {
      // All votes in the log are counted already, and no more can arrive.
      if (guard.isWaiting()) machine.onHalt({ code: 'diverged', message: undecidedMessage(machine.commands + 1) })
      checkRunning()
      await nextTick()
      pauseAt = performance.now() + sliceMs
      isUnfinished &&= machine.proceed()
    }
  }
}

function undecidedMessage(command: number): string {
  return (
    `\`apply\` has changed, and throws at command ${command}, which the previous code may have acknowledged: ` +
    'pass the machine that this member last ran'
  )
}

/** Loads the newest intact snapshot into the machine, and returns the entries after it. */
async function readLog(machine: Machine, member: Member, data: string): Promise<Log> {
  const { codec, create } = engines[member.protocol]
  let engine: Engine | undefined
  const log = await new Promise<Salvaged | Error>((done) =>
    salvageMember(
      {
        disk: new ReadOnlyDisk(data),
        checksum: nativeChecksum,
        codec,
        engine: (env) => (engine = create(env, neverStarted({ digest: nativeDigest }))),
        install: (index) => reportingErrors(machine.install(index)),
        stored: machine.stored,
      },
      done,
    ),
  )
  if (log instanceof Error) throw new Error(`${data} cannot be recovered: ${log.message}`, { cause: log })
  if (log.snapshotIndex + log.commands.length === 0)
    throw new Error(`${data} has no data to recover: ${log.damage.join('; ') || 'its member never received any'}`)
  return { log, engine }
}

/** The sink runs in a callback of the file system, where an error from the user's `restore` would end the process. */
function reportingErrors(sink: SnapshotSink): SnapshotSink {
  let failure: Malformed | undefined
  const attempt = (step: () => unknown): unknown => {
    try {
      return failure === undefined ? step() : undefined
    } catch (error) {
      failure = error instanceof Malformed ? error : new Malformed(`the machine cannot load it: ${String(error)}`)
      return undefined
    }
  }
  return {
    write: (bytes) => void attempt(() => sink.write(bytes)),
    prepare: () => attempt(() => sink.prepare?.()) === true,
    finish: () => {
      attempt(() => sink.finish())
      check(failure)
    },
  }
}
