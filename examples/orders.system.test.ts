import { spawn, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { freePorts } from '../verify/free-ports.ts'
import type { Order } from './orders-machine.ts'

// Goal: the order service is upgraded while it serves, and loses or repeats no order. Method: three processes, which
// are replaced one by one while clients place orders.

const names = ['a', 'b', 'c']

/** Runs orders.ts as the members a, b and c. */
class Service {
  private readonly folder = mkdtempSync(join(tmpdir(), 'synod-orders-'))
  private readonly children = new Map<string, ChildProcess>()
  private readonly firstPort: number

  constructor(firstPort: number) {
    this.firstPort = firstPort
    onTestFinished(async () => {
      await Promise.all(names.map(async (name) => this.stop(name, 'SIGKILL')))
      rmSync(this.folder, { recursive: true })
    })
  }

  async start(name: string, version: string): Promise<void> {
    const args = ['-C', '@synod/source', join(import.meta.dirname, 'orders.ts'), name, `${this.firstPort}`]
    const env = { ...process.env, VERSION: version }
    const child = spawn(process.execPath, args, { cwd: this.folder, env, stdio: ['ignore', 'pipe', 'inherit'] })
    this.children.set(name, child)
    await once(child.stdout, 'data')
  }

  async stop(name: string, signal: NodeJS.Signals): Promise<void> {
    const child = this.children.get(name)
    if (child?.kill(signal) === true) await once(child, 'exit')
  }

  async call(name: string, path: string, body?: string): Promise<Response> {
    const url = `http://localhost:${this.firstPort + 1000 + names.indexOf(name)}${path}`
    return fetch(url, body === undefined ? {} : { method: 'POST', body })
  }

  /** Returns all orders that this member lists, page by page. */
  async orders(name: string, after = 0): Promise<Order[]> {
    const response = await this.call(name, `/orders?after=${after}`)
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
      const response = await service.call(name, `/orders?reference=${name}${i}`, 'tea').catch(ignoreLostConnection)
      expect([undefined, 200, 503, 504]).toContain(response?.status)
      if (response?.ok === true) acknowledged.push(`${name}${i}`)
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
    const refused = await service.call('a', '/orders/1/ship', '')
    expect(refused.status).toBe(404)
    await service.stop(name, name === 'b' ? 'SIGKILL' : 'SIGTERM')
    await service.start(name, '2')
  }

  // The cluster migrates, and ships order 1.
  await expect.poll(async () => (await service.call('b', '/orders/1/ship', '')).status, { timeout: 60_000 }).toBe(200)
  await untilMoreOrders()
  finished.abort()
  await Promise.all(clients)

  // All members have the same orders: none twice, and every acknowledged one.
  const [orders = [], ...others] = await Promise.all(names.map(async (name) => service.orders(name)))
  expect(others).toEqual([orders, orders])
  expect(orders.slice(0, 2).map(({ shipped }) => shipped)).toEqual([expect.stringMatching(/^20/), null])
  const references = orders.map(({ reference }) => reference)
  expect(new Set(references).size).toBe(references.length)
  expect(references).toEqual(expect.arrayContaining(acknowledged))
})
