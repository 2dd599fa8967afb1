import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { bundledLibraryFlags } from '../scripts/bundled-library.ts'
import { Subprocess } from '../scripts/subprocess.ts'
import { freePorts } from '../verify/free-ports.ts'
import type { Order } from './orders-machine.ts'

// @module-tag slow
// Its quicker twin is sqlite/commands/orm/drizzle-rollout.test.ts.

// Goal: the order service is upgraded while it serves, and loses or repeats no order. Method: three processes, which
// are replaced one by one while clients place orders. Version 2 adds the shipping of orders.

const names = ['a', 'b', 'c']
/** orders.ts serves HTTP on its member's port plus this. */
const httpPortOffset = 1000

/** Runs orders.ts as the members a, b and c. */
class Service {
  private readonly folder = mkdtempSync(join(tmpdir(), 'synod-orders-'))
  private readonly members = new Map<string, Subprocess>()
  private readonly firstPort: number

  constructor(firstPort: number) {
    this.firstPort = firstPort
    onTestFinished(async () => {
      await Promise.all(names.map(async (name) => this.stop(name, 'SIGKILL')))
      rmSync(this.folder, { recursive: true })
    })
  }

  async start(name: string, version: string): Promise<void> {
    const flags = await bundledLibraryFlags()
    const args = [...flags, join(import.meta.dirname, 'orders.ts'), name, `${this.firstPort}`]
    const env = { ...process.env, VERSION: version }
    const member = new Subprocess(process.execPath, args, {
      cwd: this.folder,
      env,
      stdio: ['ignore', 'pipe', 'inherit'],
    })
    this.members.set(name, member)
    await member.said(/\n/)
  }

  async stop(name: string, signal: NodeJS.Signals): Promise<void> {
    await this.members.get(name)?.kill(signal)
  }

  private url(name: string, path: string): string {
    return `http://localhost:${this.firstPort + httpPortOffset + names.indexOf(name)}${path}`
  }

  async placeOrder(name: string, reference: string): Promise<Response> {
    return fetch(this.url(name, `/orders?reference=${reference}`), { method: 'POST', body: 'tea' })
  }

  /** Returns the HTTP status. */
  async shipFirstOrder(name: string): Promise<number> {
    const response = await fetch(this.url(name, '/orders/1/ship'), { method: 'POST', body: '' })
    return response.status
  }

  /** Returns all orders that this member lists, page by page. */
  async orders(name: string, after = 0): Promise<Order[]> {
    const response = await fetch(this.url(name, `/orders?after=${after}`))
    const page = (await response.json()) as Order[]
    const last = page.at(-1)
    return last === undefined ? [] : [...page, ...(await this.orders(name, last.id))]
  }
}

/** A process that is being replaced refuses or closes connections. */
function ignoreLostConnection(error: unknown): undefined {
  if (!(error instanceof TypeError && error.message === 'fetch failed')) throw error
  return undefined
}

test('orders: a rolling upgrade migrates the schema while orders are placed', async () => {
  const service = new Service(await freePorts(3))
  await Promise.all(names.map(async (name) => service.start(name, '1')))

  // One client for each member places orders throughout the test.
  const acknowledged: string[] = []
  const finished = new AbortController()
  const clients = names.map(async (name) => {
    for (let i = 0; !finished.signal.aborted; i++) {
      const reference = `${name}${i}`
      const response = await service.placeOrder(name, reference).catch(ignoreLostConnection)
      // During the upgrade, an order may also be rejected (503), or have an unknown outcome (504).
      expect([undefined, 200, 503, 504]).toContain(response?.status)
      if (response?.ok === true) acknowledged.push(reference)
      await new Promise((resolve) => setTimeout(resolve, 20))
    }
  })
  const untilMoreOrders = async (): Promise<void> => {
    const before = acknowledged.length
    await expect.poll(() => acknowledged.length, { timeout: 60_000 }).toBeGreaterThan(before + 5)
  }

  // Replace one member after the other, b by a crash. Until the last one, no order can be shipped.
  for (const name of names) {
    await untilMoreOrders()
    expect(await service.shipFirstOrder('a')).toBe(404)
    await service.stop(name, name === 'b' ? 'SIGKILL' : 'SIGTERM')
    await service.start(name, '2')
  }

  // The cluster migrates, and ships order 1.
  await expect.poll(async () => service.shipFirstOrder('b'), { timeout: 60_000 }).toBe(200)
  await untilMoreOrders()
  finished.abort()
  await Promise.all(clients)

  // All members have the same orders: none twice, and every acknowledged one.
  const [orders = [], ...others] = await Promise.all(names.map(async (name) => service.orders(name)))
  expect(others).toEqual([orders, orders])
  const references = orders.map(({ reference }) => reference)
  expect(new Set(references).size).toBe(references.length)
  expect(references).toEqual(expect.arrayContaining(acknowledged))

  // The first order has a shipping date, which begins with its year, and the second has none.
  expect(orders[0]?.shipped).toMatch(/^20/)
  expect(orders[1]?.shipped).toBeNull()
})
