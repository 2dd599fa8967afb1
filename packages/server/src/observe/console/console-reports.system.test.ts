import { describe, expect, test, vi } from 'vitest'
import { askHttp } from '../../../test/fixtures/ask-http.ts'
import { askConsole, base64, put } from '../../../test/fixtures/observe/console-requests.ts'
import { startedNode } from '../../../test/fixtures/started-node.ts'
import { backupState } from '../../backups/backup-state.ts'

// The console's reports on the cluster, its leases and its backups are correct. `askConsole(node, name)` requests a
// report as the console's page does. The node has a fake replica, whose membership and health a test can set.

test('the cluster report measures the store in steps before it reads its size', async () => {
  const node = await startedNode()
  const { store } = node.etcd.member
  // The measurement takes three steps, and the size shows how many have run.
  let steps = 0
  vi.spyOn(store.log, 'measure').mockImplementation(function* () {
    for (; steps < 3; steps++) yield
  })
  vi.spyOn(store, 'sizeInUseBytes', 'get').mockImplementation(() => steps)

  expect(JSON.parse((await askConsole(node, 'cluster')).text)).toMatchObject({ sizeBytes: 3 })
})

describe('reports', () => {
  test('a lock is held by the key that was created first, and a search selects leases by ID or key', async () => {
    // A lock's keys are named LOCK/LEASE, with the lease's ID in hexadecimal: a is 10, and b is 11.
    const node = await startedNode()
    for (const ID of [10, 11, 12]) await askHttp(node.port, 'POST', '/v3/lease/grant', JSON.stringify({ TTL: 600, ID }))
    await put(node, 'jobs/b', 'second lease', '11')
    await put(node, 'jobs/a', 'first lease', '10')
    await put(node, 'nodes/é', '', '12')
    const report = async (search: string): Promise<unknown> =>
      JSON.parse(
        (await askConsole(node, `leases?search=${encodeURIComponent(Buffer.from(search).toString('latin1'))}`)).text,
      )

    expect(await report('')).toMatchObject({
      isComplete: true,
      matches: 3,
      locks: [
        { name: base64('jobs'), holder: { lease: '000000000000000b', value: base64('second lease') }, waiting: 1 },
      ],
    })

    const third = { id: '000000000000000c', ttlSeconds: 600, keyCount: 1, keys: [base64('nodes/é')] }
    for (const search of ['é', '0c']) expect(await report(search)).toMatchObject({ leases: [third], locks: [] })
    expect(await report('000000000000000b')).toMatchObject({ matches: 1, lockCount: 1 })
  })

  test("each member's condition, lag and size come from the shared view of health", async () => {
    const node = await startedNode()
    const a = '000000000000000a'
    const b = '000000000000000b'
    node.replica.membership = { ...node.replica.membership, learners: [a, b] }
    node.replica.peerHealth = [
      { id: a, condition: 'unreachable' },
      { id: b, condition: 'lagging', lag: 3, sizeBytes: 9 },
    ]

    // The members are a, b and the node itself.
    expect(JSON.parse((await askConsole(node, 'cluster')).text)).toMatchObject({
      members: [{ condition: 'unreachable' }, { entriesBehind: 3, sizeBytes: 9 }, { condition: 'healthy' }],
      history: [{ silent: [a], unhealthy: { [b]: 'is falling behind' } }],
    })
  })

  test('a backup that neither succeeds nor fails becomes overdue', () => {
    // The second argument of `backupState` is the current time in milliseconds.
    const due = { lastError: undefined, dueAt: 0 }

    expect(backupState(due, 60_000)).toBe('ok')
    expect(backupState(due, 3_600_000)).toBe('overdue')
    expect(backupState({ ...due, lastError: 'full' }, 0)).toBe('failing')
    expect(backupState(undefined)).toBe('off')
  })
})
