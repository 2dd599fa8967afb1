import { createServer } from 'node:net'
import type { AddressInfo } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { runCommandInProcess, synod } from '../../../test/fixtures/processes.ts'
import type { Running } from '../../../test/fixtures/processes.ts'
import { startedNode } from '../../../test/fixtures/started-node.ts'

// Goal: only one process holds a lock or leadership, and it is released at once when that process stops. Method: run
// the commands as processes, and stop them as Ctrl-C does.
//
// `synod` starts a process, and `said` waits until its output matches. `startedNode` gives a server with the real API,
// but with a fake replica in place of a cluster.

function startCommand([command = '', ...words]: readonly string[], url: string): Running {
  const running = synod([command, '--endpoints', url, ...words])
  onTestFinished(async () => running.kill())
  return running
}

/** All keys. Each process that holds or waits for a lock or an election has one, named NAME/LEASE_ID. */
async function keysAt(url: string): Promise<string[]> {
  const { stdout } = await runCommandInProcess(['get', '', '--prefix', '--keys-only', '--endpoints', url])
  return stdout.split('\n').filter((line) => line !== '')
}

/** Waits until a second process has queued up behind the holder. */
async function untilSecondHasQueued(url: string): Promise<void> {
  while ((await keysAt(url)).length < 2) await new Promise(setImmediate)
}

test("a lock is held until Ctrl-C, and the next holder's command gets its key and revision", async () => {
  const { url } = await startedNode()
  const holder = startCommand(['lock', 'L'], url)
  const [, key = ''] = await holder.said(/^(L\/[0-9a-f]+)\n\n/)

  const next = startCommand(['lock', 'L', '--', 'sh', '-c', 'env; exit 7'], url)
  await untilSecondHasQueued(url)

  holder.signal('SIGINT')
  expect((await holder.ended()).code).toBe(0)

  const { code, stdout: environment } = await next.ended()
  expect(code).toBe(7)
  expect(environment).toMatch(/^ETCD_LOCK_KEY=L\/[0-9a-f]+$/m)
  expect(environment).not.toContain(key)
  // An empty store has revision 1. Then came the first holder's key, the second one's key, and the first one's release.
  expect(environment).toMatch(/^ETCD_LOCK_REV=4$/m)
  expect(await keysAt(url)).toEqual([])
})

test('a process whose lease expired while it waited does not get the lock', async () => {
  const node = await startedNode()
  const holder = startCommand(['lock', 'L'], node.url)
  await holder.said(/^L\/[0-9a-f]+\n\n/)

  // The command does not exist, so an attempt to run it would give another error.
  const waiting = runCommandInProcess(['lock', 'L', '--ttl', '600', '--endpoints', node.url, 'no-such-command'])
  const leases = () => [...node.etcd.member.store.leases.values()]
  // The waiter has queued up once its lease has a key too.
  while (leases().filter(({ keys }) => keys.size > 0).length < 2) await new Promise(setImmediate)

  // Revoke the waiter's lease, and then release the lock.
  const [_holderLease, waiterLease] = leases()
  const ignoreOutcome = { applied: () => {}, readable: () => {}, failed: () => {} }
  node.etcd.member.submit({ type: 'leaseRevoke', id: waiterLease?.id ?? 0n }, ignoreOutcome)
  holder.signal('SIGINT')

  expect(await waiting).toMatchObject({ code: 1, stderr: 'synod: the lease was lost: its key is gone\n' })
})

test('a command that cannot be started leaves no lock behind', async () => {
  const { url } = await startedNode()

  expect(await runCommandInProcess(['lock', 'L', 'no-such-command', '--endpoints', url])).toMatchObject({
    code: 127,
    stderr: 'synod: no-such-command cannot be run: command not found\n',
  })
  expect(await keysAt(url)).toEqual([])
})

test('a command is terminated when its lock may have been lost', async () => {
  const { url } = await startedNode()
  const lockHolder = startCommand(
    ['lock', 'L', '--ttl', '6', '--', 'sh', '-c', 'echo $ETCD_LOCK_KEY; exec sleep 60'],
    url,
  )
  const [, lease = ''] = await lockHolder.said(/^L\/([0-9a-f]+)\n/)

  await runCommandInProcess(['lease', 'revoke', lease, '--endpoints', url])

  const { code, stderr } = await lockHolder.ended()
  expect(stderr).toContain('synod: terminating the command: the lease was lost: ')
  const terminatedBySigterm = 128 + 15
  expect(code).toBe(terminatedBySigterm)
})

test('Ctrl-C interrupts a lock command when no member responds', async () => {
  const connected = Promise.withResolvers<void>()
  const silent = createServer(() => connected.resolve())
  onTestFinished(() => void silent.close())
  await new Promise<void>((resolve) => void silent.listen(0, '127.0.0.1', resolve))
  const { port } = silent.address() as AddressInfo
  const waiting = startCommand(['lock', 'L', '--command-timeout', '600s'], `127.0.0.1:${port}`)
  await connected.promise

  waiting.signal('SIGINT')

  const interruptedBySigint = 128 + 2
  expect((await waiting.ended()).code).toBe(interruptedBySigint)
})

test('listeners see the elected candidate, and the next one when it stops', async () => {
  const { url } = await startedNode()
  const first = startCommand(['elect', 'E', 'one'], url)
  await first.said(/^E\/[0-9a-f]+\none\n$/)

  const listener = startCommand(['elect', '--listen', 'E'], url)
  await listener.said(/^E\/[0-9a-f]+\none\n$/)
  const second = startCommand(['elect', 'E', 'two'], url)
  await untilSecondHasQueued(url)
  expect(second.stdout).toBe('')

  first.signal('SIGTERM')
  await second.said(/^E\/[0-9a-f]+\ntwo\n$/)
  await listener.said(/one\nE\/[0-9a-f]+\ntwo\n$/)
})
