import { formatVersions, Malformed, Reader } from './codec.ts'
import type { Writer } from './codec.ts'
import type { Checksum } from './ports.ts'

/**
 * The layout of a frame, in which a peer message travels. It has the two parts of a `Writer`: `control` holds the
 * message's encoded fields, and `payload` the bytes of its commands.
 *
 * | offset | bytes | what |
 * |---|---|---|
 * | 0 | 4 | CRC-32 of bytes 4 to the end of `control` |
 * | 4 | 4 | length of `control` |
 * | 8 | 4 | length of `payload` |
 * | 12 | | `control`, then `payload`: commands, each guarded by its own checksum |
 *
 * All numbers are little-endian.
 */
const headerLength = 12
const checksumAt = 0
const controlLengthAt = 4
const payloadLengthAt = 8

/** Begins a frame: what is written from now on follows its header. */
export function beginFrame(writer: Writer, version: number = formatVersions.highest): void {
  writer.reset(headerLength)
  writer.version = version
}

/**
 * Fills in the header, and returns the parts of the frame, to be sent in order. They are valid until the writer is used
 * again. All parts but the first are the commands' own bytes.
 */
export function sealFrame(writer: Writer, checksum: Checksum): Uint8Array[] {
  const { control, length, payload } = writer
  setU32(control, controlLengthAt, length - headerLength)
  setU32(control, payloadLengthAt, writer.payloadLength)
  // The arguments are the bytes, the seed, and the range to cover.
  setU32(control, checksumAt, checksum(control, 0, controlLengthAt, length))

  const head = control.subarray(0, length)
  return payload.length === 0 ? [head] : [head, ...payload]
}

/** Verifies a frame, and returns a reader for its message. Throws `Malformed` if it is damaged, or is not a frame. */
export function openFrame(frame: Uint8Array, checksum: Checksum, version?: number): Reader {
  if (frame.length < headerLength) throw new Malformed(`a frame of ${frame.length} bytes is shorter than its header`)

  const controlLength = getU32(frame, controlLengthAt)
  const payloadLength = getU32(frame, payloadLengthAt)
  if (headerLength + controlLength + payloadLength !== frame.length) {
    throw new Malformed(
      `a frame of ${frame.length} bytes announces ${headerLength} + ${controlLength} + ${payloadLength}`,
    )
  }

  const controlEnd = headerLength + controlLength
  if (checksum(frame, 0, controlLengthAt, controlEnd) !== getU32(frame, checksumAt)) {
    throw new Malformed('checksum mismatch in a frame')
  }

  const input = new Reader(frame, frame, checksum, version)
  input.at = headerLength
  input.end = controlEnd
  input.payloadAt = controlEnd
  return input
}

// Byte by byte: on frames as small as heartbeats a DataView or a subarray costs more than everything else.

function setU32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value
  bytes[at + 1] = value >>> 8
  bytes[at + 2] = value >>> 16
  bytes[at + 3] = value >>> 24
}

function getU32(bytes: Uint8Array, at: number): number {
  const low = (bytes[at] ?? 0) | ((bytes[at + 1] ?? 0) << 8) | ((bytes[at + 2] ?? 0) << 16)
  return (low | ((bytes[at + 3] ?? 0) << 24)) >>> 0
}
