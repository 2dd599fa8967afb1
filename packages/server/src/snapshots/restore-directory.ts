import { randomBytes } from 'node:crypto'
import { existsSync, readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { isError } from 'synod/internal/core'
import { engines } from 'synod/internal/assembly'
import type { EngineName } from 'synod/internal/assembly/names'
import type { Digest, Disk, DiskError, Membership } from 'synod/internal/core'
import { defaultMemberOptions, restoredSnapshot, StateDigest, writeRestored } from 'synod/internal/member'
import {
  createDirectory,
  lockDirectory,
  nativeChecksum,
  nativeDigest,
  NodeDisk,
  StartFailed,
} from 'synod/internal/runtime'
import type { ReplicatedStore } from 'synod/internal/store'
import { CommandError, exitCodes } from '../base/exit.ts'
import { markRestored, markRestoring, restoringFile } from './directory-markers.ts'

/** Describes the data directory to create: whose it is, and the state that it starts with. */
export interface RestoredDirectory {
  readonly directory: string
  readonly engine: EngineName
  /** The cluster's ID. */
  readonly cluster: string
  /** This member's ID. */
  readonly self: string
  readonly membership: Membership
  /** The restored store. */
  readonly state: Pick<ReplicatedStore, 'snapshot'>
}

/**
 * Creates an initial member's data directory with the given state. Throws a `CommandError` if it is not empty. After a
 * failure, or if `isInterrupted` returns true, the files that were written are removed.
 */
export async function restoreDirectory(
  restored: RestoredDirectory,
  isInterrupted: () => boolean = () => false,
): Promise<void> {
  const { directory } = restored
  try {
    mustBeEmpty(directory)
    const isNew = !existsSync(directory)
    createDirectory(directory)

    const lock = await lockDirectory(directory)
    try {
      // Another process may have written here before the lock was taken, and its files must not be removed.
      mustBeEmpty(directory)
      await fillDirectory(restored, isInterrupted)
    } finally {
      lock.release()
      // The directory is still empty only after a failure. If this call has created it, remove it again.
      if (isNew && filesIn(directory).length === 0) rmSync(directory, { recursive: true })
    }
  } catch (error) {
    // A directory that cannot be created, locked or written is the operator's problem, and needs no stack trace.
    if (error instanceof StartFailed || (isError(error) && 'syscall' in error))
      throw new CommandError(`--data-dir: ${error.message}`)
    throw error
  }
}

/** Writes the member's files. A marker file shows meanwhile that the directory is incomplete. */
async function fillDirectory(restored: RestoredDirectory, isInterrupted: () => boolean): Promise<void> {
  const { directory } = restored
  try {
    markRestoring(directory)
    // The disk runs each of its callbacks through the given function. A running member needs that hook, but we do not.
    const disk = new NodeDisk(directory, (call) => call())
    try {
      const error = await new Promise<DiskError | undefined>((done) => writeRestoredFiles(restored, disk, done))
      if (error !== undefined) throw new CommandError(`--data-dir ${directory}: ${error.message}. Nothing was restored`)
    } finally {
      await disk.close()
    }

    if (isInterrupted())
      throw new CommandError(`interrupted: nothing was restored into ${directory}`, exitCodes.interrupted)
    markRestored(directory)
  } catch (error) {
    // Remove the marker last, so that it remains if this cleanup is interrupted too.
    const names = [...filesIn(directory).filter((name) => name !== restoringFile), restoringFile]
    for (const name of names) rmSync(join(directory, name), { force: true })
    throw error
  }
}

/** Leaves out hidden files and `lost+found`, which an otherwise empty volume may have. */
function filesIn(directory: string): string[] {
  if (!existsSync(directory)) return []
  return readdirSync(directory).filter((name) => name !== 'lost+found' && !name.startsWith('.'))
}

function mustBeEmpty(directory: string): void {
  const names = filesIn(directory)
  if (names.length === 0) return

  throw new CommandError(
    `--data-dir ${directory} has data (${names.slice(0, 3).join(', ')}${names.length > 3 ? ' …' : ''}): ` +
      'a restore needs an empty directory. Choose another one, or move this one away',
  )
}

/**
 * Writes the files that a member needs to start: its identity, a snapshot of the state, and a journal (the log on disk)
 * that begins after the snapshot. Calls `done` when it has finished.
 */
export function writeRestoredFiles(
  { engine, cluster, self, membership, state }: RestoredDirectory,
  disk: Disk,
  done: (error: DiskError | undefined) => void,
): void {
  const { codec, restored: journalBeginningOf } = engines[engine]
  // Each consensus engine defines how a restored member's journal begins. Only some need the state's digest for that,
  // so it is computed on demand.
  const beginning = journalBeginningOf(restoredSnapshot(membership), () => digestOf(state))
  const identity = { cluster, self, diskId: randomBytes(16).toString('hex'), protocol: codec.protocol }
  const journal = { codec, segmentBytes: defaultMemberOptions.segmentBytes, random: Math.random }
  writeRestored({ ...beginning, ...journal, disk, checksum: nativeChecksum, identity, state: state.snapshot() }, done)
}

/** The digest of the state's snapshot. */
export function digestOf(state: RestoredDirectory['state']): Digest {
  const digest = new StateDigest({ digest: nativeDigest })
  const source = state.snapshot()
  for (let piece = source.next(); piece !== undefined; piece = source.next()) digest.add(piece)
  source.close()
  return digest.finish()
}
