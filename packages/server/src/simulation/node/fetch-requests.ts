import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import type { Duplex } from 'node:stream'
import { running } from '../os/process.ts'
import type { Process } from '../os/process.ts'
import { hiddenField } from './hidden-field.ts'
import { HttpCall } from './http-call.ts'
import { onRestore } from './redirect.ts'
import { setTimeoutIn } from './timers.ts'
import type { Timer } from './timers.ts'

interface UndiciRequest {
  readonly origin: string | URL
  readonly method: string
  readonly path: string
  readonly upgrade: string | null
  headersTimeout: number | undefined
  bodyTimeout: number | undefined
}

/** What undici publishes about a request. Each channel has only some of these fields. */
interface Report {
  readonly request: UndiciRequest
  readonly socket: Duplex
  readonly response: { readonly statusCode: number }
  readonly error: unknown
}

/** Has the name, code and message of undici's error, whose class Node.js does not export. */
export function timeoutError(phase: 'Connect' | 'Headers' | 'Body'): Error {
  const fields = { name: `${phase}TimeoutError`, code: `UND_ERR_${phase.toUpperCase()}_TIMEOUT` }
  return Object.assign(new Error(`${phase} Timeout Error`), fields)
}

/**
 * A request of `fetch`, which Node.js implements with the library undici. Besides recording the request in the
 * timeline, this takes over its timeouts, which undici would run on one timer for all processes and seeds.
 */
class FetchCall extends HttpCall {
  private readonly process: Process
  /** The request's own timeouts in milliseconds. Undefined means that of its undici client, and 0 means none. */
  private readonly timeouts: Record<'Headers' | 'Body', number | undefined>
  private socket: Duplex | undefined
  private timer: Timer | undefined

  constructor(process: Process, request: UndiciRequest) {
    super(process, request.method, `${String(request.origin).replace(/\/$/, '')}${request.path}`)
    this.process = process
    this.timeouts = { Headers: request.headersTimeout, Body: request.bodyTimeout }
  }

  override uses(socket: Duplex): void {
    super.uses(socket)
    this.socket = socket
    this.startTimeout('Headers')
  }

  responded(status: number): void {
    // An informational response is followed by the real one.
    if (status < 200) return

    this.status = status
    this.startTimeout('Body')
  }

  /** Replaces the running timeout with that for the response's headers, or for the next data of its body. */
  private startTimeout(phase: 'Headers' | 'Body'): void {
    const { socket } = this
    this.timer?.close()
    if (socket === undefined) return

    const client = hiddenField(socket, 'client') as object
    const delay = this.timeouts[phase] ?? (hiddenField(client, `${phase.toLowerCase()} timeout`) as number)

    // If there is unread data, the program is slow and not the server, so the timeout starts over.
    const expire = (): unknown =>
      socket.readableLength > 0 ? this.timer?.refresh() : socket.destroy(timeoutError(phase))
    if (delay > 0) this.timer = setTimeoutIn(this.process, expire, delay).unref()
  }

  override record(direction: 'sent' | 'received', data: Buffer): void {
    super.record(direction, data)
    this.timer?.refresh()
  }

  override completed(): void {
    super.completed()
    this.timer?.close()
  }

  override failed(error: unknown): void {
    super.failed(error)
    this.timer?.close()
  }
}

/** Follows each `fetch` of a simulated process through the diagnostics channels of undici. */
export function observeFetches(): void {
  const calls = new WeakMap<UndiciRequest, FetchCall>()
  const on = (channel: string, handle: (report: Report) => void): void => {
    const listener = (report: unknown): void => handle(report as Report)
    subscribe(`undici:${channel}`, listener)
    onRestore(() => unsubscribe(`undici:${channel}`, listener))
  }

  on('request:create', ({ request }) => {
    const process = running.getStore()
    if (process === undefined) return

    // A request with an upgrade is a WebSocket's handshake. It is not recorded, because undici does not report its end.
    if (request.upgrade === null) calls.set(request, new FetchCall(process, request))

    // The `FetchCall` has read the timeouts, so undici's own are turned off.
    request.headersTimeout = 0
    request.bodyTimeout = 0
  })

  on('client:sendHeaders', ({ request, socket }) => calls.get(request)?.uses(socket))
  on('request:headers', ({ request, response }) => calls.get(request)?.responded(response.statusCode))
  on('request:trailers', ({ request }) => calls.get(request)?.completed())
  on('request:error', ({ request, error }) => calls.get(request)?.failed(error))
}
