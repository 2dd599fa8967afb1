import { afterEach, describe, expect, test } from 'vitest'
import { hello, isAnswer, request } from '../../test/fixtures/grpc/raw-client.ts'
import { closeAll, dial, expectServed, start } from '../../test/fixtures/grpc/sample-servers.ts'
import { eventually } from '../../test/fixtures/grpc/stream-samples.ts'

// Tests of the server's limits on the number of connections. `start(limits, options)` starts a server, `dial` opens a
// raw socket to it, and `expectServed` checks that a new client gets a response. `hello` is a client's HTTP/2 preface
// and SETTINGS, and `request(1)` is a whole call on stream 1.

afterEach(closeAll)

describe('connections', () => {
  test('connections above the per-address limit are closed, and a freed slot is reused', async () => {
    const { server, port } = await start({ connectionsPerAddressMax: 2 })
    const first = dial(port)
    dial(port)
    await eventually(() => server.counters.connectionsOpen === 2)

    await dial(port).untilClosed()
    expect(server.counters.limitHits.connections_per_address).toBe(1)

    first.socket.destroy()
    await eventually(() => server.counters.connectionsOpen === 1)
    await expectServed(port)
  })

  test('connections above the total limit are closed', async () => {
    const { server, port } = await start({ connectionsMax: 1 })
    const first = dial(port)
    first.socket.write(Buffer.concat([hello, request(1)]))
    await first.until(isAnswer(1))

    await dial(port).untilClosed()

    expect(server.counters).toMatchObject({ connectionsAccepted: 1, connectionsOpen: 1 })
    expect(server.counters.limitHits.connections).toBe(1)
  })

  test('a connection that was handed over counts while it is open', async () => {
    // The option `other` takes over the connections that are not HTTP/2.
    const { server, port } = await start({ connectionsMax: 1 }, { other: (socket) => void socket.resume() })
    const other = dial(port)
    other.socket.write('GET / HTTP/1.1\r\n\r\n')
    await eventually(() => server.counters.connectionsOpen === 1)

    // That connection holds the only place, so the server closes the next one.
    await dial(port).untilClosed()

    other.socket.end()
    await eventually(() => server.counters.connectionsOpen === 0)
    await expectServed(port)
  })
})
