import { readdir } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { present } from '../../core/index.ts'
import { MachineCode } from '../../machine/index.ts'
import { lockDirectory, NodeDisk } from '../../runtime/index.ts'
import { checkKind } from '../kind-marker.ts'
import type { ReplicateOptions } from '../options.ts'
import { writeBackup } from './backup-file.ts'
import { Recovery, type DirectoryBackup } from './log-replay.ts'
import { copyStorageFiles, memberIn } from './stopped-member.ts'

/** Options for `backupFromDirectory`. The stopped member's options for `replicate` will do. */
export interface DirectoryBackupOptions<State, Command, Result, Piece, Effect> extends Pick<
  ReplicateOptions<State, Command, Result, Piece, Effect>,
  'data' | 'machine'
> {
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
  const member = await memberIn(options.data)
  const code = new MachineCode(options.machine)
  checkKind(options.data, await readdir(options.data), code)

  const lock = await lockDirectory(options.data)
  let recovery: Recovery | undefined
  let result: DirectoryBackup | undefined
  try {
    // `writeBackup` provides a scratch directory, and expects a source of the backup's bytes in return. It closes that
    // source when it is done, which closes the machine.
    await writeBackup(file, async (scratch) => {
      const copy = join(scratch, 'data')
      await copyStorageFiles(options.data, copy, resolve(scratch))
      const disk = new NodeDisk(copy, enter)
      try {
        recovery = new Recovery(options.data, copy, disk, member, code)
        result = await recovery.rebuild(options.skipDamaged ?? false)
        // Given a directory, the machine compacts its database there first. That is left out with `skipDamaged`,
        // because SQLite may be unable to compact a damaged database.
        const compactIn = options.skipDamaged === true ? undefined : scratch
        const source = recovery.machine.backup(compactIn)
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
