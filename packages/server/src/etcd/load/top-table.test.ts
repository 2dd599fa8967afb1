import { expect, test } from 'vitest'
import { TopTable } from './top-table.ts'

// A `TopTable` sums amounts by row, such as requests and bytes by client. It finds the largest rows in bounded memory.

test('a table keeps the heaviest rows by each measure among any number of light ones', () => {
  const table = new TopTable<'requests' | 'bytes', undefined>(['requests', 'bytes'])
  const noLabel = undefined
  table.add('large', noLabel, { requests: 1, bytes: 1e6 })

  for (let i = 0; i < 20_000; i++) {
    table.add(`light ${i}`, noLabel, { requests: 2, bytes: 10 })
    if (i % 10 === 0) table.add('frequent', noLabel, { requests: 1, bytes: 0 })
  }

  // The top row by requests, and the top row by bytes.
  expect(table.heaviest(1)).toEqual([
    { id: 'frequent', sums: { requests: 2000, bytes: 0 } },
    { id: 'large', sums: { requests: 1, bytes: 1e6 } },
  ])
  const rowsMax = 256
  expect(table.heaviest(Infinity).length).toBeLessThanOrEqual(rowsMax)
})
