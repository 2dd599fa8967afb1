import type { Socket } from 'node:net'
import { ErrorCode, FrameType, preface } from '../http2/frames.ts'
import { tooManyClientsAnswer } from '../http2/non-http2-peer.ts'
import { Output } from '../http2/output.ts'

/** How many refused clients can be sent a reason at the same time. Each needs a file descriptor, and few are left. */
const refusalsMax = 16
/** How long a refused client may take to send its first bytes and read the response. */
const closeTimeoutMs = 1000

const reason = 'the server has reached its connection limit: try another member, or try again later'

/**
 * Refuses connections above the limit. A few at a time get the reason in their own protocol. The rest are just closed.
 */
export class Refusals {
  private readonly told = new Set<Socket>()

  refuse(socket: Socket): void {
    if (this.told.size >= refusalsMax) return void socket.destroy()
    this.told.add(socket)
    const timer = setTimeout(() => socket.destroy(), closeTimeoutMs)
    timer.unref()
    socket.on('error', () => socket.destroy())
    socket.on('close', () => {
      clearTimeout(timer)
      this.told.delete(socket)
    })
    socket.once('data', (first: Buffer) => {
      const compared = Math.min(first.length, preface.length)
      if (first.subarray(0, compared).equals(preface.subarray(0, compared))) sayGoaway(socket)
      else socket.write(tooManyClientsAnswer)
      socket.end()
      socket.resume()
    })
  }

  /** Whether this socket is being refused. */
  has(socket: Socket): boolean {
    return this.told.has(socket)
  }

  close(): void {
    for (const socket of this.told) socket.destroy()
  }
}

/** Sends a GOAWAY that says no stream was processed, so the client may retry any call on another server. */
function sayGoaway(socket: Socket): void {
  const output = new Output(socket)
  const debug = Buffer.from(reason)
  output.frame(FrameType.settings, 0, 0, 0)
  output.frame(FrameType.goaway, 0, 0, 8 + debug.length)
  output.uint32(0)
  output.uint32(ErrorCode.enhanceYourCalm)
  output.bytes(debug, 0, debug.length)
  output.flush()
}
