import { createHash } from 'node:crypto'
import { createReadStream, statSync } from 'node:fs'
import { Malformed } from 'synod/internal/core'
import { nativeChecksum } from 'synod/internal/runtime'
import { ReplicatedStore } from 'synod/internal/store'
import { messageOf } from '../base/exit.ts'
import { BboltFile } from './bbolt/bbolt-reader.ts'
import { readOrigin, type Origin } from './origin.ts'
import { SnapshotUnusable } from './snapshot-unusable.ts'
import { StateReader, type RevisionOptions } from './state-reader.ts'

export interface ReadOptions extends RevisionOptions {
  /** Do not require or verify a checksum. A copy of a member's database lacks the one that ends a saved snapshot. */
  readonly skipHashCheck: boolean
}

export interface ReadSnapshot {
  /** SHA-256 of the database, in hexadecimal. */
  readonly digest: string
  /** A store with the file's contents. */
  readonly machine: ReplicatedStore
}

/** The length of the SHA-256 that ends a saved snapshot. */
const digestBytes = 32
/**
 * A database consists of whole pages, so its size is a multiple of this. If a file is 32 bytes longer than such a
 * multiple, it ends with a SHA-256.
 */
const smallestPage = 512

/** Whether a file of this size is a saved snapshot, as opposed to the database of an etcd member. */
export function endsWithChecksum(size: number): boolean {
  return size % smallestPage === digestBytes
}

/**
 * Verifies a file written by Synod's or etcd's `snapshot save`, and builds a store from it. The file is an etcd
 * database (see etcd-rows.ts), followed by its SHA-256. Throws `SnapshotUnusable`.
 */
export async function readSnapshot(path: string, options: ReadOptions): Promise<ReadSnapshot> {
  const file = open(path)
  try {
    const digest = await checkedDigest(file, options.skipHashCheck)
    const machine = new ReplicatedStore(nativeChecksum)
    new StateReader(file, options).readInto(machine)
    return { digest, machine }
  } catch (error) {
    if (!(error instanceof Malformed)) throw error
    throw new SnapshotUnusable(`${path} is damaged: ${error.message}. Copy or save it again`)
  } finally {
    file.close()
  }
}

/** Verifies a saved snapshot's checksum, and returns where the file comes from. Throws `SnapshotUnusable`. */
export async function readVerifiedOrigin(path: string): Promise<Origin> {
  const file = open(path)
  try {
    await checkedDigest(file, /* skipHashCheck */ false)
    return readOrigin(file)
  } finally {
    file.close()
  }
}

/** Opens the database. Its format is that of bbolt, etcd's storage engine. */
function open(path: string): BboltFile {
  try {
    return new BboltFile(path)
  } catch (error) {
    if (error instanceof SnapshotUnusable) throw error
    throw new SnapshotUnusable(`${path} cannot be read: ${messageOf(error)}`)
  }
}

/**
 * Computes the database's SHA-256, and returns it. Unless `skipHashCheck` is set, it throws if the SHA-256 that is
 * stored at the end of the file, its "checksum", is missing or differs. `end` is the offset at which the database ends.
 */
async function checkedDigest({ path, end }: BboltFile, skipHashCheck: boolean): Promise<string> {
  const { size } = statSync(path)
  const hasDigest = endsWithChecksum(size)
  if (!hasDigest && !skipHashCheck) {
    throw new SnapshotUnusable(
      `${path} does not end with a checksum: it is truncated, or is a copy of an etcd member's database. ` +
        "Name etcd's data directory or a saved snapshot instead, or use --skip-hash-check to read the copy",
    )
  }

  const hash = createHash('sha256')
  const lastByte = (hasDigest ? size - digestBytes : end) - 1
  for await (const piece of createReadStream(path, { end: lastByte })) hash.update(piece as Buffer)
  const digest = hash.digest('hex')
  if (!hasDigest || skipHashCheck) return digest

  const stored: Buffer[] = []
  for await (const piece of createReadStream(path, { start: size - digestBytes })) stored.push(piece as Buffer)
  if (Buffer.concat(stored).toString('hex') === digest) return digest
  throw new SnapshotUnusable(
    `${path} does not match its checksum: it has changed since it was saved. Copy or save it again`,
  )
}
