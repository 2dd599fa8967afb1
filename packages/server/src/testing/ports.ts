import { createServer } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'

/** Below those that the system gives to outgoing connections. */
const ports = { first: 20_000, count: 12_000 }
/** Each worker of a test run has ports of its own. */
const workerPorts = 1500
const worker = Number(process.env['VITEST_POOL_ID'] ?? 0) % (ports.count / workerPorts)
let used = Math.floor(Math.random() * workerPorts)

/**
 * The first of so many consecutive free ports. No port is handed out twice until all have been: a test may listen on it
 * later, or again.
 */
export async function freePorts(count: number): Promise<number> {
  for (let tries = 0; tries < workerPorts; tries++) {
    if ((used % workerPorts) + count > workerPorts) used += workerPorts - (used % workerPorts)
    const first = ports.first + worker * workerPorts + (used % workerPorts)
    used += count
    const free = await Promise.all(Array.from({ length: count }, async (_, i) => isFree(first + i)))
    if (free.every(Boolean)) return first
  }
  throw new Error('no free ports')
}

/** Whether no process listens on it. */
export async function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer()
    server.on('error', () => resolve(false))
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(true)))
  })
}

/**
 * Has `listen` take a free port, and returns it. Other tests look for free ports at the same time, and hold each that
 * they look at for a moment.
 */
export async function onFreePort(listen: (port: number) => Promise<unknown>): Promise<number> {
  for (;;) {
    const port = await freePorts(1)
    try {
      await listen(port)
      return port
    } catch (error) {
      if (!(error instanceof Error && 'code' in error && error.code === 'EADDRINUSE')) throw error
    }
  }
}

/**
 * Starts a server, and again if its port is in use. Tests are threads of one process: a child that another test spawns holds
 * every socket until it runs its program, also one that was opened just to look at a port.
 */
export async function despiteSpawns<Server>(start: () => Promise<Server>): Promise<Server> {
  for (let tries = 1; ; tries++) {
    try {
      return await start()
    } catch (error) {
      if (tries === 4 || !(error instanceof Error && / port \d+ on .* is in use/.test(error.message))) throw error
      await sleep(50)
    }
  }
}
