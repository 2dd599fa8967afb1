import { anObject, anyValue, checkOptions, checkValue, isInstance } from 'synod/internal/core'
import { noBytes } from 'synod/internal/wire'

/** A key or a value. Strings are encoded as UTF-8. */
export type Bytes = string | Uint8Array

/**
 * Selects keys in one of three ways:
 *
 * - A string or byte array selects a single key.
 * - `{ prefix }` selects all keys that start with `prefix`.
 * - `{ from, to }` selects the keys from `from` (inclusive) to `to` (exclusive). Without `to`, there is no upper bound.
 */
export type Keys = Bytes | { readonly prefix: Bytes } | { readonly from: Bytes; readonly to?: Bytes }

/**
 * A range of keys in the form that etcd's API uses. `rangeEnd` is exclusive. If it is empty, only `key` is selected.
 */
export interface KeyRange {
  readonly key: Uint8Array
  readonly rangeEnd: Uint8Array
}

export function bytesOf(value: Bytes): Uint8Array {
  if (typeof value === 'string') return new TextEncoder().encode(value)
  // JavaScript callers may pass a number, for example.
  if (!ArrayBuffer.isView(value))
    throw new TypeError(`a key or value must be a string or a Uint8Array, but got ${String(value)}`)
  return value
}

/** As a range_end, this means no upper bound. As a key, it is the smallest possible key. */
const zeroByte = Uint8Array.of(0)

// The fields that each form of range may have. `bytesOf` checks their values.
const byPrefix = { prefix: anyValue }
const byBounds = { from: anyValue, to: anyValue }
const forms = 'a string, a Uint8Array, { prefix } or { from, to }'

/** Converts a caller's selection of keys to etcd's form. Throws `TypeError` if it is not one of the forms of `Keys`. */
export function keyRangeOf(keys: Keys): KeyRange {
  if (typeof keys === 'string' || isInstance(keys, Uint8Array)) return { key: bytesOf(keys), rangeEnd: noBytes }
  checkValue('the keys', keys, { ...anObject, expected: forms })

  if ('prefix' in keys) {
    checkOptions('a range with `prefix`', keys, byPrefix)
    const prefix = bytesOf(keys.prefix)
    return { key: prefix.length === 0 ? zeroByte : prefix, rangeEnd: prefixEnd(prefix) }
  }

  if (keys.from === undefined) {
    // This throws for a misspelled field, which is a more helpful error than the one below.
    checkOptions('a range', keys, { ...byPrefix, ...byBounds })
    throw new TypeError(`a range needs \`prefix\` or \`from\`: the keys must be ${forms}`)
  }

  checkOptions('a range with `from`', keys, byBounds)
  const from = bytesOf(keys.from)
  return { key: from.length === 0 ? zeroByte : from, rangeEnd: keys.to === undefined ? zeroByte : bytesOf(keys.to) }
}

/**
 * Returns the range_end for a prefix: the first key after all keys that start with `prefix`. If the prefix is empty or
 * all its bytes are 0xff, returns `\0`, which means no upper bound.
 */
export function prefixEnd(prefix: Uint8Array): Uint8Array {
  // Increment the last byte that is below 0xff, and drop the bytes after it.
  for (let i = prefix.length - 1; i >= 0; i--) {
    const byte = prefix[i] ?? 0
    if (byte === 0xff) continue

    // `slice` would not copy a Buffer.
    const end = Uint8Array.from(prefix.subarray(0, i + 1))
    end[i] = byte + 1
    return end
  }
  return zeroByte
}
