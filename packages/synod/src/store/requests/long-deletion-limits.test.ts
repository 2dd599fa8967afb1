import { expect, onTestFinished, test, vi } from 'vitest'
import { RecordingMember } from '../../../test/fixtures/store/recording-member.ts'
import { commandOf } from '../../../test/fixtures/store/store-command.ts'
import { errors, rangeOf } from '../index.ts'
import type { Operation } from '../index.ts'
import { Page } from '../mvcc/revision-page.ts'
import { snapshotOf } from '../../../test/fixtures/store/snapshot-pieces.ts'
import { bytes, put, remove, txn } from '../../../test/fixtures/store/text-requests.ts'

// Tests two limits on a large deletion: the keys that it deletes per step (one event loop tick), and the key-value
// pairs that it collects for its response (`pairsMax`).
//
// `member.apply(operations)` applies them as one command. Afterward, `steps` and `deletedPerStep` describe that
// command. `remove(from, to)` deletes a range of keys, which sort as text. So of the keys "100" to "199",
// `remove('1', '15')` deletes the first half, `remove('15', '2')` the second, and `remove('1', '2')` all.

/** Makes a range extend from its key to the end of the store. */
const onwards = { rangeEnd: bytes('\0') }

/** A member that deletes 10 keys per step. It has the keys 100 to 199, five for each of the leases 1 to 20. */
function memberWith100Keys(): RecordingMember {
  const member = new RecordingMember({ keysPerStep: 10 })
  for (let id = 1n; id <= 20n; id++) member.apply([{ type: 'leaseGrant', id, ttlSeconds: 9 }])
  member.apply(Array.from({ length: 100 }, (_, i) => put(`${100 + i}`, 'v', { lease: BigInt(1 + (i % 20)) })))
  return member
}

test('a step deletes no more keys than its limit', () => {
  const member = new RecordingMember({ keysPerStep: 10 })
  member.apply([{ type: 'leaseGrant', id: 1n, ttlSeconds: 9 }])
  for (let i = 0; i < 100; i++) member.apply([put(`${1000 + i}`, 'v', { lease: i < 50 ? 1n : 0n })])
  expect(member.machine.store.isBusy).toBe(false)

  // The revocation deletes the 50 keys with the lease, at ten per step.
  member.apply([{ type: 'leaseRevoke', id: 1n }])
  expect(member.steps).toBeGreaterThan(5)

  // This deletes the other 50.
  member.apply([remove('1', '2')])
  // One step begins the deletion, five delete ten keys each, and the last finds that no key is left.
  expect(member.steps).toBe(1 + 5 + 1)
  expect(member.results.at(-1)).toMatchObject({ type: 'deleteRange', deleted: 50 })
})

test('a command of 100 puts takes only one step', () => {
  const member = memberWith100Keys()

  // The puts were the member's last command.
  expect(member.steps).toBe(1)
})

test.each<[string, Operation[]]>([
  ['a deletion that returns its pairs', [remove('1', '2', { prevKv: true })]],
  ['a transaction', [txn([remove('1', '15'), txn([remove('15', '2')])])]],
  ['many small leases', Array.from({ length: 20 }, (_, i) => ({ type: 'leaseRevoke', id: BigInt(i + 1) }))],
  ['many single keys', Array.from({ length: 100 }, (_, i) => remove(`${100 + i}`))],
])('the limit per step applies to %s', (_, operations) => {
  const member = memberWith100Keys()

  member.apply(operations)

  expect(Math.max(...member.deletedPerStep)).toBe(10)
  expect(member.machine.store.tree.count).toBe(0)
})

test('a deletion collects at most pairsMax pairs, and none without a context', () => {
  const member = memberWith100Keys()

  member.apply([remove('1', '15', { prevKv: true })], { pairsMax: 7 })
  expect(member.results.at(-1)).toMatchObject({ deleted: 50, prevKvs: { length: 7 } })

  // Two parties may need the deleted pairs: a watch, and a client that waits for the result (the command's _context_).
  // Here `observe()` without arguments removes the member's watch, and the command is applied without contexts. So
  // `keyValue`, which builds a pair, must not be called. The log index need only be above the earlier ones.
  const keyValue = vi.spyOn(Page.prototype, 'keyValue')
  onTestFinished(() => keyValue.mockRestore())
  member.machine.observe()
  const index = 100
  const contexts = undefined
  member.machine.apply(index, commandOf([remove('15', '2', { prevKv: true })]), contexts)
  expect(keyValue).not.toHaveBeenCalled()
  expect(member.machine.store.tree.count).toBe(0)
})

test('a transaction is fully applied even if its response is too large', () => {
  const unlimited = memberWith100Keys()
  const limited = memberWith100Keys()
  // Both responses exceed the limit of 49 pairs. The first has the 50 deleted keys, and the second the 51 that are
  // left.
  const operations = [
    txn([remove('1', '15', { prevKv: true }), put('a', 'v')]),
    txn([rangeOf(bytes('1'), onwards), remove('150')]),
  ]

  unlimited.apply(operations)
  limited.apply(operations, { pairsMax: 49 })

  // Both transactions respond with an error, and yet both stores end in the same state.
  expect(limited.results.slice(-2)).toEqual([errors.appliedWithoutAnswer, errors.appliedWithoutAnswer])
  expect(snapshotOf(limited.machine.store)).toEqual(snapshotOf(unlimited.machine.store))
})
