// The file format of bbolt, in which etcd keeps its data. A database has named buckets, and each bucket is a B+ tree of
// pages that maps keys to values. One such pair is a "row". All numbers are little-endian.
//
// Every page begins with a head: its ID (u64), its kind (u16), its number of elements (u16), and its number of overflow
// pages (u32). Contents that do not fit in one page continue in those overflow pages, which have no head.
//
// A branch page has one element for each child page:
//     position of the child's first key (u32), length of that key (u32), the child's page ID (u64)
//
// A leaf page has one element for each row:
//     kind of row (u32), position of the key (u32), length of the key (u32), length of the value (u32)
//
// The keys and values come after all elements. A position counts from the start of its own element.
//
// The buckets are themselves rows, of the root bucket. The value of such a row is:
//     page ID of the top of the bucket's tree (u64), a sequence counter (u64)
// A small bucket has the page ID 0, and its only leaf page follows directly, inside the value.
//
// The first two pages are meta pages. If both are valid, the one with the newer transaction is used. Its fields are:
//     magic (u32), version (u32), page size (u32), 0 (u32), the root bucket (16 bytes, as above),
//     page ID of the list of free pages (u64), number of pages (u64), transaction (u64),
//     FNV-1a checksum of these fields (u64)

export const pageHeadBytes = 16
export const elementBytes = 16
export const metaBytes = 64
export const bucketBytes = 16

/** The offsets of the fields in a page's head. */
export const headOffsets = { id: 0, kind: 8, count: 10, overflow: 12 } as const
/** The offsets of the fields in an element of a branch page. */
export const branchOffsets = { keyPosition: 0, keyLength: 4, child: 8 } as const
/** The offsets of the fields in an element of a leaf page. */
export const leafOffsets = { kind: 0, keyPosition: 4, keyLength: 8, valueLength: 12 } as const
/** The offsets of the fields that we use in a meta page, counted from the end of its head. */
export const metaOffsets = {
  magic: 0,
  version: 4,
  pageBytes: 8,
  root: 16,
  freeList: 32,
  pages: 40,
  transaction: 48,
  checksum: 56,
} as const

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
