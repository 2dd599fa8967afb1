import type { StoreKeyValue } from './store-operations.ts'

// The order of keys in the `store` model, and key ranges as etcd defines them.

/**
 * Whether `candidate` is in the range from `key` up to but not including `end`. Without an `end`, the range is just
 * `key`. An `end` of `'\0'` means no upper bound.
 */
export function contains(key: string, end: string | undefined, candidate: string): boolean {
  if (end === undefined || end === '') return candidate === key
  return compareText(candidate, key) >= 0 && (end === '\0' || compareText(candidate, end) < 0)
}

/** For a range as in `contains`, returns the index of its first key in `kvs`, and the index after its last key. */
export function indexRange(kvs: readonly StoreKeyValue[], key: string, end: string | undefined): [number, number] {
  const from = firstNotBelow(kvs, key)
  if (end === undefined || end === '') return [from, kvs[from]?.key === key ? from + 1 : from]
  return [from, end === '\0' ? kvs.length : Math.max(from, firstNotBelow(kvs, end))]
}

/** Returns the index of the first key that is at least `key`, by binary search. */
export function firstNotBelow(kvs: readonly StoreKeyValue[], key: string): number {
  let low = 0
  let high = kvs.length
  while (low < high) {
    const middle = (low + high) >>> 1
    const found = kvs[middle]
    if (found !== undefined && compareText(found.key, key) < 0) low = middle + 1
    else high = middle
  }
  return low
}

/**
 * Compares strings by their UTF-8 bytes, as etcd does. JavaScript's `<` compares UTF-16 code units instead. The two
 * orders differ only for characters above U+FFFF, which UTF-16 writes with "surrogate" units from 0xD800 to 0xDFFF.
 */
export function compareText(a: string, b: string): number {
  const length = Math.min(a.length, b.length)
  for (let i = 0; i < length; i++) {
    const x = a.charCodeAt(i)
    const y = b.charCodeAt(i)
    if (x === y) continue
    if (isSurrogate(x) === isSurrogate(y)) return x - y
    // A surrogate belongs to a character above U+FFFF, so it sorts after every other unit, even a numerically higher
    // one.
    return isSurrogate(x) ? 1 : -1
  }
  return a.length - b.length
}

function isSurrogate(codeUnit: number): boolean {
  return (codeUnit & 0xf800) === 0xd800
}
