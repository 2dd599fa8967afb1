import { expect, test } from 'vitest'
import { checkHolds } from './frozen-holders.ts'

// The check must detect two clients that hold a lock at the same time. A hold has the lock's fencing token, and the
// span in milliseconds during which the lock's signal allowed its holder to write.

const first = { token: 3, from: 10, until: 20 }

test.each([
  { what: 'in turn', second: { token: 5, from: 30, until: 40 }, violations: [] },
  {
    what: 'at the same time',
    second: { token: 5, from: 15, until: 40 },
    violations: ['the signal of token 3 allows a write 5 ms after token 5 has the lock'],
  },
  {
    what: 'with the same token',
    second: { token: 3, from: 30, until: 40 },
    violations: ['the holder after token 3 has token 3'],
  },
])('two clients hold a lock $what', ({ second, violations }) => {
  expect(checkHolds([second, first])).toEqual(violations)
})
