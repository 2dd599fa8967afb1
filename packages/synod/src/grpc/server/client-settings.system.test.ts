import type http2 from 'node:http2'
import { afterEach, expect, test } from 'vitest'
import { Code } from '../index.ts'
import { failedPrecondition, fillByte, startEchoServer } from '../../../test/fixtures/grpc/echo-server.ts'
import {
  callMethod,
  connectTo,
  expectEchoWorks,
  prefixLength,
  type Answer,
} from '../../../test/fixtures/grpc/node-http2-client.ts'
import { closeAll } from '../../../test/fixtures/grpc/sample-servers.ts'

// The gRPC server's responses arrive intact, however the client sets HTTP/2's flow control window and header table.

afterEach(closeAll)

/** Asks for a response of `size` bytes, which all have the value `fillByte`. */
async function requestBytes(client: http2.ClientHttp2Session, size: number): Promise<Answer> {
  const message = Buffer.alloc(4)
  message.writeUInt32BE(size)
  return callMethod(client, '/test.Echo/Large', message)
}

test('large responses pass concurrently through the smallest windows', async () => {
  const { port } = await startEchoServer()
  const client = connectTo(port, { settings: { initialWindowSize: 1000 } })
  const sizes = [300_000, 10, 100_000, 65_536]

  const answers = await Promise.all(sizes.map((size) => requestBytes(client, size)))

  for (const { code } of answers) expect(code).toBe(Code.ok)
  const messages = answers.map(({ body }) => body.subarray(prefixLength))
  expect(messages.map(({ length }) => length)).toEqual(sizes)
  for (const message of messages) expect(message.every((byte) => byte === fillByte)).toBe(true)
})

test('a response pauses while its window is negative, and resumes when it grows', async () => {
  const { port } = await startEchoServer()
  const client = connectTo(port)

  const pending = requestBytes(client, 400_000)
  // Lowering this setting also shrinks the window of the open stream, below zero if bytes have already been sent.
  for (const initialWindowSize of [0, 100_000, 1, 65_535]) client.settings({ initialWindowSize })

  const answer = await pending
  expect(answer.body.length).toBe(prefixLength + 400_000)
})

test('a client without a header table gets the same responses', async () => {
  const { port } = await startEchoServer()
  const client = connectTo(port, { settings: { headerTableSize: 0 } })

  // The server caches encoded headers, so repeat the calls.
  for (let i = 0; i < 3; i++) {
    await expectEchoWorks(client, Buffer.alloc(3))
    const failure = await callMethod(client, '/test.Echo/Fail', Buffer.alloc(3))
    expect(failure.code).toBe(failedPrecondition)
  }
})
