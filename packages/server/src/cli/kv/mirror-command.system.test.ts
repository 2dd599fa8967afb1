import { once } from 'node:events'
import { connect, createServer, type AddressInfo, type Socket } from 'node:net'
import { pipeline } from 'node:stream'
import { expect, onTestFinished, test } from 'vitest'
import type { OneNode } from '../../../test/fixtures/one-node.ts'
import { runCommandInProcess, synod } from '../../../test/fixtures/processes.ts'
import type { Running } from '../../../test/fixtures/processes.ts'
import { startedNode } from '../../../test/fixtures/started-node.ts'

// Goal: the destination gets every key, and then every change. Method: run `synod make-mirror` as a process between two
// nodes. An empty store has revision 1, and each write adds one.
//
// `synod` starts a process, and `said` waits until its output matches. `startedNode` gives a server with the real API,
// but with a fake replica in place of a cluster. A low `bcryptCost` makes logins fast.

/** Runs a command that must succeed, and returns its output. */
async function runAt({ url }: OneNode, command: string, ...words: readonly string[]): Promise<string> {
  const { stdout, stderr } = await runCommandInProcess([command, '--endpoints', url, ...words])
  expect(stderr).toBe('')
  return stdout
}

function mirror(from: OneNode, to: Pick<OneNode, 'url'>, ...flags: readonly string[]): Running {
  const running = synod(['make-mirror', to.url, '--endpoints', from.url, ...flags])
  onTestFinished(async () => running.kill())
  return running
}

async function twoClusters(): Promise<[OneNode, OneNode]> {
  return [await startedNode(), await startedNode()]
}

test('copies keys and changes, and resumes after an interruption', async () => {
  const [from, to] = await twoClusters()
  for (const key of ['a/1', 'a/2', 'b']) await runAt(from, 'put', key, key)

  // The initial copy has the two keys with the prefix.
  const first = mirror(from, to, '--prefix', 'a/', '--dest-prefix', 'copy/')
  await first.said(/^2 changes written; the destination has everything up to revision 4\n/)

  // A later deletion reaches the destination, where a watch shows all changes to the copies.
  await runAt(from, 'del', 'a/1')
  const watch = synod(['watch', 'copy/', '--prefix', '--rev', '1', '--endpoints', to.url])
  onTestFinished(async () => watch.kill())
  await watch.said(/DELETE\ncopy\/1\n/)

  // When it is stopped, it prints the revision after which to resume.
  first.signal('SIGINT')
  expect(await first.ended()).toMatchObject({ code: 0, stdout: expect.stringContaining('up to revision 5\n') })
  await runAt(from, 'put', 'a/3', 'later')
  mirror(from, to, '--prefix', 'a/', '--dest-prefix', 'copy/', '--rev', '6')
  await watch.said(/PUT\ncopy\/3\nlater\n/)
  expect(await runAt(to, 'get', '', '--prefix')).toBe('copy/2\na/2\ncopy/3\nlater\n')
})

test('warns if it is interrupted during the initial copy', async () => {
  const [from, to] = await twoClusters()
  await runAt(from, 'put', 'a/1', 'value')
  // The destination is behind a gate, which lets the first write through only after the signal.
  const gate = createServer().listen(0, '127.0.0.1')
  onTestFinished(() => void gate.close())
  await once(gate, 'listening')
  const url = `http://127.0.0.1:${(gate.address() as AddressInfo).port}`
  const running = mirror(from, { url }, '--prefix', 'a/', '--dest-prefix', 'copy/')
  const [socket] = (await once(gate, 'connection')) as [Socket]

  running.signal('SIGINT')
  const destination = connect(Number(new URL(to.url).port), '127.0.0.1')
  // Either side may reset its connection at the end.
  pipeline(socket, destination, socket, () => destination.destroy())

  expect(await running.ended()).toMatchObject({ code: 130, stderr: expect.stringContaining('may be incomplete') })
})

/** Callbacks for a write whose outcome the test does not need. */
const ignored = { applied: () => {}, readable: () => {}, failed: () => {} }

test('copies more keys than fit in one response or transaction, including large ones', async () => {
  const [from, to] = await twoClusters()
  const { store } = from.etcd.member
  const largeValue = new Uint8Array(300_000)
  const keyCount = 260
  const largeKeyCount = 6
  for (let i = 0; i < keyCount; i++) {
    const key = Buffer.from(`key ${i}`)
    const put = { type: 'put', key, value: i < largeKeyCount ? largeValue : key, lease: 0n } as const
    from.etcd.member.submit({ ...put, prevKv: false, ignoreValue: false, ignoreLease: false }, ignored)
  }
  // Wait until all are applied, after the initial revision 1.
  while (store.revision < 1 + keyCount) await new Promise(setImmediate)

  await mirror(from, to).said(/^260 changes written/)
  expect(await runAt(to, 'get', '', '--prefix', '--count-only')).toBe('260\n')
})

test('a cluster is mirrored into itself only under another prefix', async () => {
  const node = await startedNode()
  await runAt(node, 'put', 'a/1', '1')

  for (const flags of [[], ['--prefix', 'a/', '--dest-prefix', 'a/b/']])
    expect((await mirror(node, node, ...flags).ended()).stderr).toContain('the destination is the same cluster')

  await mirror(node, node, '--prefix', 'a/', '--dest-prefix', 'b/').said(/^1 changes written/)
  expect(await runAt(node, 'get', 'b/1')).toBe('b/1\n1\n')
})

test('changes that were compacted are not skipped', async () => {
  const [from, to] = await twoClusters()
  for (const value of ['1', '2', '3']) await runAt(from, 'put', 'a', value)
  await runAt(from, 'compaction', '4')

  expect(await mirror(from, to, '--rev', '2').ended()).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('revision 2 was compacted, so changes are lost: start again without --rev'),
  })
})

test('a missing TLS file for the destination is reported with its --dest- flag', async () => {
  const { code, stderr } = await runCommandInProcess([
    'make-mirror',
    'https://127.0.0.1:1',
    '--dest-cacert',
    'missing.crt',
  ])

  expect(code).toBe(1)
  expect(stderr).toContain('--dest-cacert missing.crt cannot be read')
})

test('logs in at the destination with --dest-user', async () => {
  const from = await startedNode()
  const to = await startedNode({ bcryptCost: 4 })
  await runAt(from, 'put', 'a', '1')
  for (const words of ['user add root:pw', 'user grant-role root root', 'auth enable'])
    await runCommandInProcess([...words.split(' '), '--endpoints', to.url])

  const flags = ['--endpoints', from.url, '--dest-user', 'root']
  const running = synod(['make-mirror', to.url, ...flags], { env: { SYNOD_DEST_PASSWORD: 'pw' } })
  onTestFinished(async () => running.kill())
  await running.said(/^1 changes written/)
  expect(await runAt(to, 'get', 'a', '--user', 'root:pw')).toBe('a\n1\n')
})

test('--dest-user without a name is rejected', async () => {
  const [from, to] = await twoClusters()

  expect(
    await runCommandInProcess(['make-mirror', to.url, '--endpoints', from.url, '--dest-user', ':pw']),
  ).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('--dest-user: expected name:password'),
  })
})
