import type { Api } from '../api.ts'
import { base64Of, bytesOf, prefixEnd, type Base64 } from '../bytes.ts'

// Lists keys for the console. The store's keys are flat, and the console treats `/` as a folder separator.

/** A key, or a folder of keys with a common prefix. */
export interface Row {
  readonly key: Base64
  readonly isFolder: boolean
}

export interface Listing {
  readonly rows: readonly Row[]
  /** The start of the next page, or undefined on the last page. */
  readonly next: Base64 | undefined
  /** How many keys begin with the prefix. */
  readonly count: number
}

/** The smallest possible key. The API does not accept an empty one, so an empty prefix starts here. */
export const firstKey = btoa('\0')
const slash = 0x2f
/** The most keys that one request of a listing returns. Many of them may collapse into a single row, their folder. */
const listRequestKeys = 200
/** A page of the list is built from several requests. It ends once it has this many rows. */
const rowsWanted = 100
/** A page also ends after this many requests. Each request adds at least one row, so a page is never empty. */
const requestsMax = 25

/**
 * Returns one page of the keys and folders directly under `prefix`, starting at the key `from`. If a response ends
 * inside a folder, the next request skips the rest of that folder, so even a million keys take only a few requests.
 *
 * For example, the keys `a`, `logs/1` to `logs/9999`, and `z` give the rows `a`, `logs/` and `z`. The first response
 * ends among the logs, so the second request starts at `logs0`, the first possible key after that folder.
 */
export async function list(api: Pick<Api, 'range'>, prefix: Base64, from: Base64 = prefix): Promise<Listing> {
  const prefixBytes = bytesOf(prefix)
  const end = base64Of(prefixEnd(prefixBytes))
  const rows: Row[] = []
  let next: Base64 | undefined = from === '' ? firstKey : from
  let count = 0

  for (let requests = 0; next !== undefined && requests < requestsMax && rows.length < rowsWanted; requests++) {
    const response = await api.range({ key: next, range_end: end, limit: listRequestKeys, keys_only: true })
    // A response counts all keys from its start to the end of the range, so only the first has the total.
    if (requests === 0) count = Number(response.count ?? 0)

    // The keys arrive in order, so those of one folder are adjacent, and give only one row.
    for (const { key } of response.kvs ?? []) {
      const row = rowOf(bytesOf(key), prefixBytes.length)
      if (row.key !== rows.at(-1)?.key) rows.push(row)
    }
    next = response.more === true ? keyAfter(rows.at(-1)) : undefined
  }

  const [only] = rows
  if (only?.isFolder === true && rows.length === 1 && next === undefined) {
    // Save the user from clicking through a chain of lone folders. If `a/` is the only row, and contains nothing but
    // the folder `a/b/`, list `a/b/` in its place.
    const inner = await list(api, only.key)
    if (inner.rows.length === 1 && inner.rows[0]?.isFolder === true) return inner
  }

  return { rows, next, count }
}

/** The first `pages` pages of the list. */
export async function listPages(api: Pick<Api, 'range'>, prefix: Base64, pages: number): Promise<Listing> {
  const first = await list(api, prefix)
  let { rows, next } = first
  for (let page = 1; page < pages && next !== undefined; page++) {
    const more = await list(api, prefix, next)
    rows = rows.concat(more.rows)
    next = more.next
  }
  return { rows, next, count: first.count }
}

/** The row that a key belongs to: its folder if a slash follows the prefix, and otherwise the key itself. */
function rowOf(key: Uint8Array, prefixLength: number): Row {
  const slashIndex = key.indexOf(slash, prefixLength)
  return slashIndex < 0
    ? { key: base64Of(key), isFolder: false }
    : { key: base64Of(key.subarray(0, slashIndex + 1)), isFolder: true }
}

/** The first possible key after a row: after all keys in a folder, or a single key with a zero byte appended. */
export function keyAfter(row: Row | undefined): Base64 | undefined {
  if (row === undefined) return undefined
  return row.isFolder ? base64Of(prefixEnd(bytesOf(row.key))) : btoa(`${atob(row.key)}\0`)
}
