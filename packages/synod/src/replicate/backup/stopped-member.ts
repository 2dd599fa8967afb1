import { existsSync } from 'node:fs'
import { copyFile, mkdir, readdir } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { engines, neverStarted } from '../../assembly/index.ts'
import { isEngineName, type EngineName } from '../../assembly/names/index.ts'
import { isError, type Membership } from '../../core/index.ts'
import { Directory, salvageMember, type Identity } from '../../member/index.ts'
import { nativeChecksum, nativeDigest, ReadOnlyDisk } from '../../runtime/index.ts'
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
 * - what was kept from before the switch or the conversion to pages.
 */
const notStorageFile = /^(?:\.|lost\+found$|journal-|snapshot-|increment-|diverged-|before-repair|before-pages)/

/** Reads the identity of the member that owns a data directory. Throws if there is none. */
export async function memberIn(data: string, node?: string): Promise<StoppedMember> {
  refuseServerDirectory(data, node)

  const directory = new Directory(new ReadOnlyDisk(data), nativeChecksum)
  const identity = await new Promise<Identity | Error | undefined>((done) => directory.readIdentity(done))
  if (isError(identity)) throw identity
  if (identity === undefined || !isEngineName(identity.protocol))
    throw new TypeError(`${data} is not the directory of a member: it needs the files "identity" and "journal-…"`)
  return { ...identity, protocol: identity.protocol }
}

/** Whether the member has found its data wrong, or has yet to complete a repair. */
export function isSuspect(data: string): boolean {
  return ['diverged', 'damaged', 'forked', 'repairing', 'unconfirmed'].some((name) => existsSync(join(data, name)))
}

/** Returns the membership at the end of a member's log, or undefined if its journal is unreadable. It loads no state. */
export async function membershipIn(data: string, { protocol }: StoppedMember): Promise<Membership | undefined> {
  const { codec, create } = engines[protocol]
  let restored: ReturnType<typeof create> | undefined
  const engine = (env: Parameters<typeof create>[0]): ReturnType<typeof create> =>
    (restored = create(env, neverStarted({ digest: nativeDigest })))

  // A state that is ahead of every snapshot needs none.
  const stored = { index: Number.MAX_SAFE_INTEGER }
  const install = (): never => {
    throw new Error('no snapshot is loaded')
  }
  const member = { disk: new ReadOnlyDisk(data), checksum: nativeChecksum, codec, engine, stored, install }

  const log = await new Promise<unknown>((done) => salvageMember(member, done))
  if (isError(log)) throw new Error(`${data} cannot be read: ${log.message}`, { cause: log })
  return restored?.status.membership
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
