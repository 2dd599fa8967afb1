import { once } from 'node:events'
import { connect, createServer, type Server, type Socket } from 'node:net'
import type { Conditions } from './cluster.ts'

/** A sender must wait while this many milliseconds of its data are queued, as if its socket buffer were full. */
const queueMs = 100

/**
 * Delays the connections to one member, including their handshakes and closes. It cannot tell who has opened a
 * connection, so each has the whole bandwidth. Both servers send a peer's entries on one connection.
 */
export class DelayingProxy {
  /** The number of bytes delivered in both directions. */
  carried = 0
  private readonly conditions: Conditions
  private readonly server: Server

  constructor(targetPort: number, conditions: Conditions) {
    this.conditions = conditions
    this.server = createServer({ noDelay: true }, (dialer) => {
      const target = connect({ host: '127.0.0.1', port: targetPort, noDelay: true })
      // The dialer can send, or learns of a refusal, after one round trip.
      this.forward(dialer, target, conditions.roundTrip)
      this.forward(target, dialer, conditions.roundTrip / 2)
    })
  }

  async listen(port: number): Promise<void> {
    await once(this.server.listen(port, '127.0.0.1'), 'listening')
  }

  /** Open connections end with their members. */
  close(): void {
    this.server.close()
  }

  /**
   * Passes one direction of a connection through a model of the link. A chunk waits until the link has transmitted the
   * earlier ones (`busyUntil`), and arrives half a round trip after its own transmission.
   */
  private forward(source: Socket, sink: Socket, handshakeMs: number): void {
    const { roundTrip, megabits } = this.conditions
    const inFlight: { readonly arrival: number; readonly chunk: Buffer | 'close' }[] = []
    let busyUntil = performance.now() + handshakeMs

    const regulate = (): void => {
      if (sink.writableNeedDrain || busyUntil - performance.now() > queueMs + roundTrip) source.pause()
      else source.resume()
    }

    const deliver = (): void => {
      for (let next = inFlight[0]; next !== undefined && next.arrival <= performance.now(); next = inFlight[0]) {
        inFlight.shift()
        if (next.chunk === 'close') sink.destroySoon()
        else if (sink.writable) {
          this.carried += next.chunk.length
          sink.write(next.chunk)
        }
      }
      if (inFlight[0] !== undefined) setTimeout(deliver, Math.max(1, inFlight[0].arrival - performance.now()))
      regulate()
    }

    const send = (chunk: Buffer | 'close'): void => {
      // One megabit per second is 125 bytes per millisecond.
      busyUntil = Math.max(busyUntil, performance.now()) + (chunk === 'close' ? 0 : chunk.length / (125 * megabits))
      if (inFlight.push({ arrival: busyUntil + roundTrip / 2, chunk }) === 1) deliver()
      else regulate()
    }

    sink.on('drain', regulate)
    source.on('data', send).once('close', () => send('close'))
    // A killed member resets its connections. The close passes that on.
    source.on('error', () => source.destroy())
  }
}
