import { execFile } from 'node:child_process'
import dns from 'node:dns'
import { once } from 'node:events'
import fs from 'node:fs'
import http from 'node:http'
import net from 'node:net'
import { hostname, tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import zlib from 'node:zlib'
import { serve } from '@hono/node-server'
import express from 'express'
import { Hono } from 'hono'
import { pino } from 'pino'
import { describe, expect, test } from 'vitest'
import { simulateCluster } from '../simulate-cluster.ts'
import type { World } from '../world.ts'

// Ordinary services run unchanged in a simulation: plain HTTP, Express, Hono and pino. The tests cover their requests,
// machines and shutdown, and the I/O that is refused.
//
// - `world.process(name, main)` runs `main` on a simulated machine with that host name.
// - `world.inject(fault, name)` begins a fault, and returns the function that ends it. So `inject('crash', name)()`
//   crashes a process and restarts it at once.
// - The timeline lists the requests, output and faults of a run. It is part of the message of a failed simulation.

/** One seed, without a cluster and without random faults. A run that is not deterministic fails. */
const alone = { members: 0, seeds: 1, faults: [], determinism: 'fail' } as const
/**
 * Node's functions, as a library would save them when it is loaded. Calls through them must be simulated too. The
 * global `setImmediate` has been replaced by now, and the replacement has the original as its prototype.
 */
const saved = {
  fetch,
  setImmediate: Object.getPrototypeOf(setImmediate) as typeof setImmediate,
  connect: net.connect,
  fs: { ...fs },
}
/** A logger that is created outside any simulation. */
const sharedLog = pino()

/** Returns the message with which the simulation rejects. */
async function failureOf(scenario: (world: World) => Promise<unknown>): Promise<string> {
  return simulateCluster(alone, scenario).then(
    () => 'no failure',
    (error: Error) => error.message,
  )
}

/** Fails the scenario at its end, and returns the report with the timeline. */
async function timelineOf(scenario: (world: World) => Promise<unknown>): Promise<string> {
  const message = await failureOf(async (world) => {
    await scenario(world)
    throw new Error('the end')
  })
  expect(message).toMatch(/^Seed 1 failed: the end/)
  return message
}

async function listen(server: net.Server, port: number, host?: string): Promise<number> {
  await once(server.listen(port, host), 'listening')
  return (server.address() as net.AddressInfo).port
}

async function get(url: string, options: http.RequestOptions = {}): Promise<string> {
  const response = await new Promise<http.IncomingMessage>((resolve, reject) => {
    http.get(url, options, resolve).on('error', reject)
  })
  return text(response)
}

async function fetchText(url: string, init?: RequestInit): Promise<string> {
  return (await saved.fetch(url, init)).text()
}

/** The fields of an error that must be the same in a simulation as for real. */
function shapeOf({ name, code, errno, syscall, cause }: NodeJS.ErrnoException): object {
  return { name, code, errno, syscall, cause: cause instanceof Error && shapeOf(cause) }
}

/** Each path responds, or fails, in its own way. `/port` returns the client's port, which identifies its connection. */
const routes: Record<string, http.RequestListener> = {
  '/echo': (request, response) => request.pipe(response),
  '/port': (request, response) => response.end(String(request.socket.remotePort)),
  '/moved': (_, response) => response.writeHead(307, { location: '/echo' }).end(),
  '/gzip': (request, response) => request.pipe(zlib.createGzip()).pipe(response.setHeader('content-encoding', 'gzip')),
  '/close': (request) => request.socket.destroy(),
  '/reset': (request) => request.socket.resetAndDestroy(),
  '/cut': (request, response) => response.write('half', () => request.socket.end()),
  '/stall': (_, response) => response.write('half'),
  '/hang': () => undefined,
}

function plainServer(): http.Server {
  return http.createServer((request, response) => routes[request.url ?? '']?.(request, response))
}

/**
 * Makes requests that succeed and fail in many ways, and returns their outcomes. It runs in a simulation and for real.
 */
async function observeHttp(): Promise<unknown[]> {
  const server = plainServer()
  const port = await listen(server, 0, '127.0.0.1')
  const url = `http://127.0.0.1:${port}`
  const post = async (path: string, body: NonNullable<RequestInit['body']>): Promise<string> =>
    fetchText(url + path, { method: 'POST', body, duplex: 'half' })
  const form = new FormData()
  form.set('file', new Blob(['content']))

  const steps: (() => Promise<unknown>)[] = [
    async () => post('/moved', 'kept'),
    async () => post('/echo', new Blob(['a', 'b']).stream()),
    async () => (await post('/echo', form)).includes('content'),
    async () => (await post('/gzip', 'x'.repeat(600_000))).length,
    async () => [...(await fetch(`${url}/port`)).headers.keys()],
    async () => (await fetch(`${url}/port`)).clone().ok,
    // Both requests use the same connection.
    async () => (await get(`${url}/port`)) === (await get(`${url}/port`)),
    ...['/close', '/reset', '/cut'].flatMap((path) => [async () => fetchText(url + path), async () => get(url + path)]),
    async () => fetch(`${url}/moved`, { redirect: 'error' }),
    async () => fetch(`${url}/hang`, { signal: AbortSignal.timeout(5) }),
    async () => get(`${url}/hang`, { signal: AbortSignal.timeout(5) }),
    async () => {
      const controller = new AbortController()
      const { body } = await fetch(`${url}/stall`, { signal: controller.signal })
      for await (const _ of body ?? []) controller.abort()
    },
    async () => listen(net.createServer(), port, '127.0.0.1'),
    async () => {
      server.close().closeAllConnections()
      await once(server, 'close')
      return get(url, { agent: false })
    },
  ]

  const results = []
  for (const step of steps) results.push(await step().catch(shapeOf))
  return results
}

/** Echoes an order after a random delay, and shuts down gracefully. */
async function startExpress(): Promise<void> {
  const app = express().use(express.json())
  app.post('/', (request, response) => {
    sharedLog.info(request.body, 'order')
    setTimeout(() => response.json({ host: hostname(), got: request.body }), 100 * Math.random())
  })
  const server = app.listen(80)
  process.once('SIGTERM', () => server.close(() => process.exit(0)))
}

/** Forwards each order to the host `express`. */
async function startHono(): Promise<void> {
  const log = pino()
  const app = new Hono().post('/', async (context) => {
    log.info('forwarding')
    return context.json(await order('express', await context.req.json()))
  })
  app.onError((error, context) => context.json(error.message, 502))
  const server = serve({ fetch: app.fetch, port: 80 })
  process.on('SIGTERM', () => server.close())
}

async function order(host: string, value: unknown): Promise<unknown> {
  const headers = { 'content-type': 'application/json' }
  const init = { method: 'POST', headers, body: JSON.stringify(value), signal: AbortSignal.timeout(2000) }
  return (await fetch(`http://${host}`, init)).json()
}

describe('HTTP', () => {
  test('results and errors are those of real HTTP, which still works afterwards', async () => {
    let simulated: unknown[] = []

    await simulateCluster(alone, async (world) => (simulated = await world.process('api', observeHttp)))

    // Spot-check the first steps, so that the two runs cannot agree merely by failing alike.
    expect(simulated.slice(0, 4)).toEqual(['kept', 'ab', true, 600_000])
    expect(simulated).toEqual(await observeHttp())
  })

  test('timeouts and the Date header follow simulated time in every seed', async () => {
    await simulateCluster({ ...alone, seeds: 2, timeLimit: 1e6 }, async (world) => {
      await world.process('api', async () => listen(plainServer(), 80))
      const timeoutOf = async (path: string): Promise<unknown> => {
        const start = Date.now()
        const code = await fetchText(`http://api${path}`).catch(
          (error: { cause: { code: string } }) => error.cause.code,
        )
        return [code, Math.round((Date.now() - start) / 1000)]
      }

      // During the two timeouts, the first connection is idle for so long that it is closed.
      const port = await get('http://api/port')
      expect(await timeoutOf('/hang')).toEqual(['UND_ERR_HEADERS_TIMEOUT', 300])
      expect(await timeoutOf('/stall')).toEqual(['UND_ERR_BODY_TIMEOUT', 300])
      expect(await get('http://api/port')).not.toBe(port)

      // Simulated time begins at midnight, and the two timeouts took five minutes each.
      expect((await fetch('http://api/port')).headers.get('date')).toBe('Tue, 01 Jan 2030 00:10:00 GMT')

      // Let the idle connections close, so that the next request must connect.
      await sleep(10_000)
      world.inject('partition', 'api')
      expect(await timeoutOf('/port')).toEqual(['UND_ERR_CONNECT_TIMEOUT', 10])
    })
  })

  test('processes share no connections, even through an agent or a server at module level', async () => {
    const agent = new http.Agent({ keepAlive: true, maxSockets: 1 })
    const server = http.createServer((request, response) => response.end(request.socket.remoteAddress))

    await simulateCluster({ ...alone, seeds: 2 }, async (world) => {
      await world.process('api', async () => listen(server, 80))
      for (const name of ['a', 'b']) {
        const seen = await world.process(name, async () =>
          Promise.all([get('http://api'), get('http://api', { agent }), fetchText('http://api')]),
        )

        expect(new Set(seen)).toEqual(new Set([(await dns.promises.lookup(name)).address]))
      }
    })
  })

  test('Express, Hono and pino run, and the timeline shows their requests and logs', async () => {
    const timeline = await timelineOf(async (world) => {
      await Promise.all([world.process('express', startExpress), world.process('hono', startHono)])
      await world.process('user', async () => {
        await order('hono', { n: 1 })
        await get('http://express/missing')
      })
    })

    expect(timeline).toMatch(/user +POST http:\/\/hono\/ \{"n":1\}[^]*200 \{"host":"express","got":\{"n":1\}\}/)
    expect(timeline).toMatch(/hono +\{"level":30,"msg":"forwarding"\}/)
    expect(timeline).toMatch(/express +\{"level":30,"n":1,"msg":"order"\}/)
    expect(timeline).toMatch(/GET http:\/\/express\/missing.*404 Not Found/)
  })

  test('under faults, a seed does not depend on the seeds before it', async () => {
    /** Runs two clients for 30 seconds under random faults, and returns the outcome and time of each request. */
    const traceOf = async (seed: number): Promise<unknown[]> => {
      let trace: unknown[] = []
      await simulateCluster({ members: 0, seed }, async (world) => {
        trace = []
        await Promise.all([world.process('express', startExpress), world.process('hono', startHono)])
        for (const name of ['a', 'b']) {
          void world.process(name, async () => {
            for (let n = 0; ; n++) {
              trace.push(await order('hono', { n }).catch(shapeOf), performance.now())
              trace.push(await get('http://express').catch(shapeOf), performance.now())
              await sleep(3000 * Math.random())
            }
          })
        }
        await sleep(30_000)
      })
      return trace
    }

    const traces = new Map<number, unknown[]>()
    for (let seed = 1; seed <= 5; seed++) traces.set(seed, await traceOf(seed))

    // Some orders succeed despite the faults.
    expect([...traces.values()].flat()).toContainEqual({ host: 'express', got: { n: 1 } })
    // Each seed must give the same trace when the seeds run in the opposite order.
    for (const [seed, trace] of [...traces].toReversed()) expect(await traceOf(seed)).toEqual(trace)
  })
})

describe('machines', () => {
  test('each process has its own host name and process ID', async () => {
    const real = [hostname(), process.pid]

    await simulateCluster(alone, async (world) => {
      const hosts = new Map<number, string>()
      for (const name of ['a', 'b'])
        await world.process(name, async () => setInterval(() => hosts.set(process.pid, hostname()), 10))

      await sleep(100)
      world.inject('crash', 'a')()
      await sleep(100)

      // The restarted process has a new ID.
      expect([...hosts.values()]).toEqual(['a', 'b', 'a'])
      // A process cannot see those of other machines. Signal 0 only tests whether one exists.
      for (const pid of hosts.keys()) expect(() => process.kill(pid, 0)).toThrow('ESRCH')
    })
    expect([hostname(), process.pid]).toEqual(real)
  })

  test.each([['crash'], ['shutdown']] as const)('after a %s, a finished process runs no more code', async (type) => {
    await simulateCluster(alone, async (world) => {
      // This promise belongs to the scenario, so it still resolves after the process has ended.
      const shared = sleep(100)
      const seen: string[] = []
      await world.process('job', async () => {
        seen.push('started')
        void shared.then(() => seen.push('woken'))
      })

      await sleep(10)
      world.inject(type, 'job')()
      await sleep(5000)

      expect(seen).toEqual(['started'])
    })
  })

  test('loopback is private to a machine, and network faults do not affect it', async () => {
    await simulateCluster(alone, async (world) => {
      await world.process('api', async () => {
        await listen(plainServer(), 80, 'localhost')
        const port = await get('http://localhost/port')

        // Despite these faults, a second request is fast, and uses the same connection.
        const ends = (['partition', 'half-open', 'slow-network'] as const).map((type) => world.inject(type, 'api'))
        expect(await get('http://localhost/port', { signal: AbortSignal.timeout(15) })).toBe(port)
        for (const end of ends) end()
      })

      await expect(get('http://api')).rejects.toThrow(/ECONNREFUSED.*"api" listens only on 127.0.0.1/)
      await expect(fetch('http://localhost')).rejects.toMatchObject({ cause: { code: 'ECONNREFUSED', port: 80 } })
      await expect(listen(plainServer(), 80, 'api')).rejects.toMatchObject({ code: 'EADDRNOTAVAIL' })
    })
  })

  test('an unknown host is not found', async () => {
    const cause = { code: 'ENOTFOUND', syscall: 'getaddrinfo', hostname: 'api.invalid' }
    await simulateCluster(alone, async (world) => {
      await expect(dns.promises.lookup('api.invalid')).rejects.toMatchObject(cause)
      await expect(fetch('http://api.invalid')).rejects.toMatchObject({ message: 'fetch failed', cause })

      await world.process('api.invalid', async () => undefined)
      expect(await promisify(dns.lookup)('api.invalid')).toEqual({ address: '10.0.0.2', family: 4 })
    })
  })

  test('a socket that the program constructs connects, times out and reconnects', async () => {
    await simulateCluster(alone, async (world) => {
      await world.process('echo', async () => net.createServer((socket) => socket.pipe(socket)).listen(7))
      const socket = new net.Socket().setTimeout(1000).setEncoding('utf8')

      for (const word of ['first', 'second']) {
        socket.connect(7, 'echo').write(word)
        expect(await once(socket, 'data')).toEqual([word])
        await once(socket, 'timeout')
        const hadError = false
        expect(await once(socket.end(), 'close')).toEqual([hadError])
      }

      expect(await text(saved.connect(7, 'echo').end('x'.repeat(1e6)))).toHaveLength(1e6)
      await expect(once(new net.Socket().connect(8, 'echo'), 'connect')).rejects.toThrow('ECONNREFUSED')
    })
  })
})

// The fault `lost-response` resets a connection just before it delivers the response to a write, such as a POST.
test('a lost response hits the write, and not a request that is answered sooner', async () => {
  await simulateCluster(alone, async (world) => {
    await world.process('api', async () =>
      http
        .createServer(({ method }, response) => setTimeout(() => response.end(), method === 'POST' ? 2000 : 0))
        .listen(80),
    )

    await world.process('caller', async () => {
      world.inject('lost-response', 'caller')
      const results = await Promise.allSettled([fetch('http://api', { method: 'POST' }), fetch('http://api')])
      expect(results.map(({ status }) => status)).toEqual(['rejected', 'fulfilled'])
    })
  })
})

describe('shutdown', () => {
  test("process.emit calls the process's own signal handlers", async () => {
    await simulateCluster(alone, async (world) => {
      let calls = 0

      await world.process('api', async () => process.on('SIGHUP', () => calls++).emit('SIGHUP', 'SIGHUP'))
      expect(calls).toBe(1)
    })
  })

  test('ends a process that has survived a signal from itself', async () => {
    const timeline = await timelineOf(async (world) => {
      await world.process('api', async () => {
        net.createServer().listen(80)
        // The process sends itself SIGTERM, and ignores it. It ignores the SIGTERM of the shutdown too.
        process.on('SIGTERM', () => undefined).kill(process.pid)
      })

      world.inject('shutdown', 'api')
      await sleep(11_000)
    })

    expect(timeline).toContain('was killed 10 s after SIGTERM')
  })

  test('only the target gets SIGTERM, and it finishes its requests before it restarts', async () => {
    const listeners = process.listenerCount('SIGTERM')
    const timeline = await timelineOf(async (world) => {
      await Promise.all([world.process('express', startExpress), world.process('hono', startHono)])

      const response = order('express', {})
      await sleep(10)

      world.inject('shutdown', 'express')()
      expect(await response).toMatchObject({ host: 'express' })
      await sleep(8000)
      expect(await order('hono', {})).toMatchObject({ host: 'express' })
    })

    expect(timeline).toMatch(/express +received SIGTERM[^]*express +exited with code 0/)
    expect(timeline).not.toMatch(/hono +received/)
    expect(process.listenerCount('SIGTERM')).toBe(listeners)
  })

  test.each<[string, (server: net.Server) => unknown]>([
    ['exited with code 0', (server) => server.close()],
    ['exited with code 3', async () => sleep(5).then(() => process.exit(3))],
    ['was killed by SIGTERM', () => process.kill(process.pid)],
    ['was killed 10 s after SIGTERM. Still open: port 80', () => undefined],
  ])('a process restarts after it %s', async (outcome, handler) => {
    const timeline = await timelineOf(async (world) => {
      let starts = 0
      await world.process('api', async () => {
        starts++
        const server = net.createServer().listen(80)
        process.once('SIGTERM', () => handler(server))
      })

      world.inject('shutdown', 'api')()
      await sleep(30_000)

      expect(starts).toBe(2)
    })

    expect(timeline).toContain(outcome)
  })
})

describe('other I/O', () => {
  test('asynchronous compression works, and reports bad data', async () => {
    await simulateCluster(alone, async () => {
      const packed = await promisify(zlib.brotliCompress)('text')

      expect(String(await promisify(zlib.brotliDecompress)(packed))).toBe('text')
      await expect(promisify(zlib.gunzip)(packed)).rejects.toMatchObject({ code: 'Z_DATA_ERROR' })
    })
  })

  test('a saved setImmediate follows the simulation, and can be cleared', async () => {
    await simulateCluster(alone, async () => {
      const seen: string[] = []
      const start = (name: string): NodeJS.Immediate => saved.setImmediate((value) => seen.push(value), name)

      // `late` is cleared by an immediate that runs just before it.
      setImmediate(() => clearImmediate(late))
      const late = start('cleared later')
      clearImmediate(start('cleared at once'))
      start('kept')

      await sleep(1)

      expect(seen).toEqual(['kept'])
    })
  })

  test.each<[string, (path: string) => unknown]>([
    ['fs.writeFile(). Files are not simulated', (path) => fs.promises.writeFile(path, 'a')],
    ['a child process. Do it before', (path) => execFile('touch', [path])],
    ['fs.mkdir()', (path) => saved.fs.mkdir(path, () => undefined)],
    ['a Unix domain socket', (path) => plainServer().listen(path)],
    ['a MessageChannel', () => new MessageChannel()],
  ])('is refused with a reason: %s', async (what, call) => {
    const folder = fs.mkdtempSync(join(tmpdir(), 'synod-real-io-'))

    const message = await failureOf(async () => call(join(folder, 'file')))
    const files = fs.readdirSync(folder)
    fs.rmSync(folder, { recursive: true })

    expect(message).toContain(`real I/O in a simulation: ${what}`)
    expect(files).toEqual([])
  })

  test('TLS and etcd3 are refused, and reach no real server', async () => {
    const { Etcd3 } = await import('etcd3')
    let connections = 0
    const server = net.createServer(() => connections++).unref()
    const port = await listen(server, 0, '127.0.0.1')
    const hosts = `127.0.0.1:${port}`

    const tlsFailure = await failureOf(async () => fetch(`https://${hosts}`))
    expect(tlsFailure).toContain('TLS, which is not simulated. Use http://')

    const useEtcd3 = async (): Promise<unknown> => {
      // This server is simulated, and only has the same port number as the real one.
      net.createServer().listen(port)
      return new Etcd3({ hosts }).get('key').string()
    }
    expect(await failureOf(useEtcd3)).toContain('Use world.connect()')

    server.close()
    expect(connections).toBe(0)
  })

  test('a connection that is kept from an earlier seed is reported', async () => {
    let socket: net.Socket | undefined
    const run = simulateCluster({ ...alone, seeds: 2 }, async () => {
      socket ??= net.connect(await listen(net.createServer(), 0))
      socket.write('a')
      await sleep(100)
    })

    await expect(run).rejects.toThrow('from an earlier seed was used again')
  })
})

test('the timeline shows the status of an unfinished response, and output through a saved function', async () => {
  const timeline = await timelineOf(async (world) => {
    await world.process('web', async () => plainServer().listen(80, () => saved.fs.writeSync(1, 'ready')))
    await fetch('http://web/stall')
  })

  expect(timeline).toMatch(/web +ready/)
  expect(timeline).toContain('GET http://web/stall → 200, with the body still in progress')
})
