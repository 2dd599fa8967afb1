import { connect, type ClientHttp2Session } from 'node:http2'
import { GrpcError } from 'synod/internal/grpc'

// gRPC status codes.
const unavailable = 14
const unknown = 2
const deadlineExceeded = 4

/** Unary calls over TLS with Node's HTTP/2 client, for the few control requests between loads. */
export class SecureChannel {
  private readonly session: ClientHttp2Session
  private failure = 'the connection is closed'

  constructor(port: number, authority: Buffer) {
    this.session = connect(`https://127.0.0.1:${port}`, { ca: authority })
    this.session.on('error', (error: Error) => (this.failure = error.message))
  }

  get closed(): boolean {
    return this.session.closed || this.session.destroyed
  }

  async unary(path: string, message: Uint8Array, { timeout = 10_000 }: { timeout?: number } = {}): Promise<Uint8Array> {
    const call = this.session.request({
      ':method': 'POST',
      ':path': path,
      'content-type': 'application/grpc',
      te: 'trailers',
      'grpc-timeout': `${Math.ceil(timeout)}m`,
    })

    // A gRPC message follows a prefix of five bytes: a flag for compression, and the length.
    const body = Buffer.alloc(5 + message.length)
    body.writeUInt32BE(message.length, 1)
    body.set(message, 5)

    const pieces: Buffer[] = []
    return new Promise((resolve, reject) => {
      const fail = (code: number, reason: string): void => reject(new GrpcError(code, reason, true))
      let status: string | undefined
      const readStatus = (fields: Readonly<Record<string, string | string[] | number | undefined>>): void => {
        const code = fields['grpc-status']
        if (code !== undefined) status = `${String(code)} ${String(fields['grpc-message'] ?? '')}`
      }

      call.setTimeout(timeout, () => {
        call.close()
        fail(deadlineExceeded, `no response within ${timeout} ms`)
      })
      call.on('response', readStatus)
      call.on('trailers', readStatus)
      call.on('data', (bytes: Buffer) => pieces.push(bytes))
      call.on('error', () => fail(unavailable, this.failure))
      call.on('close', () => {
        if (status?.startsWith('0 ') === true) resolve(Buffer.concat(pieces).subarray(5))
        else fail(status === undefined ? unavailable : Number.parseInt(status) || unknown, status ?? this.failure)
      })

      call.end(body)
    })
  }

  close(): void {
    this.session.destroy()
  }
}
