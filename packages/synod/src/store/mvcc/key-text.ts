/**
 * A key as a string with one code unit (0 to 255) per byte. JavaScript can hash such strings, and sorts them in
 * bytewise order.
 */
export type KeyText = string

/** `String.fromCharCode` takes one argument per character, and engines allow only tens of thousands of arguments. */
const charactersPerCall = 4096

/** Converts a key's bytes to a string with one character per byte. */
export function keyText(bytes: Uint8Array): KeyText {
  // `Reflect.apply` passes each byte as one argument.
  if (bytes.length <= charactersPerCall) return Reflect.apply(String.fromCharCode, undefined, bytes)

  let text = ''
  for (let at = 0; at < bytes.length; at += charactersPerCall) {
    text += Reflect.apply(String.fromCharCode, undefined, bytes.subarray(at, at + charactersPerCall))
  }
  return text
}

/** The inverse of `keyText`. */
export function keyBytes(text: KeyText): Uint8Array {
  const bytes = new Uint8Array(text.length)
  for (let i = 0; i < text.length; i++) bytes[i] = text.charCodeAt(i)
  return bytes
}

/** The keys from `start` (inclusive) to `end` (exclusive). Without `end`, there is no upper bound. */
export interface Interval {
  readonly start: KeyText
  readonly end: KeyText | undefined
}

/**
 * Converts the `key` and `range_end` of an etcd request to an interval. As in etcd, two values of `rangeEnd` are
 * special:
 *
 * - Empty selects only `key`. The interval then ends at the next possible key, which is `key` followed by a zero byte.
 * - A single zero byte means that there is no upper bound.
 *
 * If the end is not after the start, the interval is empty.
 */
export function interval(key: Uint8Array, rangeEnd: Uint8Array): Interval {
  const start = keyText(key)
  if (rangeEnd.length === 0) return { start, end: `${start}\0` }
  if (rangeEnd.length === 1 && rangeEnd[0] === 0) return { start, end: undefined }
  return { start, end: keyText(rangeEnd) }
}
