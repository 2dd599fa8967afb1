import type { Socket } from 'node:net'
import { writeGoaway, writeSettings } from '../http2/control-frames.ts'
import { ErrorCode, preface } from '../http2/frames.ts'
import { tooManyClientsAnswer } from '../http2/non-http2-peer.ts'
import { Output } from '../http2/output.ts'

/**
 * How many refused clients can be sent a reason at the same time. Each takes a file descriptor meanwhile, and a server
 * at its connection limit has few to spare.
 */
const refusalsMax = 16
/** How long a refused client may take to send its first bytes and read the response. */
const closeTimeoutMs = 1000

const reason = 'the server has reached its connection limit: try another member, or try again later'

/**
 * Refuses the connections that exceed the gRPC server's connection limit. A few at a time are told the reason in their
 * own protocol, HTTP/2 or HTTP/1.1. The rest are just closed.
 */
export class Refusals {
  /** The refused sockets that are still open. */
  private readonly sockets = new Set<Socket>()

  refuse(socket: Socket): void {
    if (this.sockets.size >= refusalsMax) {
      socket.destroy()
      return
    }

    this.sockets.add(socket)
    const timer = setTimeout(() => socket.destroy(), closeTimeoutMs)
    timer.unref()
    socket.on('error', () => socket.destroy())
    socket.on('close', () => {
      clearTimeout(timer)
      this.sockets.delete(socket)
    })

    socket.once('data', (firstBytes: Buffer) => {
      // An HTTP/2 client starts with a fixed preface, of which only a part may have arrived.
      const comparedLength = Math.min(firstBytes.length, preface.length)
      const isHttp2 = firstBytes.subarray(0, comparedLength).equals(preface.subarray(0, comparedLength))
      if (isHttp2) sendGoaway(socket)
      else socket.write(tooManyClientsAnswer)
      socket.end()
      // Discard further input, so that the client's close is noticed.
      socket.resume()
    })
  }

  /** Whether this socket is being refused. */
  has(socket: Socket): boolean {
    return this.sockets.has(socket)
  }

  close(): void {
    for (const socket of this.sockets) socket.destroy()
  }
}

/** Sends a GOAWAY that says no stream was processed, so the client may retry any call on another server. */
function sendGoaway(socket: Socket): void {
  const output = new Output(socket)

  // A server's first frame must be SETTINGS, even if it is empty.
  writeSettings(output, [])

  const lastProcessedStreamId = 0
  writeGoaway(output, lastProcessedStreamId, ErrorCode.enhanceYourCalm, reason)
  output.flush()
}
