import { Duplex } from 'node:stream'
import { withResolvers } from 'synod/internal/runtime'
import type { Process } from '../../os/process.ts'
import { observeFetches, timeoutError } from './fetch-requests.ts'
import { hiddenField } from '../hidden-field.ts'
import { connectIn } from './net.ts'
import { perProcess } from '../per-process.ts'
import { redirect, redirectMethod } from '../redirect.ts'
import { refuseTls } from '../refusals.ts'
import { setTimeoutIn } from '../timers.ts'

// Makes `fetch` use simulated sockets.
//
// Node.js implements `fetch` with the library undici. `fetch` hands each request to a global "agent", which holds a
// pool of connections. We leave `fetch` itself alone, so that a reference that a library has saved works too. Instead,
// the global agent is made to forward each request to a copy of itself. Every simulated process has its own copy.

type Target = Readonly<Record<'protocol' | 'hostname' | 'port', string>>
type Connected = (error: Error | null, socket?: Duplex) => void

interface Agent {
  /** Sends a request. */
  dispatch(...values: unknown[]): boolean
  destroy(): Promise<void>
}

// The defaults of undici.
const connectTimeoutMs = 10_000
const keepAliveMs = 60_000

/** undici keeps its global agent under a symbol that names the version of the agent's API, which is 1 or 2. */
function globalAgentOf(apiVersion: number): Agent | undefined {
  return Reflect.get(globalThis, Symbol.for(`undici.globalDispatcher.${apiVersion}`)) as Agent | undefined
}

/** The global agents that would open real connections. A test's `MockAgent` is not among them, and is left alone. */
function globalAgents(): Set<Agent> {
  // Node.js loads undici lazily. Touching one of its classes loads it, and that creates the agent.
  Reflect.get(globalThis, 'Headers')

  const agents = new Set<Agent>()
  for (const apiVersion of [2, 1]) {
    const agent = globalAgentOf(apiVersion)
    if (agent !== undefined && /^(EnvHttpProxy)?Agent$/.test(agent.constructor.name)) agents.add(agent)
  }
  return agents
}

/** Creates an agent of the same class with an empty pool, which opens its connections with `connect`. */
function copyOf(agent: Agent, connect: (target: Target, done: Connected) => void): Agent {
  // A plain agent keeps its options. An `EnvHttpProxyAgent` is told to bypass its proxy, which is not simulated.
  const isPlainAgent = agent.constructor.name === 'Agent'
  const options = isPlainAgent ? (hiddenField(agent, 'options') as object) : { noProxy: '*' }
  return Reflect.construct(agent.constructor, [{ ...options, connect }]) as Agent
}

/** From now on, a `fetch` in a simulated process goes through that process's own agent. Other callers see no change. */
export function redirectFetch(): void {
  for (const agent of globalAgents()) {
    const agentOf = perProcess((process) => copyOf(agent, (target, done) => dial(process, target, done)))
    redirectMethod(agent, 'dispatch', ({ process }, ...values) => agentOf(process).dispatch(...values))
  }

  observeFetches()

  // undici cancels an unread response when it is garbage-collected. That happens at an unpredictable moment, and the
  // run could not be replayed. We therefore turn off finalizers in simulated processes.
  redirect(FinalizationRegistry.prototype, 'register', () => undefined)
}

/** Opens a simulated connection for an agent. `done` is called once, when the socket has connected or failed. */
function dial(process: Process, { protocol, hostname, port }: Target, done: Connected): void {
  if (protocol === 'https:') refuseTls(process)

  // The port is an empty string if the URL names none.
  const socket = connectIn(process, { host: hostname, port: port || 80 })
  socket.setKeepAlive(true, keepAliveMs)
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

/** The classes of agents that `prepareFetch` has already warmed up. */
const preparedClasses = new WeakSet<object>()

/**
 * Warms up undici before the first simulation.
 *
 * Older versions compile their HTTP parser in the background, and their first connection waits for that in real time,
 * which a simulated process must never do. So we send one request here, to a socket that exists only in memory. Once
 * the agent writes to that socket, the parser is ready.
 */
export async function prepareFetch(): Promise<void> {
  for (const agent of globalAgents()) {
    // An undici that has version 2 of the agent's API is recent enough to need no warm-up.
    const isRecent = agent === globalAgentOf(2)
    if (isRecent || preparedClasses.has(agent.constructor)) continue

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
    preparedClasses.add(agent.constructor)
  }
}
