import { expect, test } from 'vitest'
import { Comparison } from './comparison.ts'
import type { Values } from './figures.ts'

// The scale benchmark measures etcd and Synod with several key counts. A `Comparison` turns the results into a table
// and a chart.

const rows = [
  { name: 'puts 1000', keys: 1000 },
  { name: 'puts 4000', keys: 4000 },
  { name: 'memory 4000', keys: 4000 },
]

/** `putsKept` is Synod's rate of puts with 4,000 keys, as a fraction of its rate with 1,000 keys. */
function compared({ putsKept }: { putsKept: number }): Comparison {
  // Each key is a server and the name of a row. Its value has the figures of each round of measuring. The table shows
  // their median, which is 400 for the two rounds of 300 and 500.
  const results: [string, Values[]][] = [
    ['etcd puts 1000', [{ puts: 100 }]],
    ['synod puts 1000', [{ puts: 300 }, { puts: 500 }]],
    ['etcd puts 4000', [{ puts: 90, putsKept: 0.9 }]],
    ['synod puts 4000', [{ puts: 400 * putsKept, putsKept }]],
    ['etcd memory 4000', [{ memory: 1000 }]],
    ['synod memory 4000', [{ memory: 800 }]],
  ]
  return new Comparison(rows, new Map(results))
}

test('the table shows each figure by key count, and checks the last value against its target', () => {
  // The ratio is Synod's value divided by etcd's, with the most keys. For the puts, that is 200 / 90.
  expect(compared({ putsKept: 0.5 }).table()).toBe(
    `|  | server | 1,000 keys | 4,000 keys | ratio | target |
| --- | --- | --- | --- | --- | --- |
| resident memory of a member, bytes per key | etcd |  | 1,000 |  |  |
|  | Synod |  | 800 | 0.8 | ≤ 0.8x etcd's: met |
| puts per second, 256 at a time | etcd | 100 | 90 |  |  |
|  | Synod | 400 | 200 | 2.2 |  |
| puts per second, relative to a store with 1,000 keys | etcd |  | 0.9 |  |  |
|  | Synod |  | 0.5 | 0.56 | ≥ 0.7: **missed** |
`,
  )
  expect(compared({ putsKept: 0.7 }).table()).toContain('≥ 0.7: met')
})

test('only the rate of puts is drawn, since the other figures have a single point', () => {
  const [panel, ...others] = compared({ putsKept: 1 }).panels()

  // Each point is a key count and a rate.
  const etcdLine = [
    [1000, 100],
    [4000, 90],
  ]
  const synodLine = [
    [1000, 400],
    [4000, 400],
  ]
  expect(panel?.lines.map(({ points }) => points)).toEqual([etcdLine, synodLine])
  expect(others).toEqual([])
})
