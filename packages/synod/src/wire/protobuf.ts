import { recognizeInAllCopies } from '../core/index.ts'

// The constants and errors of the protobuf wire format, for `ProtoReader` and `ProtoWriter`. The codecs for keys,
// watches and leases use those directly, because a reflection-based library takes ten to thirty times as long.
//
// A message is a sequence of fields. Each starts with a tag, `field number << 3 | wire type`, and the wire type says
// how the value is encoded. Tags, lengths and integers are varints: seven bits per byte, the lowest first, with the
// top bit set in every byte but the last.

/** The bytes are not a message of the expected type. */
export class WireError extends Error {
  static {
    recognizeInAllCopies(this, 'WireError')
  }

  override readonly name = 'WireError'
}

/** A message is nested deeper than any valid request can be. */
export class TooDeep extends WireError {
  static {
    recognizeInAllCopies(this, 'TooDeep')
  }
}

/** A message has more elements than the reader accepts. Decoding stops at the first one too many. */
export class TooMany extends WireError {}

/**
 * The maximum length of a list in a request, other than in a transaction. Valid lists are far shorter: they have at
 * most two watch filters or eight URLs.
 */
export const listLengthMax = 1024

/** A message is too large to send. The error uses grpc-go's wording, followed by advice. */
export class TooLong extends Error {
  static {
    recognizeInAllCopies(this, 'TooLong')
  }

  override readonly name = 'TooLong'

  constructor(bytes: number, bytesMax: number) {
    super(`grpc: trying to send message larger than max (${bytes} vs. ${bytesMax}): set a limit and paginate`)
  }
}

// The wire types.
export const varintType = 0
export const fixed64Type = 1
/** A length followed by that many bytes: a string, bytes, a nested message or a packed list. */
export const delimitedType = 2
export const fixed32Type = 5

export const varintBytesMax = 10

/** The weight of the high half of a 64-bit integer. */
export const twoTo32 = 0x1_0000_0000

/** The value of an absent bytes field. It is shared, so it must never be modified. */
export const noBytes: Uint8Array = new Uint8Array(0)
