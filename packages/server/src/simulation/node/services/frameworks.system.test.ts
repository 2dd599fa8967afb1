import { hostname } from 'node:os'
import { setTimeout as sleep } from 'node:timers/promises'
import { serve } from '@hono/node-server'
import express from 'express'
import { Hono } from 'hono'
import { pino } from 'pino'
import { expect, test } from 'vitest'
import { errorFieldsOf, get } from '../../../../test/fixtures/simulation/plain-http.ts'
import { timelineOf } from '../../../../test/fixtures/simulation/service-reports.ts'
import { simulateCluster } from '../../simulate-cluster.ts'

// Services that use Express, Hono and pino run unchanged in a simulation. `world.process(name, main)` runs `main` on a
// simulated machine with that host name. `timelineOf` runs a scenario, and returns the report that lists its requests,
// output and faults.

/** A logger that is created outside any simulation. */
const sharedLog = pino()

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

/** Posts the value to the host as JSON, and returns the parsed response. */
async function order(host: string, value: unknown): Promise<unknown> {
  const headers = { 'content-type': 'application/json' }
  const init = { method: 'POST', headers, body: JSON.stringify(value), signal: AbortSignal.timeout(2000) }
  return (await fetch(`http://${host}`, init)).json()
}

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
            trace.push(await order('hono', { n }).catch(errorFieldsOf), performance.now())
            trace.push(await get('http://express').catch(errorFieldsOf), performance.now())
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

test('in a shutdown, only the target gets SIGTERM, and it finishes its requests before it restarts', async () => {
  const realListeners = process.listenerCount('SIGTERM')
  const timeline = await timelineOf(async (world) => {
    await Promise.all([world.process('express', startExpress), world.process('hono', startHono)])

    const response = order('express', {})
    await sleep(10)

    const allowRestart = world.inject('shutdown', 'express')
    allowRestart()
    expect(await response).toMatchObject({ host: 'express' })

    // Wait until Express has exited and restarted.
    await sleep(8000)
    expect(await order('hono', {})).toMatchObject({ host: 'express' })
  })

  expect(timeline).toMatch(/express +received SIGTERM[^]*express +exited with code 0/)
  expect(timeline).not.toMatch(/hono +received/)
  // The services' signal handlers were not added to the real process.
  expect(process.listenerCount('SIGTERM')).toBe(realListeners)
})
