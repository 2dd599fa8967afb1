import type { Socket } from 'node:net'
import { TLSSocket } from 'node:tls'
import { lastCommonName } from '../../platform/index.ts'

/** The peer's address and port, formatted as in a URL. */
export function addressOf(socket: Socket): string {
  const { remoteAddress = 'unknown', remotePort = 0 } = socket
  // A listener for both families reports an IPv4 peer as ::ffff:10.0.0.1.
  const host = remoteAddress.startsWith('::ffff:') ? remoteAddress.slice('::ffff:'.length) : remoteAddress
  return host.includes(':') ? `[${host}]:${remotePort}` : `${host}:${remotePort}`
}

/** The common name in the peer's verified certificate, or undefined if there is none or the socket is closed. */
export function certificateNameOf(socket: Socket): string | undefined {
  // The bundled command loads `node:tls` on first use. Testing for `encrypted` first avoids that for a plaintext
  // socket.
  if (!('encrypted' in socket && socket instanceof TLSSocket) || !socket.authorized) return undefined
  return lastCommonName(socket.getPeerCertificate() ?? {})
}
