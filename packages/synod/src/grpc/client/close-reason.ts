import type { Socket } from 'node:net'
import { tlsFailure } from '../../core/index.ts'

const genericReason = 'the connection is closed'

/**
 * Explains why a client's connection has closed, in the errors of its calls. It watches the socket for errors, and the
 * connection sets `text` itself if it knows the reason, as it does after a GOAWAY.
 */
export class CloseReason {
  text: string = genericReason
  private readonly scheme: 'http' | 'https'
  private readonly hasHandshake: () => boolean
  private isTcpConnected = false
  private isTlsEstablished = false

  /** `hasHandshake` returns whether the HTTP/2 handshake is complete. */
  constructor(socket: Socket, scheme: 'http' | 'https', hasHandshake: () => boolean) {
    this.scheme = scheme
    this.hasHandshake = hasHandshake

    socket.on('connect', () => {
      this.isTcpConnected = true
    })
    socket.on('secureConnect', () => {
      this.isTlsEstablished = true
    })
    socket.on('error', (error) => {
      const wasReset = 'code' in error && (error.code === 'ECONNRESET' || error.code === 'EPIPE')
      // A reset before the HTTP/2 handshake often means that the TLS settings do not match, and "ECONNRESET" would not
      // tell the user so. In that case keep the generic reason, which `connectionLost` replaces with a hint about TLS.
      const socketReason = wasReset && !hasHandshake() ? genericReason : error.message
      this.text = tlsFailure(error) ?? socketReason
    })
  }

  /** If the server accepted the connection but closed it without a word, suggests a mismatch of the TLS settings. */
  connectionLost(): void {
    if (this.isTcpConnected && !this.hasHandshake() && this.text === genericReason)
      this.text = `the server closed the connection without responding: ${this.guessTlsMismatch()}`
  }

  private guessTlsMismatch(): string {
    if (this.scheme === 'http') return 'it may require TLS (use https://, and pass its CA with --cacert)'
    return this.isTlsEstablished ? 'it may require a different client certificate' : 'it may not use TLS (use http://)'
  }
}
