import { STATUS_CODES } from 'node:http'
import { machineOf } from '../os/machine.ts'
import type { Route } from '../os/network.ts'
import type { Process } from '../os/process.ts'
import type { Call } from '../timeline/timeline.ts'
import { Socket } from './socket.ts'
import type { Tap } from './socket.ts'

/** How much of each message is kept. It is enough for the headers and the start of the body. */
const recordedBytes = 2048
const shownCharacters = 60

/**
 * An HTTP request and its response, as a call in the timeline. Both `fetch` and `http.request` create one. It taps the
 * simulated socket for the bodies, so it does not depend on how the client sends or reads them.
 */
export class HttpCall implements Tap {
  /** The response's status code, or 0 until it has arrived. */
  status = 0
  private readonly call: Call
  private readonly messages = { sent: '', received: '' }
  private connection: unknown
  private isOver = false

  constructor(process: Process, method: string, url: string) {
    const isWrite = !['GET', 'HEAD', 'OPTIONS'].includes(method)
    const text = (): string => `${method} ${url} ${bodyOf(this.messages.sent)}`.trimEnd()
    const partialResult = (): string | undefined =>
      this.status === 0 ? undefined : `${this.status}, with the body still in progress`

    this.call = machineOf(process).site.timeline.call(process, {
      method,
      isWrite,
      text,
      partialResult,
      isServedByUser: true,
      isAnsweredOn: (route) => this.isAnsweredOn(route),
    })
  }

  /** Call this when the request gets its connection. */
  uses(socket: unknown): void {
    this.connection = socket
    if (socket instanceof Socket) socket.tap = this
  }

  /**
   * Whether the response can arrive on this route. It cannot before the request has a connection. If the program has
   * constructed a real `net.Socket` itself, its route is not known, and any may be the right one.
   */
  private isAnsweredOn(route: Route): boolean {
    const { connection } = this
    return connection instanceof Socket ? connection.incoming === route : connection !== undefined
  }

  record(direction: 'sent' | 'received', data: Buffer): void {
    if (this.isOver) return

    const bytesLeft = recordedBytes - this.messages[direction].length
    this.messages[direction] += data.toString('latin1', 0, bytesLeft)
  }

  completed(): void {
    const { status } = this
    const text = (): string => `${status} ${bodyOf(this.messages.received) || (STATUS_CODES[status] ?? '')}`

    this.isOver = true
    if (status >= 500) this.call.failed(text())
    else this.call.returned(text)
  }

  failed(error: unknown): void {
    this.isOver = true
    this.call.failed(this.status === 0 ? error : `${this.status}, then ${String(error)}`)
  }
}

/** The start of a message's body. It is empty for compressed and binary data, and for pages and forms. */
function bodyOf(message: string): string {
  // Informational responses, such as 100 Continue, may precede the head.
  const [, head = '', rest = ''] = /^(?:HTTP\/1\.1 1.*?\r\n\r\n)*(.*?)\r\n\r\n(.*)/s.exec(message) ?? []
  if (/^content-(encoding:|type: *(text\/html|multipart))/im.test(head)) return ''

  const isChunked = /^transfer-encoding: *chunked/im.test(head)
  const chunkSizes = /(^|\r\n)[\da-f]+\r\n/gi
  const bytes = isChunked ? rest.replaceAll(chunkSizes, '') : rest

  const text = Buffer.from(bytes, 'latin1').toString().replaceAll(/\s+/g, ' ').trim()
  const shown = text.length > shownCharacters ? `${text.slice(0, shownCharacters)}…` : text
  const isBinary = /[\p{Cc}\uFFFD]/u.test(shown)
  return isBinary ? '' : shown
}
