import { once } from 'node:events'
import { connect, createServer } from 'node:net'
import { afterEach, expect, test } from 'vitest'
import { Code, type GrpcServer, type UnaryRoute, serve } from 'synod/internal/grpc'
import { CallFailed, Endpoint } from './endpoint.ts'

// A failed call is "certain" if it was certainly not applied. The chaos runs rely on that, so these tests check it for
// each kind of failure, against a real gRPC server.

/** The gRPC status code for a compacted revision. `Code` does not list it. */
const outOfRange = 11

const opened: (() => unknown)[] = []

afterEach(async () => {
  for (const close of opened.splice(0)) await close()
})

/** Starts a server whose only method, `/test/Call`, has this handler, and returns it with a client's endpoint. */
async function endpointOf(unary: UnaryRoute['unary']): Promise<{ endpoint: Endpoint; server: GrpcServer }> {
  const silent = { debug: () => {}, info: () => {}, warn: () => {}, error: () => {} }
  const server = serve({ routes: new Map([['/test/Call', { unary }]]), log: silent })
  const { port } = await server.listen('127.0.0.1', 0)
  const endpoint = new Endpoint(port)
  opened.push(
    () => endpoint.close(),
    () => server.close(),
  )
  return { endpoint, server }
}

/** Makes a call that must fail, and returns its error. */
async function failure(endpoint: Endpoint): Promise<CallFailed> {
  const timeoutMs = 200
  const result = await endpoint.call('/test/Call', Uint8Array.of(1), timeoutMs).catch((error: unknown) => error)
  if (!(result instanceof CallFailed)) throw new Error(`expected a failure, got ${String(result)}`)
  return result
}

test('a call resolves with the bytes of the response', async () => {
  const { endpoint } = await endpointOf((call, request) => call.respond(request))
  expect([...(await endpoint.call('/test/Call', Uint8Array.of(7, 8), 1000))]).toEqual([7, 8])
})

test.each([
  { what: 'a failure marked as rejected', code: Code.unavailable, outcome: 'rejected', certain: true },
  { what: 'a failure marked as unknown', code: Code.unavailable, outcome: 'unknown', certain: false },
  { what: 'a failure without an outcome trailer', code: Code.unavailable, certain: false },
  { what: 'an overload without an outcome trailer', code: Code.resourceExhausted, certain: false },
  { what: 'an exceeded deadline', code: Code.deadlineExceeded, certain: false },
  { what: 'an invalid argument', code: Code.invalidArgument, certain: true },
  { what: 'a compacted revision', code: outOfRange, certain: true },
  { what: 'an unimplemented method', code: Code.unimplemented, certain: true },
])('$what: certain is $certain', async ({ code, outcome, certain }) => {
  const trailers = outcome === undefined ? {} : { 'synod-outcome': outcome }
  const { endpoint } = await endpointOf((call) => call.fail(code, 'no', trailers))
  expect(await failure(endpoint)).toMatchObject({ message: `${code} no`, certain })
})

test('a call that times out has an unknown outcome', async () => {
  const { endpoint } = await endpointOf(() => {})
  expect((await failure(endpoint)).certain).toBe(false)
})

test('a call to a port without a listener is certainly not applied', async () => {
  const { endpoint, server } = await endpointOf((call, request) => call.respond(request))
  await server.close()
  expect((await failure(endpoint)).certain).toBe(true)
})

test('a broken connection gives an unknown outcome, and the next call reconnects', async () => {
  const { endpoint: behind } = await endpointOf((call, request) => call.respond(request))

  // This proxy breaks its first connection as soon as the call has been sent.
  let connections = 0
  const front = createServer((socket) => {
    connections++
    const onward = connect(behind.port, '127.0.0.1')
    // Either side may still write to the other after that one has closed.
    for (const side of [socket, onward]) side.on('error', () => side.destroy())
    socket.pipe(onward).pipe(socket)
    if (connections > 1) return
    // The first chunk is the HTTP/2 preface, and the second is the call.
    let pieces = 0
    socket.on('data', () => {
      if (++pieces === 2) socket.destroy()
    })
    socket.on('close', () => onward.destroy())
  })

  front.listen(0, '127.0.0.1')
  await once(front, 'listening')
  const address = front.address()
  if (address === null || typeof address === 'string') throw new Error('no address')
  const endpoint = new Endpoint(address.port)
  opened.push(
    () => endpoint.close(),
    () => front.close(),
  )

  expect((await failure(endpoint)).certain).toBe(false)
  expect([...(await endpoint.call('/test/Call', Uint8Array.of(1), 1000))]).toEqual([1])
})
