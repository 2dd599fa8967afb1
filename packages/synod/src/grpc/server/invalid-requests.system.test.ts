import http2 from 'node:http2'
import { afterEach, expect, test } from 'vitest'
import { Code } from '../index.ts'
import { startEchoServer } from '../../../test/fixtures/grpc/echo-server.ts'
import {
  callMethod,
  connectTo,
  expectEchoWorks,
  framed,
  prefixLength,
  request,
  type Answer,
} from '../../../test/fixtures/grpc/node-http2-client.ts'
import { closeAll } from '../../../test/fixtures/grpc/sample-servers.ts'

// The gRPC server refuses an invalid request with a reason, and the connection stays usable. `request` sends any bytes
// as the body, and `framed` adds gRPC's prefix to a message. In a response, `status` is the HTTP status, and `code` is
// the gRPC status.

const compressedFlag = 1

afterEach(closeAll)

test.each([
  { path: '/test.Echo/Nope', message: 'unknown method Nope for service test.Echo' },
  { path: '/nope.Nope/Nope', message: 'unknown service nope.Nope' },
  { path: '/nope', message: 'malformed method name: "/nope"' },
])('$path fails with code 12', async ({ path, message }) => {
  const { port } = await startEchoServer()

  const answer = await callMethod(connectTo(port), path)

  expect(answer).toMatchObject({ status: 200, code: Code.unimplemented, message })
})

test('an unknown streaming call fails before the client has finished sending', async () => {
  const { port } = await startEchoServer()
  const client = connectTo(port)

  const answer = await request(client, '/etcdserverpb.Watch/Watch', framed(Buffer.alloc(10)), { end: false })

  expect(answer).toMatchObject({
    code: Code.unimplemented,
    message: 'unknown service etcdserverpb.Watch',
    reset: http2.constants.NGHTTP2_NO_ERROR,
  })
  await expectEchoWorks(client)
})

const oneByte = Buffer.alloc(1)

test.each<{ name: string; body?: Buffer; headers?: http2.OutgoingHttpHeaders; expected: Partial<Answer> }>([
  { name: 'no message', expected: { code: Code.internal, message: 'the request has no message' } },
  { name: 'half a prefix', body: Buffer.from([0, 0]), expected: { code: Code.internal } },
  {
    name: 'half a message',
    body: framed(Buffer.alloc(9, 1)).subarray(0, prefixLength + 1),
    expected: { code: Code.internal },
  },
  { name: 'two messages', body: Buffer.concat([framed(oneByte), framed(oneByte)]), expected: { code: Code.internal } },
  {
    name: 'a compressed message',
    body: framed(oneByte, compressedFlag),
    headers: { 'grpc-encoding': 'gzip' },
    expected: { code: Code.unimplemented, message: 'grpc: Decompressor is not installed for grpc-encoding "gzip"' },
  },
  {
    name: 'a compressed flag without an encoding',
    body: framed(oneByte, compressedFlag),
    expected: { code: Code.internal, message: 'grpc: compressed flag set with identity or empty encoding' },
  },
  {
    name: 'a wrong content-type',
    body: framed(oneByte),
    headers: { 'content-type': 'application/json' },
    expected: { status: 415 },
  },
  { name: 'GET', headers: { ':method': 'GET' }, expected: { status: 405 } },
  {
    name: 'a malformed deadline',
    body: framed(oneByte),
    headers: { 'grpc-timeout': '1 hour' },
    expected: { status: 400, code: Code.internal, message: 'malformed grpc-timeout: "1 hour"' },
  },
])('$name is refused with a reason', async ({ body, headers, expected }) => {
  const { port } = await startEchoServer()
  const client = connectTo(port)

  const answer = await request(client, '/test.Echo/Echo', body, { headers })

  expect(answer).toMatchObject(expected)
  await expectEchoWorks(client, oneByte)
})

test('a message at the limit is accepted, and a larger one is refused with its size and the limit', async () => {
  const { port } = await startEchoServer()
  const client = connectTo(port)
  const limit = 2 * 1024 * 1024

  const atLimit = await callMethod(client, '/test.Echo/Echo', Buffer.alloc(limit, 'x'))
  expect(atLimit.code).toBe(Code.ok)
  expect(atLimit.body.equals(framed(Buffer.alloc(limit, 'x')))).toBe(true)

  // The size and the error text are those in a recorded transcript of etcd (testdata/etcd-api/limits.jsonl).
  const tooLarge = await callMethod(client, '/test.Echo/Echo', Buffer.alloc(2_101_256))
  expect(tooLarge).toMatchObject({
    code: Code.resourceExhausted,
    message: 'grpc: received message larger than max (2101256 vs. 2097152)',
  })

  // Send more than the connection's window of 4 MiB. This would hang if the refused bytes still counted against it.
  for (let i = 0; i < 6; i++) await expectEchoWorks(client, Buffer.alloc(1024 * 1024))
})
