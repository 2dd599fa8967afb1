import { assert } from 'synod/internal/core'
import type { Store } from 'synod/internal/store'
import type { SizedRow } from './bbolt/bbolt-pages.ts'
import { tombstoneMark, revisionBytes, writeRevision } from './etcd-rows.ts'

/** The tag, which is the first byte, of each field of the protobuf message mvccpb.KeyValue. */
const tags = { key: 0x0a, createRevision: 0x10, modRevision: 0x18, version: 0x20, value: 0x2a, lease: 0x30 } as const

/**
 * Presents one change (a put or a deletion) in the store's revision log as a row of an etcd database, for a backup.
 *
 * Two keys are involved. The row's key, which `keyLength` and `writeKey` are about, is the change's revision. The
 * client's key is inside the row's value, which is the protobuf message mvccpb.KeyValue. A change with version 0 is a
 * deletion: its row's key ends with "t", and its message has only the client's key.
 *
 * The row is encoded straight into its database page. Going through a `KeyValue` and a `ProtoWriter` would take several
 * typed arrays per row, and most of a backup's time.
 */
export class StoredChange implements SizedRow {
  readonly keyLength: number
  readonly valueLength: number
  /** The page of the store's log that holds the change. It is not a page of the database. */
  private readonly page: ReturnType<Store['log']['pageOf']>
  /** The change's address in the store's log. The page's methods take it to look up the change's fields. */
  private readonly place: number
  private readonly version: number
  private readonly createRevision: number
  private readonly modRevision: number
  private readonly lease: bigint

  constructor({ log, table }: Store, place: number) {
    const page = log.pageOf(place)
    const version = page.version(place)
    this.page = page
    this.place = place
    this.version = version
    this.createRevision = page.createRevision(place)
    this.modRevision = page.modRevision(place)
    this.lease = page.lease(place)

    const isDeletion = version === 0
    this.keyLength = revisionBytes + (isDeletion ? 1 : 0)

    // The log has only a reference to the client's key. The key itself is in the store's table of keys.
    this.valueLength = bytesLength(table.length(page.key(place)))
    if (isDeletion) return

    this.valueLength +=
      numberLength(this.createRevision) +
      numberLength(this.modRevision) +
      numberLength(version) +
      bytesLength(page.valueLength(place)) +
      leaseLength(this.lease)
  }

  writeKey(out: Buffer, at: number): void {
    // A revision may have several changes, which are numbered from 0.
    const numberInRevision = this.page.position(this.place)
    writeRevision(out, at, this.modRevision, numberInRevision)
    if (this.version === 0) out[at + revisionBytes] = tombstoneMark
  }

  writeValue(out: Buffer, from: number): void {
    const { page, place } = this
    let at = writeBytes(out, from, tags.key, page.keyView(place))
    if (this.version !== 0) {
      at = writeNumber(out, at, tags.createRevision, this.createRevision)
      at = writeNumber(out, at, tags.modRevision, this.modRevision)
      at = writeNumber(out, at, tags.version, this.version)
      at = writeBytes(out, at, tags.value, page.value(place))
      at = writeLease(out, at, this.lease)
    }
    assert(at === from + this.valueLength, 'a row has the length for which it was placed')
  }
}

// The functions below measure and write protobuf fields. A field has one byte for its tag, and then a number with seven
// bits in each byte, lowest first, and the high bit set in all bytes but the last. For a field of bytes, that number is
// their length, and the bytes follow. A field whose number is 0 is omitted. Each writer returns the offset after its
// field.

/** The length of a field with a number: one byte for the tag, and one for every seven bits, or 0 if it is omitted. */
function numberLength(number: number): number {
  let length = number === 0 ? 0 : 1
  for (let limit = 1; limit <= number; limit *= 128) length++
  return length
}

function bytesLength(length: number): number {
  return numberLength(length) + length
}

/** A lease ID has 64 bits, so it needs its own functions for `bigint`. A negative ID is encoded as unsigned. */
function leaseLength(id: bigint): number {
  return id === 0n ? 0 : 1 + Math.ceil(BigInt.asUintN(64, id).toString(2).length / 7)
}

function writeNumber(out: Buffer, from: number, tag: number, number: number): number {
  if (number === 0) return from
  let at = from
  let rest = number
  out[at++] = tag
  for (; rest > 0x7f; rest = Math.floor(rest / 128)) out[at++] = (rest & 0x7f) | 0x80
  out[at++] = rest
  return at
}

function writeBytes(out: Buffer, from: number, tag: number, bytes: Uint8Array): number {
  const at = writeNumber(out, from, tag, bytes.length)
  out.set(bytes, at)
  return at + bytes.length
}

function writeLease(out: Buffer, from: number, id: bigint): number {
  if (id === 0n) return from
  let at = from
  let rest = BigInt.asUintN(64, id)
  out[at++] = tags.lease
  for (; rest > 0x7fn; rest >>= 7n) out[at++] = Number(rest & 0x7fn) | 0x80
  out[at++] = Number(rest)
  return at
}
