import { expect, test } from 'vitest'
import { EtcdClient } from '../../../test/fixtures/etcd-client.ts'
import { noLeader } from '../../../test/fixtures/one-node.ts'
import { runHere } from '../../../test/fixtures/processes.ts'
import { startedNode } from '../../../test/fixtures/started-node.ts'

// Goal: an operator sees which members are healthy, and whether their data is equal. Method: run the commands against
// nodes of different clusters, whose data differs.
//
// `runHere` runs a `synod` command in this process, and returns its exit code and output. `startedNode` gives a server
// with the real API, but with a fake replica in place of a cluster: a test sets the fields of `replica` to simulate
// failures. A low `bcryptCost` makes logins fast.

const unusedUrl = 'http://127.0.0.1:1'

async function put(url: string, key: string): Promise<void> {
  expect((await runHere(['put', key, '1', '--endpoints', url])).code).toBe(0)
}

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

  const { code, stdout } = await runHere(['endpoint', 'health', '--endpoints', endpoints])

  const [first, second, third, fourth] = stdout.split('\n')
  expect(first).toMatch(/^http:[^ ]+ is healthy: successfully committed proposal: took = [\d.]+ms$/)
  expect(second).toBe(`${alarmed.url} is unhealthy: Active Alarm(s): NOSPACE`)
  expect(third).toContain(`${alone.url} is unhealthy: failed to commit proposal: etcdserver: `)
  expect(fourth).toContain(`${unusedUrl} is unhealthy: failed to commit proposal: connect ECONNREFUSED`)
  expect(code).toBe(1)

  expect((await runHere(['endpoint', 'health', '--cluster', '--endpoints', healthy.url])).code).toBe(0)
})

test('health: a member whose disk hangs is not healthy, although it serves reads', async () => {
  const { url, replica } = await startedNode()
  replica.problem = 'the disk does not respond'

  expect(await runHere(['endpoint', 'health', '--endpoints', url])).toMatchObject({
    code: 1,
    stdout: `${url} is unhealthy: this member cannot apply new entries: the disk does not respond\n`,
  })
})

test('health: a user needs no permissions, but the member still needs a quorum', async () => {
  const { url, replica } = await startedNode({ bcryptCost: 4 })
  for (const words of ['user add web:pw', 'user add root:pw', 'user grant-role root root', 'auth enable'])
    await runHere([...words.split(' '), '--endpoints', url])
  const command = ['endpoint', 'health', '--user', 'web:pw', '--endpoints', url]

  expect(await runHere([...command, '--command-timeout', '60s'])).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('is healthy'),
  })

  replica.failure = noLeader
  expect(await runHere([...command, '--command-timeout', '2s'])).toMatchObject({ code: 1 })
})

test('hashkv: compares at a common revision, and fails if members differ', async () => {
  const first = await startedNode()
  const second = await startedNode()
  for (const { url } of [first, second]) await put(url, 'a')
  const command = ['endpoint', 'hashkv', '--endpoints', `${first.url},${second.url}`]

  // The second member lags by one write, so the hashes are taken at its revision.
  await put(first.url, 'b')
  const same = await runHere(command)
  const hashes = same.stdout.match(/(?<=, )\d+$/gm) ?? []
  expect(hashes).toHaveLength(2)
  expect(new Set(hashes).size).toBe(1)
  expect(same.code).toBe(0)

  // Now both have the same revision, but different keys.
  await put(second.url, 'c')
  expect(await runHere(command)).toMatchObject({ code: 1, stderr: expect.stringContaining('the members differ') })
})

test('status lists an endpoint that does not respond, and says why', async () => {
  const { url } = await startedNode()

  const { code, stdout } = await runHere(['endpoint', 'status', '--endpoints', `${url},${unusedUrl}`])

  expect(code).toBe(1)
  expect(stdout).toMatch(/^m1 +http.* leader /m)
  expect(stdout).toMatch(/^- +http:\/\/127.0.0.1:1 +silent /m)
  expect(stdout).toContain(`\n${unusedUrl} does not respond: connect ECONNREFUSED 127.0.0.1:1\n`)
  expect(stdout.split('\n').filter((line) => line.length > 80)).toEqual([])
})

test('a member that advertises only a Unix socket does not make a command fail with a usage error', async () => {
  const { url, replica } = await startedNode()
  replica.publish({ name: 'm1', clientUrls: ['unix:///run/synod.sock'] })

  for (const command of ['status', 'health', 'hashkv']) {
    const { code, stdout } = await runHere(['endpoint', command, '--cluster', '--endpoints', url])
    expect(stdout).toContain('its client URL unix:///run/synod.sock is a Unix socket')
    expect(code).toBe(1)
  }

  expect(await runHere(['move-leader', 'm1', '--endpoints', url])).toMatchObject({ code: 0 })
})

test('status uses the terms view and primary with PBFT, and lists missing members', async () => {
  const { url, etcd, replica } = await startedNode()
  // Only the reported name of the engine matters here.
  Object.assign(etcd.config, { engine: 'pbft' })
  const status = async (endpoints: string): Promise<string> =>
    (await runHere(['status', '--endpoints', endpoints])).stdout

  expect(await status(url)).toMatch(/ VIEW .*\nm1 .* primary +2 [^]*\nview 2, primary m1\nmissing: none\n/)

  replica.leader = undefined
  expect(await status(`${url},${unusedUrl}`)).toContain(`\nview 2, no primary yet\nmissing: ${unusedUrl}\n`)
})

test('defrag prints the same as etcdctl', async () => {
  const { url } = await startedNode()

  expect(await runHere(['defrag', '--endpoints', url])).toMatchObject({
    code: 0,
    stdout: `Finished defragmenting etcd member[${url}]\n`,
  })
})
