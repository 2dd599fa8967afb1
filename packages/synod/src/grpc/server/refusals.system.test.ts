// Tests of connections above the limit: which clients get a reason, and in which protocol. `start(limits, options)`
// starts a server, `channelTo` opens a gRPC channel to it, and `dial` a raw socket. `hello` is an HTTP/2 client's first
// bytes, and `request(1)` is a call on stream 1. `expectServed` checks that a new client gets a response.
import { afterEach, expect, test } from 'vitest'
import { Code } from '../index.ts'
import { hello, isAnswer, request } from '../../../test/fixtures/grpc/raw-client.ts'
import { channelTo, closeAll, dial, expectServed, start } from '../../../test/fixtures/grpc/sample-servers.ts'
import { eventually } from '../../../test/fixtures/grpc/stream-samples.ts'

afterEach(closeAll)

test('a gRPC client learns that the limit is reached, and that its call was not processed', async () => {
  const { server, port } = await start({ connectionsMax: 1 })
  // The first client takes the only place.
  const first = dial(port)
  first.socket.write(Buffer.concat([hello, request(1)]))
  await first.until(isAnswer(1))

  const refused = channelTo(port).unary('/t.T/Echo', new Uint8Array(1))
  await expect(refused).rejects.toMatchObject({
    code: Code.unavailable,
    mayHaveBeenSent: false,
    message: expect.stringContaining('reached its connection limit'),
  })

  expect(server.counters.limitHits.connections).toBe(1)

  first.socket.destroy()
  await eventually(() => server.counters.connectionsOpen === 0)
  await expectServed(port)
})

test('an HTTP/1.1 client gets status 503', async () => {
  const { port } = await start({ connectionsMax: 0 })

  const answer = await fetch(`http://127.0.0.1:${port}/`)

  expect(answer.status).toBe(503)
  expect(await answer.text()).toContain('reached its connection limit')
})

test('the server closes all refused connections, even if their clients stay silent', async () => {
  const { server, port } = await start({ connectionsMax: 0 })
  const clients = Array.from({ length: 40 }, () => dial(port))

  // The server keeps 16 of them open for up to a second, to tell them the reason, and closes the rest at once. With 40
  // clients, both cases occur.
  await Promise.all(clients.map((client) => client.untilClosed()))

  expect(server.counters).toMatchObject({ connectionsOpen: 0, limitHits: { connections: 40 } })
})

test('servers that share a quota have one connection limit together', async () => {
  const quota = { max: 1, open: 0 }
  const one = await start({}, { quota })
  const two = await start({}, { quota })
  const first = dial(one.port)
  await eventually(() => quota.open === 1)

  await dial(two.port).untilClosed()
  expect(two.server.counters.limitHits.connections).toBe(1)

  first.socket.destroy()
  await eventually(() => quota.open === 0)
  await expectServed(two.port)
})
