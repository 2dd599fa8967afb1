import { expect, test } from 'vitest'
import { isNeeded } from './safe-stop.ts'

// Kubernetes may terminate several pods at once. A pod delays its own stop while it is "needed", which means that the
// cluster would lose its quorum without it.
//
// In `pods`, each letter is a pod, in the order of ordinals: (h)ealthy, (d)own, (t)erminating, or (j)oining and not yet
// a voter. The capital one is the pod that wants to stop. `replicas` is the number that the StatefulSet asks for.
test.each([
  { when: 'all others are healthy', pods: 'hhT', replicas: 3, needed: false },
  { when: 'another of three is down', pods: 'dhT', replicas: 3, needed: true },
  { when: 'another of four is down', pods: 'dhhT', replicas: 4, needed: true },
  { when: 'another of five is down', pods: 'dhhhT', replicas: 5, needed: false },
  { when: 'a replacement does not vote yet', pods: 'jhT', replicas: 3, needed: true },
  { when: 'it does not vote itself', pods: 'dhJ', replicas: 3, needed: false },
  // Of two terminating pods, the one with the higher ordinal goes first.
  { when: 'a higher pod is terminating too', pods: 'hTt', replicas: 3, needed: true },
  { when: 'a lower pod is terminating too', pods: 'htT', replicas: 3, needed: false },
  // In these two cases the quorum will be lost anyway, so waiting cannot help.
  { when: 'all pods are terminating', pods: 'Ttt', replicas: 3, needed: false },
  { when: 'there are only two replicas', pods: 'hT', replicas: 2, needed: false },
  // After a scale-down, the pods beyond the number of replicas are surplus. Removing their members takes a quorum.
  { when: 'it is surplus and still a member', pods: 'htT', replicas: 1, needed: true },
  { when: 'it restarts while surplus members leave', pods: 'Ttt', replicas: 1, needed: true },
])('whether a terminating pod is needed if $when', ({ pods: letters, replicas, needed }) => {
  const self = letters.search(/[A-Z]/)
  const pods = Array.from(letters.toLowerCase(), (state, ordinal) => ({ state, ordinal, isHealthy: state !== 'd' }))
  const voters = pods.filter(({ state }) => state !== 'j')
  const othersTerminating = pods.flatMap(({ state, ordinal }) => (state === 't' && ordinal !== self ? ordinal : []))

  expect(isNeeded({ self, replicas, voters, deleted: othersTerminating })).toBe(needed)
})
