import type { Socket } from 'node:net'
import { limitIdleTime } from '../../platform/index.ts'

/** The two thresholds for the bytes that a socket has not been able to send yet, and the timeout for the first. */
export interface CongestionLimits {
  /** Above this many buffered bytes, no more messages are written to the socket until it drains. */
  readonly backlogBytesMax: number
  /** Above this many buffered bytes, nothing more is read from the peer until the peer reads. */
  readonly unsentBytesMax: number
  /** How long a peer may accept no bytes while its socket is full, before the connection is closed. */
  readonly stallTimeoutMs: number
}

/** Reacts to a peer that reads too slowly: first with the socket's timeout, and then by pausing the socket. */
export class SocketCongestion {
  /** Whether reading has stopped because the peer leaves too much output unread. */
  isReadingPaused = false
  /** Whether the socket is full, in which case the stall timeout is running. */
  private isSocketFull = false
  private readonly socket: Socket
  private readonly limits: CongestionLimits
  private readonly onPause: () => void

  /** `onPause` is called each time that reading stops. The caller must handle the socket's `timeout` event. */
  constructor(socket: Socket, limits: CongestionLimits, onPause: () => void) {
    this.socket = socket
    this.limits = limits
    this.onPause = onPause
  }

  /** Call this after each flush, with the number of bytes that the socket has not been able to send yet. */
  update(backlog: number): void {
    // While the socket is full, the stall timeout runs.
    const isFull = backlog >= this.limits.backlogBytesMax
    if (isFull !== this.isSocketFull) {
      this.isSocketFull = isFull
      // A limit of 0 turns the timeout off.
      limitIdleTime(this.socket, isFull ? this.limits.stallTimeoutMs : 0)
    }

    // If the peer is even further behind, stop reading from it, because more requests would cause more output.
    const mustPause = backlog >= this.limits.unsentBytesMax
    if (mustPause === this.isReadingPaused) return
    this.isReadingPaused = mustPause
    if (mustPause) {
      this.onPause()
      this.socket.pause()
    } else {
      this.socket.resume()
    }
  }
}
