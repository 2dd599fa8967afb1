import type { Interval } from 'synod/internal/store'

// The load report groups keys by prefix. For example, `/registry/pods/default/web` counts under `/registry/pods/`,
// `users/42/name` under `users/`, and `job17` under `job`. Keys and prefixes are strings with one character per byte.

/** A prefix depends only on this many bytes of its key. */
export const prefixBytesMax = 64

/**
 * Matches the first segment of a path (`^.[^/]*\/`, where the dot allows a leading slash), and the second segment too,
 * unless that looks like an ID. A segment looks like an ID if it begins with a digit or has more than one digit. So
 * `api/v1/x` gives `api/v1/`, but `api/n42/x` gives `api/`.
 */
const leadingSegments = /^.[^/]*\/(?:[^/\d]+(?:\d[^/\d]*)?\/)?/s
/** For a key that is not a path: matches its first character, and all that follow up to the next digit. */
const leadingWord = /^.\D*/s
const lastSegment = /[^/]*\/?$/

/** The prefix under which a key is reported. */
export function prefixOfKey(key: string): string {
  const start = key.slice(0, prefixBytesMax)
  const match = leadingSegments.exec(start) ?? leadingWord.exec(start)
  return match?.[0] ?? ''
}

/**
 * The prefix under which a range is reported. It is the prefix of the first key, shortened segment by segment until all
 * keys of the range have it. That may leave the empty prefix.
 */
export function prefixOfRange({ start, end }: Interval): string {
  // A range without an end runs to the last key of the store.
  if (end === undefined) return ''

  let prefix = prefixOfKey(start)
  while (!coversUpTo(prefix, end)) prefix = prefix.replace(lastSegment, '')
  return prefix
}

/** Whether a range that starts within `prefix` stays within it. `end` is the first key after the range. */
function coversUpTo(prefix: string, end: string): boolean {
  return end.startsWith(prefix) || end === rangeEndOf(prefix)
}

/** The first key after all keys with this prefix. For `users/`, that is `users0`. */
function rangeEndOf(prefix: string): string {
  const lastByte = prefix.charCodeAt(prefix.length - 1)
  return prefix.slice(0, -1) + String.fromCharCode(lastByte + 1)
}
