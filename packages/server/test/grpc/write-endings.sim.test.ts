import { setTimeout as sleep } from 'node:timers/promises'
import { present, Rejected, Unknown } from 'synod/internal/core'
import { putOf, rangeOf } from 'synod/internal/store'
import { describe, expect, test } from 'vitest'
import { ErrorCode, FrameType } from '../../../synod/src/grpc/http2/frames.ts'
import { frame, number } from '../../../synod/test/fixtures/grpc/raw-client.ts'
import { askHttp } from '../fixtures/ask-http.ts'
import { grpcCodes } from '../fixtures/grpc-codes.ts'
import { listMembers, unusedUrl } from '../fixtures/membership/listed-members.ts'
import { OneNode } from '../fixtures/one-node.ts'
import { simulateMembers, type SimulatedMember } from '../fixtures/simulated-cluster.ts'
import { inSimulatedTime } from '../fixtures/simulated-time.ts'
import { until } from '../fixtures/until.ts'
import { RawCall, streamId, type Ending } from './raw-call.ts'

// Goal: once a write may have been applied, its call never ends in a way that makes a client repeat it, or take it for
// rejected. The rule is "A write is never repeated" in docs/concepts/guarantees.md, and `isAllowed` is its translation.
//
// Method: each test brings about one ending in simulated time, and reads it from the HTTP/2 frames.
// packages/server/interop/go/endings.go does the same with etcd's Go client.

function isAllowed(ending: Ending, isPastDeadline: boolean): boolean {
  switch (ending.by) {
    case 'status': {
      const { unknown, internal, unavailable, deadlineExceeded } = grpcCodes
      const codes: number[] = [unknown, internal, unavailable, ...(isPastDeadline ? [deadlineExceeded] : [])]
      return ending.outcome === 'unknown' && codes.includes(ending.code)
    }
    case 'reset':
      return ending.code !== ErrorCode.cancel && ending.code !== ErrorCode.refusedStream
    case 'close':
      return !ending.isDisowned
  }
}

const deadlineMs = 2000
const withDeadline = { 'grpc-timeout': `${deadlineMs}m` }

async function endingOf(call: RawCall): Promise<Ending> {
  await until(() => call.ending !== undefined, 20_000)
  return present(call.ending, 'the call has ended')
}

/** Waits for the call's end, and checks it against the rule. `by` shows that the test has caused the intended ending. */
async function expectAllowedEnding(call: RawCall, by: Ending['by'], { isPastDeadline = false } = {}): Promise<void> {
  const ending = await endingOf(call)
  expect({ ...ending, isAllowed: isAllowed(ending, isPastDeadline) }).toMatchObject({ by, isAllowed: true })
}

const put = { key: btoa('written'), value: btoa('v') }
const largeRange = { key: btoa('large') }
/** A write whose response exceeds the flow-control window. */
const putAndRange = { success: [{ requestPut: put }, { requestRange: largeRange }] }

/** Runs a test on one member, which has memory for one large response at a time. */
async function onNode(body: (node: OneNode) => Promise<void>): Promise<void> {
  await inSimulatedTime(async () => {
    const node = await new OneNode({}, {}, { totalBytesMax: 50_000, stallTimeoutMs: 1200 }).start()
    node.etcd.member.store.apply(putOf(Buffer.from('large'), Buffer.alloc(100_000)))
    await body(node)
  })
}

function hasKey({ etcd }: OneNode, key: string): boolean {
  const found = etcd.member.store.range(rangeOf(Buffer.from(key)))
  return found.type === 'range' && found.count === 1
}

/** Asks for another large response, for which the member must drop a stalled one. */
function claimMemory({ port }: OneNode): void {
  RawCall.grpc(port, 'KV/Range', largeRange)
}

describe('a write whose response has stalled', () => {
  interface Cause {
    readonly when: string
    readonly by: Ending['by']
    readonly happen: (node: OneNode, call: RawCall) => unknown
  }

  const noFlags = 0
  const causes: Cause[] = [
    { when: 'its memory is needed', by: 'reset', happen: claimMemory },
    { when: 'a shutdown runs out of time', by: 'close', happen: async ({ grpc }) => grpc.drain(100) },
    { when: 'the member stops at once', by: 'close', happen: async (node) => node.stop() },
    {
      when: 'its client causes a stream error',
      by: 'reset',
      happen: (_, call) => call.send(frame(FrameType.windowUpdate, noFlags, streamId, number(0))),
    },
    {
      when: 'its client causes a connection error',
      by: 'close',
      happen: (_, call) => call.send(frame(FrameType.windowUpdate, noFlags, 0, number(0))),
    },
    {
      when: 'a shutdown sends its final GOAWAY',
      by: 'close',
      happen: async ({ grpc }, call) => {
        const drained = grpc.drain(100)
        const ack = 1
        call.send(frame(FrameType.ping, ack, 0, Buffer.alloc(8)))
        await drained
      },
    },
  ]

  test.each(causes)('is not repeated when $when', ({ by, happen }) =>
    onNode(async (node) => {
      const call = RawCall.grpc(node.port, 'KV/Txn', putAndRange)
      await call.begun()
      expect(hasKey(node, 'written')).toBe(true)

      await happen(node, call)

      await expectAllowedEnding(call, by)
    }),
  )

  test('is not repeated when its deadline passes', () =>
    onNode(async (node) => {
      const call = RawCall.grpc(node.port, 'KV/Txn', putAndRange, withDeadline)

      await expectAllowedEnding(call, 'reset', { isPastDeadline: true })
    }))

  test('in the JSON gateway is not repeated when its memory is needed', () =>
    onNode(async (node) => {
      const call = RawCall.json(node.port, '/v3/kv/txn', putAndRange)
      await call.begun()

      claimMemory(node)

      await expectAllowedEnding(call, 'reset')
    }))

  test('gets nothing more once its client has canceled it', () =>
    onNode(async (node) => {
      const call = RawCall.grpc(node.port, 'KV/Txn', putAndRange)
      await call.begun()

      call.send(frame(FrameType.rstStream, noFlags, streamId, number(ErrorCode.cancel)))
      await until(() => node.budget.usedBytes === 0)

      await sleep(1000)
      expect(call.ending).toBe(undefined)
    }))
})

test('a read whose response has stalled is canceled, so that its client tries again', () =>
  onNode(async (node) => {
    const call = RawCall.grpc(node.port, 'KV/Range', largeRange)
    await call.begun()

    claimMemory(node)

    expect(await endingOf(call)).toEqual({ by: 'reset', code: ErrorCode.cancel })
  }))

describe('a write without a response', () => {
  test.each(['timeout', 'stopping'] as const)('is unknown after the failure "%s", also in the gateway', (code) =>
    onNode(async (node) => {
      node.replica.failure = new Unknown('the member has lost track of the write', { code })

      const call = RawCall.grpc(node.port, 'KV/Put', put)
      const overHttp1 = await askHttp(node.port, 'POST', '/v3/kv/put', JSON.stringify(put))

      await expectAllowedEnding(call, 'status')
      expect(overHttp1.headers).toMatchObject({ 'synod-outcome': 'unknown' })
    }),
  )

  test('is unknown if its handler throws', () =>
    onNode(async (node) => {
      node.replica.submit = () => {
        throw new Error('a bug')
      }

      await expectAllowedEnding(RawCall.grpc(node.port, 'KV/Put', put), 'status')
    }))

  test('exceeds its deadline no earlier than its client does', () =>
    onNode(async (node) => {
      // The write never gets a result.
      node.replica.submit = () => {}
      const call = RawCall.grpc(node.port, 'KV/Put', put, withDeadline)

      await sleep(deadlineMs - 1)
      expect(call.ending).toBe(undefined)

      await expectAllowedEnding(call, 'status', { isPastDeadline: true })
    }))

  test('is unknown if its response is too large', () =>
    onNode(async (node) => {
      node.etcd.member.store.apply(putOf(Buffer.from('large'), Buffer.alloc(3_000_000)))
      const ranges = Array.from({ length: 120 }, () => ({ requestRange: largeRange }))

      const call = RawCall.grpc(node.port, 'KV/Txn', { success: [{ requestPut: put }, ...ranges] })

      await expectAllowedEnding(call, 'status')
      expect(hasKey(node, 'written')).toBe(true)
    }))
})

describe.each([
  { method: 'Lock/Lock', request: { name: btoa('L') } },
  { method: 'Election/Campaign', request: { name: btoa('L'), value: btoa('v') } },
])('$method', ({ method, request }) => {
  const noLeader = new Rejected('no leader', { code: 'no-leader' })

  /** Lets lease 1 hold the lock, and returns a call that waits for it with lease 2. */
  async function waitBehindHolder(node: OneNode): Promise<RawCall> {
    for (const id of [1n, 2n]) node.etcd.member.store.apply({ type: 'leaseGrant', id, ttlSeconds: 100 })
    await endingOf(RawCall.grpc(node.port, method, { ...request, lease: 1 }))

    const call = RawCall.grpc(node.port, method, { ...request, lease: 2 })
    await until(() => node.etcd.watches.waiting.size === 1)
    return call
  }

  const revoke = async ({ port }: OneNode, ID: number): Promise<unknown> =>
    askHttp(port, 'POST', '/v3/lease/revoke', JSON.stringify({ ID }))

  test('is unknown if it gets the lock, but cannot confirm that', () =>
    onNode(async (node) => {
      const call = await waitBehindHolder(node)
      node.replica.read = (context) => context.failed(noLeader)

      await revoke(node, 1)

      await expectAllowedEnding(call, 'status')
      expect(hasKey(node, 'L/2')).toBe(true)
    }))

  test('is unknown if its lease ends while it waits', () =>
    onNode(async (node) => {
      const call = await waitBehindHolder(node)

      await revoke(node, 2)

      await expectAllowedEnding(call, 'status')
    }))

  test('is unknown if the member stops while it waits', () =>
    onNode(async (node) => {
      const call = await waitBehindHolder(node)

      node.etcd.watches.stop()

      await expectAllowedEnding(call, 'status')
    }))

  test('is unknown if it has got a lease, and its key is then rejected', () =>
    onNode(async (node) => {
      const submit = node.replica.submit.bind(node.replica)
      node.replica.submit = (operation, context) => {
        const hasLease = node.etcd.member.store.leases.count > 0
        if (hasLease) node.replica.failure = noLeader
        submit(operation, context)
      }

      await expectAllowedEnding(RawCall.grpc(node.port, method, request), 'status')
    }))

  test('is rejected if its first step is', () =>
    onNode(async (node) => {
      const call = RawCall.grpc(node.port, method, { ...request, lease: 99 })

      expect(await endingOf(call)).toMatchObject({ by: 'status', outcome: 'rejected' })
    }))
})

describe('in a cluster', () => {
  const portOf = ({ url }: SimulatedMember): number => Number(new URL(url).port)

  test.each(['raft', 'multi-paxos'] as const)('%s: a forwarded write is unknown if the quorum is lost', (engine) =>
    simulateMembers(3, { engine }, async (cluster) => {
      const leader = cluster.member(await cluster.leader())
      const [follower, other] = cluster.members.filter((member) => member !== leader)
      const port = portOf(present(follower, 'there are two followers'))

      // The follower still takes the leader for alive, and sends it the write.
      const call = RawCall.grpc(port, 'KV/Put', put)
      const submitted = async (): Promise<boolean> =>
        /^etcd_server_proposals_pending 1$/m.test((await askHttp(port, 'GET', '/metrics')).text)
      await Promise.all([other?.stop(), leader.stop()])
      await cluster.until(submitted)

      await expectAllowedEnding(call, 'status')
    }),
  )

  test('a strict MemberAdd is unknown if the new member is removed before it votes', () =>
    simulateMembers(1, { strictAdd: true }, async (cluster) => {
      const call = RawCall.grpc(portOf(cluster.member(1)), 'Cluster/MemberAdd', { peerURLs: [unusedUrl] })
      await cluster.until(async () => (await listMembers(cluster)).length === 2)
      const added = (await listMembers(cluster)).find(({ isLearner }) => isLearner === true)

      await cluster.ask(1, 'Cluster/MemberRemove', { ID: present(added, 'the new member is a learner').ID })

      await expectAllowedEnding(call, 'status')
    }))
})
