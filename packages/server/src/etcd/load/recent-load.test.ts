import { expect, test } from 'vitest'
import { LoadTables, noAmounts } from './load-tables.ts'
import { RecentLoad } from './recent-load.ts'

// `RecentLoad` keeps the requests of the last minute for the load report, summed in slices of 5 seconds.

/** The period that a report on the last `seconds` really covers, and each client with its number of requests. */
function report(load: RecentLoad, { seconds, nowMs }: { seconds: number; nowMs: number }): object {
  const { milliseconds, slices } = load.last(seconds, nowMs)
  const sum = new LoadTables()
  for (const slice of slices) sum.addAll(slice)

  const clients = sum.report().clients?.map(({ client, requests }) => ({ client, requests }))
  return { coveredMs: milliseconds, clients }
}

/** Records one request per second from time 0 on, each from another port of the same client. */
function steadyLoad({ seconds }: { seconds: number }): RecentLoad {
  const load = new RecentLoad(0)
  for (let second = 0; second < seconds; second++) {
    const source = { peer: `[::1]:${second}`, user: undefined, method: 'KV/Put', prefix: 'a/' }
    load.add(source, { ...noAmounts, requests: 1 }, 1000 * second)
  }
  return load
}

test('a report covers no time before the recording began', () => {
  expect(report(new RecentLoad(0), { seconds: 10, nowMs: 2000 })).toEqual({ coveredMs: 2000, clients: [] })
})

test('a report begins at the start of a slice, and states the period that it covers', () => {
  const load = steadyLoad({ seconds: 302 })
  // The current slice began 2 seconds ago.
  const nowMs = 302_000

  expect(report(load, { seconds: 10, nowMs })).toEqual({
    coveredMs: 12_000,
    clients: [{ client: '[::1]', requests: 12 }],
  })
  expect(report(load, { seconds: 60, nowMs })).toEqual({
    coveredMs: 62_000,
    clients: [{ client: '[::1]', requests: 62 }],
  })
})

test('old load is forgotten', () => {
  const load = steadyLoad({ seconds: 302 })

  // However long a period is asked for, only the current slice and the 12 of the minute before it are left.
  expect(load.last(1000, 302_000).slices).toHaveLength(13)
  expect(report(load, { seconds: 10, nowMs: 400_000 })).toEqual({ coveredMs: 10_000, clients: [] })
})
