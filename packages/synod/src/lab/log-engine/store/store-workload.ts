import { present, random, type RandomState } from '../../../core/index.ts'
import type { StoreOperation, StoreRequest } from '../../../history/index.ts'

/** There are few keys, so the clients' operations often conflict. */
const keys = ['a', 'b', 'c', 'd', 'e']
/** The time scale of a simulated run in milliseconds, from which its timeouts and similar intervals are derived. */
export const pace = 1000

/** Draws a simulated client's operation: 40% puts, 40% reads, 7% deletions, 11% transactions and 2% compactions. */
export function drawOperation(stream: RandomState): StoreOperation {
  const integerBelow = (limit: number): number => Math.floor(limit * random(stream))
  const key = (): string => present(keys[integerBelow(keys.length)], 'the drawn index is within the keys')
  const value = (): string => String(integerBelow(10_000))

  const percent = integerBelow(100)
  if (percent < 40) return { type: 'put', key: key(), value: value() }
  if (percent < 75) return { type: 'get', key: key() }
  // This range includes all keys.
  if (percent < 80) return { type: 'get', key: 'a', end: 'z' }
  if (percent < 87) return { type: 'delete', key: key() }
  if (percent < 98) {
    // If one key does not exist (its version is 0), write another. Otherwise delete the first.
    const compared = key()
    const written = key()
    const write: StoreRequest = { type: 'put', key: written, value: value() }
    const isNew = { key: compared, target: 'version', is: '=', operand: 0 } as const
    return { type: 'txn', compare: [isNew], success: [write], failure: [{ type: 'delete', key: compared }] }
  }
  // The store's revision is not known when the plan is drawn, so compact at an early one. Most runs are far beyond it.
  return { type: 'compact', revision: 2 + integerBelow(200) }
}
