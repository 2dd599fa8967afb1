import dns from 'node:dns'
import { once } from 'node:events'
import net from 'node:net'
import { hostname } from 'node:os'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { describe, expect, test } from 'vitest'
import { get, listen, plainServer } from '../../../../test/fixtures/simulation/plain-http.ts'
import { noClusterNoFaults } from '../../../../test/fixtures/simulation/service-reports.ts'
import { simulateCluster } from '../../simulate-cluster.ts'

// `world.process(name, main)` runs `main` on a simulated machine of its own, with that host name. These tests cover its
// identity, addresses and sockets. `world.inject` begins a fault, and returns the function that ends it.

/** A library may save this function when it is loaded. Calls through that reference must be simulated too. */
const savedConnect = net.connect

describe('machines', () => {
  test('each process has its own host name and process ID', async () => {
    const real = { hostname: hostname(), pid: process.pid }

    await simulateCluster(noClusterNoFaults, async (world) => {
      const hosts = new Map<number, string>()
      for (const name of ['a', 'b'])
        await world.process(name, async () => setInterval(() => hosts.set(process.pid, hostname()), 10))

      await sleep(100)
      const restart = world.inject('crash', 'a')
      restart()
      await sleep(100)

      // The restarted process has a new ID.
      expect([...hosts.values()]).toEqual(['a', 'b', 'a'])
      // A process cannot see those of other machines. Signal 0 only tests whether one exists.
      for (const pid of hosts.keys()) expect(() => process.kill(pid, 0)).toThrow('ESRCH')
    })
    expect({ hostname: hostname(), pid: process.pid }).toEqual(real)
  })

  test.each(['crash', 'shutdown'] as const)('after a %s, a finished process runs no more code', async (type) => {
    await simulateCluster(noClusterNoFaults, async (world) => {
      // This promise belongs to the scenario, so it still resolves after the process has ended.
      const shared = sleep(100)
      const seen: string[] = []
      await world.process('job', async () => {
        seen.push('started')
        void shared.then(() => seen.push('woken'))
      })

      await sleep(10)
      const endFault = world.inject(type, 'job')
      endFault()
      await sleep(5000)

      // The function had returned before the fault, so it is not started again either.
      expect(seen).toEqual(['started'])
    })
  })

  test('loopback is private to a machine, and network faults do not affect it', async () => {
    await simulateCluster(noClusterNoFaults, async (world) => {
      await world.process('api', async () => {
        await listen(plainServer(), 80, 'localhost')
        // `/port` responds with the client's port, which identifies the connection.
        const port = await get('http://localhost/port')

        // Despite these faults, a second request is fast, and uses the same connection.
        const ends = (['partition', 'half-open', 'slow-network'] as const).map((type) => world.inject(type, 'api'))
        expect(await get('http://localhost/port', { signal: AbortSignal.timeout(15) })).toBe(port)
        for (const end of ends) end()
      })

      // The scenario runs on another machine. It can neither reach that server, nor listen on that machine's address.
      await expect(get('http://api')).rejects.toThrow(/ECONNREFUSED.*"api" listens only on 127.0.0.1/)
      await expect(fetch('http://localhost')).rejects.toMatchObject({ cause: { code: 'ECONNREFUSED', port: 80 } })
      await expect(listen(plainServer(), 80, 'api')).rejects.toMatchObject({ code: 'EADDRNOTAVAIL' })
    })
  })

  test('an unknown host is not found', async () => {
    const cause = { code: 'ENOTFOUND', syscall: 'getaddrinfo', hostname: 'api.invalid' }
    await simulateCluster(noClusterNoFaults, async (world) => {
      await expect(dns.promises.lookup('api.invalid')).rejects.toMatchObject(cause)
      await expect(fetch('http://api.invalid')).rejects.toMatchObject({ message: 'fetch failed', cause })

      // The name resolves once a machine has it.
      await world.process('api.invalid', async () => undefined)
      expect(await promisify(dns.lookup)('api.invalid')).toEqual({ address: '10.0.0.2', family: 4 })
    })
  })
})

describe('TCP sockets', () => {
  const echoPort = 7
  const startEchoServer = async (): Promise<net.Server> =>
    net.createServer((socket) => socket.pipe(socket)).listen(echoPort)

  test('a socket that the program constructs connects, times out and reconnects', async () => {
    await simulateCluster(noClusterNoFaults, async (world) => {
      await world.process('echo', startEchoServer)
      const socket = new net.Socket().setTimeout(1000).setEncoding('utf8')

      for (const word of ['first', 'second']) {
        socket.connect(echoPort, 'echo').write(word)
        expect(await once(socket, 'data')).toEqual([word])
        await once(socket, 'timeout')
        const closeArguments = await once(socket.end(), 'close')
        expect(closeArguments).toEqual([/* hadError */ false])
      }
    })
  })

  test('a socket that the program constructs is refused at a port without a listener', async () => {
    await simulateCluster(noClusterNoFaults, async (world) => {
      await world.process('echo', startEchoServer)

      const socket = new net.Socket().connect(echoPort + 1, 'echo')

      await expect(once(socket, 'connect')).rejects.toThrow('ECONNREFUSED')
    })
  })

  test('a saved net.connect opens a simulated connection, which carries more than its buffers hold', async () => {
    await simulateCluster(noClusterNoFaults, async (world) => {
      await world.process('echo', startEchoServer)

      const echoed = await text(savedConnect(echoPort, 'echo').end('x'.repeat(1e6)))

      expect(echoed).toHaveLength(1e6)
    })
  })
})
