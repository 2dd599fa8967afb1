import { once } from 'node:events'
import http from 'node:http'
import net from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, test } from 'vitest'
import { connect, outcomeOf, type Peers } from '../../../../test/fixtures/simulation/broken-connection.ts'

// Keepalive probes let an idle socket notice that its connection is dead. `outcomeOf` breaks a connection with a fault
// at the server, and returns the first error that a socket reports in the next hour, and when it came.

const keepAlive = { keepAlive: true, keepAliveInitialDelay: 5000 }

/** After its initial delay, a socket sends probes for this long before it gives up. */
const probeSeconds = 10
const keepAliveSeconds = keepAlive.keepAliveInitialDelay / 1000 + probeSeconds

describe('with keepalive', () => {
  const clients: Record<string, Peers['client']> = {
    'an option of connect': (report) => connect(report, keepAlive),
    setKeepAlive: (report) => connect(report).setKeepAlive(true, 5000),
    'an option of the constructor': (report) => new net.Socket(keepAlive).connect(80, 'server').on('error', report),
    'setKeepAlive on a constructed socket': (report) =>
      new net.Socket().connect(80, 'server').setKeepAlive(true, 5000).on('error', report),
    'an HTTP agent': (report) => {
      const agent = new http.Agent({ keepAlive: true, keepAliveMsecs: 5000 })
      http.get('http://server', { agent }).on('error', report)
    },
  }

  test.each(Object.entries(clients))('from %s, the probes time out 10 s after the delay', async (_, client) => {
    expect(await outcomeOf('half-open', { client })).toEqual({ code: 'ETIMEDOUT', seconds: keepAliveSeconds })
  })

  test("a server's option applies to the connections that it accepts", async () => {
    const outcome = await outcomeOf('half-open', {
      server: (report) => net.createServer(keepAlive, (socket) => socket.on('error', report)),
      client: connect,
    })

    expect(outcome).toEqual({ code: 'ETIMEDOUT', seconds: keepAliveSeconds })
  })

  test('fetch has it by default, with a delay of a minute', async () => {
    const outcome = await outcomeOf('half-open', {
      client: async (report) => fetch('http://server').catch((error: { cause: Error }) => report(error.cause)),
    })

    expect(outcome).toEqual({ code: 'ETIMEDOUT', seconds: 60 + probeSeconds })
  })

  // A machine that is up again responds to a probe with a reset. One that is still down does not respond.
  test.each([
    { duration: 1000, code: 'ECONNRESET' },
    { duration: 60_000, code: 'ETIMEDOUT' },
  ])('the error is $code after a power failure of $duration ms', async ({ code, duration }) => {
    const outcome = await outcomeOf('power-failure', { client: (report) => connect(report, keepAlive), duration })

    expect(outcome).toEqual({ code, seconds: keepAliveSeconds })
  })

  test('turning it off stops the probes', async () => {
    const outcome = await outcomeOf('half-open', {
      client: async (report) => {
        const socket = connect(report, keepAlive)
        await once(socket, 'connect')
        // Wait until after the fault, but not for the first probe.
        await sleep(2000)
        socket.setKeepAlive(false)
      },
    })

    expect(outcome).toBe('unnoticed')
  })
})
