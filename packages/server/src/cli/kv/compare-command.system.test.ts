import { expect, test } from 'vitest'
import type { OneNode } from '../../../test/fixtures/one-node.ts'
import { runCommandInProcess } from '../../../test/fixtures/processes.ts'
import { startedNode } from '../../../test/fixtures/started-node.ts'
import { putOf } from 'synod/internal/store'
import type { Operation } from 'synod/internal/store'

// Goal: the exit code is 0 only if two clusters have the same data. Method: two nodes that differ in one thing.
//
// `startedNode` gives a server with the real API, but with a fake replica in place of a cluster. A low `bcryptCost`
// makes logins fast.

const put = (key: string, value = 'v', lease = 0n): Operation => ({
  ...putOf(Buffer.from(key), Buffer.from(value)),
  lease,
})
const leaseId = 7n
const grantLease = (ttlSeconds = 900): Operation => ({ type: 'leaseGrant', id: leaseId, ttlSeconds })

/**
 * Starts a cluster of one node, whose cluster ID depends on `token`. Each step is a command line to run, or an
 * operation to apply to its store.
 */
async function nodeWith(token: string, steps: readonly (string | Operation)[]): Promise<OneNode> {
  const node = await startedNode({ initialClusterToken: token, bcryptCost: 4 })
  for (const step of steps) {
    if (typeof step !== 'string') node.etcd.member.store.apply(step)
    else expect(await runCommandInProcess([...step.split(' '), '--endpoints', node.url])).toMatchObject({ code: 0 })
  }
  return node
}

async function compare(
  source: OneNode,
  destination: OneNode,
  ...flags: string[]
): ReturnType<typeof runCommandInProcess> {
  return runCommandInProcess(['compare', destination.url, '--endpoints', source.url, ...flags])
}

const addRoot = ['user add root:pw', 'user grant-role root root']
// More keys than fit in the first page that the command reads.
const manyPuts = Array.from({ length: 250 }, (_, i) => put(`k${i}`))

test('clusters with the same data match, and each has its own login', async () => {
  const steps = [...manyPuts, grantLease(), put('leased', 'v', leaseId), 'role add app', ...addRoot, 'auth enable']
  const source = await nodeWith('a', steps)
  const destination = await nodeWith('b', steps)

  expect(await compare(source, destination, '--user', 'root:pw', '--dest-user', 'root:pw')).toMatchObject({
    code: 0,
    stdout: 'The clusters match at revision 252: 251 keys, 1 lease, 1 user, 1 role\n',
  })
  expect(await compare(source, destination, '--user', 'root:pw')).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/^synod: destination: .*\nLog in with --dest-user/),
  })
})

test.each([
  { sourceSteps: [put('a'), 'del a'], destinationSteps: [], line: 'revision: 3 in the source, 1 in the destination' },
  {
    sourceSteps: [...manyPuts, put('z', '1')],
    destinationSteps: [...manyPuts, put('z', '2')],
    line: 'key z: the values differ',
  },
  {
    sourceSteps: [put('a')],
    destinationSteps: [put('b')],
    line: 'key a: only in the source\nkey b: only in the destination',
  },
  {
    sourceSteps: [put('a'), put('b')],
    destinationSteps: [put('b'), put('a')],
    line: 'key a: (created 2, modified 2, version 1) in the source',
  },
  {
    sourceSteps: [grantLease(), put('a', 'v', leaseId)],
    destinationSteps: [grantLease(), put('a')],
    line: 'lease 0000000000000007) in the source',
  },
  {
    sourceSteps: [grantLease(900)],
    destinationSteps: [grantLease(800)],
    line: 'lease 0000000000000007: TTL 900 s in the source, TTL 800 s',
  },
  {
    sourceSteps: addRoot,
    destinationSteps: ['user add root:pw'],
    line: 'user root: roles ["root"] in the source, roles []',
  },
  {
    sourceSteps: ['role add r', 'role grant-permission r read k'],
    destinationSteps: ['role add r'],
    line: 'role r: permissions [read "k"] in the source',
  },
  {
    sourceSteps: [...addRoot, 'auth enable'],
    destinationSteps: addRoot,
    line: 'authentication: enabled in the source, disabled',
  },
  // The revision differs too. It is shown, with the first 20 of the 250 keys.
  { sourceSteps: manyPuts, destinationSteps: [], line: '251 differences (21 shown)' },
])('reports $line', async ({ sourceSteps, destinationSteps, line }) => {
  const source = await nodeWith('a', sourceSteps)
  const destination = await nodeWith('b', destinationSteps)

  expect(await compare(source, destination, '--user', 'root:pw')).toMatchObject({
    code: 1,
    stdout: expect.stringContaining(line),
  })
})

test('the permissions of the role root are not compared, because versions of etcd list them differently', async () => {
  const source = await nodeWith('a', ['role add root', 'role grant-permission root read k'])
  const destination = await nodeWith('b', ['role add root'])

  expect(await compare(source, destination)).toMatchObject({ code: 0 })
})

test('a cluster is not compared with itself', async () => {
  const node = await nodeWith('a', [])

  expect(await compare(node, node)).toMatchObject({ code: 2, stderr: expect.stringContaining('both sides have') })
})

test('a write during the comparison fails it', async () => {
  const source = await nodeWith('a', [])
  const destination = await nodeWith('b', [])

  // After its first read, the destination gets a write before every read.
  const { store } = destination.etcd.member
  const range = store.range.bind(store)
  let hasBeenRead = false
  store.range = (request) => {
    if (hasBeenRead) store.apply(put('late'))
    hasBeenRead = true
    return range(request)
  }

  expect(await compare(source, destination)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('the destination changed during the comparison'),
  })
})
