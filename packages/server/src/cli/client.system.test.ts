import { connect, createServer } from 'node:net'
import type { AddressInfo, Socket } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import type { OneNode } from '../../test/fixtures/one-node.ts'
import { runCommandInProcess } from '../../test/fixtures/processes.ts'
import { startedNode } from '../../test/fixtures/started-node.ts'

// Goal: a command that one member certainly did not execute is retried at the next. Method: run commands against two
// endpoints, of which the first cannot serve.
//
// Exit code 1 is a "definite" failure: the write was not applied. An unknown outcome would say so, and exit with 3.
//
// `startedNode` gives a server with the real API, but with a fake replica in place of a cluster: a test sets the fields
// of `replica` to simulate failures.

const unavailableMembers: { what: string; makeUnavailable: (node: OneNode) => void; message: string }[] = [
  {
    what: 'a learner',
    makeUnavailable: ({ replica }) => {
      replica.membership = { ...replica.membership, voters: ['f'.repeat(16)], learners: [replica.self] }
    },
    message: 'rpc not supported for learner',
  },
  {
    what: 'a member that was removed',
    makeUnavailable: ({ replica }) => {
      replica.isRemoved = true
    },
    message: 'server stopped (this member was removed from the cluster)',
  },
]

test.each(unavailableMembers)(
  '$what is skipped, and as the only endpoint gives a definite failure',
  async ({ makeUnavailable, message }) => {
    const first = await startedNode()
    const second = await startedNode()
    makeUnavailable(first)
    const both = ['--endpoints', `${first.url},${second.url}`]

    expect(await runCommandInProcess(['put', 'a', '1', ...both])).toMatchObject({ code: 0, stderr: '' })
    expect(await runCommandInProcess(['get', 'a', ...both])).toMatchObject({ code: 0, stdout: 'a\n1\n' })
    expect(await runCommandInProcess(['member', 'list', ...both])).toMatchObject({ code: 0, stderr: '' })

    const alone = await runCommandInProcess(['put', 'a', '1', '--endpoints', first.url])
    expect(alone).toMatchObject({ code: 1, stderr: expect.stringContaining(message) })
    expect(alone.stderr).not.toContain('unknown')
  },
)

test('an empty entry in --endpoints is reported', async () => {
  const { url } = await startedNode()

  for (const endpoints of [',', `${url},`])
    expect(await runCommandInProcess(['status', '--endpoints', endpoints])).toMatchObject({
      code: 2,
      stderr: expect.stringContaining('--endpoints: an entry is empty: expected http://host:port') as string,
    })
})

/** Returns the URL of a server that accepts connections, and does nothing with them except call `onConnection`. */
async function rawServer(onConnection: (socket: Socket) => void = () => {}): Promise<string> {
  const sockets: Socket[] = []
  const server = createServer((socket) => {
    sockets.push(socket.on('error', () => {}))
    onConnection(socket)
  })
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy()
    server.close()
  })
  await new Promise<void>((resolve) => void server.listen(0, '127.0.0.1', resolve))
  const { port } = server.address() as AddressInfo
  return `http://127.0.0.1:${port}`
}

test('a frozen member that accepts connections is skipped, and gives a definite failure', async () => {
  // A server that never responds looks like a member whose process is frozen.
  const frozen = await rawServer()
  const node = await startedNode()
  const both = ['--endpoints', `${frozen},${node.url}`]

  for (const command of [
    ['put', 'a', '1'],
    ['get', 'a'],
    ['del', 'a'],
    ['alarm', 'disarm'],
    ['member', 'list'],
    ['move-leader', 'm1'],
  ])
    expect(await runCommandInProcess([...command, ...both]), command.join(' ')).toMatchObject({ code: 0, stderr: '' })

  const alone = await runCommandInProcess(['put', 'a', '1', '--endpoints', frozen, '--command-timeout', '300ms'])
  expect(alone).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('is unresponsive, so the request was not sent'),
  })
  expect(alone.stderr).not.toContain('unknown')
})

test('a slow member is still used if no other one is ready sooner', async () => {
  const node = await startedNode()
  // This server forwards to the node, but only after 1.5 s.
  const slow = await rawServer((socket) => {
    setTimeout(() => socket.pipe(connect(node.port, '127.0.0.1')).pipe(socket), 1500)
  })

  const frozen = await rawServer()

  const put = await runCommandInProcess(['put', 'a', '1', '--endpoints', `${slow},${frozen}`])

  expect(put).toMatchObject({ code: 0, stderr: '' })
  // An empty store has revision 1, so the write was applied exactly once.
  expect(node.etcd.member.store.revision).toBe(2)
})
