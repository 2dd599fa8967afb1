import { expect, test } from 'vitest'
import { EtcdClient } from '../../../test/fixtures/etcd-client.ts'
import { noLeader } from '../../../test/fixtures/one-node.ts'
import { runCommandInProcess } from '../../../test/fixtures/processes.ts'
import { startedNode } from '../../../test/fixtures/started-node.ts'

// Goal: `endpoint health` tells an operator which members are healthy, and why the others are not.
//
// `startedNode` gives a server with the real API, but with a fake replica in place of a cluster: a test sets the fields
// of `replica` to simulate failures. A low `bcryptCost` makes logins fast.

const unusedUrl = 'http://127.0.0.1:1'

test('health: a member without a majority, one with an alarm and one that is down are not healthy', async () => {
  const healthy = await startedNode()
  const alarmed = await startedNode()
  const alone = await startedNode()
  const client = new EtcdClient(alarmed.port)
  await client.call('Maintenance/Alarm', { action: 'ACTIVATE', memberID: '5', alarm: 'NOSPACE' })
  client.close()
  // This member fails every operation, as one without a majority does.
  alone.replica.failure = noLeader
  const endpoints = [healthy.url, alarmed.url, alone.url, unusedUrl].join(',')

  const { code, stdout } = await runCommandInProcess(['endpoint', 'health', '--endpoints', endpoints])

  const [healthyLine, alarmedLine, aloneLine, downLine] = stdout.split('\n')
  expect(healthyLine).toMatch(/^http:[^ ]+ is healthy: successfully committed proposal: took = [\d.]+ms$/)
  expect(alarmedLine).toBe(`${alarmed.url} is unhealthy: Active Alarm(s): NOSPACE`)
  expect(aloneLine).toContain(`${alone.url} is unhealthy: failed to commit proposal: etcdserver: `)
  expect(downLine).toContain(`${unusedUrl} is unhealthy: failed to commit proposal: connect ECONNREFUSED`)
  expect(code).toBe(1)

  expect((await runCommandInProcess(['endpoint', 'health', '--cluster', '--endpoints', healthy.url])).code).toBe(0)
})

test('health: a member whose disk hangs is not healthy, although it serves reads', async () => {
  const { url, replica } = await startedNode()
  replica.problem = 'the disk does not respond'

  expect(await runCommandInProcess(['endpoint', 'health', '--endpoints', url])).toMatchObject({
    code: 1,
    stdout: `${url} is unhealthy: this member cannot apply new entries: the disk does not respond\n`,
  })
})

test('health: a user needs no permissions, but the member still needs a quorum', async () => {
  const { url, replica } = await startedNode({ bcryptCost: 4 })
  for (const words of ['user add web:pw', 'user add root:pw', 'user grant-role root root', 'auth enable'])
    await runCommandInProcess([...words.split(' '), '--endpoints', url])
  const command = ['endpoint', 'health', '--user', 'web:pw', '--endpoints', url]

  expect(await runCommandInProcess([...command, '--command-timeout', '60s'])).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('is healthy'),
  })

  replica.failure = noLeader
  expect(await runCommandInProcess([...command, '--command-timeout', '2s'])).toMatchObject({ code: 1 })
})
