import type { LimitName } from '../limit-names.ts'

// HTTP/2's constants (RFC 9113 §6 and §7), named as in the RFC, and helpers for reading and checking frames.

/** The first bytes that a client sends on every connection. */
export const preface: Uint8Array = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n', 'latin1')

/** A frame's header holds the payload's length (3 bytes), the type (1), the flags (1) and the stream ID (4). */
export const frameHeaderLength = 9

/** The largest frame that a peer may send unless a setting raises it; Synod never does. */
export const defaultMaxFrameSize = 16_384

/** A flow control window is the number of DATA bytes that the receiver still accepts. This is its initial size. */
export const defaultWindow = 65_535
export const maxWindow = 0x7fff_ffff
export const maxStreamId = 0x7fff_ffff

/** The initial size in bytes of the table of recent fields that header compression (HPACK) keeps. */
export const defaultHeaderTableSize = 4096

export const FrameType = {
  data: 0x0,
  headers: 0x1,
  priority: 0x2,
  rstStream: 0x3,
  settings: 0x4,
  pushPromise: 0x5,
  ping: 0x6,
  goaway: 0x7,
  windowUpdate: 0x8,
  continuation: 0x9,
} as const

/** A bit's meaning depends on the frame type: 0x1 is END_STREAM in DATA and HEADERS, and ACK in SETTINGS and PING. */
export const Flag = { endStream: 0x1, ack: 0x1, endHeaders: 0x4, padded: 0x8, priority: 0x20 } as const

export const Setting = {
  headerTableSize: 0x1,
  enablePush: 0x2,
  maxConcurrentStreams: 0x3,
  initialWindowSize: 0x4,
  maxFrameSize: 0x5,
  maxHeaderListSize: 0x6,
} as const

export const ErrorCode = {
  noError: 0x0,
  protocolError: 0x1,
  internalError: 0x2,
  flowControlError: 0x3,
  settingsTimeout: 0x4,
  streamClosed: 0x5,
  frameSizeError: 0x6,
  refusedStream: 0x7,
  cancel: 0x8,
  compressionError: 0x9,
  connectError: 0xa,
  enhanceYourCalm: 0xb,
  inadequateSecurity: 0xc,
  http11Required: 0xd,
} as const

/**
 * A protocol error after which the connection cannot continue. The peer gets the reason in a GOAWAY, and the connection
 * is closed (RFC 9113 §5.4.1).
 */
export class ConnectionError extends Error {
  override readonly name = 'ConnectionError'
  readonly code: number
  /** The name of the limit that the peer has exceeded, for the counters. Undefined for other errors. */
  readonly limit: LimitName | undefined

  constructor(code: number, message: string, limit?: LimitName) {
    super(message)
    this.code = code
    this.limit = limit
  }
}

/** Reads an unsigned big-endian integer. */
export function readUint32(bytes: Uint8Array, at: number): number {
  const signed =
    ((bytes[at] ?? 0) << 24) | ((bytes[at + 1] ?? 0) << 16) | ((bytes[at + 2] ?? 0) << 8) | (bytes[at + 3] ?? 0)
  return signed >>> 0
}

/** Reads a stream ID or a window increment, ignoring the reserved highest bit. */
export function readUint31(bytes: Uint8Array, at: number): number {
  return readUint32(bytes, at) & 0x7fff_ffff
}

/** Throws `ConnectionError` unless the payload `[from, to)` of a frame has exactly this length. */
export function expectLength(what: string, from: number, to: number, length: number): void {
  if (to - from !== length)
    throw new ConnectionError(ErrorCode.frameSizeError, `${what} of ${to - from} bytes, not ${length}`)
}

export function protocolError(message: string): ConnectionError {
  return new ConnectionError(ErrorCode.protocolError, message)
}

/**
 * Checks the priority field at `at`, which starts with the ID of the stream on which `streamId` depends. A stream must
 * not depend on itself. Synod otherwise ignores priorities.
 */
export function checkDependency(bytes: Uint8Array, at: number, streamId: number): void {
  if (readUint31(bytes, at) === streamId) throw protocolError(`stream ${streamId} depends on itself`)
}
