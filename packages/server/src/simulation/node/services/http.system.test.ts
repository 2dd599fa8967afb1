import dns from 'node:dns'
import { once } from 'node:events'
import http from 'node:http'
import net from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { get, listen, plainServer, errorFieldsOf } from '../../../../test/fixtures/simulation/plain-http.ts'
import { noClusterNoFaults } from '../../../../test/fixtures/simulation/service-reports.ts'
import { simulateCluster } from '../../simulate-cluster.ts'

// `node:http` and `fetch` behave in a simulation as they do for real. `world.process(name, main)` runs `main` on a
// simulated machine with that host name. Each path of `plainServer` responds, or fails, as its name says. Its `/port`
// responds with the client's port, which identifies the connection.

/** A library may save `fetch` when it is loaded. Calls through that reference must be simulated too. */
const savedFetch = fetch

/** Returns the body of the response to `fetch`. */
async function fetchText(url: string, init?: RequestInit): Promise<string> {
  return (await savedFetch(url, init)).text()
}

/** Makes requests that succeed and fail in many ways, and returns the result or the error of each, by its name. */
async function observeHttp(): Promise<Record<string, unknown>> {
  const server = plainServer()
  const port = await listen(server, 0, '127.0.0.1')
  const url = `http://127.0.0.1:${port}`
  const post = async (path: string, body: NonNullable<RequestInit['body']>): Promise<string> =>
    fetchText(url + path, { method: 'POST', body, duplex: 'half' })
  const form = new FormData()
  form.set('file', new Blob(['content']))

  const steps: Record<string, () => Promise<unknown>> = {
    redirectedBody: async () => post('/moved', 'kept'),
    streamedBody: async () => post('/echo', new Blob(['a', 'b']).stream()),
    formHasContent: async () => (await post('/echo', form)).includes('content'),
    unzippedLength: async () => (await post('/gzip', 'x'.repeat(600_000))).length,
    headerNames: async () => [...(await fetch(`${url}/port`)).headers.keys()],
    cloneIsOk: async () => (await fetch(`${url}/port`)).clone().ok,
    reusesConnection: async () => (await get(`${url}/port`)) === (await get(`${url}/port`)),
    fetchClosed: async () => fetchText(`${url}/close`),
    getClosed: async () => get(`${url}/close`),
    fetchReset: async () => fetchText(`${url}/reset`),
    getReset: async () => get(`${url}/reset`),
    fetchCutOff: async () => fetchText(`${url}/cut`),
    getCutOff: async () => get(`${url}/cut`),
    forbiddenRedirect: async () => fetch(`${url}/moved`, { redirect: 'error' }),
    fetchTimedOut: async () => fetch(`${url}/hang`, { signal: AbortSignal.timeout(5) }),
    getTimedOut: async () => get(`${url}/hang`, { signal: AbortSignal.timeout(5) }),
    abortedDuringBody: async () => {
      const controller = new AbortController()
      const { body } = await fetch(`${url}/stall`, { signal: controller.signal })
      for await (const _ of body ?? []) controller.abort()
    },
    portInUse: async () => listen(net.createServer(), port, '127.0.0.1'),
    serverClosed: async () => {
      server.close().closeAllConnections()
      await once(server, 'close')
      return get(url, { agent: false })
    },
  }

  const results: Record<string, unknown> = {}
  for (const [name, step] of Object.entries(steps)) results[name] = await step().catch(errorFieldsOf)
  return results
}

test('results and errors are those of real HTTP, which still works afterwards', async () => {
  let simulated: Record<string, unknown> = {}

  await simulateCluster(noClusterNoFaults, async (world) => {
    simulated = await world.process('api', observeHttp)
  })
  const real = await observeHttp()

  expect(simulated).toEqual(real)
  // Spot-check some steps, so that the two runs cannot agree merely by failing alike.
  expect(simulated).toMatchObject({
    redirectedBody: 'kept',
    streamedBody: 'ab',
    formHasContent: true,
    unzippedLength: 600_000,
  })
})

/** Fetches a URL for which the request fails. Returns the error's code, and how long the request took. */
async function timeoutOf(url: string): Promise<{ code: string; seconds: number }> {
  const start = Date.now()
  const code = await fetchText(url).catch((error: { cause: { code: string } }) => error.cause.code)
  return { code, seconds: Math.round((Date.now() - start) / 1000) }
}

test('timeouts and the Date header follow simulated time in every seed', async () => {
  await simulateCluster({ ...noClusterNoFaults, seeds: 2, timeLimit: 1e6 }, async (world) => {
    await world.process('api', async () => listen(plainServer(), 80))
    const firstClientPort = await get('http://api/port')

    // `/hang` sends no response at all, and `/stall` never finishes its body.
    expect(await timeoutOf('http://api/hang')).toEqual({ code: 'UND_ERR_HEADERS_TIMEOUT', seconds: 300 })
    expect(await timeoutOf('http://api/stall')).toEqual({ code: 'UND_ERR_BODY_TIMEOUT', seconds: 300 })

    // During the two timeouts, the first connection was idle for so long that it was closed.
    expect(await get('http://api/port')).not.toBe(firstClientPort)

    // Simulated time begins at midnight, and the two timeouts took five minutes each.
    const { headers } = await fetch('http://api/port')
    expect(headers.get('date')).toBe('Tue, 01 Jan 2030 00:10:00 GMT')

    // Let the idle connections close, so that the next request must connect.
    await sleep(10_000)
    world.inject('partition', 'api')
    expect(await timeoutOf('http://api/port')).toEqual({ code: 'UND_ERR_CONNECT_TIMEOUT', seconds: 10 })
  })
})

test('processes share no connections, even through an agent or a server at module level', async () => {
  const agent = new http.Agent({ keepAlive: true, maxSockets: 1 })
  const server = http.createServer((request, response) => response.end(request.socket.remoteAddress))

  await simulateCluster({ ...noClusterNoFaults, seeds: 2 }, async (world) => {
    await world.process('api', async () => listen(server, 80))
    for (const name of ['a', 'b']) {
      const seen = await world.process(name, async () =>
        Promise.all([get('http://api'), get('http://api', { agent }), fetchText('http://api')]),
      )

      // The server responds with the address from which the connection comes.
      const { address } = await dns.promises.lookup(name)
      expect(seen).toEqual([address, address, address])
    }
  })
})
