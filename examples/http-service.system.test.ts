// An HTTP service stores orders in Synod, and a customer retries when a request fails. Is any order stored twice?
import { randomUUID } from 'node:crypto'
import { createServer } from 'node:http'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Client } from 'synod/client'
import { simulateCluster, type World } from 'synod/server/testing'
import { expect, test } from 'vitest'

/** Nothing in the service knows about the simulation. */
function startService(client: Client): void {
  const server = createServer((request, response) => {
    const id = String(request.headers['idempotency-key'] ?? randomUUID())
    text(request)
      .then(async (item) => client.put(`orders/${id}`, item))
      .then(
        () => response.writeHead(201).end(),
        (error) => response.writeHead(503).end(String(error)),
      )
  }).listen(8080)
  process.once('SIGTERM', () => server.close(() => process.exit(0)))
}

/** Repeats an order until it succeeds. */
async function order(item: string, sendsKey: boolean): Promise<void> {
  const request = { method: 'POST', body: item, headers: sendsKey ? { 'idempotency-key': randomUUID() } : {} }
  for (;;) {
    const signal = AbortSignal.timeout(1000)
    const response = await fetch('http://shop:8080/orders', { ...request, signal }).catch(() => undefined)
    await sleep(1000)
    if (response?.ok === true) return
  }
}

/** Places five orders under faults, and checks that each is stored once. */
async function shop(world: World, { sendsKey }: { sendsKey: boolean }): Promise<void> {
  const items = ['apple', 'bread', 'cheese', 'dates', 'eggs']
  await world.process('shop', async () => startService(world.connect()))

  for (const item of items) await order(item, sendsKey)
  await world.heal()

  const { entries } = await world.connect().list({ prefix: 'orders/' })
  expect(entries.map(({ value }) => value).toSorted(), 'an order was lost or duplicated').toEqual(items)
}

test('a retry without an idempotency key stores an order twice', async () => {
  const run = simulateCluster({}, async (world) => shop(world, { sendsKey: false }))
  // The error has the failed check, followed by the faults that led to it.
  await expect(run).rejects.toThrow(/duplicated[^]*fault \d/)
})

test('with an idempotency key, each order is stored once', async () => {
  const run = simulateCluster({ seeds: 5 }, async (world) => shop(world, { sendsKey: true }))
  await expect(run).resolves.toMatchObject({ seeds: 5 })
})
