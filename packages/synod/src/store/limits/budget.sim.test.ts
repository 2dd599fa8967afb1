import fc from 'fast-check'
import { expect, test, vi } from 'vitest'
import { Writer } from '../../core/index.ts'
import { Budget, budgetLimits, compareResults, compareTargets, encodeOperation, errors } from '../index.ts'
import { Operations, putOf, rangeOf, ReplicatedStore } from '../index.ts'
import type { Compare, Operation, OperationResult, RequestOp, UsersChange } from '../index.ts'

// Goal: no command from a Byzantine member takes unbounded time or memory, and all members reject the same operations.
// Method: apply commands that no honest proposer would build to stores with a budget. A command is a batch of
// operations, and may cause 2,000,000 units of work, where a unit is one visit to a key (see work.ts).

const bytes = (text: string): Uint8Array => Uint8Array.from(text, (character) => character.charCodeAt(0))
const none = new Uint8Array(0)
const put = (key: string, length = 1, lease = 0n): Operation & RequestOp =>
  putOf(bytes(key), new Uint8Array(length), { lease })
/** A put that keeps the key's value, which the store has to copy. */
const copy = (key: string): Operation & RequestOp => putOf(bytes(key), none, { ignoreValue: true })
const txn = (success: RequestOp[], compare: Compare[] = []): Operation => ({
  type: 'txn',
  compare,
  success,
  failure: [],
})
const change = (usersChange: UsersChange): Operation => ({ type: 'users', change: usersChange })
const times = <T>(length: number, make: (i: number) => T): T[] => Array.from({ length }, (_, i) => make(i))
/** The range of all keys. */
const all = { key: bytes('\0'), rangeEnd: bytes('\0') }

function budgeted(limits: Partial<typeof budgetLimits> = {}): ReplicatedStore {
  return new ReplicatedStore(undefined, undefined, new Budget({ ...budgetLimits, ...limits }))
}

/** Encodes the operations as one command, in which each is preceded by its length. */
function command(operations: readonly Operation[]): Uint8Array {
  const out = new Writer()
  const encoded = new Writer()
  for (const operation of operations) {
    encoded.reset()
    encodeOperation(encoded, operation)
    out.bytes(encoded.control.subarray(0, encoded.length))
  }
  return out.control.slice(0, out.length)
}

/** Applies the operations as one command, and returns their results. */
function apply(machine: ReplicatedStore, ...operations: readonly Operation[]): OperationResult[] {
  const results: OperationResult[] = []
  const context = { applied: (result: OperationResult) => results.push(result), readable() {}, failed() {} }
  machine.apply(
    machine.appliedIndex + 1,
    command(operations),
    operations.map(() => context),
  )
  return results
}

/** The number of results that are not errors. */
const accepted = (results: readonly OperationResult[]): number => results.filter(({ type }) => type !== 'error').length

/** A store with the default budget, and with the keys k0, k1 and so on. A lease of 0 means none. */
function withKeys(count: number, lease = 0n): ReplicatedStore {
  const machine = budgeted()
  if (lease !== 0n) apply(machine, { type: 'leaseGrant', id: lease, ttlSeconds: 60 })
  apply(machine, ...times(count, (i) => put(`k${i}`, 1, lease)))
  return machine
}

test('a command copies no more value bytes than it could carry, and its plain puts still succeed', () => {
  const machine = budgeted()
  apply(machine, put('k', 1_000_000))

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

  // A limit of 0 pairs means that no client of this member waits for the result.
  const pairsMax = 0
  store.begin(read, Infinity, pairsMax)
  expect(scan).not.toHaveBeenCalled()

  expect(store.begin(read, Infinity)).toMatchObject({ responses: [{ count: 11 }, { type: 'put' }] })
})

test("the proposer's checks are repeated when applying", () => {
  const putsKeyTwice = txn([put('k'), put('k')])
  const tooLong = txn(times(129, (i) => put(`k${i}`)))
  const endlessLease: Operation = { type: 'leaseGrant', id: 1n, ttlSeconds: 2 ** 50 }

  const results = apply(budgeted(), putsKeyTwice, tooLong, endlessLease)

  expect(results).toEqual([errors.duplicateKey, errors.tooManyOperations, errors.leaseTtlTooLarge])
})

test('operations, keys, leases, alarms, roles and sessions are bounded', () => {
  const bytesPerRole = 130
  const limits = { operations: 50, leases: 3, alarms: 4, usersBytes: 5 * bytesPerRole }
  /** How many of 90 such operations a new store accepts. */
  const count = (make: (i: number) => Operation): number => accepted(apply(budgeted(limits), ...times(90, make)))

  expect(count(() => ({ type: 'nothing' }))).toBe(50)
  expect(count((i) => ({ type: 'leaseGrant', id: BigInt(i + 1), ttlSeconds: 1 }))).toBe(3)
  expect(count((i) => ({ type: 'alarm', on: true, alarm: 1, member: BigInt(i), quotaBytes: 0 }))).toBe(4)
  expect(count((i) => change({ type: 'roleAdd', name: `r${i}` }))).toBe(5)

  const session: Operation = { type: 'session', id: 'x'.repeat(600), user: 'root', since: 1, until: 1, now: 0 }
  expect(apply(budgeted(), session)).toEqual([errors.nameTooLong])
  expect(apply(budgeted(), txn([put('k'.repeat(16_385))]))).toEqual([errors.keyTooLong])
})

test('the total number of keys with a lease is bounded', () => {
  const machine = budgeted({ leasedKeys: 3 })
  apply(machine, { type: 'leaseGrant', id: 7n, ttlSeconds: 1 })

  const results = apply(machine, ...times(10, (i) => put(`k${i}`, 1, 7n)))

  expect(accepted(results)).toBe(3)
})

test('permission checks visit a bounded number of lease keys', () => {
  const machine = withKeys(10_000, 7n)
  apply(
    machine,
    ...['root', 'alice'].map((name) => change({ type: 'userAdd', name, password: none, noPassword: true })),
    change({ type: 'userRoleAdd', name: 'root', role: 'root' }),
    change({ type: 'enable' }),
  )

  const asAlice = (operation: Operation): Operation =>
    operation.type === 'caller' ? operation : { type: 'caller', user: 'alice', revision: 100, operation }
  // Checking these 100 puts may visit the lease's 10,000 keys 100 times. With the cost of comparing the keys' bytes,
  // that is more than half of the budget. So the first attempt is checked and denied, and the second is not checked.
  const leasedPuts = asAlice(txn(times(100, (i) => put(`k${i}`, 1, 7n))))

  const results = apply(machine, leasedPuts, leasedPuts, asAlice({ type: 'leaseGrant', id: 8n, ttlSeconds: 60 }))

  expect(results).toMatchObject([errors.permissionDenied, errors.overBudget, { type: 'leaseGrant' }])
})

test('a full store accepts writes again after a deletion and a compaction, without any alarm', () => {
  const machine = budgeted({ storeBytes: 10_000 })
  // With its key and overhead, each put takes about a tenth of the store.
  expect(accepted(apply(machine, ...times(20, (i) => put(`k${i}`, 870))))).toBe(10)

  // A deletion alone frees no space, because the history still has the values.
  const [, putAfterDeletion] = apply(machine, { type: 'deleteRange', ...all, prevKv: false }, put('k'))
  expect(putAfterDeletion).toBe(errors.noSpace)

  const { revision } = machine.store
  expect(accepted(apply(machine, { type: 'compact', revision, physical: false }, put('k', 9000)))).toBe(2)
})

test('memory stays bounded when writes and compactions outpace incremental reclaiming', () => {
  const machine = budgeted({ storeBytes: 1_000_000 })

  for (let round = 0; round < 10; round++) {
    const revision = machine.store.revision + 5000
    apply(machine, ...times(5000, () => put('k')), { type: 'compact', revision, physical: false })
    expect(machine.store.sizeBytes).toBeLessThan(2_000_000)
  }
})

/** Writes and compacts revisions 2 to 5. Unless they are reclaimed, they take 16,000 bytes. */
function writeAndCompact(machine: ReplicatedStore): void {
  for (let revision = 2; revision < 6; revision++)
    apply(machine, put('k', 4000), { type: 'compact', revision, physical: false })
}

// In the next two tests, `applyInSteps` begins a command and `proceed` continues it. Both return true while the command
// is unfinished. Its put creates revision 6.
const logIndex = 100

test('a command waits while a reader prevents too much from being reclaimed', () => {
  const machine = budgeted({ storeBytes: 10_000 })
  const reader = machine.store.log.read(1)
  writeAndCompact(machine)

  const isPaused = machine.applyInSteps(logIndex, command([put('k')]), undefined)
  expect(isPaused).toBe(true)
  expect(machine.proceed()).toBe(true)
  expect(machine.store.revision).toBe(5)

  reader.close()
  expect(machine.proceed()).toBe(false)
  expect(machine.store.revision).toBe(6)
})

test('a command that waits for memory is woken when a reader or a hold ends', () => {
  const machine = budgeted({ storeBytes: 10_000 })
  const reader = machine.store.log.read(1)
  // Like a reader, a hold keeps old revisions in memory, here all from revision 0 on.
  const release = machine.store.log.hold(0)
  writeAndCompact(machine)

  const events: string[] = []
  // The store calls `block` with what the command waits for, and calls the returned function to wake the command.
  const block = (on: string): (() => void) => {
    events.push(on)
    return () => void events.push('woken')
  }
  const control = { isSliceOver: false, block }

  expect(machine.applyInSteps(logIndex, command([put('k')]), undefined, control)).toBe(true)
  expect(events).toEqual(['memory'])

  // Closing the reader wakes the command, but the hold makes it wait again.
  reader.close()
  expect(machine.proceed(control)).toBe(true)

  release()
  expect(machine.proceed(control)).toBe(false)
  expect(machine.store.revision).toBe(6)
  expect(events).toEqual(['memory', 'woken', 'memory', 'woken'])
})

test('malformed operations count toward the limit, and none reads past its own length', () => {
  const machine = budgeted()

  // Four zero bytes are an operation of length 0, which is malformed. The put after them is over the limit.
  const emptyOperations = new Uint8Array(4 * budgetLimits.operations)
  machine.apply(1, Uint8Array.from([...emptyOperations, ...command([put('k')])]), undefined)
  expect(machine.store.revision).toBe(1)

  // The first byte is the low byte of the operation's length. Shorten that, so that the role's name lies beyond it.
  const overlong = command([change({ type: 'roleDelete', name: 'a'.repeat(100) })])
  overlong[0] = 6
  expect(new Operations(overlong).take()).toMatchObject({ message: expect.stringContaining('0 are left') })
})

const aKey = fc.constantFrom('a', 'b', 'c', 'd')
/** An operation, a restore, or a number, which stands for a compaction that many revisions back. */
const aStep = fc.oneof(
  { weight: 4, arbitrary: fc.tuple(aKey, fc.nat(600)).map(([key, length]) => put(key, length)) },
  aKey.map(copy),
  aKey.map((key): Operation => ({ type: 'deleteRange', key: bytes(key), rangeEnd: bytes('d'), prevKv: false })),
  fc.nat(3),
  fc.constant('restore' as const),
)

test('members reject the same operations for lack of space, regardless of reclaiming and restores', () => {
  const play = (steps: readonly (Operation | number | 'restore')[]): void => {
    const eager = budgeted({ storeBytes: 2500 })
    const lazy = budgeted({ storeBytes: 2500 })
    const restored = budgeted({ storeBytes: 2500 })
    // An open reader prevents this store from reclaiming anything.
    lazy.store.log.read(1)

    for (const step of steps) {
      if (step === 'restore') {
        const source = eager.snapshot()
        const sink = restored.install()
        for (let piece = source.next(); piece !== undefined; piece = source.next()) sink.write(piece)
        source.close()
        sink.finish()
        continue
      }

      const operation: Operation =
        typeof step === 'number' ? { type: 'compact', revision: eager.store.revision - step, physical: false } : step
      const results = apply(eager, operation)
      eager.store.reclaim(Infinity)

      for (const other of [lazy, restored]) {
        expect(apply(other, operation)).toEqual(results)
        expect(other.store.sizeInUseBytes).toBe(eager.store.sizeInUseBytes)
      }
    }
  }

  fc.assert(fc.property(fc.array(aStep, { minLength: 20, maxLength: 60 }), play))
})

test('a command has at most one lease checkpoint, since each may visit every lease', () => {
  const checkpoint: Operation = {
    type: 'leaseCheckpoint',
    term: 0,
    renewed: [],
    time: 0,
    grantedThrough: 0,
    renewableUntil: 0,
  }
  const machine = budgeted({})

  // Each command may have one again.
  for (let commands = 0; commands < 2; commands++)
    expect(apply(machine, checkpoint, checkpoint)).toEqual([{ type: 'nothing', revision: 1 }, errors.overBudget])
})
