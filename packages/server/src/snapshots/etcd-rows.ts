import type { KeyValue } from 'synod/internal/store'
import { readKeyValueFields, ProtoReader, ProtoWriter, WireError } from 'synod/internal/wire'
import { decode, write } from '../proto/codec.ts'
import type { Row } from './bbolt/bbolt-format.ts'

// Encodes and decodes the rows that hold keys and leases in an etcd database, for backups and restores. The database
// consists of named buckets, which follow server/storage/mvcc and server/lease of etcd 3.5 and 3.6:
//
//     bucket   key                        value
//     key      a revision                 protobuf mvccpb.KeyValue; for a deletion, it has only the client's key
//     lease    the ID (u64, big-endian)   protobuf leasepb.Lease: ID, TTL, RemainingTTL
//     meta     "scheduledCompactRev"      a revision
//     meta     "finishedCompactRev"       a revision
//     meta     "storageVersion"           text
//
// One transaction can change several keys at the same revision. So a revision is stored in 17 bytes, big-endian: its
// number (u64), "_", and the position of the change within it (u64). For a deletion, a "t" (tombstone) follows.

export const bucketNames = { keys: 'key', leases: 'lease', meta: 'meta' } as const
/**
 * After a compaction at revision N, a watch may still start at N, and must then see the keys that N deleted. But some
 * programs drop those deletions when they write a database. A database that has one of these two rows in `meta` is
 * assumed to have kept them. Every database from etcd has the first. Synod writes the second if it has the deletions.
 */
export const deletionsKeptRows = { etcd: 'consistent_index', synod: 'synodKeptDeletions' } as const
/**
 * The rows in `meta` with the revisions of the last compaction that has finished, and of the last that was requested.
 */
export const compactionRows = { finished: 'finishedCompactRev', scheduled: 'scheduledCompactRev' } as const
/** etcd refuses a database with a storage version above its own. etcd 3.6 introduced the row, and 3.5 ignores it. */
export const storageVersionRow: Row = { key: Buffer.from('storageVersion'), value: Buffer.from('3.6.0') }

export const revisionBytes = 17
/** Where the parts of a revision begin. Its number is at 0. */
const offsets = { underscore: 8, position: 9 } as const
const underscore = 0x5f
/** The letter "t", which follows the revision of a deletion. */
export const tombstoneMark = 0x74

/** A change of a key, as etcd stores it. */
export interface ChangeRow {
  readonly modRevision: number
  /** The change's position within its revision. */
  readonly position: number
  readonly isDeletion: boolean
  readonly kv: KeyValue
}

/** The encoder for leases, which is reused for every row. */
const out = new ProtoWriter()

export function revisionKey(revision: number, position: number): Uint8Array {
  const key = Buffer.alloc(revisionBytes)
  writeRevision(key, 0, revision, position)
  return key
}

/**
 * Writes a revision at the offset `at`. The bytes there must be zero: a position fits in 32 bits, so only the lower
 * half of its u64 is written.
 */
export function writeRevision(bytes: Buffer, at: number, revision: number, position: number): void {
  // Each u64 is written as two halves of four bytes, which needs no `bigint`.
  bytes.writeUInt32BE(Math.floor(revision / 2 ** 32), at)
  bytes.writeUInt32BE(revision >>> 0, at + 4)
  bytes[at + offsets.underscore] = underscore
  bytes.writeUInt32BE(position, at + offsets.position + 4)
}

/** Returns undefined if the bytes are not a revision. */
export function readRevision(
  bytes: Uint8Array,
): Pick<ChangeRow, 'modRevision' | 'position' | 'isDeletion'> | undefined {
  const { length } = bytes
  const isDeletion = length === revisionBytes + 1 && bytes[revisionBytes] === tombstoneMark
  const isPut = length === revisionBytes
  if (!isPut && !isDeletion) return undefined
  if (bytes[offsets.underscore] !== underscore) return undefined

  const view = Buffer.from(bytes.buffer, bytes.byteOffset, length)
  const modRevision = Number(view.readBigUInt64BE())
  const position = Number(view.readBigUInt64BE(offsets.position))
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
