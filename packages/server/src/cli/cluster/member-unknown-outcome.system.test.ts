import { Code, serve } from 'synod/internal/grpc'
import type { Unary } from 'synod/internal/grpc'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { Member as Replica } from 'synod/internal/member'
import { encode } from '../../proto/codec.ts'
import type { Member } from '../../proto/message-types.ts'
import { ProtoWriter } from 'synod/internal/wire'
import { silent } from '../../../test/fixtures/one-node.ts'
import { runCommandInProcess } from '../../../test/fixtures/processes.ts'
import { RealCluster } from '../../../test/fixtures/real-cluster.ts'

// Goal: if a membership change or a leadership transfer may or may not have happened, the command finds out, or says so
// and exits with 3. `RealCluster` runs real members in this process.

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
      // `member add` asks for the engine, which Synod adds to etcd's status response as this protobuf field.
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

    const ended = await runCommandInProcess([
      'member',
      'add',
      'm2',
      '--peer-urls',
      peer,
      '--endpoints',
      `127.0.0.1:${port}`,
    ])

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

    const refused = await runCommandInProcess(['move-leader', dead.name, ...endpoints])
    expect(refused).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(`member ${dead.name} is (unreachable|stopping): fix it first`),
    })

    // Let the leader accept the transfer, as if the member had stopped just after it began.
    using transfer = vi.spyOn(Replica.prototype, 'transfer')
    transfer.mockReturnValueOnce(true)
    const moved = await runCommandInProcess(['move-leader', dead.name, ...endpoints])
    expect(moved).toMatchObject({ code: 3, stderr: expect.stringContaining('leadership may still move') })
    expect(moved.stderr).not.toContain('write')

    // The stopped member can still be removed.
    const removed = await runCommandInProcess(['member', 'remove', dead.name, ...endpoints])
    expect(removed.stdout + removed.stderr).toMatch(/is removed\. If it is running, its process will exit\n$/)
  })
})
