import { expect, test } from 'vitest'
import { isNeeded } from './safe-stop.ts'

// Kubernetes may terminate several pods at once. A pod delays its own stop while it is "needed", which means that the
// cluster would lose its quorum without it.
//
// Each row has a description, the pods, the number of replicas that the StatefulSet asks for, and whether the pod is
// needed. Each letter is a pod, in the order of ordinals: (h)ealthy, (d)own, (t)erminating, or (j)oining and not yet a
// voter. The capital one is the pod that wants to stop.
test.each([
  ['all others are healthy', 'hhT', 3, false],
  ['another of three is down', 'dhT', 3, true],
  ['another of four is down', 'dhhT', 4, true],
  ['another of five is down', 'dhhhT', 5, false],
  ['a replacement does not vote yet', 'jhT', 3, true],
  ['it does not vote itself', 'dhJ', 3, false],
  // Of two terminating pods, the one with the higher ordinal goes first.
  ['a higher pod is terminating too', 'hTt', 3, true],
  ['a lower pod is terminating too', 'htT', 3, false],
  // In these two cases the quorum will be lost anyway, so waiting cannot help.
  ['all pods are terminating', 'Ttt', 3, false],
  ['there are only two replicas', 'hT', 2, false],
  // After a scale-down, the pods beyond the number of replicas are surplus. Removing their members takes a quorum.
  ['it is surplus and still a member', 'htT', 1, true],
  ['it restarts while surplus members leave', 'Ttt', 1, true],
])('whether a terminating pod is needed if %s', (_, letters, replicas, expected) => {
  const self = letters.search(/[A-Z]/)
  const pods = Array.from(letters.toLowerCase(), (state, ordinal) => ({ state, ordinal, isHealthy: state !== 'd' }))
  const voters = pods.filter(({ state }) => state !== 'j')
  const othersTerminating = pods.flatMap(({ state, ordinal }) => (state === 't' && ordinal !== self ? ordinal : []))

  expect(isNeeded({ self, replicas, voters, deleted: othersTerminating })).toBe(expected)
})
