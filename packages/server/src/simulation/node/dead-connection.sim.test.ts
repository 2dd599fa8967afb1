import { once } from 'node:events'
import http from 'node:http'
import net from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, test } from 'vitest'
import { simulateCluster } from '../simulate-cluster.ts'

// As on Linux, a socket learns that its connection is dead only if it sends something: data, or keepalive probes.
// Each test breaks a connection from `client` to `server`, and then observes for an hour of simulated time.

const hour = 3_600_000
const options = { members: 0, seed: 1, faults: [], timeLimit: 2 * hour } as const
const keepAlive = { keepAlive: true, keepAliveInitialDelay: 5000 }

/** Linux retransmits data for 15 minutes before it gives up. */
const retransmissionSeconds = 900
/** With the `keepAlive` above, a socket waits for 5 s, and then probes for 10 s. */
const keepAliveSeconds = 15

type DeadlyFault = 'half-open' | 'power-failure'

/** The first error of a socket, and the seconds from the fault to that error. */
type Outcome = readonly [code: string | undefined, seconds: number] | 'unnoticed'

interface Peers {
  /** Each side calls `report` with the errors that the test is about. */
  readonly server?: (report: (error: Error) => void) => net.Server
  readonly client: (report: (error: Error) => void) => unknown
  /** How long the fault at the server lasts. Default: a second. */
  readonly duration?: number
}

/** Starts both peers, and injects the fault one second later. */
async function outcomeOf(
  fault: DeadlyFault,
  { server = silentServer, client, duration = 1000 }: Peers,
): Promise<Outcome> {
  const errors: Outcome[] = []

  await simulateCluster(options, async (world) => {
    const faultAt = Date.now() + 1000
    const report = ({ code }: NodeJS.ErrnoException): void => {
      errors.push([code, Math.round((Date.now() - faultAt) / 1000)])
    }
    await world.process('server', async () => server(report).listen(80))
    await world.process('client', async () => void client(report))

    await sleep(1000)
    world.inject(fault, 'server', { duration })
    await sleep(hour)
  })

  return errors[0] ?? 'unnoticed'
}

function silentServer(): net.Server {
  return net.createServer((socket) => socket.on('error', () => undefined))
}

function connect(report: (error: Error) => void, socketOptions: net.SocketConstructorOpts = {}): net.Socket {
  return net
    .connect({ host: 'server', port: 80, ...socketOptions })
    .on('error', report)
    .resume()
}

describe('without keepalive', () => {
  test.each(['half-open', 'power-failure'] as const)('an idle socket never notices a %s', async (fault) => {
    expect(await outcomeOf(fault, { client: connect })).toBe('unnoticed')
  })

  test('a write on a half-open connection times out 15 minutes after it was made', async () => {
    const outcome = await outcomeOf('half-open', {
      client: (report) => {
        const socket = connect(report)
        // 100 s after the fault.
        setTimeout(() => socket.write('ping'), 101_000)
      },
    })

    expect(outcome).toEqual(['ETIMEDOUT', 100 + retransmissionSeconds])
  })

  test.each(['write', 'end'] as const)(
    'a machine that has rebooted resets the connection after %s()',
    async (method) => {
      const outcome = await outcomeOf('power-failure', {
        client: (report) => {
          const socket = connect(report)
          // 100 s after the fault.
          setTimeout(() => (method === 'write' ? socket.write('ping') : socket.end()), 101_000)
        },
      })

      expect(outcome).toEqual(['ECONNRESET', 100])
    },
  )

  test('a writer that waits for the reader times out', async () => {
    // The write is too large for the buffers, and the server never reads, so data is still waiting at the fault.
    const outcome = await outcomeOf('half-open', { client: (report) => connect(report).write(Buffer.alloc(1_000_000)) })

    expect(outcome).toEqual(['ETIMEDOUT', retransmissionSeconds])
  })
})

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
    expect(await outcomeOf('half-open', { client })).toEqual(['ETIMEDOUT', keepAliveSeconds])
  })

  test("a server's option applies to the connections that it accepts", async () => {
    const outcome = await outcomeOf('half-open', {
      server: (report) => net.createServer(keepAlive, (socket) => socket.on('error', report)),
      client: connect,
    })

    expect(outcome).toEqual(['ETIMEDOUT', keepAliveSeconds])
  })

  test('fetch has it by default, with a delay of a minute', async () => {
    const outcome = await outcomeOf('half-open', {
      client: async (report) => fetch('http://server').catch((error: { cause: Error }) => report(error.cause)),
    })

    expect(outcome).toEqual(['ETIMEDOUT', 60 + 10])
  })

  // A machine that is up again responds to a probe with a reset. One that is still down does not respond.
  test.each([
    ['ECONNRESET', 1000],
    ['ETIMEDOUT', 60_000],
  ])('the error is %s after a power failure of %i ms', async (code, duration) => {
    const outcome = await outcomeOf('power-failure', { client: (report) => connect(report, keepAlive), duration })

    expect(outcome).toEqual([code, keepAliveSeconds])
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
