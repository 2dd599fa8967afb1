import { expect, onTestFinished, test } from 'vitest'
import type { OneNode } from '../../../test/fixtures/one-node.ts'
import { runCommandInProcess, synod } from '../../../test/fixtures/processes.ts'
import type { Running } from '../../../test/fixtures/processes.ts'
import { startedNode } from '../../../test/fixtures/started-node.ts'

// Goal: `synod watch` prints the same as etcdctl, and resumes without a gap when its member fails. Method: run it as a
// process against two members that get the same writes.
//
// `synod` starts a process, and `said` waits until its output matches. `startedNode` gives a server with the real API,
// but with a fake replica in place of a cluster.

function startWatch(...args: readonly string[]): Running {
  const running = synod(['watch', ...args])
  onTestFinished(async () => running.kill())
  return running
}

async function runAtEach(nodes: readonly OneNode[], ...words: readonly string[]): Promise<void> {
  for (const { url } of nodes) expect((await runCommandInProcess([...words, '--endpoints', url])).stderr).toBe('')
}

test('changes are printed as they happen, and from another member when the first one is lost', async () => {
  const first = await startedNode()
  const second = await startedNode()
  await runAtEach([first, second], 'put', 'k/1', 'a')
  const endpoints = ['--endpoints', `${first.url},${second.url}`]

  // Each change is printed as PUT or DELETE, the previous key and value if any, and the new key and value.
  const running = startWatch('k/', '--prefix', '--rev', '1', '--prev-kv', ...endpoints)
  await running.said(/^PUT\nk\/1\na\n$/)
  await runAtEach([first, second], 'put', 'k/1', 'b')
  await running.said(/PUT\nk\/1\na\nk\/1\nb\n$/)

  // Only the second member has the deletion, so the watch must move there to see it.
  await runAtEach([second], 'del', 'k/1')
  await first.stop()
  await running.said(/DELETE\nk\/1\nb\nk\/1\n\n$/)
  expect(running.stdout).toBe('PUT\nk/1\na\nPUT\nk/1\na\nk/1\nb\nDELETE\nk/1\nb\nk/1\n\n')
})

test('with --json each change is an object on a line of its own', async () => {
  const node = await startedNode()
  await runAtEach([node], 'put', 'k', 'a')
  await runAtEach([node], 'del', 'k')

  const running = startWatch('k', '--rev', '1', '--json', '--endpoints', node.url)
  await running.said(/delete.*\n/)

  const lines = running.stdout.trim().split('\n')
  expect(lines.map((line) => JSON.parse(line) as unknown)).toEqual([
    { type: 'put', key: 'k', value: 'a', createRevision: 2, modRevision: 2, version: 1 },
    { type: 'delete', key: 'k', value: '', createRevision: 0, modRevision: 3, version: 0 },
  ])
})

test('a compacted revision is rejected, and the error names the oldest available one', async () => {
  const node = await startedNode()
  for (const value of ['a', 'b', 'c']) await runAtEach([node], 'put', 'k', value)
  // The writes have the revisions 2, 3 and 4. Compact at 3, with callbacks that ignore the outcome.
  const ignoreOutcome = { applied: () => {}, readable: () => {}, failed: () => {} }
  node.etcd.member.submit({ type: 'compact', revision: 3, physical: false }, ignoreOutcome)

  expect(await runCommandInProcess(['watch', 'k', '--rev', '2', '--endpoints', node.url])).toMatchObject({
    code: 1,
    stderr: 'synod: revision 2 was compacted: the oldest that can be watched is 3 (--rev 3)\n',
  })
})

test('--progress-notify prints the revision up to which nothing has changed', async () => {
  const node = await startedNode({ watchProgressNotifyInterval: '100ms' })
  await runAtEach([node], 'put', 'other', 'a')

  const running = startWatch('k', '--progress-notify', '--endpoints', node.url)
  await running.said(/\n/)

  expect(running.stdout).toMatch(/^(progress notify: 2\n)+$/)
})

test('a watch without permission fails with the same message as other commands', async () => {
  const node = await startedNode({ bcryptCost: 4 })
  for (const name of ['root', 'guest']) await runAtEach([node], 'user', 'add', `${name}:secret`)
  await runAtEach([node], 'user', 'grant-role', 'root', 'root')
  await runAtEach([node], 'auth', 'enable')

  expect(await runCommandInProcess(['watch', 'k', '--user', 'guest:secret', '--endpoints', node.url])).toMatchObject({
    code: 1,
    stderr: 'synod: etcdserver: permission denied\n',
  })
})
