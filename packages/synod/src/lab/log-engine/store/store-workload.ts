import { present, random, type RandomState } from '../../../core/index.ts'
import type { StoreOperation, StoreRequest } from '../../../history/index.ts'

const keys = ['a', 'b', 'c', 'd', 'e']
/** The time scale for election timeouts and similar intervals, in milliseconds. */
export const pace = 1000

/** Draws a simulated client's operation: 40% puts, 40% reads, 7% deletions, 11% transactions and 2% compactions. */
export function drawOperation(stream: RandomState): StoreOperation {
  const number = (below: number): number => Math.floor(below * random(stream))
  const key = (): string => present(keys[number(keys.length)], 'the drawn index is within the keys')
  const value = (): string => String(number(10_000))

  const draw = number(100)
  if (draw < 40) return { type: 'put', key: key(), value: value() }
  if (draw < 75) return { type: 'get', key: key() }
  if (draw < 80) return { type: 'get', key: 'a', end: 'z' }
  if (draw < 87) return { type: 'delete', key: key() }
  if (draw < 98) {
    const watched = key()
    const written = key()
    const write: StoreRequest = { type: 'put', key: written, value: value() }
    const isNew = { key: watched, target: 'version', is: '=', operand: 0 } as const
    return { type: 'txn', compare: [isNew], success: [write], failure: [{ type: 'delete', key: watched }] }
  }
  // In most runs, this revision is far behind when the operation arrives.
  return { type: 'compact', revision: 2 + number(200) }
}
