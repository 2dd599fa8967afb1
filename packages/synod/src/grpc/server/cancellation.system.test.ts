import http2 from 'node:http2'
import { afterEach, expect, test } from 'vitest'
import { Code, type Unary } from '../index.ts'
import { startEchoServerWith } from '../../../test/fixtures/grpc/echo-server.ts'
import {
  callMethod,
  connectTo,
  expectEchoWorks,
  framed,
  request,
} from '../../../test/fixtures/grpc/node-http2-client.ts'
import { closeAll } from '../../../test/fixtures/grpc/sample-servers.ts'

// A unary call ends at its deadline, or when its client cancels it. Its handler can see that, and may still respond
// without harm. `framed` adds gRPC's prefix to a message.

afterEach(closeAll)

/** Starts a server whose method `Keep` does not respond, but adds its call to `calls`. */
async function startKeepingCalls(): Promise<{ port: number; calls: Unary[] }> {
  const calls: Unary[] = []
  const { port } = await startEchoServerWith('/test.Echo/Keep', (call) => void calls.push(call))
  return { port, calls }
}

test('a call fails with code 4 at its deadline, and a later response is dropped', async () => {
  const { port, calls } = await startKeepingCalls()
  // The unit `m` is milliseconds.
  const headers = { 'grpc-timeout': '20m' }

  const answer = await request(connectTo(port), '/test.Echo/Keep', framed(Buffer.alloc(0)), { headers })

  expect(answer).toMatchObject({ code: Code.deadlineExceeded, message: 'context deadline exceeded' })
  expect(calls.map(({ cancelled }) => cancelled)).toEqual([true])

  // Neither of these may throw.
  calls[0]?.respond(Buffer.alloc(1))
  calls[0]?.fail(Code.cancelled, 'late')
})

test('a client can cancel a call, and a later response is dropped', async () => {
  const { port, calls } = await startKeepingCalls()
  const client = connectTo(port)

  const stream = client.request({ ':method': 'POST', ':path': '/test.Echo/Keep', 'content-type': 'application/grpc' })
  stream.on('error', () => {})
  stream.end(framed(Buffer.alloc(0)))
  // Once a later call has its response, the server has handled all earlier frames.
  await callMethod(client, '/test.Echo/Echo')
  expect(calls.map(({ cancelled }) => cancelled)).toEqual([false])

  stream.close(http2.constants.NGHTTP2_CANCEL)
  await callMethod(client, '/test.Echo/Echo')
  expect(calls.map(({ cancelled }) => cancelled)).toEqual([true])

  calls[0]?.respond(Buffer.alloc(1))
  await expectEchoWorks(client)
})
