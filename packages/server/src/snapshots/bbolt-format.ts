// The file format of bbolt, in which etcd keeps its data. A database has named buckets, and each bucket is a B+ tree of
// pages that maps keys to values. One such pair is a "row". All numbers are little-endian.
//
//     page      a head with id (u64), kind (u16), count (u16), number of overflow pages (u32), then `count` elements
//     branch    an element for each child: position of its first key (u32), the key's length (u32), page id (u64)
//     leaf      an element for each row: kind (u32), position of its key (u32), lengths of key and value (u32 each)
//     bucket    the value of a row of kind 1: page id of its tree (u64), sequence (u64); id 0: a leaf page follows here
//     meta      magic, version, page size, 0 (u32 each), root bucket, page id of the free list, number of pages,
//               transaction (u64 each), FNV-1a of the bytes before (u64)
//
// Keys and values follow the elements, and a position is relative to its element. A page whose contents do not fit
// continues in overflow pages, which have no head. The first two pages are meta pages, and the valid one with the
// newest transaction is used.

export const pageHeadBytes = 16
export const elementBytes = 16
export const metaBytes = 64
export const bucketBytes = 16

export const pageKinds = { branch: 1, leaf: 2, meta: 4, freeList: 16 } as const
/** The kind of a row whose value is a bucket. */
export const bucketRow = 1

export const magic = 0xed0cdaed
export const version = 2

const fnvOffset = 0xcbf29ce484222325n
const fnvPrime = 0x100000001b3n

/** 64-bit FNV-1a. Only meta pages have a checksum, so it need not be fast. */
export function metaChecksum(bytes: Uint8Array): bigint {
  let hash = fnvOffset
  for (const byte of bytes) hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * fnvPrime)
  return hash
}

/** A row of a bucket. */
export interface Row {
  readonly key: Uint8Array
  readonly value: Uint8Array
}
