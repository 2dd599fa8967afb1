import { Flag, FrameType, maxStreamId } from './frames.ts'
import type { Output } from './output.ts'

// The layouts of HTTP/2's control frames (RFC 9113 §6), which manage a connection and carry no requests or responses,
// and the functions that write them. Each function writes the frame's header with `output.frame`, and then its payload.

/** Frames that concern the whole connection have this stream ID. */
export const connectionStreamId = 0
const noFlags = 0

// Payload lengths in bytes.
export const pingLength = 8
export const rstStreamLength = 4
export const windowUpdateLength = 4
/** A setting is an ID of two bytes and a value of four. */
export const settingLength = 6
/** A GOAWAY starts with the last stream ID and an error code, of four bytes each. The reason follows. */
export const goawayHeadLength = 8

export type Settings = readonly (readonly [id: number, value: number])[]

export function writeSettings(output: Output, settings: Settings): void {
  output.frame(FrameType.settings, noFlags, connectionStreamId, settings.length * settingLength)
  for (const [id, value] of settings) {
    output.uint16(id)
    output.uint32(value)
  }
}

export function writeSettingsAck(output: Output): void {
  output.frame(FrameType.settings, Flag.ack, connectionStreamId, 0)
}

/** Writes a PING. Its eight bytes of payload may be anything, and are zeros here. */
export function writePing(output: Output): void {
  output.frame(FrameType.ping, noFlags, connectionStreamId, pingLength)
  output.uint32(0)
  output.uint32(0)
}

/** Acknowledges the peer's PING, by echoing its payload `bytes[from, to)`. */
export function writePingAck(output: Output, bytes: Buffer, from: number, to: number): void {
  output.frame(FrameType.ping, Flag.ack, connectionStreamId, pingLength)
  output.bytes(bytes, from, to)
}

/** Allows the peer to send `increment` more DATA bytes, on one stream or on the connection. */
export function writeWindowUpdate(output: Output, streamId: number, increment: number): void {
  output.frame(FrameType.windowUpdate, noFlags, streamId, windowUpdateLength)
  output.uint32(increment)
}

/** Ends one stream at once, with an HTTP/2 error code. */
export function writeRstStream(output: Output, streamId: number, code: number): void {
  output.frame(FrameType.rstStream, noFlags, streamId, rstStreamLength)
  output.uint32(code)
}

/** Announces the end of the connection. No stream after `lastStreamId` is processed, so the peer may retry those. */
export function writeGoaway(output: Output, lastStreamId: number, code: number, reason: string): void {
  const reasonBytes = Buffer.from(reason, 'latin1')
  output.frame(FrameType.goaway, noFlags, connectionStreamId, goawayHeadLength + reasonBytes.length)
  // The highest bit of a stream ID is reserved, and must be 0.
  output.uint32(lastStreamId & maxStreamId)
  output.uint32(code)
  output.bytes(reasonBytes, 0, reasonBytes.length)
}
