import { messagePrefixLength } from './http2/stream.ts'
import { Code } from './status.ts'

// Checks a received gRPC message, and prepares it for a handler. On the wire, a message has a prefix of five bytes: a
// flag that says whether it is compressed, and its length.

/** The status with which a message is rejected. */
export interface MessageFault {
  readonly code: number
  readonly message: string
  readonly trailers?: Readonly<Record<string, string>>
}

/**
 * Creates a view for a handler. It is not a Buffer, because handlers call `slice` to keep a copy, and a Buffer's
 * `slice` would return another view of bytes that are about to be overwritten.
 */
export function viewOf(bytes: Buffer, from: number, to: number): Uint8Array {
  return new Uint8Array(bytes.buffer, bytes.byteOffset + from, to - from)
}

/**
 * Checks a message's prefix, which consists of a byte for the compressed flag and the message's length. `encoding` is
 * the compression that the peer has announced in its headers. Returns undefined if the message is acceptable.
 */
export function faultOfPrefix(
  compressedFlag: number | undefined,
  length: number,
  encoding: string,
  messageBytesMax: number,
): MessageFault | undefined {
  // Compression is not supported, so a compressed message always fails. Which error it gets depends on whether the peer
  // has announced a compression. 'identity' means that it has not.
  if (compressedFlag === 1) {
    if (encoding === 'identity')
      return { code: Code.internal, message: 'grpc: compressed flag set with identity or empty encoding' }
    const message = `grpc: Decompressor is not installed for grpc-encoding ${JSON.stringify(encoding)}`
    return { code: Code.unimplemented, message, trailers: { 'grpc-accept-encoding': 'identity' } }
  }

  if (compressedFlag !== 0)
    return { code: Code.internal, message: `the compressed flag must be 0 or 1, not ${compressedFlag}` }
  if (length <= messageBytesMax) return undefined
  const message = `grpc: received message larger than max (${length} vs. ${messageBytesMax})`
  return { code: Code.resourceExhausted, message }
}

/**
 * Checks a unary request, which must consist of exactly one message. Returns undefined if nothing is wrong so far: the
 * request may still be incomplete.
 *
 * @param announced The request's size according to the message's prefix, including that prefix.
 * @param arrived How many bytes of the request have arrived.
 * @param compressedFlag The first byte of the prefix.
 */
export function faultOfUnary(
  { encoding }: { readonly encoding: string },
  messageBytesMax: number,
  announced: number,
  arrived: number,
  compressedFlag: number | undefined,
): MessageFault | undefined {
  const fault = faultOfPrefix(compressedFlag, announced - messagePrefixLength, encoding, messageBytesMax)
  if (fault !== undefined) return fault
  if (arrived <= announced) return undefined
  return { code: Code.internal, message: 'a unary request must contain exactly one message' }
}
