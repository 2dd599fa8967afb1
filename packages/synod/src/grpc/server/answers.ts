import type { Sender } from '../http2/flow.ts'
import { defaultMaxFrameSize, Flag, frameHeaderLength, FrameType } from '../http2/frames.ts'
import type { HeaderEncoder } from '../http2/hpack-encoder.ts'
import { checkMetadata, encodeMessage } from '../status.ts'

/** No encoder ever has this generation, so a frame that is cached under it is encoded again the next time. */
const noGeneration = -1

/** The trailers that accompany a call's status. */
export type Trailers = Readonly<Record<string, string>> | undefined

/** The arguments of a call of `Answers.status`, and the frame that was encoded for them. */
interface EncodedStatus {
  readonly httpStatus: number | undefined
  readonly code: number
  readonly message: string
  readonly trailers: Trailers
  readonly frame: Uint8Array
  /** The encoder's generation before the frame was encoded. The frame is valid only in that generation. */
  readonly generation: number
}

/**
 * Writes the header lists of one connection's responses, for `OpenCalls`. A gRPC response is a list of headers, its
 * messages, and a list of trailers with the status.
 *
 * Most responses have the same headers, so encoded frames are cached. Header compression (HPACK) complicates that: a
 * frame may refer to entries in a "dynamic table" of recent fields, and means something else once the table changes.
 * The encoder's `generation` counts those changes, so a cached frame is reused only while the generation is the same.
 */
export class Answers {
  private readonly sender: Sender
  private readonly encoder: HeaderEncoder
  private readonly okHeaders = new CachedHeadersFrame(Flag.endHeaders, [
    [':status', '200'],
    ['content-type', 'application/grpc'],
  ])
  private readonly okTrailers = new CachedHeadersFrame(Flag.endHeaders | Flag.endStream, [['grpc-status', '0']])
  /** The last status is cached, because under overload or without a leader, thousands of calls in a row fail alike. */
  private lastStatus: EncodedStatus | undefined = undefined

  constructor(sender: Sender, encoder: HeaderEncoder) {
    this.sender = sender
    this.encoder = encoder
  }

  /** Writes the headers before the first message. */
  headers(streamId: number): void {
    this.sender.output.encodedFrame(this.okHeaders.frame(this.encoder), streamId)
  }

  /** Writes the status OK after the last message. */
  okStatus(streamId: number): void {
    this.sender.output.encodedFrame(this.okTrailers.frame(this.encoder), streamId)
  }

  /** Writes the headers of a plain HTTP response (a "page"). `hasNoBody` makes them end the stream. */
  page(streamId: number, httpStatus: number, fields: Readonly<Record<string, string>>, hasNoBody: boolean): void {
    const block: number[] = []
    this.encoder.begin(block)
    this.encoder.indexed(block, ':status', String(httpStatus))
    for (const [name, value] of Object.entries(fields)) this.encoder.literal(block, name, value)
    this.sender.headers(streamId, hasNoBody ? Flag.endStream : 0, block)
  }

  /**
   * Writes a header list with the gRPC status, which ends the stream. Pass `httpStatus` only if no headers have been
   * sent yet: the list then serves as both headers and trailers.
   */
  status(streamId: number, httpStatus: number | undefined, code: number, message: string, trailers: Trailers): void {
    const { generation } = this.encoder
    const last = this.lastStatus
    const isRepeated =
      last?.generation === generation &&
      last.httpStatus === httpStatus &&
      last.code === code &&
      last.message === message &&
      areEqual(last.trailers, trailers)
    if (isRepeated) {
      this.sender.output.encodedFrame(last.frame, streamId)
      return
    }

    // Throws if a trailer has an invalid name or value.
    checkMetadata(trailers)

    // A "block" is the bytes of an encoded header list, to which the encoder appends. `indexed` is for fields that will
    // be sent again, and `literal` for those not worth a place in the dynamic table.
    const block: number[] = []
    this.encoder.begin(block)
    if (httpStatus !== undefined) {
      this.encoder.indexed(block, ':status', String(httpStatus))
      this.encoder.indexed(block, 'content-type', 'application/grpc')
    }
    this.encoder.literal(block, 'grpc-status', String(code))
    this.encoder.literal(block, 'grpc-message', encodeMessage(message))
    for (const [name, value] of Object.entries(trailers ?? {})) this.encoder.literal(block, name, value)
    this.sender.headers(streamId, Flag.endStream, block)

    // Cache the frame, unless the block needs several frames. `generation` is from before the encoding. So if this
    // block has changed the dynamic table, and must not be sent twice, the cached frame is out of date and never used.
    if (block.length > defaultMaxFrameSize) return
    const frame = frameOf(Flag.endHeaders | Flag.endStream, block)
    this.lastStatus = { httpStatus, code, message, trailers: { ...trailers }, frame, generation }
  }
}

function areEqual(some: Trailers, others: Trailers): boolean {
  for (const name in some) if (some[name] !== others?.[name]) return false
  for (const name in others) if (others[name] !== some?.[name]) return false
  return true
}

/** A HEADERS frame that stays the same as long as the dynamic table does. */
class CachedHeadersFrame {
  private readonly flags: number
  private readonly fields: readonly (readonly [name: string, value: string])[]
  private encoded: Uint8Array = new Uint8Array(0)
  private generation = noGeneration

  constructor(flags: number, fields: readonly (readonly [name: string, value: string])[]) {
    this.flags = flags
    this.fields = fields
  }

  frame(encoder: HeaderEncoder): Uint8Array {
    const { generation } = encoder
    if (this.generation === generation) return this.encoded

    const block: number[] = []
    encoder.begin(block)
    for (const [name, value] of this.fields) encoder.indexed(block, name, value)
    this.encoded = frameOf(this.flags, block)

    // A block that has changed the dynamic table must not be sent twice, because the peer would repeat the change.
    this.generation = encoder.generation === generation ? generation : noGeneration
    return this.encoded
  }
}

/** Builds a HEADERS frame for `Output.encodedFrame`, which fills in the stream ID. */
function frameOf(flags: number, block: readonly number[]): Uint8Array {
  const frame = Buffer.alloc(frameHeaderLength + block.length)
  // The frame's header starts with the payload's length (3 bytes), the type and the flags.
  frame.writeUIntBE(block.length, 0, 3)
  frame[3] = FrameType.headers
  frame[4] = flags
  frame.set(block, frameHeaderLength)
  return frame
}
