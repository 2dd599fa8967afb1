import type { KeyValue } from 'synod/internal/wire'
import { entryOf } from './entry.ts'
import type { Entry } from './entry.ts'
import { bytesOf, keyRangeOf, prefixEnd } from './keys.ts'
import type { Bytes, KeyRange, Keys } from './keys.ts'

/** Translates between the keys that a client's user sees and the keys in the store, which have a prefix. */
export class Namespace {
  /** The prefix as a string, for the names of locks and elections. */
  private readonly prefixText: string
  /** The same prefix as bytes, for keys. */
  private readonly prefix: Uint8Array

  /** With an empty prefix, keys are left as they are. */
  constructor(prefix: string) {
    this.prefixText = prefix
    this.prefix = bytesOf(prefix)
  }

  /** Returns the stored form of a key. */
  key(key: Bytes): Uint8Array {
    const bytes = bytesOf(key)
    if (this.prefix.length === 0) return bytes
    // The cluster refuses an empty key. With the prefix added, it could not notice the mistake, so the check is here.
    if (bytes.length === 0) throw new TypeError('a key must not be empty')
    return Buffer.concat([this.prefix, bytes])
  }

  /** Returns the stored form of a range. A range without an upper bound ends where the namespace ends. */
  range(keys: Keys): KeyRange {
    const { key, rangeEnd } = keyRangeOf(keys)
    // In etcd's form, an empty `rangeEnd` selects a single key, and a single zero byte means no upper bound.
    if (rangeEnd.length === 0) return { key: this.key(key), rangeEnd }

    const isUnbounded = rangeEnd.length === 1 && rangeEnd[0] === 0
    return { key: this.key(key), rangeEnd: isUnbounded ? prefixEnd(this.prefix) : this.key(rangeEnd) }
  }

  /** The stored name of a lock or an election. */
  name(name: string): string {
    if (typeof name !== 'string') throw new TypeError(`the name must be a string, but got ${String(name)}`)
    return this.prefixText + name
  }

  /** Removes the prefix from a stored key. */
  strip(key: Uint8Array): Uint8Array {
    return this.prefix.length === 0 ? key : key.subarray(this.prefix.length)
  }

  /** Converts a stored key and value to the entry that the user sees, without the prefix. */
  entry(kv: KeyValue): Entry {
    return entryOf(this.prefix.length === 0 ? kv : { ...kv, key: this.strip(kv.key) })
  }
}
