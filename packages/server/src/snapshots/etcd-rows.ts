import type { KeyValue } from 'synod/internal/store'
import { readKeyValueFields, ProtoReader, ProtoWriter, WireError } from 'synod/internal/wire'
import { decode, write } from '../proto/codec.ts'
import type { Row } from './bbolt-format.ts'

// Encodes and decodes the rows that hold keys and leases in an etcd database, for backups and restores. The buckets
// follow server/storage/mvcc and server/lease of etcd 3.5 and 3.6:
//
//     key     revision as the key, mvccpb.KeyValue as the value; for a deletion it holds only the key
//     lease   id (u64, big-endian), leasepb.Lease: ID, TTL, RemainingTTL
//     meta    scheduledCompactRev, finishedCompactRev: a revision as the value; storageVersion: text
//
// A revision is its number (u64), "_", and the change's position in it (u64), big-endian; "t" follows for a deletion.

export const bucketNames = { keys: 'key', leases: 'lease', meta: 'meta' } as const
/**
 * A compaction keeps the changes of the compacted revision itself, but some writers drop that revision's deletions. A
 * database with one of these rows in `meta` is taken to have them. etcd writes the first row. Synod writes the second
 * only if its store has those deletions.
 */
export const deletionsKeptRows = { etcd: 'consistent_index', synod: 'synodKeptDeletions' } as const
export const compactionRows = { finished: 'finishedCompactRev', scheduled: 'scheduledCompactRev' } as const
/** etcd refuses a database with a storage version above its own. etcd 3.6 introduced the row, and 3.5 ignores it. */
export const storageVersionRow: Row = { key: Buffer.from('storageVersion'), value: Buffer.from('3.6.0') }

export const revisionBytes = 17
const underscore = 0x5f
export const letterT = 0x74

/** A change of a key, as etcd stores it. */
export interface ChangeRow {
  readonly modRevision: number
  /** The change's position within its revision. */
  readonly position: number
  readonly isDeletion: boolean
  readonly kv: KeyValue
}

/** Reused for every row. */
const out = new ProtoWriter()

export function revisionKey(revision: number, position: number): Uint8Array {
  const key = Buffer.alloc(revisionBytes)
  writeRevision(key, 0, revision, position)
  return key
}

/**
 * Writes a revision at the offset `at`. The bytes there must be zero, because the position's upper half is not written.
 */
export function writeRevision(bytes: Buffer, at: number, revision: number, position: number): void {
  bytes.writeUInt32BE(Math.floor(revision / 2 ** 32), at)
  bytes.writeUInt32BE(revision >>> 0, at + 4)
  bytes[at + 8] = underscore
  bytes.writeUInt32BE(position, at + 13)
}

/** Returns undefined if the bytes are not a revision. */
export function readRevision(
  bytes: Uint8Array,
): Pick<ChangeRow, 'modRevision' | 'position' | 'isDeletion'> | undefined {
  const { length } = bytes
  const isDeletion = length === revisionBytes + 1 && bytes[revisionBytes] === letterT
  if ((length !== revisionBytes && !isDeletion) || bytes[8] !== underscore) return undefined

  const view = Buffer.from(bytes.buffer, bytes.byteOffset, length)
  const modRevision = Number(view.readBigUInt64BE())
  const position = Number(view.readBigUInt64BE(9))
  if (!Number.isSafeInteger(modRevision) || position > 0xffff_ffff) return undefined
  return { modRevision, position, isDeletion }
}

/** Returns undefined if the row is malformed. */
export function readChange({ key, value }: Row): ChangeRow | undefined {
  const revision = readRevision(key)
  const kv = unlessMalformed(() => readKeyValueFields(new ProtoReader(value)))
  if (revision === undefined || kv === undefined || kv.createRevision < 0 || kv.version < 0) return undefined
  return { ...revision, kv }
}

export function leaseRow(id: bigint, ttlSeconds: number): Row {
  const key = Buffer.alloc(8)
  key.writeBigInt64BE(id)
  write(out.reset(), 'leasepb.Lease', { id, ttl: ttlSeconds })
  return { key, value: out.finish().slice() }
}

/** Returns undefined if the row is malformed. */
export function readLease({ value }: Row): { readonly id: bigint; readonly ttlSeconds: number } | undefined {
  const lease = unlessMalformed(() => decode('leasepb.Lease', value))
  return lease === undefined || lease.ttl < 0 ? undefined : { id: lease.id, ttlSeconds: lease.ttl }
}

function unlessMalformed<Message>(read: () => Message): Message | undefined {
  try {
    return read()
  } catch (error) {
    if (error instanceof WireError) return undefined
    throw error
  }
}
