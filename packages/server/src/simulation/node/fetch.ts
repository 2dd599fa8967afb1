import { Duplex } from 'node:stream'
import { withResolvers } from 'synod/internal/runtime'
import type { Process } from '../os/process.ts'
import { observeFetches, timeoutError } from './fetch-requests.ts'
import { hiddenField } from './hidden-field.ts'
import { connectIn } from './net.ts'
import { perProcess } from './per-process.ts'
import { redirect, redirectMethod } from './redirect.ts'
import { refuseTls } from './refusals.ts'
import { setTimeoutIn } from './timers.ts'

type Target = Readonly<Record<'protocol' | 'hostname' | 'port', string>>
type Connected = (error: Error | null, socket?: Duplex) => void

/** An agent of undici, the library behind `fetch`. It holds a pool of connections. */
interface Agent {
  dispatch(...values: unknown[]): boolean
  destroy(): Promise<void>
}

// The defaults of undici.
const connectTimeoutMs = 10_000
const keepAliveMs = 60_000

/** The agents that `fetch` uses by default. A test's `MockAgent` is left alone. */
function globalAgents(): Set<Agent> {
  // Node.js loads undici, which creates the agent, when one of its classes is first used.
  Reflect.get(globalThis, 'Headers')

  const agents = new Set<Agent>()
  for (const apiVersion of [2, 1]) {
    const agent = Reflect.get(globalThis, Symbol.for(`undici.globalDispatcher.${apiVersion}`)) as Agent | undefined
    if (agent !== undefined && /^(EnvHttpProxy)?Agent$/.test(agent.constructor.name)) agents.add(agent)
  }
  return agents
}

/** Creates an agent with the same options and an empty pool, which opens its connections with `connect`. */
function copyOf(agent: Agent, connect: (target: Target, done: Connected) => void): Agent {
  const options = agent.constructor.name === 'Agent' ? (hiddenField(agent, 'options') as object) : { noProxy: '*' }
  return Reflect.construct(agent.constructor, [{ ...options, connect }]) as Agent
}

/**
 * Makes `fetch` use simulated sockets. `fetch` itself is not replaced, so a saved reference to it works too. Instead,
 * its global agent hands each request to a copy that belongs to the calling process.
 */
export function redirectFetch(): void {
  for (const agent of globalAgents()) {
    const agentOf = perProcess((process) => copyOf(agent, (target, done) => dial(process, target, done)))
    redirectMethod(agent, 'dispatch', ({ process }, ...values) => agentOf(process).dispatch(...values))
  }

  observeFetches()

  // undici cancels an unread response when it is garbage-collected, at a moment that no seed determines. So finalizers
  // are turned off in simulated processes.
  redirect(FinalizationRegistry.prototype, 'register', () => undefined)
}

/** Opens a simulated connection for an agent. */
function dial(process: Process, { protocol, hostname, port }: Target, done: Connected): void {
  if (protocol === 'https:') refuseTls(process)

  const socket = connectIn(process, { host: hostname, port: port || 80 }).setKeepAlive(true, keepAliveMs)
  const timer = setTimeoutIn(process, () => socket.destroy(timeoutError('Connect')), connectTimeoutMs).unref()

  let isSettled = false
  const settle = (error: Error | null = null): void => {
    if (isSettled) return
    isSettled = true
    timer.close()
    done(error, socket)
  }
  socket.on('error', settle).on('connect', settle)
}

/** The classes of agents that `prepareFetch` has dealt with. */
const prepared = new WeakSet<object>()

/**
 * Older versions of undici compile their parser in the background, and their first connection waits for it. This makes
 * that connection, in memory, before the first seed.
 */
export async function prepareFetch(): Promise<void> {
  for (const agent of globalAgents()) {
    // The versions of undici that have version 2 of the agent's API need no preparation.
    const isCurrent = agent === Reflect.get(globalThis, Symbol.for('undici.globalDispatcher.2'))
    if (isCurrent || prepared.has(agent.constructor)) continue

    const { promise: written, resolve, reject } = withResolvers<void>()
    const ignore = (): void => undefined
    const socket = new Duplex({ read: ignore, write: () => resolve() })
    const copy = copyOf(agent, (_, done) => queueMicrotask(() => done(null, socket)))

    copy.dispatch(
      { origin: 'http://localhost', path: '/', method: 'GET', headersTimeout: 0 },
      { onConnect: ignore, onHeaders: ignore, onData: ignore, onComplete: ignore, onError: reject },
    )
    await written
    await copy.destroy()
    prepared.add(agent.constructor)
  }
}
