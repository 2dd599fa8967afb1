import { expect, test } from 'vitest'
import { runCommandInProcess } from '../../../test/fixtures/processes.ts'
import { startedNode } from '../../../test/fixtures/started-node.ts'

// Goal: `status` says how many failures the cluster tolerates, and notices endpoints of different clusters.
//
// `startedNode` gives a server with the real API, but with a fake replica in place of a cluster: a test sets the fields
// of `replica` to simulate the cluster's state.

// The node gets one peer, with this role and condition. `tolerance` is how many more failures it says it can survive.
test.each([
  { role: 'voters', condition: 'healthy', tolerance: 1, text: 'tolerates 1 failure\n' },
  { role: 'voters', condition: 'healthy', tolerance: 0, text: 'tolerates no failures: it has only 2 voters\n' },
  {
    role: 'voters',
    condition: 'unreachable',
    tolerance: 1,
    text: 'tolerates 1 more failure: 00000000000000b2 is unreachable\n',
  },
  { role: 'learners', condition: 'unreachable', tolerance: 0, text: 'tolerates no failures: it has only 1 voter\n' },
] as const)(
  'status explains a tolerance of $tolerance if one of the $role is $condition',
  async ({ role, condition, tolerance, text }) => {
    const { replica, url } = await startedNode()
    const id = '00000000000000b2'
    replica.membership = { ...replica.membership, [role]: [...replica.membership[role], id] }
    replica.peerHealth = [{ id, condition }]
    replica.tolerance = tolerance

    expect((await runCommandInProcess(['status', '--endpoints', url])).stdout).toContain(text)
  },
)

test('status says when the endpoints belong to different clusters', async () => {
  const first = await startedNode()
  const second = await startedNode({ initialClusterToken: 'other' })
  const urls = [first.url, second.url]

  expect((await runCommandInProcess(['status', '--endpoints', urls.join(',')])).stdout).toContain('different clusters')
})
