import http from 'node:http'
import { running } from '../os/process.ts'
import type { Process } from '../os/process.ts'
import { HttpCall } from './http-call.ts'
import { freeParsersAtExit } from './http-parsers.ts'
import { connectIn } from './net.ts'
import { perProcess } from './per-process.ts'
import { redirect, redirectMethod } from './redirect.ts'

/** Lets `http.request` run Node.js's own code on simulated sockets, and records its requests in the timeline. */
export function redirectHttpClient(): void {
  // Node.js 20 keeps its own reference to `net.createConnection` here.
  redirect(http.Agent.prototype, 'createConnection', (process, options) => connectIn(process, options))

  for (const name of ['addRequest', 'destroy']) {
    redirectMethod(http.Agent.prototype, name, ({ self, original }, ...values) => {
      dividePool(self)
      return original(...values)
    })
  }

  redirectMethod(http.ClientRequest.prototype, 'onSocket', ({ process, self, original }, socket?: object, ...rest) => {
    record(process, self).uses(socket)
    if (socket !== undefined) freeParsersAtExit(process, socket)
    return original(socket, ...rest)
  })
}

/** The agents that `dividePool` has already changed. */
const divided = new WeakSet<http.Agent>()

/**
 * Gives each simulated process its own connection pool within the agent, because processes share an agent at module
 * level, such as the global one. Code outside the simulation keeps the real pool.
 */
function dividePool(agent: http.Agent): void {
  if (divided.has(agent)) return
  divided.add(agent)

  const emptyPool = (): Record<string, unknown> => ({ requests: {}, sockets: {}, freeSockets: {}, totalSocketCount: 0 })
  const real = emptyPool()
  const poolOf = perProcess(emptyPool)
  const pool = (): Record<string, unknown> => {
    const process = running.getStore()
    return process === undefined ? real : poolOf(process)
  }

  for (const name of Object.keys(real)) {
    real[name] = Reflect.get(agent, name)
    Object.defineProperty(agent, name, {
      get: () => pool()[name],
      set: (value) => {
        pool()[name] = value
      },
    })
  }
}

/**
 * Records a request in the timeline by wrapping its methods. It adds no listeners, because Node.js treats a request
 * differently if it has some.
 */
function record(process: Process, request: http.ClientRequest): HttpCall {
  const host = String(request.getHeader('host') ?? request.host)
  const call = new HttpCall(process, request.method, `http://${host}${request.path}`)
  const emit: (event: string, ...values: unknown[]) => boolean = request.emit.bind(request)

  const responded = (response: http.IncomingMessage): void => {
    call.status = response.statusCode ?? 0
    if (response.complete) {
      call.completed()
      return
    }

    // The body is still to come. Node.js pushes null into a stream to mark its end.
    const push = response.push.bind(response)
    response.push = (chunk, encoding) => {
      if (chunk === null) call.completed()
      return push(chunk, encoding)
    }
  }

  request.emit = (event: string, ...values: unknown[]) => {
    if (['response', 'upgrade', 'connect'].includes(event)) responded(values[0] as http.IncomingMessage)
    else if (event === 'error') call.failed(values[0])
    // The end of the connection may be what completes the response, so let that go first. Only one outcome counts.
    else if (event === 'close') queueMicrotask(() => call.failed('the connection closed'))
    return emit(event, ...values)
  }

  return call
}
