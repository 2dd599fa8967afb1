// The member refuses to read a range unless the user may read all of it. To list a prefix of which only some parts are
// granted, the console reads those parts.

import type { Api, RangeRequest, RangeResponse } from '../api.ts'
import type { Permission } from '../permissions.ts'

/** The keys from `from` up to, but not including, `to`. These are binary strings, which compare like the keys' bytes. */
interface Interval {
  readonly from: string
  readonly to: string
}

/** Sorts after all keys, because it is not a byte. */
const unbounded = '\u0100'

/** Returns a view of the store that has only the keys which these permissions cover. */
export function readableKeys(store: Pick<Api, 'range'>, permissions: readonly Permission[]): Pick<Api, 'range'> {
  const granted = merged(permissions.map(intervalOf))

  const range = async (request: RangeRequest): Promise<RangeResponse> => {
    const wanted = intervalOf(request)
    const parts = granted.map((interval) => intersection(interval, wanted)).filter(({ from, to }) => from < to)
    const responses = await Promise.all(
      parts.map(async ({ from, to }) =>
        store.range({ ...request, key: btoa(from), range_end: btoa(to === unbounded ? '\0' : to) }),
      ),
    )

    const kvs = responses.flatMap((response) => response.kvs ?? []).slice(0, request.limit)
    const count = responses.reduce((sum, response) => sum + Number(response.count ?? 0), 0)
    return { kvs, more: count > kvs.length, count: String(count) }
  }
  return { range }
}

function intervalOf({ key = '', range_end: end = '' }: Pick<Permission, 'key' | 'range_end'>): Interval {
  const from = atob(key)
  const to = atob(end)
  if (to === '') return { from, to: `${from}\0` }
  return { from, to: to === '\0' ? unbounded : to }
}

/** The result is empty unless its `from` is less than its `to`. */
function intersection(a: Interval, b: Interval): Interval {
  return { from: a.from > b.from ? a.from : b.from, to: a.to < b.to ? a.to : b.to }
}

/** Sorts the intervals, and joins those that overlap, so that each key is read once and in order. */
function merged(intervals: readonly Interval[]): Interval[] {
  const result: Interval[] = []
  for (const next of intervals.toSorted((a, b) => (a.from < b.from ? -1 : 1))) {
    const last = result.at(-1)
    if (last === undefined || last.to < next.from) result.push(next)
    else if (last.to < next.to) result[result.length - 1] = { from: last.from, to: next.to }
  }
  return result
}
