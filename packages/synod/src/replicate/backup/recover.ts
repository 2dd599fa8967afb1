import { readdir, rm } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { isError, present, readSwitch } from '../../core/index.ts'
import { MachineCode } from '../../machine/index.ts'
import { chooseSurvivor, type Candidate, type SurvivorChoice } from '../../member/index.ts'
import { lockDirectory, NodeDisk, StartFailed, type DirectoryLock } from '../../runtime/index.ts'
import { requireMachine } from '../setup/check-options.ts'
import { checkKind } from '../setup/kind-marker.ts'
import type { ReplicateOptions } from '../options.ts'
import { writeBackup, type BackupSource } from './backup-file.ts'
import { Recovery, type DirectoryBackup } from './log-replay.ts'
import { copyStorageFiles, memberIn, type StoppedMember } from './stopped-member.ts'

/** Options for `backupFromDirectory`. The stopped member's options for `replicate` will do. */
export interface DirectoryBackupOptions<State, Command, Result, Piece, Effect> extends Pick<
  ReplicateOptions<State, Command, Result, Piece, Effect>,
  'data' | 'machine'
> {
  /** The directories of further survivors. The backup is then from the one that an election would choose. */
  readonly otherSurvivors?: readonly string[] | undefined
  /** Set this to save the newest intact state of a damaged directory, instead of throwing. Default: false. */
  readonly skipDamaged?: boolean
}

/**
 * The disk runs its callbacks through `enter`, with which a running member catches their exceptions. No member runs
 * during a recovery, so the callbacks are simply called.
 */
const enter = (call: () => void): void => call()

/**
 * Implements `backupFromDirectory`: replays a stopped member's snapshot and log into a machine that works on copies of
 * its files, and writes that machine's state as a backup.
 */
export async function recover<State, Command, Result, Piece, Effect>(
  options: DirectoryBackupOptions<State, Command, Result, Piece, Effect>,
  file: string,
): Promise<DirectoryBackup> {
  requireMachine(options.machine)
  const skipDamaged = readSwitch('skipDamaged', options.skipDamaged)
  const code = new MachineCode(options.machine)
  const { otherSurvivors = [] } = options
  if (!Array.isArray(otherSurvivors)) throw new TypeError('otherSurvivors must be an array of directories')

  const directories: StoppedDirectory[] = []
  const locks: DirectoryLock[] = []
  try {
    for (const data of new Set([options.data, ...otherSurvivors])) {
      directories.push({ data, member: await memberIn(data), skipDamaged })
      // Throw if the directory was written by another kind of machine.
      checkKind(data, await readdir(data), code)
      locks.push(await lockDirectory(data).catch(throwWithOnlineAdvice))
    }
    return await backUpNewest(directories, code, file)
  } finally {
    for (const lock of locks) lock.release()
  }
}

/** A directory that this process has locked. */
interface StoppedDirectory {
  readonly data: string
  readonly member: StoppedMember
  readonly skipDamaged: boolean
}

/** Writes a backup from the directory that an election would choose. */
export async function backUpNewest(
  directories: readonly StoppedDirectory[],
  code: MachineCode,
  file: string,
): Promise<DirectoryBackup> {
  // `writeBackup` first calls back with a scratch directory, and then writes the bytes of the source that it gets in
  // return. It returns nothing itself, so the callback passes the backup's description out through `result`.
  let result: DirectoryBackup | undefined
  await writeBackup(file, async (scratch) => {
    const choice = directories.length > 1 ? await compare(directories, code, scratch) : undefined
    const chosen = choice === undefined ? directories[0] : directories.find(({ data }) => data === choice.chosen)

    const rebuilt = await rebuildState(present(chosen, 'a directory was chosen'), code, scratch)
    result = { ...rebuilt.result, ...(choice !== undefined && { choice }) }
    return rebuilt.source
  })
  return present(result, 'the state was rebuilt')
}

/** Only a rebuild shows how much of a directory is intact. One at a time needs the space for only one copy. */
async function compare(
  directories: readonly StoppedDirectory[],
  code: MachineCode,
  scratch: string,
): Promise<SurvivorChoice> {
  const candidates: Candidate[] = []
  for (const directory of directories) {
    const { source } = await rebuildState(directory, code, scratch)
    source.close()
    for (const name of await readdir(scratch)) await rm(join(scratch, name), { recursive: true })
    candidates.push({ path: directory.data, survivor: source.survivor })
  }

  const choice = chooseSurvivor(candidates)
  if (isError(choice)) throw choice
  return choice
}

/** The lock's own advice is for a member that is about to start. */
function throwWithOnlineAdvice(error: unknown): never {
  if (!(error instanceof StartFailed) || error.detail.code !== 'locked') throw error

  const advice = 'stop its member first, or back up the running cluster with `synod replicate backup FILE --endpoints`'
  throw new StartFailed(
    error.message.replace(/: stop it first.*/, () => `: ${advice}`),
    error.detail,
  )
}

interface RebuiltState {
  /** The description of the backup, for the user. */
  readonly result: DirectoryBackup
  /** The backup's bytes. Closing this source closes the machine that holds the state. */
  readonly source: BackupSource
}

/** Copies the machine's files into `scratch`, and replays the stopped member's snapshot and log on those copies. */
async function rebuildState(
  { data, member, skipDamaged }: StoppedDirectory,
  code: MachineCode,
  scratch: string,
): Promise<RebuiltState> {
  const copy = join(scratch, 'data')
  // The scratch directory may be inside the data directory, and must not be copied into itself.
  const excluded = resolve(scratch)
  await copyStorageFiles(data, copy, excluded)

  const disk = new NodeDisk(copy, enter)
  let recovery: Recovery | undefined
  try {
    recovery = new Recovery(data, copy, disk, member, code)
    const { result, survivor } = await recovery.rebuild(skipDamaged)

    // Given a directory, the machine compacts its database there first. That is left out with `skipDamaged`, because
    // SQLite may be unable to compact a damaged database.
    const compactIn = skipDamaged ? undefined : scratch
    const bytes = recovery.machine.backup(compactIn)
    // Pass the chunks through, but close the whole machine at the end.
    const source: BackupSource = {
      survivor,
      next: (isBorrowed) => bytes.next(isBorrowed),
      close: () => recovery?.machine.close(),
    }
    return { result, source }
  } catch (error) {
    recovery?.machine.close()
    throw error
  } finally {
    await disk.close()
  }
}
