import { once } from 'node:events'
import { connect, createServer } from 'node:net'
import { afterEach, expect, test } from 'vitest'
import { type GrpcServer, type UnaryRoute, serve } from 'synod/internal/grpc'
import { CallFailed, Endpoint } from './endpoint.ts'

// A failed call is "certain" if it was certainly not applied. The chaos runs rely on that, so these tests check it for
// each kind of failure, against a real gRPC server.

const opened: (() => unknown)[] = []

afterEach(async () => {
  for (const close of opened.splice(0)) await close()
})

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

async function failure(endpoint: Endpoint): Promise<CallFailed> {
  const result = await endpoint.call('/test/Call', Uint8Array.of(1), 200).catch((error: unknown) => error)
  if (!(result instanceof CallFailed)) throw new Error(`expected a failure, got ${String(result)}`)
  return result
}

test('a call resolves with the bytes of the response', async () => {
  const { endpoint } = await endpointOf((call, request) => call.respond(request))
  expect([...(await endpoint.call('/test/Call', Uint8Array.of(7, 8), 1000))]).toEqual([7, 8])
})

test.each([
  ['a failure marked as rejected is certain', 14, { 'synod-outcome': 'rejected' }, true],
  ['a failure marked as unknown is uncertain', 14, { 'synod-outcome': 'unknown' }, false],
  ['a failure without an outcome trailer is uncertain', 14, {}, false],
  ['an overload without an outcome trailer is uncertain', 8, {}, false],
  ['an exceeded deadline is uncertain', 4, {}, false],
  ['an invalid argument is a certain failure', 3, {}, true],
  ['a compacted revision is a certain failure', 11, {}, true],
  ['an unimplemented method is a certain failure', 12, {}, true],
])('%s', async (_what, code, trailers, certain) => {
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
