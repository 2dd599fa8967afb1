import type { HeaderEncoder } from '../http2/hpack-encoder.ts'
import { encodeTimeout } from '../status.ts'
import type { CallOptions } from './outgoing.ts'

/** The encoded request headers for one method path, without timeout and metadata. */
interface CachedHeaders {
  readonly block: readonly number[]
  /** The encoder's `generation` when the block was encoded. */
  readonly generation: number
}

/**
 * Encodes the request headers of one client connection, and caches the part that all calls to a method share.
 *
 * HTTP/2's header compression (HPACK) replaces repeated headers by references to a table that changes over time. The
 * encoder counts those changes in its `generation`, so a block can be reused only while that number stays the same.
 */
export class RequestHeaders {
  private readonly encoder: HeaderEncoder
  private readonly scheme: 'http' | 'https'
  /** The server's `host:port`. */
  private readonly authority: string
  private readonly cacheByPath = new Map<string, CachedHeaders>()

  constructor(encoder: HeaderEncoder, scheme: 'http' | 'https', authority: string) {
    this.encoder = encoder
    this.scheme = scheme
    this.authority = authority
  }

  /** Returns a request's header block. Only the timeout and the metadata are encoded for each call. */
  encode(path: string, { timeout, metadata }: CallOptions): readonly number[] {
    const cached = this.cacheByPath.get(path)
    const block = cached?.generation === this.encoder.generation ? cached.block : this.encodeFixedPart(path)
    if (timeout === undefined && metadata === undefined) return block

    const extendedBlock = [...block]
    // The timeout differs from call to call, so it is not added to the compression table, as `indexed` would do.
    if (timeout !== undefined) this.encoder.literal(extendedBlock, 'grpc-timeout', encodeTimeout(timeout))
    for (const [name, value] of Object.entries(metadata ?? {})) this.encoder.indexed(extendedBlock, name, value)
    return extendedBlock
  }

  /** Encodes the headers that are the same for every call to `path`, and caches them if they can be reused. */
  private encodeFixedPart(path: string): readonly number[] {
    const block: number[] = []
    const { generation } = this.encoder

    this.encoder.begin(block)
    this.encoder.indexed(block, ':method', 'POST')
    this.encoder.indexed(block, ':scheme', this.scheme)
    this.encoder.indexed(block, ':path', path)
    this.encoder.indexed(block, ':authority', this.authority)
    this.encoder.indexed(block, 'te', 'trailers')
    this.encoder.indexed(block, 'content-type', 'application/grpc')

    // If encoding has added entries to the table, the block contains those additions, and must not be sent again.
    if (this.encoder.generation === generation) this.cacheByPath.set(path, { block, generation })
    return block
  }
}
