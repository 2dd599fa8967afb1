import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import type { Duplex } from 'node:stream'
import { running } from '../../os/process.ts'
import type { Process } from '../../os/process.ts'
import { hiddenField } from '../hidden-field.ts'
import { HttpCall } from './http-call.ts'
import { onRestore } from '../redirect.ts'
import { setTimeoutIn } from '../timers.ts'
import type { Timer } from '../timers.ts'

// Node.js implements `fetch` with the library undici, which publishes the progress of each request on diagnostics
// channels. This file listens to them for two purposes: to record each request in the simulation's timeline, and to
// take over the request's timeouts. undici would run those on a single timer, shared by all simulated processes and
// even by successive runs.

/** What a request is waiting for: the headers of the response, or the next piece of its body. */
type Phase = 'Headers' | 'Body'

/** The fields that we use of undici's internal request object. */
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

/** Imitates undici's timeout error, with its name, code and message. Node.js does not export the real class. */
export function timeoutError(phase: 'Connect' | Phase): Error {
  const fields = { name: `${phase}TimeoutError`, code: `UND_ERR_${phase.toUpperCase()}_TIMEOUT` }
  return Object.assign(new Error(`${phase} Timeout Error`), fields)
}

/**
 * One request of `fetch`. The base class records the request in the timeline, and this class adds the timeouts.
 *
 * The methods are called in this order: `useSocket` when the request is sent, `responded` when the headers arrive, and
 * finally `completed` or `failed`. In between, the socket calls `record` for every piece of data.
 */
class FetchCall extends HttpCall {
  private readonly process: Process
  /** In milliseconds. 0 means no timeout, and undefined means that the undici client's default applies. */
  private readonly timeouts: Record<Phase, number | undefined>
  private socket: Duplex | undefined
  private timer: Timer | undefined

  constructor(process: Process, request: UndiciRequest) {
    const origin = String(request.origin).replace(/\/$/, '')
    super(process, request.method, `${origin}${request.path}`)
    this.process = process
    this.timeouts = { Headers: request.headersTimeout, Body: request.bodyTimeout }
  }

  override useSocket(socket: Duplex): void {
    super.useSocket(socket)
    this.socket = socket
    this.startTimeout('Headers')
  }

  responded(status: number): void {
    // A 1xx response is only informational, so we keep waiting for the headers of the real one.
    if (status < 200) return

    this.status = status
    this.startTimeout('Body')
  }

  /** Stops the timeout of the previous phase, and starts that of this one. */
  private startTimeout(phase: Phase): void {
    const { socket } = this
    this.timer?.close()
    if (socket === undefined) return

    // undici attaches its client to the socket. The client keeps its defaults in "headers timeout" and "body timeout".
    const client = hiddenField(socket, 'client') as object
    const delay = this.timeouts[phase] ?? (hiddenField(client, `${phase.toLowerCase()} timeout`) as number)

    const expire = (): void => {
      // Unread data means that the server has answered, and the program is slow to read. The timeout then starts over.
      if (socket.readableLength > 0) this.timer?.refresh()
      else socket.destroy(timeoutError(phase))
    }
    if (delay > 0) this.timer = setTimeoutIn(this.process, expire, delay).unref()
  }

  override record(direction: 'sent' | 'received', data: Buffer): void {
    super.record(direction, data)
    // The timeouts limit silence, so any data restarts the timer.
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

    // A request with an upgrade is the handshake of a WebSocket. undici does not report its end, so it gets no call.
    if (request.upgrade === null) calls.set(request, new FetchCall(process, request))

    // Turn off undici's own timeouts. This must come after the `FetchCall` has copied their values.
    request.headersTimeout = 0
    request.bodyTimeout = 0
  })

  on('client:sendHeaders', ({ request, socket }) => calls.get(request)?.useSocket(socket))
  on('request:headers', ({ request, response }) => calls.get(request)?.responded(response.statusCode))
  // undici publishes "trailers" at the end of every response, even if it has none.
  on('request:trailers', ({ request }) => calls.get(request)?.completed())
  on('request:error', ({ request, error }) => calls.get(request)?.failed(error))
}
