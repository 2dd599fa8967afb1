import { writeContact } from 'synod/internal/member'
import { expect, test } from 'vitest'
import { runCommandInProcess } from '../../../test/fixtures/processes.ts'
import { startedNode } from '../../../test/fixtures/started-node.ts'

// Goal: `endpoint hashkv`, `endpoint status` and `defrag` report on each endpoint.
//
// `startedNode` gives a server named m1 with the real API, but with a fake replica in place of a cluster. So two nodes
// do not share their data.

const unusedUrl = 'http://127.0.0.1:1'

async function put(url: string, key: string): Promise<void> {
  expect((await runCommandInProcess(['put', key, '1', '--endpoints', url])).code).toBe(0)
}

test('hashkv: compares at a common revision, and fails if members differ', async () => {
  const first = await startedNode()
  const second = await startedNode()
  for (const { url } of [first, second]) await put(url, 'a')
  const command = ['endpoint', 'hashkv', '--endpoints', `${first.url},${second.url}`]

  // The second member lags by one write, so the hashes are taken at its revision.
  await put(first.url, 'b')
  const same = await runCommandInProcess(command)
  // Each line is "URL, HASH".
  const hashes = same.stdout.match(/(?<=, )\d+$/gm) ?? []
  expect(hashes).toHaveLength(2)
  expect(new Set(hashes).size).toBe(1)
  expect(same.code).toBe(0)

  // Now both have the same revision, but different keys.
  await put(second.url, 'c')
  expect(await runCommandInProcess(command)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('the members differ'),
  })
})

test('status lists an endpoint that does not respond, and says why', async () => {
  const { url } = await startedNode()

  const { code, stdout } = await runCommandInProcess(['endpoint', 'status', '--endpoints', `${url},${unusedUrl}`])

  expect(code).toBe(1)
  expect(stdout).toMatch(/^m1 +http.* leader /m)
  expect(stdout).toMatch(/^- +http:\/\/127.0.0.1:1 +silent /m)
  expect(stdout).toContain(`\n${unusedUrl} does not respond: connect ECONNREFUSED 127.0.0.1:1\n`)
  expect(stdout.split('\n').filter((line) => line.length > 80)).toEqual([])
})

test('a member that advertises only a Unix socket does not make a command fail with a usage error', async () => {
  const { url, replica } = await startedNode()
  const other = '00000000000000b2'
  const { voters, contacts } = replica.membership
  const otherContact = writeContact({ name: 'm2', clientUrls: ['unix:///run/other.sock'] })
  replica.membership = {
    ...replica.membership,
    voters: [...voters, other],
    contacts: { ...contacts, [other]: otherContact },
  }
  replica.publish({ name: 'm1', clientUrls: ['unix:///run/synod.sock'] })

  for (const command of ['status', 'health', 'hashkv']) {
    const { code, stdout } = await runCommandInProcess(['endpoint', command, '--cluster', '--endpoints', url])
    // The first member is asked at the given endpoint instead.
    expect(stdout).toContain(url)
    expect(stdout).toContain('its client URL unix:///run/other.sock is a Unix socket')
    expect(code).toBe(1)
  }

  expect(await runCommandInProcess(['move-leader', 'm1', '--endpoints', url])).toMatchObject({ code: 0 })
})

test('status uses the terms view and primary with PBFT, and lists missing members', async () => {
  const { url, etcd, replica } = await startedNode()
  // Only the reported name of the engine matters here.
  Object.assign(etcd.config, { engine: 'pbft' })
  const status = async (endpoints: string): Promise<string> =>
    (await runCommandInProcess(['status', '--endpoints', endpoints])).stdout

  // The fake replica's term is 2, which PBFT calls the view.
  expect(await status(url)).toMatch(/ VIEW .*\nm1 .* primary +2 [^]*\nview 2, primary m1\nmissing: none\n/)

  replica.leader = undefined
  expect(await status(`${url},${unusedUrl}`)).toContain(`\nview 2, no primary yet\nmissing: ${unusedUrl}\n`)
})

test('defrag prints the same as etcdctl', async () => {
  const { url } = await startedNode()

  expect(await runCommandInProcess(['defrag', '--endpoints', url])).toMatchObject({
    code: 0,
    stdout: `Finished defragmenting etcd member[${url}]\n`,
  })
})
