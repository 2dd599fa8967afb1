import { expect, test } from 'vitest'
import { Rejected as MemberRejected, Unknown as MemberUnknown } from 'synod/internal/core'
import type { Unary } from 'synod/internal/grpc'
import { grpcCodes } from '../../server/test/fixtures/grpc-codes.ts'
import { startedNode } from '../../server/test/fixtures/started-node.ts'
import { connectForTest } from '../test/fixtures/client/connect-for-test.ts'
import { startScriptedServer } from '../test/fixtures/client/scripted-server.ts'
import { Rejected, Unknown } from './api/index.ts'

// A failed call is `Rejected` if it certainly had no effect, and `Unknown` if it may have had one. The client must
// never confuse the two, and never resend a write that may have been applied.
//
// Each `startedNode` is an independent server with its own store. Setting `replica.failure` makes it fail every call.

test('a write that may have been applied is unknown and is not resent, but a read fails over', async () => {
  const first = await startedNode()
  const second = await startedNode()
  const kv = connectForTest([first.url, second.url])
  first.replica.failure = new MemberUnknown('no answer in time', { code: 'timeout' })

  await expect(kv.put('a', '1')).rejects.toBeInstanceOf(Unknown)

  // A new store is at revision 1, so the second member has not received the write.
  expect(second.etcd.member.store.revision).toBe(1)
  expect(await kv.get('a')).toBeUndefined()
})

test('a write that was certainly not applied goes to another member, and is rejected if there is none', async () => {
  const first = await startedNode()
  const second = await startedNode()
  first.replica.failure = new MemberRejected('no leader', { code: 'no-leader' })

  await connectForTest([first.url, second.url]).put('a', '1')
  // A new store is at revision 1, so the second member has applied the write.
  expect(second.etcd.member.store.revision).toBe(2)

  await expect(connectForTest(first.url).put('a', '1')).rejects.toBeInstanceOf(Rejected)
})

test.each([
  { code: grpcCodes.unavailable, message: 'etcdserver: request timed out', outcome: Unknown },
  { code: grpcCodes.unavailable, message: 'etcdserver: leader changed', outcome: Unknown },
  {
    code: grpcCodes.resourceExhausted,
    message: 'grpc: trying to send message larger than max (3 vs. 2)',
    outcome: Unknown,
  },
  { code: grpcCodes.resourceExhausted, message: 'etcdserver: mvcc: database space exceeded', outcome: Rejected },
  { code: grpcCodes.permissionDenied, message: 'etcdserver: permission denied', outcome: Rejected },
])(
  'pitfall G2: after "$message" from etcd, a write is neither lost nor repeated',
  async ({ code, message, outcome }) => {
    let attempts = 0
    const put = (call: Unary): void => {
      attempts++
      call.fail(code, message)
    }
    const both = [await startScriptedServer({ 'KV/Put': put }), await startScriptedServer({ 'KV/Put': put })]

    await expect(connectForTest(both).put('a', '1')).rejects.toBeInstanceOf(outcome)
    expect(attempts).toBe(1)
  },
)

test('a response that cannot be decoded leaves the outcome of a write unknown', async () => {
  const url = await startScriptedServer({ 'KV/Put': (call) => call.respond(Uint8Array.of(0xff)) })

  await expect(connectForTest(url).put('a', '1')).rejects.toBeInstanceOf(Unknown)
})

test('the errors of the client and of `replicate` have the same names', () => {
  const ofMember = [new MemberRejected('', { code: 'no-leader' }), new MemberUnknown('', { code: 'timeout' })]
  const ofClient = [new Rejected('', grpcCodes.unavailable), new Unknown('')]

  expect(ofClient.map(({ name }) => name)).toEqual(ofMember.map(({ name }) => name))
})
