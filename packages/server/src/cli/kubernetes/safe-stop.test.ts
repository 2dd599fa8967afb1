import { expect, test } from 'vitest'
import { isNeeded } from './safe-stop.ts'

// A terminating pod is "needed" if the cluster would lose its quorum without it. Each row has a description, the pods,
// the StatefulSet's replicas and the expected result. Each letter is a pod, in the order of ordinals: (h)ealthy,
// (d)own, (t)erminating, or (j)oining and not yet a voter. The capital one is the pod that wants to stop.
test.each([
  ['all others are healthy', 'hhT', 3, false],
  ['another of three is down', 'dhT', 3, true],
  ['another of four is down', 'dhhT', 4, true],
  ['another of five is down', 'dhhhT', 5, false],
  ['a replacement does not vote yet', 'jhT', 3, true],
  ['it does not vote itself', 'dhJ', 3, false],
  ['a higher pod is terminating too', 'hTt', 3, true],
  ['a lower pod is terminating too', 'htT', 3, false],
  ['all pods are terminating', 'Ttt', 3, false],
  ['there are only two replicas', 'hT', 2, false],
  ['it is surplus and still a member', 'htT', 1, true],
  ['it restarts while surplus members leave', 'Ttt', 1, true],
])('whether a terminating pod is needed if %s', (_, letters, replicas, expected) => {
  const self = letters.search(/[A-Z]/)
  const pods = Array.from(letters.toLowerCase(), (state, ordinal) => ({ state, ordinal, isHealthy: state !== 'd' }))
  const voters = pods.filter(({ state }) => state !== 'j')
  const deleted = pods.flatMap(({ state, ordinal }) => (state === 't' && ordinal !== self ? ordinal : []))

  expect(isNeeded({ self, replicas, voters, deleted })).toBe(expected)
})
