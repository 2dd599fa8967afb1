import { execFile } from 'node:child_process'
import { pathToFileURL } from 'node:url'
import { promisify } from 'node:util'
import { expect, onTestFinished, test, vi } from 'vitest'
import type { OneNode } from '../../../server/test/fixtures/one-node.ts'
import { startedNode } from '../../../server/test/fixtures/started-node.ts'
import { wayTo } from '../../../server/test/fixtures/way-to.ts'
import { noSpace } from '../../../synod/src/member/disk/disk-space.ts'
import { connect, Rejected, Unknown } from '../api/index.ts'
import type { Client, ConnectOptions } from '../api/index.ts'

// Goal: a client leaves a member that is frozen or has no leader, never sends a write twice that may have been applied,
// and keeps its process alive only while it has work. Method: two independent members, whose revisions show which of
// them got a write.

function client(endpoints: readonly string[], options?: ConnectOptions): Client {
  const one = connect(endpoints, options)
  onTestFinished(() => one.close())
  return one
}

/** A client that has used its first member, which is now frozen. */
async function afterFreeze(options?: ConnectOptions): Promise<{ kv: Client; second: OneNode }> {
  const [first, second] = [await startedNode(), await startedNode()]
  const way = await wayTo(first.port)
  const kv = client([way.url, second.url], options)
  await kv.put('a', '0')
  way.cut()
  return { kv, second }
}

/** Moves the client's clock forward, as if it had been idle. */
function idleFor(ms: number): void {
  const now = performance.now.bind(performance)
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => now() + ms)
  onTestFinished(() => clock.mockRestore())
}

test('a write to a frozen member is unknown and is not resent, and the next write goes to another member', async () => {
  const { kv, second } = await afterFreeze()
  await expect(kv.put('a', '1', { signal: AbortSignal.timeout(20) })).rejects.toBeInstanceOf(Unknown)
  await kv.put('b', '2')
  expect(second.etcd.member.store.revision).toBe(2)
})

test('a write is not sent to a member that froze while the client was idle', async () => {
  const { kv, second } = await afterFreeze()
  idleFor(2000)
  await expect(kv.put('a', '1', { signal: AbortSignal.timeout(20) })).rejects.toBeInstanceOf(Rejected)
  await kv.put('b', '2')
  expect(second.etcd.member.store.revision).toBe(2)
})

test('a write leaves a member whose disk is full, and reports the disk if no member is left', async () => {
  const [first, second] = [await startedNode(), await startedNode()]
  vi.spyOn(first.replica, 'submit').mockImplementation((_, context) => context.failed(noSpace()))
  await client([first.url, second.url]).put('a', '1')
  expect(second.etcd.member.store.revision).toBe(2)
  await client([first.url, second.url]).lease(60)
  const refusal = { name: 'Rejected', code: 8, message: expect.stringContaining('the disk is full') }
  await expect(client([first.url]).put('a', '1')).rejects.toMatchObject(refusal)
})

test('a watch leaves a frozen member', async () => {
  const { kv, second } = await afterFreeze()
  const next = kv.watch('b', { from: 1 }).next()
  await client([second.url]).put('b', '1')
  expect((await next).value).toMatchObject({ changes: [{ key: 'b' }] })
})

test('a write skips a member without a leader, and waits while no member has one', async () => {
  const [first, second] = [await startedNode(), await startedNode()]
  const kv = client([first.url, second.url])
  first.replica.leader = undefined
  await kv.put('a', '1')
  second.replica.leader = undefined
  const waiting = kv.put('a', '3')
  setTimeout(() => (first.replica.leader = first.replica.self), 10)
  await waiting
  expect([first, second].map(({ etcd }) => etcd.member.store.revision)).toEqual([2, 2])
})

test('a write is rejected, not unknown, if no member gets a leader in time', async () => {
  const nodes = [await startedNode(), await startedNode()]
  for (const { replica } of nodes) replica.leader = undefined
  const kv = client(
    nodes.map(({ url }) => url),
    { timeout: 1500 },
  )
  await expect(kv.put('a', '1')).rejects.toMatchObject({
    name: 'Rejected',
    message: expect.stringContaining('no leader'),
  })
})

/** Runs a program that never closes its client, and returns its output once it has exited. */
async function outputOf(url: string, body: string): Promise<string> {
  const module = pathToFileURL(`${import.meta.dirname}/../api/index.ts`).href
  const program = `import { connect } from '${module}'; const client = connect('${url}'); ${body}`
  const run = promisify(execFile)(process.execPath, ['-C', '@synod/source', '--input-type=module', '-e', program])
  onTestFinished(() => void run.child.kill())
  return (await run).stdout
}

test('an idle client lets its process exit, but a watch or a held lock does not', async () => {
  const { url } = await startedNode()
  // This timer does not keep the process alive, so it fires only if the client does.
  const later = 'const later = (run) => setTimeout(run, 300).unref();'
  const lock = `const lock = await client.lock('L'); later(async () => { await lock.release(); console.log('released') })`
  expect(await outputOf(url, later + lock)).toBe('released\n')
  const watch = `later(() => client.put('w', '')); for await (const _ of client.watch('w', { from: 1 })) break; console.log('seen')`
  expect(await outputOf(url, later + watch)).toBe('seen\n')
})
