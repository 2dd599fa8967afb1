import { expect, test, vi } from 'vitest'
import {
  accepted,
  all,
  apply,
  budgeted,
  change,
  copy,
  none,
  put,
  times,
  txn,
} from '../../../test/fixtures/store/budgeted-store.ts'
import { compareResults, compareTargets, errors } from '../index.ts'
import { rangeOf, type ReplicatedStore } from '../index.ts'
import type { BareOperation, Compare, Operation } from '../index.ts'

// Goal: no command from a Byzantine member takes unbounded time. A command is a batch of operations, and may cause
// 2,000,000 units of work, where a unit is one visit to a key. `budgeted` creates a store that enforces this. `apply`
// applies its operations as one command, and `accepted` counts the results that are not errors.
//
// `txn(operations, comparisons)` builds a transaction, `all` is the range of all keys, and `times(n, make)` builds a
// list of n items. `copy(key)` is a put that keeps the key's value: it is tiny, but the store must copy the value.

/** A store with the default budget, and with the keys k0, k1 and so on. A lease of 0 means none. */
function withKeys(count: number, lease = 0n): ReplicatedStore {
  const machine = budgeted()
  if (lease !== 0n) apply(machine, { type: 'leaseGrant', id: lease, ttlSeconds: 60 })
  apply(machine, ...times(count, (i) => put(`k${i}`, { lease })))
  return machine
}

test('a command copies no more value bytes than it could carry, and its plain puts still succeed', () => {
  const machine = budgeted()
  apply(machine, put('k', { valueBytes: 1_000_000 }))

  const results = apply(machine, ...times(100, () => copy('k')), put('other'))

  // Copying a million bytes costs 125,000 units, so 16 copies fit, followed by the plain put.
  expect(accepted(results)).toBe(17)
  expect(results.slice(-2)).toMatchObject([errors.overBudget, { type: 'put' }])

  // The next command has a new budget.
  expect(accepted(apply(machine, copy('k')))).toBe(1)
})

test('a command compares a bounded number of keys', () => {
  const { equal } = compareResults
  const compare: Compare = { ...all, result: equal, target: compareTargets.version, operand: undefined }
  const comparisons = times(100, () => compare)
  const comparingTxn = txn([put('k')], comparisons)

  const results = apply(withKeys(4999), ...times(10, () => comparingTxn))

  // The first transaction adds the key k. So each makes 100 comparisons of about 5,000 keys, a quarter of the budget.
  expect(accepted(results)).toBe(4)
})

test('a command reads past revisions a bounded number of times', () => {
  const past = txn([rangeOf(all.key, { ...all, revision: 2, countOnly: true })])

  const results = apply(withKeys(10), ...times(20, () => past))

  // Each such read costs an eighth of the budget.
  expect(accepted(results)).toBe(8)
})

test("a member does not evaluate a range for another member's client", () => {
  const { store } = withKeys(10)
  const read = txn([rangeOf(all.key, all), put('k')])
  const scan = vi.spyOn(store.tree, 'scanExisting')

  // `begin` applies an operation. A limit of 0 pairs means that no client of this member waits for the result.
  const keysPerStep = Infinity
  const pairsMax = 0
  store.begin(read, keysPerStep, pairsMax)
  expect(scan).not.toHaveBeenCalled()

  // Without that limit, the range is evaluated. It finds the ten keys, and the one that the first call put.
  expect(store.begin(read, keysPerStep)).toMatchObject({ responses: [{ count: 11 }, { type: 'put' }] })
})

test('permission checks visit a bounded number of lease keys', () => {
  const lease = 7n
  const machine = withKeys(10_000, lease)
  // Enable authentication. Alice has no permissions.
  apply(
    machine,
    ...['root', 'alice'].map((name) => change({ type: 'userAdd', name, password: none, noPassword: true })),
    change({ type: 'userRoleAdd', name: 'root', role: 'root' }),
    change({ type: 'enable' }),
  )

  // A `caller` operation runs another one as a user. Its `revision` is the version of the users and roles at which
  // she logged in. Any number beyond the few changes above will do, so that her login is not outdated.
  const asAlice = (operation: BareOperation): Operation => ({ type: 'caller', user: 'alice', revision: 100, operation })
  // Checking these 100 puts may visit the lease's 10,000 keys 100 times. With the cost of comparing the keys' bytes,
  // that is more than half of the budget. So the first attempt is checked and denied, and the second is not checked.
  const leasedPuts = asAlice(txn(times(100, (i) => put(`k${i}`, { lease }))))

  const results = apply(machine, leasedPuts, leasedPuts, asAlice({ type: 'leaseGrant', id: 8n, ttlSeconds: 60 }))

  expect(results).toMatchObject([errors.permissionDenied, errors.overBudget, { type: 'leaseGrant' }])
})

test('a command has at most one lease checkpoint, since each may visit every lease', () => {
  // A checkpoint records in the log which leases were renewed. Its fields do not matter here.
  const checkpoint: Operation = {
    type: 'leaseCheckpoint',
    term: 0,
    renewed: [],
    time: 0,
    grantedThrough: 0,
    renewableUntil: 0,
  }
  const machine = budgeted()

  // Each command may have one again.
  for (let commands = 0; commands < 2; commands++)
    expect(apply(machine, checkpoint, checkpoint)).toEqual([{ type: 'nothing', revision: 1 }, errors.overBudget])
})
