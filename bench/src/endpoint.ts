import { SecureChannel } from './secure-channel.ts'
import { connect, type GrpcChannel, GrpcError } from 'synod/internal/grpc'

/** A call that got an error or no response. */
export class CallFailed extends Error {
  override readonly name = 'CallFailed'
  /** Whether the request was certainly not applied, because it was never sent, was rejected, or is invalid. */
  readonly certain: boolean

  constructor({ code, message, mayHaveBeenSent, trailers }: GrpcError) {
    super(`${code} ${message}`)
    this.certain = !mayHaveBeenSent || trailers.get('synod-outcome') === 'rejected' || definiteCodes.has(code)
  }
}

// gRPC codes that mean a request was not applied: invalid argument, not found, failed precondition, out of range and
// unimplemented.
const definiteCodes: ReadonlySet<number> = new Set([3, 5, 9, 11, 12])

/** A member's client port. Connects on the first call, and reconnects after a failure. */
export class Endpoint {
  readonly port: number
  private readonly authority: Buffer | undefined
  private channel: Pick<GrpcChannel, 'unary' | 'close' | 'closed'> | undefined

  /** Given a CA certificate, the endpoint uses TLS and verifies the server against it. */
  constructor(port: number, authority?: Buffer) {
    this.port = port
    this.authority = authority
  }

  /** Resolves with the bytes of the response. Rejects with `CallFailed`. */
  async call(path: string, message: Uint8Array, timeoutMs: number): Promise<Uint8Array> {
    if (this.channel === undefined || this.channel.closed) this.channel = this.openChannel()
    try {
      return await this.channel.unary(path, message, { timeout: timeoutMs })
    } catch (error) {
      throw error instanceof GrpcError ? new CallFailed(error) : error
    }
  }

  private openChannel(): Pick<GrpcChannel, 'unary' | 'close' | 'closed'> {
    if (this.authority === undefined) return connect('127.0.0.1', this.port)
    return new SecureChannel(this.port, this.authority)
  }

  close(): void {
    this.channel?.close()
    this.channel = undefined
  }
}
