import { expect, test } from 'vitest'
import { faultsOf, quorumOf } from './quorums.ts'

const names = 'abcdefghijklm'.split('')
/** A group of each supported size. */
const groups = [4, 5, 6, 7, 8, 9, 10, 11, 12, 13].map((size) => ({ replicas: names.slice(0, size) }))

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
