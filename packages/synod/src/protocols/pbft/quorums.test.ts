import { expect, test } from 'vitest'
import { checkOptions, checkReplicas, defaultPbftOptions } from './options.ts'
import { faultsOf, quorumOf } from './quorums.ts'

/** Groups of 4 to 13 replicas, named a, b, c and so on. */
const groups = Array.from({ length: 10 }, (_, i) => ({
  replicas: Array.from({ length: 4 + i }, (_replica, id) => String.fromCharCode('a'.charCodeAt(0) + id)),
}))

// Goal: quorums are large enough. With 5 replicas, two sets of 2f + 1 = 3 may share only the faulty replica
// (quorum-kubernetes#207).
// Method: check the arithmetic for each cluster size.
test('pitfall I5: any two quorums share an honest replica, and the honest replicas form a quorum', () => {
  for (const group of groups) {
    const n = group.replicas.length
    const f = faultsOf(group)
    const quorum = quorumOf(group)

    expect(2 * quorum - n, `shared by two quorums of ${n}`).toBeGreaterThan(f)
    expect(n - f, `honest replicas of ${n}`).toBeGreaterThanOrEqual(quorum)
  }

  expect(groups.map(quorumOf)).toEqual([3, 4, 4, 5, 6, 6, 7, 8, 8, 9])
})

test.each([
  { given: { checkpointInterval: 128, window: 200 }, reason: 'at least twice checkpointInterval (128)' },
  { given: { statusInterval: 300 }, reason: 'at most a fifth of viewChangeTimeout (1000 ms)' },
  { given: { viewChangeTimeoutMax: 10 }, reason: 'must not be below viewChangeTimeout' },
  { given: { window: Number.NaN }, reason: 'window must be positive, not NaN' },
])('invalid options are rejected with a reason: $reason', ({ given, reason }) => {
  expect(() => checkOptions({ ...defaultPbftOptions, ...given })).toThrow(reason)
})

test('too few replicas and duplicate names are rejected with a reason', () => {
  expect(() => checkReplicas(['a', 'b', 'c'])).toThrow('needs 4 to 13 replicas, not 3')
  expect(() => checkReplicas(['a', 'b', 'c', 'c'])).toThrow('different names')
})
