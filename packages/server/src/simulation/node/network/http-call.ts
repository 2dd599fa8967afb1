import { STATUS_CODES } from 'node:http'
import { machineOf } from '../../os/machine.ts'
import type { Route } from '../../os/network.ts'
import type { Process } from '../../os/process.ts'
import type { Call } from '../../timeline/timeline.ts'
import { Socket } from './socket.ts'
import type { Tap } from './socket.ts'

/** How much of the request and of the response is kept. It is enough for the headers and the start of the body. */
const recordedBytes = 2048
/** How much of a body the timeline shows. */
const shownCharacters = 60

/**
 * Records one HTTP request and its response in the timeline, the log of events that a failed simulation prints. It
 * serves both `fetch` and `http.request`.
 *
 * Clients have many ways of sending and reading a body. To be independent of them, this class installs itself as the
 * `tap` of the simulated socket, which then passes all raw bytes to `record`.
 */
export class HttpCall implements Tap {
  /** The response's status code, or 0 until it has arrived. */
  status = 0
  /** The entry in the timeline. */
  private readonly call: Call
  /** The first raw bytes in each direction, as Latin-1 strings, which have one character for each byte. */
  private readonly messages = { sent: '', received: '' }
  /** Undefined until the request has a socket. That is a simulated `Socket`, or a `net.Socket` that wraps one. */
  private connection: unknown
  /** Set when the call has ended. Later data on the socket belongs to other requests. */
  private isOver = false

  constructor(process: Process, method: string, url: string) {
    const isWrite = !['GET', 'HEAD', 'OPTIONS'].includes(method)

    // These two are called when the timeline is printed. By then, the body and the status may be known.
    const text = (): string => `${method} ${url} ${bodyOf(this.messages.sent)}`.trimEnd()
    const partialResult = (): string | undefined =>
      this.status === 0 ? undefined : `${this.status}, with the body still in progress`

    this.call = machineOf(process).site.timeline.call(process, {
      method,
      isWrite,
      text,
      partialResult,
      // HTTP requests are served by the test's own processes, rather than by cluster members.
      isServedByUser: true,
      isAnsweredOn: (route) => this.isAnsweredOn(route),
    })
  }

  /** Call this when the request gets its connection. */
  useSocket(socket: unknown): void {
    this.connection = socket
    if (socket instanceof Socket) socket.tap = this
  }

  /** Whether the response can arrive on this route, which is one direction of one connection. */
  private isAnsweredOn(route: Route): boolean {
    const { connection } = this
    if (connection === undefined) return false
    if (connection instanceof Socket) return connection.incoming === route

    // The program has constructed a `net.Socket` itself. We do not know its route, so any may be the right one.
    return true
  }

  record(direction: 'sent' | 'received', data: Buffer): void {
    if (this.isOver) return

    const bytesLeft = recordedBytes - this.messages[direction].length
    this.messages[direction] += data.toString('latin1', 0, bytesLeft)
  }

  /** The whole response has arrived. A server error counts as a failed call. */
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

/**
 * Extracts the start of the body from a raw HTTP message. Returns an empty string for a body that would not be readable
 * on one line: compressed or binary data, an HTML page, or a multipart form.
 */
function bodyOf(message: string): string {
  // Skip any informational responses, such as 100 Continue. Then split at the blank line that ends the headers.
  const [, headers = '', rest = ''] = /^(?:HTTP\/1\.1 1.*?\r\n\r\n)*(.*?)\r\n\r\n(.*)/s.exec(message) ?? []
  const isCompressedOrMarkup = /^content-(encoding:|type: *(text\/html|multipart))/im.test(headers)
  if (isCompressedOrMarkup) return ''

  // In a chunked body, each chunk follows a line with its size in hexadecimal. Remove those lines.
  const isChunked = /^transfer-encoding: *chunked/im.test(headers)
  const chunkSizes = /(^|\r\n)[\da-f]+\r\n/gi
  const bytes = isChunked ? rest.replaceAll(chunkSizes, '') : rest

  const text = Buffer.from(bytes, 'latin1').toString().replaceAll(/\s+/g, ' ').trim()
  const shown = text.length > shownCharacters ? `${text.slice(0, shownCharacters)}…` : text

  // Binary data shows up as control characters, or as the replacement character for invalid UTF-8.
  const isBinary = /[\p{Cc}\uFFFD]/u.test(shown)
  return isBinary ? '' : shown
}
