import { connect, type Socket } from 'node:net'

// A client of Hrana's pipeline endpoint that costs much less CPU time than a server does.

/** A kept-alive connection with one request at a time. It reads only responses that have a `Content-Length`. */
class Connection {
  private readonly socket: Socket
  private received = ''
  private pending: PromiseWithResolvers<string> | undefined

  constructor(port: number) {
    // In this encoding, the length of a text is its number of bytes.
    this.socket = connect({ host: '127.0.0.1', port, noDelay: true }).setEncoding('latin1')
    this.socket.on('data', (text: string) => this.receive(text))
    this.socket.on('error', (error) => this.pending?.reject(error))
    this.socket.on('close', () => this.pending?.reject(new Error(`port ${port} has closed a connection`)))
    this.socket.unref()
  }

  get isOpen(): boolean {
    return this.socket.writable
  }

  async exchange(request: string): Promise<string> {
    this.pending = Promise.withResolvers()
    this.socket.write(request)
    return this.pending.promise
  }

  private receive(text: string): void {
    this.received += text
    const headLength = this.received.indexOf('\r\n\r\n')
    if (headLength === -1) return

    const head = this.received.slice(0, headLength)
    const body = this.received.slice(headLength + 4)
    const bodyLength = Number(/content-length: (\d+)/i.exec(head)?.[1])
    if (body.length < bodyLength) return

    const isExpected = head.startsWith('HTTP/1.1 200') && body.length === bodyLength
    if (isExpected) this.pending?.resolve(body)
    else this.pending?.reject(new Error(`unexpected response: ${this.received}`))
    this.received = ''
  }
}

/** Sends each pipeline to the next of its ports, as a round-robin balancer would. */
export class Pipelines {
  private readonly targets: readonly { readonly port: number; readonly idle: Connection[] }[]
  private readonly headers: string
  private sent = 0

  constructor(ports: readonly number[], token: string) {
    this.targets = ports.map((port) => ({ port, idle: [] }))
    this.headers = `Host: 127.0.0.1\r\nAuthorization: Bearer ${token}\r\nContent-Type: application/json\r\n`
  }

  /** Returns the body of the response. Both bodies must be ASCII. */
  async post(body: string): Promise<string> {
    const target = this.targets[this.sent++ % this.targets.length]
    if (target === undefined) throw new Error('there is no port to send to')

    const idle = target.idle.pop()
    const connection = idle?.isOpen === true ? idle : new Connection(target.port)
    const head = `POST /v2/pipeline HTTP/1.1\r\n${this.headers}Content-Length: ${body.length}\r\n\r\n`

    const response = await connection.exchange(head + body)
    target.idle.push(connection)
    return response
  }
}

/** The body of a pipeline with one request, which closes its stream, as `@libsql/client` does. */
export function pipelineOf(request: object): string {
  return JSON.stringify({ requests: [request, { type: 'close' }] })
}

/** A statement whose arguments are integers and texts. */
export function statementOf(sql: string, params: readonly unknown[] = []): object {
  const args = params.map((value) => ({ type: typeof value === 'number' ? 'integer' : 'text', value: String(value) }))
  return { sql, args, named_args: [], want_rows: true }
}
