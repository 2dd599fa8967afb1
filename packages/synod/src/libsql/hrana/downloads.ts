/**
 * Sends responses. A large one counts toward the memory budget until its client has read it.
 *
 * @module
 */
import type { ServerResponse } from 'node:http'
import { withResolvers } from '../../platform/index.ts'
import { release, type Share } from './budget.ts'
import { smallBodyBytes, type Exchange } from './exchange.ts'
import type { UrlHost } from './host.ts'
import { costPerEncodedByte, type Limits } from './limits.ts'

interface Download {
  readonly response: ServerResponse
  readonly bytes: number
  readonly uncharge: () => void
  /** For how long its client has not read a further piece. */
  silentMs: number
}

/** A response is written in pieces, because only the end of a write shows that its client is reading. */
const pieceBytes = 2 ** 18

export class Downloads {
  private readonly limits: Limits
  private readonly host: UrlHost
  /** The oldest is first. */
  private readonly unsent = new Set<Download>()
  private unsentBytes = 0

  constructor(limits: Limits, host: UrlHost) {
    this.limits = limits
    this.host = host
  }

  /** `share` is the memory of the body. This releases it. */
  send({ response, ended }: Exchange, status: number, type: string, body: Uint8Array, share: Share | undefined): void {
    if (response.destroyed) return release(share)

    response.writeHead(status, { 'content-type': type, 'content-length': body.length })
    if (body.length <= smallBodyBytes) {
      response.end(body)
      return release(share)
    }

    const download = { response, bytes: body.length, uncharge: () => release(share), silentMs: 0 }
    this.makeRoom(body.length)
    this.unsent.add(download)
    this.unsentBytes += body.length

    void ended.then(() => this.forget(download))
    writeInPieces(download, body)
  }

  /**
   * Sends a piece of a response whose sender has its own share of the budget. Resolves in a later tick, once the client
   * has read the piece or has gone.
   */
  async sendPiece({ response }: Exchange, piece: Uint8Array): Promise<void> {
    const { promise, resolve } = withResolvers<void>()
    const download = { response, bytes: 0, uncharge: resolve, silentMs: 0 }
    const forget = (): void => this.forget(download)
    this.unsent.add(download)

    // A response that waits behind another on its connection has no socket, and its write may never end.
    const { socket } = response.req
    socket.once('close', forget)
    response.write(piece, forget)
    if (socket.destroyed) this.drop(download)

    await promise
    socket.off('close', forget)
    await this.host.nextTick()
  }

  /** Messages that wait for a budget never get this far. Those of the lock's holder and of other owners may. */
  private makeRoom(bytes: number): void {
    // This is more than the responses within both budgets can have, together with the two exempt ones.
    const { budgetBytes, responseBytes } = this.limits
    const bytesMax = budgetBytes + 2 * responseBytes * costPerEncodedByte

    for (const older of this.unsent) {
      if (this.unsentBytes + bytes <= bytesMax) return
      this.drop(older)
    }
  }

  /** Call it periodically. A client that does not read its response must not keep the memory from those that wait. */
  review(elapsedMs: number, isMemoryAwaited: boolean): void {
    const { stallMs, idleMs } = this.limits

    for (const download of this.unsent) {
      download.silentMs += elapsedMs
      if (download.silentMs > stallMs && isMemoryAwaited) this.drop(download)

      // A dump also keeps a read transaction open.
      if (download.silentMs > idleMs) this.drop(download)
    }
  }

  private drop(download: Download): void {
    this.forget(download)
    download.response.destroy()
  }

  private forget(download: Download): void {
    if (!this.unsent.delete(download)) return

    this.unsentBytes -= download.bytes
    download.uncharge()
  }
}

function writeInPieces(download: Download, rest: Uint8Array): void {
  const { response } = download
  download.silentMs = 0
  if (rest.length <= pieceBytes) return void response.end(rest)

  // An error means that the client has gone, which ends the exchange.
  response.write(rest.subarray(0, pieceBytes), (error) => error || writeInPieces(download, rest.subarray(pieceBytes)))
}
