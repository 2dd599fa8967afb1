import { connectionStreamId, writeWindowUpdate } from './control-frames.ts'
import type { Stream } from './stream.ts'
import { ConnectionError, defaultWindow, ErrorCode } from './frames.ts'
import type { Output } from './output.ts'

/** The size of the connection's receive window in bytes. */
const connectionWindowSize = 4 * 1024 * 1024
/** The full size of a stream's receive window. `replenishStream` raises a smaller window to this size. */
export const receiveStreamWindow: number = 1024 * 1024

/**
 * The receiving half of flow control, one for each connection. A _window_ is the number of DATA bytes that the peer may
 * still send. There is one for the connection and one for each stream, and WINDOW_UPDATE frames replenish them.
 */
export class ReceiveWindows {
  private readonly output: Output
  /** How many more DATA bytes the connection's window allows the peer to send. */
  private connectionCredit = connectionWindowSize

  constructor(output: Output) {
    this.output = output
  }

  /** Raises the connection's window from HTTP/2's default to its full size. No setting can do that. */
  openConnectionWindow(): void {
    writeWindowUpdate(this.output, connectionStreamId, connectionWindowSize - defaultWindow)
  }

  /** Deducts a DATA frame from the connection's window. Throws `ConnectionError` if it does not fit. */
  useConnectionWindow(length: number): void {
    this.connectionCredit -= length
    if (this.connectionCredit < 0)
      throw new ConnectionError(ErrorCode.flowControlError, 'more DATA than the connection allows')
  }

  /**
   * Refills the connection's window once half of it is used, without waiting for the bytes to be consumed. All streams
   * share this window, so one slow request could otherwise block the others. Memory is limited per request instead.
   */
  replenishConnection(): void {
    if (this.connectionCredit >= connectionWindowSize / 2) return
    writeWindowUpdate(this.output, connectionStreamId, connectionWindowSize - this.connectionCredit)
    this.connectionCredit = connectionWindowSize
  }

  /**
   * Sends a WINDOW_UPDATE for a stream, once the application has consumed half of the stream's window.
   *
   * Only consumed bytes are given back to the peer. If 700 KiB have `arrived`, and 100 KiB of them are still `held` for
   * the application, the update is for 600 KiB. A slow application thus slows a fast peer down.
   */
  replenishStream(stream: Stream): void {
    const consumed = stream.arrived - stream.held
    if (consumed < stream.receiveWindow / 2 || stream.remoteClosed || stream.isOver) return

    // A stream may start with HTTP/2's small default window. Its first update then also grows the window to full size.
    const growth = receiveStreamWindow - stream.receiveWindow
    writeWindowUpdate(this.output, stream.id, consumed + growth)
    stream.receiveWindow = receiveStreamWindow
    stream.arrived -= consumed
  }
}
