import http from 'node:http'
import { running } from '../../os/process.ts'
import type { Process } from '../../os/process.ts'
import { HttpCall } from './http-call.ts'
import { freeParsersAtExit } from './http-parsers.ts'
import { connectIn } from './net.ts'
import { perProcess } from '../per-process.ts'
import { redirect, redirectMethod } from '../redirect.ts'

/**
 * Makes `http.request` work in a simulated process. Node.js's own HTTP client still runs, but on simulated sockets, and
 * each request is recorded in the simulation's timeline.
 *
 * The redirections affect only calls from a simulated process, which they receive as `process`.
 */
export function redirectHttpClient(): void {
  // Redirecting `net.createConnection` is not enough: the agent of Node.js 20 has saved the original function.
  redirect(http.Agent.prototype, 'createConnection', (process, options) => connectIn(process, options))

  // These two methods use the agent's pool, so it must be divided among the processes before either runs.
  for (const name of ['addRequest', 'destroy']) {
    redirectMethod(http.Agent.prototype, name, ({ self, original }, ...values) => {
      dividePool(self)
      return original(...values)
    })
  }

  // The agent calls `onSocket` to give a request its connection. If it could not create one, there is no socket.
  redirectMethod(http.ClientRequest.prototype, 'onSocket', ({ process, self, original }, socket?: object, ...rest) => {
    recordRequest(process, self).useSocket(socket)
    if (socket !== undefined) freeParsersAtExit(process, socket)
    return original(socket, ...rest)
  })
}

/** The agents that `dividePool` has already changed. */
const divided = new WeakSet<http.Agent>()

/** The fields in which an `http.Agent` keeps its connections and its queued requests. */
function emptyPool(): Record<string, unknown> {
  return { requests: {}, sockets: {}, freeSockets: {}, totalSocketCount: 0 }
}

/**
 * An agent at module level, such as the global one, is shared by all simulated processes, but they must not share
 * connections. This turns the agent's pool fields into accessors, which select the pool of whoever is running.
 */
function dividePool(agent: http.Agent): void {
  if (divided.has(agent)) return
  divided.add(agent)

  // Code outside the simulation goes on using the values that the agent has now.
  const realPool = emptyPool()
  const poolOf = perProcess(emptyPool)
  const currentPool = (): Record<string, unknown> => {
    const process = running.getStore()
    return process === undefined ? realPool : poolOf(process)
  }

  for (const field of Object.keys(realPool)) {
    realPool[field] = Reflect.get(agent, field)
    Object.defineProperty(agent, field, {
      get: () => currentPool()[field],
      set: (value) => {
        currentPool()[field] = value
      },
    })
  }
}

/**
 * Adds a request to the timeline, and watches for its outcome. We wrap `emit` rather than add listeners, because
 * listeners change what Node.js does. For example, it discards the response only if nobody listens for `response`.
 */
function recordRequest(process: Process, request: http.ClientRequest): HttpCall {
  const host = String(request.getHeader('host') ?? request.host)
  const call = new HttpCall(process, request.method, `http://${host}${request.path}`)
  const originalEmit: (event: string, ...values: unknown[]) => boolean = request.emit.bind(request)

  request.emit = (event: string, ...values: unknown[]) => {
    if (['response', 'upgrade', 'connect'].includes(event)) {
      recordResponse(call, values[0] as http.IncomingMessage)
    } else if (event === 'error') {
      call.failed(values[0])
    } else if (event === 'close') {
      // A response without a length is complete when its connection closes. The microtask lets that be recorded first.
      // A call keeps only its first outcome, so this failure is ignored if the response is complete by then.
      queueMicrotask(() => call.failed('the connection closed'))
    }
    return originalEmit(event, ...values)
  }

  return call
}

/** The headers have arrived. Completes the call as soon as the body has arrived too. */
function recordResponse(call: HttpCall, response: http.IncomingMessage): void {
  call.status = response.statusCode ?? 0
  if (response.complete) {
    call.completed()
    return
  }

  // Node.js marks the end of the body by pushing null into the stream.
  const originalPush = response.push.bind(response)
  response.push = (chunk, encoding) => {
    if (chunk === null) call.completed()
    return originalPush(chunk, encoding)
  }
}
