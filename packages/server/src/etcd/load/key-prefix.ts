import type { Interval } from 'synod/internal/store'

// The load report groups keys by prefix. For example, `/registry/pods/default/web` counts under `/registry/pods/`,
// `users/42/name` under `users/`, and `job17` under `job`.

/** A prefix depends only on this many bytes of its key. */
export const prefixBytesMax = 64

/** The first path segment, and the second unless it looks like an ID: it begins with a digit, or has several digits. */
const segments = /^.[^/]*\/(?:[^/\d]+(?:\d[^/\d]*)?\/)?/s
/** A key without a path counts up to its first digit. */
const word = /^.\D*/s
const lastSegment = /[^/]*\/?$/

/** The prefix under which a key is reported. Keys and prefixes have one character per byte. */
export function prefixOfKey(key: string): string {
  const start = key.slice(0, prefixBytesMax)
  const match = segments.exec(start) ?? word.exec(start)
  return match?.[0] ?? ''
}

/** The prefix of the first key, shortened until it covers the whole range. It is empty if no prefix does. */
export function prefixOfRange({ start, end }: Interval): string {
  // A range without an end runs to the last key.
  if (end === undefined) return ''

  let prefix = prefixOfKey(start)
  while (!end.startsWith(prefix) && end !== rangeEndOf(prefix)) prefix = prefix.replace(lastSegment, '')
  return prefix
}

/** The range end with which clients select a prefix. */
function rangeEndOf(prefix: string): string {
  const lastByte = prefix.charCodeAt(prefix.length - 1)
  return prefix.slice(0, -1) + String.fromCharCode(lastByte + 1)
}
