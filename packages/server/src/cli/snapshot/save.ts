import { existsSync, renameSync, rmSync } from 'node:fs'
import { dirname } from 'node:path'
import { isError } from 'synod/internal/core'
import { chooseSurvivor, type Candidate, type SurvivorChoice } from 'synod/internal/member'
import { lockDirectory, StartFailed, syncDirectory, type DirectoryLock } from 'synod/internal/runtime'
import { CommandError, exitCodes, messageOf, UsageError } from '../../base/exit.ts'
import { isYes } from '../../config/options.ts'
import { checkDataDir } from '../../config/data-dir.ts'
import { size } from '../../base/size.ts'
import { describeSalvaged, memberOnDisk, salvageDirectory } from '../../snapshots/salvage-directory.ts'
import type { SalvagedData } from '../../snapshots/salvage-directory.ts'
import { writeSnapshot } from '../../snapshots/write-snapshot.ts'
import { printJson, printLine, printWarning } from '../../terminal/output.ts'
import { Interruption } from '../../terminal/interruption.ts'
import { reportChoice } from '../survivor-choice.ts'
import { checkDestination, checkReplaceable } from './destination.ts'
import { downloadSnapshot } from './snapshot-download.ts'
import type { Download, DownloadOptions } from './snapshot-download.ts'

// `synod snapshot save`. A boolean flag arrives as a string if it was set in the environment, so such flags are read
// with `isYes`.

export interface SnapshotSaveOptions extends DownloadOptions {
  /** Read the newest of these directories of stopped members, instead of downloading from the cluster. */
  readonly dataDir?: readonly [string, ...string[]]
  /** Accept a `dataDir` that has lost data, and save what is left. */
  readonly skipDamaged?: boolean | string
}

/** Saves the data of a running cluster, or of a stopped member, in a snapshot file. */
export async function snapshotSave(file: string, options: SnapshotSaveOptions): Promise<number> {
  if (options.dataDir !== undefined) return saveFromDirectories(file, options.dataDir, options)
  if (isYes(options.skipDamaged)) throw new UsageError('--skip-damaged needs --data-dir')

  const { bytes, endpoint, staleRevision } = await writeAtomically(file, async (partFile) =>
    downloadUnlessInterrupted(partFile, options),
  )

  const possiblyStale = staleRevision !== undefined
  if (possiblyStale) {
    printWarning(
      `the snapshot may be stale, because no quorum confirmed it. ${endpoint} was at revision ${staleRevision}; ` +
        'writes that other members acknowledged later are missing',
    )
  }

  if (options.json === true) printJson({ file, bytes, endpoint, possiblyStale })
  else printLine(`Snapshot saved at ${file} (${size(bytes)})`)
  return exitCodes.ok
}

/** Downloads a snapshot. If the user presses Ctrl-C meanwhile, the partial file is deleted, and the process exits. */
async function downloadUnlessInterrupted(partFile: string, options: DownloadOptions): Promise<Download> {
  const onCtrlC = (): void => {
    rmSync(partFile, { force: true })
    printWarning('interrupted: nothing was saved')
    process.exit(exitCodes.interrupted)
  }

  // An `Interruption` catches Ctrl-C and similar signals until it is released. `endBy` sets the handler for them.
  const interruption = new Interruption()
  interruption.endBy(onCtrlC)
  return downloadSnapshot(partFile, options).finally(interruption.release)
}

async function saveFromDirectories(
  file: string,
  directories: readonly [string, ...string[]],
  options: SnapshotSaveOptions,
): Promise<number> {
  for (const directory of directories) checkDataDir(directory)
  const skipDamaged = isYes(options.skipDamaged)

  const { bytes, choice, ...saved } = await writeAtomically(file, async (partFile) => {
    const newest = directories.length > 1 ? await chooseDirectory(directories, skipDamaged) : undefined
    const { cluster, ...data } = await readDirectory(newest?.chosen ?? directories[0], skipDamaged)
    return { ...data, choice: newest, bytes: writeSalvagedData(partFile, data, cluster) }
  })

  reportChoice(choice, options)
  for (const damage of saved.damage) printWarning(`${damage}: committed writes may be missing`)

  const { machine, ...salvageDetails } = saved
  if (options.json === true) {
    const { revision, tree } = machine.store
    // A single member cannot know whether the others have newer writes, so this snapshot may always be stale.
    printJson({ file, bytes, possiblyStale: true, keys: tree.count, revision, ...salvageDetails, choice })
  } else {
    printLine([`Snapshot saved at ${file} (${size(bytes)})`, ...describeSalvaged(saved)].join('\n'))
  }
  return exitCodes.ok
}

/** Only a full read shows how much of a directory is intact. Each store is dropped again, because it may be large. */
async function chooseDirectory(directories: readonly string[], skipDamaged: boolean): Promise<SurvivorChoice> {
  const candidates: Candidate[] = []
  for (const path of directories) candidates.push({ path, survivor: (await readDirectory(path, skipDamaged)).survivor })

  const choice = chooseSurvivor(candidates)
  if (isError(choice)) throw new CommandError(choice.message)
  return choice
}

/** Reads as much as possible from a stopped member's directory. */
async function readDirectory(
  directory: string,
  skipDamaged: boolean,
): Promise<SalvagedData & { readonly cluster: string }> {
  const member = await memberOnDisk(directory)
  const lock = await lockIfWritable(directory)
  const salvaged = await salvageDirectory(directory, member).finally(() => lock?.release())

  if (salvaged.damage.length > 0 && !skipDamaged) {
    throw new CommandError(
      `--data-dir ${directory} is damaged: ${salvaged.damage.join('; ')}. Its data is intact up to revision ` +
        `${salvaged.machine.store.revision}. Use another member's directory, or add --skip-damaged to save what is left`,
    )
  }
  return { ...salvaged, cluster: member.cluster }
}

/** Returns the size of the file. */
function writeSalvagedData(file: string, { machine, survivor }: SalvagedData, cluster: string): number {
  try {
    return writeSnapshot(machine.store, file, { cluster, survivor })
  } catch (error) {
    throw new CommandError(`${file} cannot be written: ${messageOf(error)}`)
  }
}

/**
 * Locks a data directory, and throws if a running member holds the lock. On a full or read-only disk, the lock cannot
 * be written at all. That must not prevent rescuing the data, so the function then returns undefined.
 */
async function lockIfWritable(directory: string): Promise<DirectoryLock | undefined> {
  try {
    return await lockDirectory(directory)
  } catch (error) {
    // `StartFailed` is the error for every expected reason why a directory cannot be locked.
    if (!(error instanceof StartFailed)) throw error
    if (error.detail.code !== 'locked') return undefined

    const { pid } = error.detail
    const holder = pid === undefined ? 'another process' : `process ${pid}`
    throw new CommandError(
      `--data-dir ${directory} is in use by ${holder}. ` +
        'Stop that member first, or save from the running member with --endpoints instead of --data-dir',
    )
  }
}

/**
 * Lets `write` create a complete and durable temporary file, and only then renames that file to `file`. So a failure
 * never destroys a good snapshot that already has the name. Only an earlier snapshot of the same history is replaced.
 */
async function writeAtomically<Result>(file: string, write: (partFile: string) => Promise<Result>): Promise<Result> {
  const directory = dirname(file)
  if (!existsSync(directory)) throw new CommandError(`${file} cannot be written: there is no directory ${directory}`)
  checkDestination(file)

  const partFile = `${file}.part`
  try {
    const result = await write(partFile)
    checkReplaceable(file, partFile)
    renameSync(partFile, file)
    syncDirectory(directory)
    return result
  } finally {
    rmSync(partFile, { force: true })
  }
}
