import type { Socket } from 'node:net'
import { Malformed, Reader, Writer } from '../../core/index.ts'

/*
 * On a connection between members, frames flow in one direction, and _receipts_ in the other. A receipt is the number
 * of bytes that the receiving process has read since the handshake.
 *
 * Receipts exist because TCP is slow to notice a failed peer: the kernel accepts bytes for a dead one for a quarter of
 * an hour, and a suspended process's kernel even acknowledges them.
 *
 * A _tick_ is one period of the transport's timer.
 */

/** A receipt is a little-endian integer of this many bytes. */
const receiptLength = 8

/** The side that receives frames: counts their bytes, and sends the receipts. */
export class ReceiptSender {
  /** Bytes received since the handshake. The connection adds to it. */
  received = 0
  /** The value of `received` in the last receipt. */
  private reported = 0
  private hasSentSinceTick = false
  private readonly socket: Socket

  constructor(socket: Socket) {
    this.socket = socket
  }

  /** Sends a receipt, if anything has arrived since the last one. */
  send(): void {
    if (this.received === this.reported) return
    // If the last receipt is still queued, the peer is not reading. More receipts would only use up memory.
    if (this.socket.writableLength > 0) return

    const receipt = new Writer(receiptLength)
    receipt.u53(this.received)
    // The receipt fills the buffer exactly.
    this.socket.write(receipt.control)
    this.reported = this.received
    this.hasSentSinceTick = true
  }

  /** Sends a receipt, unless one was sent since the last tick. */
  tick(): void {
    if (!this.hasSentSinceTick) this.send()
    this.hasSentSinceTick = false
  }
}

/** The side that sends frames: compares the peer's receipts with the bytes that were sent. */
export class ReceiptTracker {
  /** Bytes written since the handshake. The connection adds to it. */
  sent = 0
  /** How many of those bytes the peer has read, according to its last receipt. */
  acknowledged = 0
  /** For how many ticks in a row bytes have been outstanding without any new receipt. */
  unacknowledgedTicks = 0
  private sentAtLastTick = 0

  get outstanding(): number {
    return this.sent - this.acknowledged
  }

  /** Whether nothing is outstanding, and nothing was sent since the last `endTick`. */
  get isIdle(): boolean {
    return this.outstanding === 0 && this.sent === this.sentAtLastTick
  }

  /** Called at the start of each tick. The connection reconnects if `unacknowledgedTicks` gets too high. */
  beginTick(): void {
    this.unacknowledgedTicks = this.outstanding === 0 ? 0 : this.unacknowledgedTicks + 1
  }

  /**
   * Called at the end of each tick, after the connection has sent its _probes_ (empty frames that ask for a receipt).
   * Their bytes are included here, so that they do not make the connection look busy in the next tick.
   */
  endTick(): void {
    this.sentAtLastTick = this.sent
  }

  /**
   * Reads the complete receipts with which `bytes` begins, and returns their total length. Throws `Malformed` if the
   * peer reports an impossible number.
   */
  read(bytes: Uint8Array): number {
    const length = bytes.length - (bytes.length % receiptLength)
    if (length === 0) return 0

    // Receipts are cumulative, so only the last one matters.
    const count = new Reader(bytes.subarray(length - receiptLength, length)).u53()
    if (count < this.acknowledged || count > this.sent)
      throw new Malformed(`it acknowledges ${count} bytes, expected ${this.acknowledged} to ${this.sent}`)

    if (count > this.acknowledged) this.unacknowledgedTicks = 0
    this.acknowledged = count
    return length
  }
}
