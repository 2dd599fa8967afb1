import { Code, serve } from 'synod/internal/grpc'
import type { Unary } from 'synod/internal/grpc'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { Member as Replica } from 'synod/internal/member'
import { encode } from '../../proto/codec.ts'
import type { Member } from '../../proto/message-types.ts'
import { ProtoWriter } from 'synod/internal/wire'
import { OneNode, silent } from '../../../test/fixtures/one-node.ts'
import { freePorts } from '../../../test/fixtures/ports.ts'
import { main, runHere, Running, synod, temporaryFolder } from '../../../test/fixtures/processes.ts'
import type { Ended } from '../../../test/fixtures/processes.ts'
import { RealCluster } from '../../../test/fixtures/real-cluster.ts'

// Goal: the commands' output is enough to add, promote, move and remove members. Method: run the commands against
// member processes, which exit when they are removed.
//
// `runHere` runs a `synod` command in this process, and returns its exit code and output. `synod` starts a process, and
// `said` waits until its output matches. `OneNode` gives a server with the real API, but with a fake replica in place
// of a cluster.

/** Runs a command that `synod` printed, as a shell reads it. */
function runPrinted(command: string, ...more: readonly string[]): Running {
  const program = `exec '${process.execPath}' '${main}'`
  const running = new Running('sh', ['-c', [command.replace(/^npx synod/, program), ...more].join(' ')])
  onTestFinished(() => running.kill())
  return running
}

test('a member is added with the printed command, promoted, made leader, and exits with 0 when it is removed', async () => {
  using folder = temporaryFolder()
  const port = await freePorts(5)
  // m1 serves clients at url(0) and peers at url(1). m2 gets the peer URL url(3).
  const url = (i: number): string => `http://127.0.0.1:${port + i}`
  const first = synod([
    'start',
    `--name=m1`,
    `--data-dir=${folder.path}/m1`,
    `--initial-advertise-peer-urls=${url(1)}`,
    `--listen-client-urls=${url(0)}`,
    '--election-timeout=300',
    '--heartbeat-interval=30',
  ])
  onTestFinished(() => first.kill())
  await first.said(/serves clients on/)
  const ask = async (...args: readonly string[]): Promise<Ended> => runHere([...args, '--endpoints', url(0)])
  const repeatUntilOutput = async (pattern: RegExp, ...args: readonly string[]): Promise<string> => {
    for (;;) {
      const { stdout, stderr } = await ask(...args)
      if (pattern.test(stdout + stderr)) return stdout
    }
  }
  expect((await ask('put', 'greeting', 'hello')).code).toBe(0)

  // Add a learner. It cannot be added twice, and cannot be promoted before it has started.
  const added = await ask('member', 'add', 'm2', '--peer-urls', url(3), '--learner')
  expect(added.stderr + added.stdout).toMatch(/^member [0-9a-f]{16} is added to cluster [0-9a-f]{16}, as a learner/)
  const again = await ask('member', 'add', 'm2', '--peer-urls', url(3))
  expect(again).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/Peer URLs already exists \(.* is the address of/),
  })
  const [, learnerId = ''] = added.stdout.split(' ')
  const early = await ask('member', 'promote', learnerId)
  expect(early).toMatchObject({ code: 1, stderr: expect.stringContaining('in sync with leader') })

  // Start it with the printed command, and promote it.
  const command = printedCommand(added)
  const start = (): Running =>
    runPrinted(command, `--data-dir=${folder.path}/m2`, '--election-timeout=300', '--heartbeat-interval=30')
  const second = start()
  await second.said(/serves clients on/)
  await repeatUntilOutput(/m2 +learner/, 'member', 'list')
  await repeatUntilOutput(/\(m2\) is a voter/, 'member', 'promote', 'm2')
  await repeatUntilOutput(/m2 +voter/, 'member', 'list')

  // Make it the leader.
  expect(await ask('move-leader', 'm2')).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/\(m2\) is the leader\n$/),
  })
  const status = await ask('status', '--cluster', '--json')
  expect(JSON.parse(status.stdout)).toMatchObject({
    endpoints: expect.arrayContaining([expect.objectContaining({ name: 'm2', leads: true, isLearner: false })]),
  })

  // Commands find members by their names.
  expect(await ask('member', 'update', 'm3', '--peer-urls', url(4))).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/there is no member m3: the members are .*\(m[12]\), .*\(m[12]\)/),
  })
  expect((await ask('member', 'update', 'm1', '--peer-urls', url(1))).code).toBe(0)
  const taken = await ask('member', 'add', 'm2', '--peer-urls', url(2))
  expect(taken).toMatchObject({ code: 1, stderr: expect.stringContaining('a member named m2 already exists') })

  // Remove it. Its process exits, and exits again if it is restarted.
  expect(await ask('member', 'remove', 'm2', '--json')).toMatchObject({ code: 0 })
  const ended = await second.ended()
  expect(ended.stderr).toMatch(/member [0-9a-f]{16} was removed from the cluster .*data directory may be deleted/)
  expect(ended.code).toBe(0)
  const restarted = await start().ended()
  expect(restarted).toMatchObject({ code: 0, stderr: expect.stringContaining('was removed from the cluster') })

  // A member that is added again has a new identity, so it cannot use its old directory.
  expect((await ask('member', 'add', 'm2', '--peer-urls', url(3))).code).toBe(0)
  expect(await start().ended()).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/removed from the cluster, and member [0-9a-f]{16} was added at .* since: move the/),
  })
  await repeatUntilOutput(/hello/, 'get', 'greeting')
})

/** The command that the output tells the user to run. */
function printedCommand({ stdout }: Ended): string {
  return /\n {2}(npx synod start .*)\n/.exec(stdout)?.[1] ?? ''
}

test('the start command is printed before the member votes, even with --strict-add', async () => {
  using folder = temporaryFolder()
  const port = await freePorts(4)
  // The first member takes url(0) and url(1). The new one has the peer URL url(2), and so serves clients at url(3).
  const url = (i: number): string => `http://127.0.0.1:${port + i}`
  const first = synod([
    'start',
    '--strict-add',
    `--data-dir=${folder.path}/first`,
    `--initial-advertise-peer-urls=${url(1)}`,
    `--listen-client-urls=${url(0)}`,
  ])
  onTestFinished(() => first.kill())
  await first.said(/serves clients on/)

  const added = await runHere(['member', 'add', 'm2', '--peer-urls', url(2), '--endpoints', url(0)])
  expect(added).toMatchObject({ code: 0, stdout: expect.stringContaining(`This example serves clients at ${url(3)}`) })

  const second = runPrinted(printedCommand(added), `--data-dir=${folder.path}/m2`)
  await second.said(/serves clients on/)
  const list = async (): Promise<string> => (await runHere(['member', 'list', '--endpoints', url(3)])).stdout
  await expect.poll(list).toMatch(/m2 +voter/)
})

test('a member that was added but never started has no name, and is identified by its ID', async () => {
  const cluster = await new RealCluster().start(1)
  onTestFinished(() => cluster.stop())
  const ask = async (...args: readonly string[]): Promise<Ended> =>
    runHere(['member', ...args, '--endpoints', cluster.member(1).url])
  expect((await ask('remove', 'm4')).stderr).toMatch(/there is no member m4: the members are [0-9a-f]{16} \(m1\)\n$/)

  const added = await ask('add', 'm4', '--peer-urls', 'http://127.0.0.1:1')
  const [, id = ''] = added.stdout.split(' ')
  for (const command of ['promote', 'remove'])
    expect(await ask(command, 'm4')).toMatchObject({
      code: 1,
      stderr: expect.stringContaining(`has started and joined, so use its ID: ${id} at http://127.0.0.1:1\n`) as string,
    })

  expect(await ask('remove', id)).toMatchObject({
    code: 0,
    stdout: expect.stringContaining(`${id} is removed`) as string,
  })
})

describe('an invalid name or peer URL is rejected before anything is sent', () => {
  const invalidMembers: { name: string; peerUrls?: string; code: number; message: string }[] = [
    { name: 'm1', code: 1, message: 'a member named m1 already exists' },
    { name: 'a b=c,d', code: 2, message: '"a b=c,d": expected 1 to 200 characters without spaces' },
    { name: 'm2', peerUrls: 'http://0.0.0.0:2380', code: 2, message: 'that the other members can connect to' },
    { name: 'm2', peerUrls: 'http://127.0.0.1:0', code: 2, message: 'that the other members can connect to' },
  ]
  test.each(invalidMembers)('$name $peerUrls', async ({ name, peerUrls = 'http://127.0.0.1:1', code, message }) => {
    const node = await new OneNode().start()
    onTestFinished(() => node.stop())
    const change = vi.spyOn(node.replica, 'change')

    const ended = await runHere(['member', 'add', name, '--peer-urls', peerUrls, '--endpoints', node.url])

    expect(ended).toMatchObject({ code, stderr: expect.stringContaining(message) })
    expect(change).not.toHaveBeenCalled()
  })
})

describe('unknown outcomes', () => {
  test.each([
    {
      listed: true,
      code: 0,
      message: /^member 0000000000000007 is added [^]*npx synod start --name=m2 .*--engine=multi-paxos/,
    },
    { listed: false, code: 3, message: /The outcome is unknown: the change may have been made/ },
  ])('the member list resolves whether a member was added ($listed)', async ({ listed, code, message }) => {
    // A fake server that reports an unknown outcome for the addition, and then lists the new member or does not.
    const peer = 'http://10.0.0.2:2380'
    const added: Member = { id: 7n, name: '', peerUrls: [peer], clientUrls: [], isLearner: true }
    let isAddRequested = false
    const list = (call: Unary): void => {
      call.respond(encode('MemberListResponse', { members: isAddRequested && listed ? [added] : [] }))
    }
    const add = (call: Unary): void => {
      isAddRequested = true
      call.fail(Code.unavailable, 'etcdserver: request timed out', { 'synod-outcome': 'unknown' })
    }
    const status = (call: Unary): void => {
      const out = new ProtoWriter().reset()
      const engineField = 1000
      out.text(engineField, 'multi-paxos')
      call.respond(out.finish())
    }
    const server = serve({
      log: silent,
      routes: new Map([
        ['/etcdserverpb.Maintenance/Status', { unary: status }],
        ['/etcdserverpb.Cluster/MemberList', { unary: list }],
        ['/etcdserverpb.Cluster/MemberAdd', { unary: add }],
      ]),
    })
    onTestFinished(() => server.close())
    const { port } = await server.listen('127.0.0.1', 0)

    const ended = await runHere(['member', 'add', 'm2', '--peer-urls', peer, '--endpoints', `127.0.0.1:${port}`])

    expect(ended.stdout + ended.stderr).toMatch(message)
    expect(ended.code).toBe(code)
  })

  test('a leadership transfer to a stopped member is refused, or has an unknown outcome if it has begun', async () => {
    const cluster = await new RealCluster().start(3)
    onTestFinished(() => cluster.stop())
    const leader = await cluster.leader()
    // Stop the member after the leader. Members are numbered from 1.
    const dead = cluster.member((leader % 3) + 1)
    await dead.stop()
    const endpoints = ['--endpoints', cluster.member(leader).url]

    const refused = await runHere(['move-leader', dead.name, ...endpoints])
    expect(refused).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(`member ${dead.name} is (unreachable|stopping): fix it first`),
    })

    // As if the member had stopped just after the transfer began.
    using transfer = vi.spyOn(Replica.prototype, 'transfer')
    transfer.mockReturnValueOnce(true)
    const moved = await runHere(['move-leader', dead.name, ...endpoints])
    expect(moved).toMatchObject({ code: 3, stderr: expect.stringContaining('leadership may still move') })
    expect(moved.stderr).not.toContain('write')

    const removed = await runHere(['member', 'remove', dead.name, ...endpoints])
    expect(removed.stdout + removed.stderr).toMatch(/is removed\. If it is running, its process will exit\n$/)
  })
})

test('cluster dev reports a removed member, and does not treat it as a failure', async () => {
  using folder = temporaryFolder()
  const port = await freePorts(6)
  const cluster = synod(['cluster', 'dev', '--base-port', String(port), '--data-dir', folder.path])
  onTestFinished(() => cluster.kill())
  await cluster.said(/Ctrl-C stops the cluster/)

  // A member publishes its name once it takes part; until then only its id is known.
  const listed = async (): Promise<string> =>
    (await runHere(['member', 'list', '--endpoints', `127.0.0.1:${port}`])).stdout
  await expect.poll(listed).toContain('m2')

  const removed = await runHere(['member', 'remove', 'm2', '--endpoints', `127.0.0.1:${port}`])
  expect(removed.stderr + removed.stdout).toMatch(/\(m2\) is removed/)
  await cluster.said(/m2 was removed from the cluster and has exited/)
  expect(cluster.stdout).not.toContain('To start it')
  expect((await runHere(['put', 'a', '1', '--endpoints', `127.0.0.1:${port}`])).code).toBe(0)

  cluster.signal('SIGINT')
  expect((await cluster.ended()).code).toBe(0)

  // After a restart, it does not wait for the removed member.
  const again = synod(['cluster', 'dev', '--base-port', String(port), '--data-dir', folder.path])
  onTestFinished(() => again.kill())
  await again.said(/Ctrl-C stops the cluster/)
  expect(again.stdout).toContain('m2 was removed from the cluster and has exited')
  expect(again.stdout).toMatch(/m1 .*pid \d+[^]*m3 .*pid \d+/)
  expect(again.stdout).not.toMatch(/m2 .*pid/)
  // Each member has two ports, so these are the client ports of m1 and m3.
  expect(again.stdout).toContain(`status --endpoints 127.0.0.1:${port},127.0.0.1:${port + 4}\n`)
  again.signal('SIGINT')
  expect((await again.ended()).code).toBe(0)
})
