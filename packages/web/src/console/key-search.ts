import type { Api } from './api.ts'
import { base64Of, bytesOf, prefixEnd, type Base64 } from './bytes.ts'
import { shownKey, typedKey } from './key-text.ts'
import { firstKey, keyAfter, type Listing, type Row } from './keys/listing.ts'

// Searches the names of keys for the console.

/** The most keys that one request of a search returns. */
const searchRequestKeys = 2000
/** A page of a search ends after this many matches, or this many keys. */
const searchPage = { matches: 200, keys: 50_000 }

/**
 * Finds the keys under `prefix` whose names contain `text`, ignoring case. The API has no such filter, so the names are
 * fetched and scanned here. `pages` multiplies the limits of `searchPage`. The result has:
 *
 * - `rows`: the matches.
 * - `next`: the first key that is left to scan, or undefined if the search is complete.
 * - `count`: how many keys there are under the prefix, whether they match or not.
 * - `searched`: how many of those were scanned.
 */
export async function searchKeys(
  api: Pick<Api, 'range'>,
  prefix: Base64,
  text: string,
  pages: number,
): Promise<Listing & { readonly searched: number }> {
  const end = base64Of(prefixEnd(bytesOf(prefix)))
  // A part of a key may be shown with other escapes than the whole key, so the bytes are compared too.
  const wantedText = text.toLowerCase()
  const wantedBytes = atob(typedKey(text))
  const matches = (key: Base64): boolean =>
    atob(key).includes(wantedBytes) || shownKey(bytesOf(key)).toLowerCase().includes(wantedText)

  const rows: Row[] = []
  const isFull = (): boolean => rows.length >= pages * searchPage.matches
  // The API does not accept an empty key, so an empty prefix starts at the smallest possible one.
  let next: Base64 | undefined = prefix === '' ? firstKey : prefix
  let count = 0
  let searched = 0

  while (next !== undefined && !isFull() && searched < pages * searchPage.keys) {
    const response = await api.range({ key: next, range_end: end, limit: searchRequestKeys, keys_only: true })
    // A response counts the keys from its start to the end of the range, so only the first has the total.
    if (searched === 0) count = Number(response.count ?? 0)
    const { kvs = [], more = false } = response

    const scanned: Row[] = []
    for (const { key } of kvs) {
      const row = { key, isFolder: false }
      scanned.push(row)
      if (matches(key)) rows.push(row)
      if (isFull()) break
    }
    searched += scanned.length

    // Unless the whole range has been scanned, the search resumes after the last key that it has looked at.
    const isRangeFinished = scanned.length === kvs.length && !more
    next = isRangeFinished ? undefined : keyAfter(scanned.at(-1))
  }

  return { rows, next, count, searched }
}
