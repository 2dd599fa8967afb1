import { copyFile, mkdir, readdir } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { isEngineName, type EngineName } from '../../assembly/names/index.ts'
import { isError } from '../../core/index.ts'
import { Directory, type Identity } from '../../member/index.ts'
import { nativeChecksum, ReadOnlyDisk } from '../../runtime/index.ts'
import { refuseServerDirectory } from '../setup/kind-marker.ts'

// Reads the data directory of a member that is not running, for a recovery or a repair.

/** The identity that is recorded in a member's directory. `protocol` is its consensus engine. */
export type StoppedMember = Identity & { readonly protocol: EngineName }

/**
 * Matches the names that certainly do not belong to the machine's storage:
 *
 * - hidden files such as the lock, and the file system's `lost+found`;
 * - the member's journal, and its full and incremental snapshots;
 * - the states that were set aside when the member diverged from its peers, or before a repair;
 * - the backup from before the switch to pages.
 */
const notStorageFile = /^(?:\.|lost\+found$|journal-|snapshot-|increment-|diverged-|before-repair|before-pages)/

/** Reads the identity of the member that owns a data directory. Throws if there is none. */
export async function memberIn(data: string, node?: string): Promise<StoppedMember> {
  refuseServerDirectory(data, node)

  const directory = new Directory(new ReadOnlyDisk(data), nativeChecksum)
  const identity = await new Promise<Identity | Error | undefined>((done) => directory.readIdentity(done))
  if (isError(identity)) throw identity
  if (identity === undefined || !isEngineName(identity.protocol))
    throw new TypeError(`data: ${data} is not the directory of a member: it needs the files "identity" and "journal-…"`)
  return { ...identity, protocol: identity.protocol }
}

/**
 * Copies the files in which the user's state machine may keep its state (its _storage_), such as an SQLite database.
 * A recovery replays the log on these copies, because it must not change the member's directory.
 *
 * `except` is the scratch directory that contains `to`. It may be inside `from`, and must not be copied into itself.
 */
export async function copyStorageFiles(from: string, to: string, except: string): Promise<void> {
  await mkdir(to)
  for (const entry of await readdir(from, { withFileTypes: true })) {
    const source = resolve(from, entry.name)
    const target = join(to, entry.name)
    if (notStorageFile.test(entry.name) || source === except) continue

    if (entry.isDirectory()) await copyStorageFiles(source, target, except)
    else await copyFile(source, target)
  }
}
