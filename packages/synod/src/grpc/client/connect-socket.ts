import { connect as connectPlain, isIP, type Socket } from 'node:net'
import { connect as connectTls } from 'node:tls'
import { readSwitch } from '../../core/index.ts'
import { checkServerName, keepAlive, lookupName } from '../../platform/index.ts'

/** A client's TLS settings. Certificates and keys are in PEM format. */
export interface ChannelTls {
  /** The CA certificates that verify the server. Defaults to the CAs that Node.js trusts. */
  readonly ca?: string | undefined
  /** The client certificate, for mutual TLS. */
  readonly cert?: string | undefined
  /** The client certificate's private key. */
  readonly key?: string | undefined
  /** Accepts any server certificate. Anyone between client and server can then read and modify all traffic. */
  readonly insecureSkipVerify?: boolean
}

/** Begins to connect to a gRPC server: with TLS and HTTP/2 (`h2`) if `tls` is given, and otherwise in plaintext. */
export function connectSocket(host: string, port: number, tls: ChannelTls | undefined): Socket {
  if (tls === undefined) return connectPlain({ host, port, lookup: lookupName, noDelay: true, ...keepAlive })

  const { ca, cert, key } = tls
  const insecureSkipVerify = readSwitch('insecureSkipVerify', tls.insecureSkipVerify)
  const socket = connectTls({
    host,
    port,
    lookup: lookupName,
    // SNI must not contain an IP address (RFC 6066 §3). The certificate is still checked against the address.
    servername: isIP(host) === 0 ? host : '',
    rejectUnauthorized: !insecureSkipVerify,
    ALPNProtocols: ['h2'],
    checkServerIdentity: checkServerName,
    // `allowPartialTrustChain` lets `ca` be an intermediate certificate, and not only a root.
    ...(ca === undefined ? {} : { ca, allowPartialTrustChain: true }),
    ...(cert === undefined ? {} : { cert }),
    ...(key === undefined ? {} : { key }),
  })

  socket.setNoDelay(true)
  socket.setKeepAlive(true, keepAlive.keepAliveInitialDelay)
  return socket
}
