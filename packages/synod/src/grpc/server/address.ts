import type { Socket } from 'node:net'
import { TLSSocket } from 'node:tls'
import { lastCommonName } from '../../platform/index.ts'

/** The peer's address and port, formatted as in a URL. */
export function addressOf(socket: Socket): string {
  const { remoteAddress = 'unknown', remotePort = 0 } = socket
  // A socket that listens on both IPv4 and IPv6 reports the IPv4 peer 10.0.0.1 as ::ffff:10.0.0.1.
  const host = remoteAddress.startsWith('::ffff:') ? remoteAddress.slice('::ffff:'.length) : remoteAddress
  return host.includes(':') ? `[${host}]:${remotePort}` : `${host}:${remotePort}`
}

/** The common name in the peer's verified certificate, or undefined if there is none or the socket is closed. */
export function certificateNameOf(socket: Socket): string | undefined {
  // The bundled `synod` command loads `node:tls` only when one of its exports is first used. Only TLS sockets have the
  // property `encrypted`, so testing for it first spares a plaintext server from loading that module.
  const isTls = 'encrypted' in socket && socket instanceof TLSSocket
  if (!isTls || !socket.authorized) return undefined

  // A certificate can have several common names, of which the last one counts.
  return lastCommonName(socket.getPeerCertificate() ?? {})
}
