import { afterEach, expect, test } from 'vitest'
import type { Logger } from '../../core/index.ts'
import { Code } from '../index.ts'
import { failedPrecondition, startEchoServer, startEchoServerWith } from '../../../test/fixtures/grpc/echo-server.ts'
import {
  callMethod,
  connectTo,
  expectEchoWorks,
  framed,
  request,
  silentLog,
} from '../../../test/fixtures/grpc/node-http2-client.ts'
import { closeAll } from '../../../test/fixtures/grpc/sample-servers.ts'

// Tests valid unary calls to the gRPC server, made with node:http2. The method `Echo` returns its request, and `Later`
// does so after a delay. In a response, `status` is the HTTP status, and `code` is the gRPC status. `framed` adds
// gRPC's prefix to a message.

afterEach(closeAll)

test('a unary call returns its message and status 0', async () => {
  const { port } = await startEchoServer()
  const client = connectTo(port)

  for (const path of ['/test.Echo/Echo', '/test.Echo/Later', '/test.Echo/Echo']) {
    const answer = await callMethod(client, path, Buffer.from('hello'))
    expect(answer).toMatchObject({ status: 200, code: Code.ok, body: framed(Buffer.from('hello')) })
    expect(answer.fields['content-type']).toBe('application/grpc')
  }
})

test('concurrent calls on one connection each get their own response', async () => {
  const { port } = await startEchoServer()
  const client = connectTo(port)
  const names = Array.from({ length: 500 }, (_, i) => Buffer.from(`call ${i}`))

  // Every third call is delayed, so that the responses come out of order.
  const answers = await Promise.all(
    names.map((name, i) => callMethod(client, i % 3 === 0 ? '/test.Echo/Later' : '/test.Echo/Echo', name)),
  )

  expect(answers.map(({ body }) => body)).toEqual(names.map((name) => framed(name)))
})

test('a failure carries its code, its text and its trailers', async () => {
  const { port } = await startEchoServerWith('/test.Echo/Reject', (call) => {
    call.fail(failedPrecondition, 'müßig 100%', { 'synod-outcome': 'rejected' })
  })

  const answer = await callMethod(connectTo(port), '/test.Echo/Reject')

  // gRPC percent-encodes the text.
  expect(answer).toMatchObject({ status: 200, code: failedPrecondition, message: 'm%C3%BC%C3%9Fig 100%25' })
  expect(answer.fields['synod-outcome']).toBe('rejected')
})

test('an error in a handler is logged and returns code 13, without affecting other calls', async () => {
  const errors: string[] = []
  const log: Logger = { ...silentLog, error: (message) => void errors.push(message) }
  const throwError = (): void => {
    throw new Error('a defect')
  }
  const { port } = await startEchoServerWith('/test.Echo/Throw', throwError, { log })
  const client = connectTo(port)

  const answer = await callMethod(client, '/test.Echo/Throw')

  expect(answer).toMatchObject({ code: Code.internal, message: 'internal error' })
  expect(errors).toEqual(['a handler failed'])
  await expectEchoWorks(client)
})

test('a handler can read the metadata, deadline and peer', async () => {
  const seen: unknown[] = []
  const { port } = await startEchoServerWith('/test.Echo/Meta', (call) => {
    const { path, deadline, peer } = call
    seen.push({ path, deadline, peer, token: call.metadata('token'), missing: call.metadata('none') })
    call.respond(Buffer.alloc(0))
  })
  const headers = { token: 'abc', 'grpc-timeout': '1500m' }

  const answer = await request(connectTo(port), '/test.Echo/Meta', framed(Buffer.alloc(0)), { headers })

  expect(answer.code).toBe(Code.ok)
  const peer: unknown = expect.stringMatching(/^127\.0\.0\.1:\d+$/)
  expect(seen).toEqual([{ path: '/test.Echo/Meta', deadline: 1500, peer, token: 'abc', missing: undefined }])
})
