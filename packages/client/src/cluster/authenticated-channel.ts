import type { CallOptions, ClientStream, ClientStreamHandler, GrpcChannel } from 'synod/internal/grpc'

/** A channel that adds the user's current token to every call. While `token` returns '', calls are sent without one. */
export class AuthenticatedChannel implements GrpcChannel {
  private readonly channel: GrpcChannel
  private readonly token: () => string

  constructor(channel: GrpcChannel, token: () => string) {
    this.channel = channel
    this.token = token
  }

  private withToken(options: CallOptions = {}): CallOptions {
    const token = this.token()
    return token === '' ? options : { ...options, metadata: { ...options.metadata, token } }
  }

  async unary(path: string, message: Uint8Array, options?: CallOptions): Promise<Uint8Array> {
    return this.channel.unary(path, message, this.withToken(options))
  }

  async ready(): Promise<void> {
    return this.channel.ready()
  }

  stream(path: string, handler: ClientStreamHandler, options?: CallOptions): ClientStream {
    return this.channel.stream(path, handler, this.withToken(options))
  }

  close(): void {
    this.channel.close()
  }

  get closed(): boolean {
    return this.channel.closed
  }
}
