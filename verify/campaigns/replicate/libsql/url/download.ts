import { EventEmitter } from 'node:events'
import type { Exchange } from '../../../../../packages/synod/src/libsql/hrana/exchange.ts'
import { withResolvers } from 'synod/internal/platform'

/** What the client does before it has read a piece. With `leave`, it closes its connection instead. */
export type ReadPiece = () => Promise<'continue' | 'leave'>

/** A response that is sent in pieces. It has the part of a `ServerResponse` that a dump uses. */
export class SimulatedDownload {
  headersSent = false
  destroyed = false
  /** Whether the response has ended normally, so that its client takes it for complete. */
  isComplete = false
  readonly req: { readonly socket: EventEmitter & { destroyed: boolean } }
  private readonly pieces: Uint8Array[] = []
  private readonly ending = withResolvers<void>()
  private readonly readPiece: ReadPiece
  private readonly fail: (error: unknown) => void

  constructor(readPiece: ReadPiece, fail: (error: unknown) => void) {
    this.readPiece = readPiece
    this.fail = fail
    this.req = { socket: Object.assign(new EventEmitter(), { destroyed: false }) }
  }

  get exchange(): Exchange {
    return { request: this.req, response: this, ended: this.ending.promise } as unknown as Exchange
  }

  get text(): string {
    return Buffer.concat(this.pieces).toString()
  }

  writeHead(): void {
    this.headersSent = true
  }

  write(piece: Uint8Array, done: () => void): void {
    this.pieces.push(piece)
    this.deliver(done).catch(this.fail)
  }

  private async deliver(done: () => void): Promise<void> {
    const choice = await this.readPiece()

    if (choice === 'leave') this.destroy()
    else done()
  }

  end(): void {
    this.isComplete = !this.destroyed
    this.ending.resolve()
  }

  destroy(): void {
    this.destroyed = true
    this.req.socket.destroyed = true
    this.req.socket.emit('close')
    this.ending.resolve()
  }
}
