import type { KeyValue } from 'synod/internal/wire'

/** A key with its value and metadata. */
export interface Entry {
  /** The key, decoded as UTF-8. For binary keys, use `keyBytes`. */
  readonly key: string
  /** The value, decoded as UTF-8. For binary values, use `valueBytes`. */
  readonly value: string
  readonly keyBytes: Uint8Array
  readonly valueBytes: Uint8Array
  /** The number of writes to the key since it was created. A new key has version 1. */
  readonly version: number
  /** The revision at which the key was created. */
  readonly createRevision: number
  /** The revision at which the key was last changed. */
  readonly modRevision: number
  /** The ID of the lease that the key is attached to, or `0n` if there is none. */
  readonly lease: bigint
}

/** Despite its name, `ignoreBOM` keeps a leading byte order mark in the text, instead of removing it. */
const decoder = new TextDecoder('utf-8', { ignoreBOM: true })

export function entryOf({ key, value, version, createRevision, modRevision, lease }: KeyValue): Entry {
  return {
    key: decoder.decode(key),
    value: decoder.decode(value),
    keyBytes: key,
    valueBytes: value,
    version,
    createRevision,
    modRevision,
    lease,
  }
}
