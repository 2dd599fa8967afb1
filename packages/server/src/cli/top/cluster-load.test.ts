import { expect, test } from 'vitest'
import { decode, encode } from '../../proto/codec.ts'
import { clusterLoad } from './cluster-load.ts'

// `synod top` turns the counts that each member reports into rates per second, adds them up, and ranks the rows.

const total = { requests: 1000, bytes: 10_000 }
const clients = [
  { client: 'average', requests: 400, bytes: 1000 },
  { client: 'frequent', requests: 590, bytes: 1000 },
  { client: 'large', requests: 10, bytes: 8000 },
]
// Two members report the same counts, one for 10 s and one for 5 s. So each rate is 0.1 + 0.2 of its count. Encoding
// and decoding fills in the remaining fields.
const reports = [10_000, 5000].map((milliseconds) =>
  decode('LoadResponse', encode('LoadResponse', { milliseconds, clients, total })),
)

test("adds up the members' rates, and ranks a row by its largest share", () => {
  const noSortColumn = undefined
  const limit = 2

  // "large" has 80 % of the bytes, and "frequent" 59 % of the requests.
  expect(clusterLoad(reports, noSortColumn, limit).rows('clients')).toMatchObject([
    { client: 'large', requests: 3, bytes: 2400 },
    { client: 'frequent', requests: 177, bytes: 300 },
  ])
})

test('ranks the rows by one column, if one is given', () => {
  const limit = 1

  expect(clusterLoad(reports, 'requests', limit).rows('clients')).toMatchObject([{ client: 'frequent' }])
})
