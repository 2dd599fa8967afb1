import { expect, test } from 'vitest'
import { accepted, apply, budgeted, change, put, times, txn } from '../../../test/fixtures/store/budgeted-store.ts'
import { commandOf } from '../../../test/fixtures/store/store-command.ts'
import { alarmTypes, budgetLimits, errors } from '../index.ts'
import { Operations, txnOperationsMax } from '../index.ts'
import type { Operation } from '../index.ts'

// Goal: a Byzantine member cannot bypass the checks of a request, or create too many things or too large ones.
// `budgeted` creates a store in Byzantine mode, optionally with lower limits. `apply` applies its operations as one
// command (one log entry), and `accepted` counts the results that are not errors. `change` makes an operation that
// changes users or roles.

test("the proposer's checks are repeated when applying", () => {
  // An honest member would refuse each of these requests, instead of proposing it.
  const putsKeyTwice = txn([put('k'), put('k')])
  const tooLong = txn(times(txnOperationsMax + 1, (i) => put(`k${i}`)))
  const endlessLease: Operation = { type: 'leaseGrant', id: 1n, ttlSeconds: 2 ** 50 }

  const results = apply(budgeted(), putsKeyTwice, tooLong, endlessLease)

  expect(results).toEqual([errors.duplicateKey, errors.tooManyOperations, errors.leaseTtlTooLarge])
})

test('the numbers of operations, leases, alarms and roles are bounded', () => {
  // A role counts 128 bytes plus the length of its name.
  const bytesPerRole = 130
  const limits = { operations: 50, leases: 3, alarms: 4, usersBytes: 5 * bytesPerRole }
  /** How many of 90 such operations a new store accepts. */
  const count = (make: (i: number) => Operation): number => accepted(apply(budgeted(limits), ...times(90, make)))

  expect(count(() => ({ type: 'nothing' }))).toBe(50)
  expect(count((i) => ({ type: 'leaseGrant', id: BigInt(i + 1), ttlSeconds: 1 }))).toBe(3)
  expect(count((i) => ({ type: 'alarm', on: true, alarm: alarmTypes.noSpace, member: BigInt(i), quotaBytes: 0 }))).toBe(
    4,
  )
  expect(count((i) => change({ type: 'roleAdd', name: `r${i}` }))).toBe(5)
})

test('the lengths of session IDs and keys are bounded', () => {
  // A session's ID and its user's name may have 512 characters together.
  const session: Operation = { type: 'session', id: 'x'.repeat(600), user: 'root', since: 1, until: 1, now: 0 }
  // A key may have 16 KiB.
  const longKey = 'k'.repeat(16 * 1024 + 1)

  expect(apply(budgeted(), session)).toEqual([errors.nameTooLong])
  expect(apply(budgeted(), txn([put(longKey)]))).toEqual([errors.keyTooLong])
})

test('the total number of keys with a lease is bounded', () => {
  const machine = budgeted({ leasedKeys: 3 })
  apply(machine, { type: 'leaseGrant', id: 7n, ttlSeconds: 1 })

  const results = apply(machine, ...times(10, (i) => put(`k${i}`, { lease: 7n })))

  expect(accepted(results)).toBe(3)
})

test('malformed operations count toward the limit, and none reads past its own length', () => {
  const machine = budgeted()

  // In a command, each operation follows its length, which takes four bytes. So four zero bytes are an operation of
  // length 0, which is malformed. This command has as many of those as the limit allows, and then a put.
  const emptyOperations = new Uint8Array(4 * budgetLimits.operations)
  machine.apply(1, Uint8Array.from([...emptyOperations, ...commandOf([put('k')])]), undefined)
  // The revision is still that of an empty store, so the put was refused.
  expect(machine.store.revision).toBe(1)

  // Set an operation's length to 6, which covers only its type (2 bytes) and the length of the role's name (4 bytes).
  // The name still follows in the command, but the decoder, `Operations`, must find no bytes left for it.
  const understated = commandOf([change({ type: 'roleDelete', name: 'a'.repeat(100) })])
  understated[0] = 6
  expect(new Operations(understated).take()).toMatchObject({ message: expect.stringContaining('0 are left') })
})
