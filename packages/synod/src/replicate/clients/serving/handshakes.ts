import type { Socket } from 'node:net'
import { tickMs } from './connection.ts'

/** Beyond this, the oldest handshake is dropped, so that sockets without credentials cannot keep clients out. */
const handshakesMax = 1024
const handshakeTimeoutMs = 15_000

/**
 * The clients' sockets that a member has accepted, but not admitted yet. Usually they are in their TLS handshake. This
 * class limits their number, and how long each may take.
 */
export class Handshakes {
  /** By `endpointsOf`, oldest first. */
  private readonly sockets = new Map<string, { readonly socket: Socket; readonly acceptedAtTick: number }>()
  private ticks = 0

  add(socket: Socket): void {
    const { sockets } = this
    const endpoints = endpointsOf(socket)
    const [oldest] = sockets.keys()
    if (oldest !== undefined && sockets.size >= handshakesMax) this.drop(oldest)

    sockets.set(endpoints, { socket, acceptedAtTick: this.ticks })
    socket.on('close', () => {
      // A new connection from the same port may already have replaced this entry.
      if (sockets.get(endpoints)?.socket === socket) sockets.delete(endpoints)
    })
  }

  /** Stops watching a socket that has been admitted. It may be the TLS socket around the one that was added. */
  complete(socket: Socket): void {
    this.sockets.delete(endpointsOf(socket))
  }

  /** Called every `tickMs`. Closes the sockets that have taken too long. */
  tick(): void {
    this.ticks++
    for (const [endpoints, { acceptedAtTick }] of this.sockets)
      if ((this.ticks - acceptedAtTick) * tickMs > handshakeTimeoutMs) this.drop(endpoints)
  }

  dropAll(): void {
    for (const endpoints of this.sockets.keys()) this.drop(endpoints)
  }

  private drop(endpoints: string): void {
    this.sockets.get(endpoints)?.socket.destroy()
    this.sockets.delete(endpoints)
  }
}

/** Identifies a connection. A TCP socket and the TLS socket around it have the same endpoints. */
function endpointsOf({ localAddress, remoteAddress, remotePort }: Socket): string {
  return `${localAddress} ${remoteAddress} ${remotePort}`
}
