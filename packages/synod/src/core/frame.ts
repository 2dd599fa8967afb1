import { formatVersions, Malformed, Reader } from './codec.ts'
import type { Writer } from './codec.ts'
import type { Checksum } from './ports.ts'

// A frame is the envelope in which one message travels to a peer:
//
// | offset | bytes | content |
// |---|---|---|
// | 0 | 4 | CRC-32 of everything from offset 4 to the end of the control part |
// | 4 | 4 | length of the control part |
// | 8 | 4 | length of the payload |
// | 12 | varies | control part: the message's encoded fields |
// | | varies | payload: the bytes of the message's commands, which have their own checksums |
//
// All numbers are little-endian. To make a frame, call `beginFrame`, encode the message, and call `sealFrame`.

const checksumAt = 0
const controlLengthAt = 4
const payloadLengthAt = 8
const headerLength = 12

/** The checksum covers neither itself nor anything before the frame. */
const checksumCoversFrom = controlLengthAt
const checksumSeed = 0

/** Empties the writer, and leaves room for the header. */
export function beginFrame(writer: Writer, version: number = formatVersions.highest): void {
  writer.reset(headerLength)
  writer.version = version
}

/**
 * Fills in the header, and returns the parts of the frame, to be sent in order. The first part holds the header and the
 * control part, and each further one a command's own bytes. The parts are valid until the writer is used again.
 */
export function sealFrame(writer: Writer, checksum: Checksum): Uint8Array[] {
  const { control, length, payload } = writer
  setU32(control, controlLengthAt, length - headerLength)
  setU32(control, payloadLengthAt, writer.payloadLength)
  setU32(control, checksumAt, checksum(control, checksumSeed, checksumCoversFrom, length))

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
  if (checksum(frame, checksumSeed, checksumCoversFrom, controlEnd) !== getU32(frame, checksumAt)) {
    throw new Malformed('checksum mismatch in a frame')
  }

  // The reader gets the whole frame both as its control part and as its payload, with offsets that delimit each.
  const input = new Reader(frame, frame, checksum, version)
  input.at = headerLength
  input.end = controlEnd
  input.payloadAt = controlEnd
  return input
}

// These two work byte by byte. For a frame as small as a heartbeat, creating a `DataView` or a subarray would cost more
// than all the other work.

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
