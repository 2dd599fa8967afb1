import fc from 'fast-check'
import { expect, test } from 'vitest'
import { bytes, put, remove, txn } from '../../../test/fixtures/store/text-requests.ts'
import { checkTxn, errors, rangeOf, type RangeRequest, type RequestOp, type TxnRequest } from '../index.ts'

// A transaction that changes a key twice is rejected, exactly as in etcd. `txn(success, failure)` builds a transaction
// from its two branches.
//
// A deletion with the end `\0` is "unbounded": it deletes all keys from its start on. But etcd's check takes that end
// literally, so it finds no key in such a deletion.

const range = (key: string, more: Partial<RangeRequest> = {}): RangeRequest => rangeOf(bytes(key), more)

/** The keys and range ends of the random transactions. */
const keys = ['a', 'b', 'c', 'd', 'e', '\0']

interface Changes {
  readonly puts: readonly string[]
  readonly deletions: readonly { readonly start: string; readonly end: string }[]
}

const textOf = (value: Uint8Array): string => String.fromCharCode(...value)

/**
 * A model of etcd's check. Returns undefined if a key is changed twice.
 *
 * It first collects a branch's own deletions. It then visits the nested transactions in order, and finally the branch's
 * own puts. Each put is compared with the changes that were collected before it. A deletion is only collected, and not
 * compared with earlier changes.
 */
function changesOf(branch: readonly RequestOp[]): Changes | undefined {
  const puts: string[] = []
  const deletions = branch.flatMap((op) => {
    if (op?.type !== 'deleteRange') return []
    const start = textOf(op.key)
    // A deletion without an end covers one key, so it ends at the next possible key.
    const nextKey = `${start}\0`
    return [{ start, end: op.rangeEnd.length === 0 ? nextKey : textOf(op.rangeEnd) }]
  })
  const isFree = (key: string): boolean =>
    !puts.includes(key) && !deletions.some(({ start, end }) => key >= start && key < end)

  for (const op of branch) {
    if (op?.type !== 'txn') continue
    const success = changesOf(op.success)
    const failure = changesOf(op.failure)
    if (success === undefined || failure === undefined) return undefined

    // Only one of the two branches runs, so they do not conflict with each other.
    const nestedPuts = [...success.puts, ...failure.puts]
    if (!nestedPuts.every(isFree)) return undefined
    puts.push(...nestedPuts)
    deletions.push(...success.deletions, ...failure.deletions)
  }

  for (const op of branch) {
    if (op?.type !== 'put') continue
    if (!isFree(textOf(op.key))) return undefined
    puts.push(textOf(op.key))
  }
  return { puts, deletions }
}

test('changing a key twice is rejected exactly when etcd rejects it, at all levels', () => {
  const aKey = fc.constantFrom(...keys)
  const { txn: aTxn } = fc.letrec<{ txn: TxnRequest; op: RequestOp }>((tie) => ({
    txn: fc
      .tuple(fc.array(tie('op'), { maxLength: 4 }), fc.array(tie('op'), { maxLength: 2 }))
      .map(([success, failure]) => txn(success, failure)),
    op: fc.oneof(
      { maxDepth: 3 },
      aKey.map((key) => put(key)),
      fc.tuple(aKey, fc.constantFrom('', ...keys)).map(([key, end]) => remove(key, end)),
      aKey.map((key) => range(key)),
      // Listed twice, to make nesting more likely.
      tie('txn'),
      tie('txn'),
    ),
  }))
  const outcomes = { refused: 0, accepted: 0 }

  fc.assert(
    fc.property(aTxn, (request) => {
      const refused = changesOf(request.success) === undefined || changesOf(request.failure) === undefined
      outcomes[refused ? 'refused' : 'accepted']++

      expect(checkTxn(request)).toBe(refused ? errors.duplicateKey : undefined)
    }),
    { numRuns: 5000 },
  )

  // The generator must produce plenty of both.
  expect(Math.min(outcomes.refused, outcomes.accepted)).toBeGreaterThan(500)
})

test('a put and a deletion of the same key are allowed together when etcd allows them', () => {
  const unboundedDeletion = remove('a', '\0')

  // etcd's check finds no key in an unbounded deletion.
  expect(checkTxn(txn([unboundedDeletion, put('k')]))).toBeUndefined()
  expect(checkTxn(txn([put('k'), unboundedDeletion]))).toBeUndefined()

  // A nested deletion conflicts only with the puts that are visited after it.
  expect(checkTxn(txn([txn([put('k')]), txn([remove('k')])]))).toBeUndefined()
  expect(checkTxn(txn([txn([remove('k')]), txn([put('k')])]))).toBe(errors.duplicateKey)

  // A branch's own deletions are collected first, wherever they stand.
  expect(checkTxn(txn([txn([put('k')]), remove('k')]))).toBe(errors.duplicateKey)
})

test('a put that needs its key is rejected after an unbounded deletion, where etcd would panic', () => {
  const unboundedDeletion = remove('a', '\0')

  // These puts keep the key's current value or lease, so the key must exist.
  for (const needsKey of [put('k', '', { ignoreValue: true }), put('k', '', { ignoreLease: true })]) {
    expect(checkTxn(txn([unboundedDeletion, needsKey]))).toBe(errors.duplicateKey)
    expect(checkTxn(txn([txn([unboundedDeletion]), txn([needsKey])]))).toBe(errors.duplicateKey)

    // The put is allowed if it comes first, or if the deletion starts after its key.
    expect(checkTxn(txn([needsKey, unboundedDeletion]))).toBeUndefined()
    expect(checkTxn(txn([remove('l', '\0'), needsKey]))).toBeUndefined()
  }
})
