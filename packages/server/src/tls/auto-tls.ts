import { createPrivateKey, X509Certificate } from 'node:crypto'
import { createSecureContext } from 'node:tls'
import type { ServerTls } from 'synod/internal/grpc'
import type { PeerTls } from 'synod/internal/runtime'
import { createAuthority, issue } from './certificates/certificate.ts'
import type { ServerConfig } from '../config/server-config.ts'
import type { TlsProtocol } from '../config/tls/tls-settings.ts'
import { clientHosts, peerHosts } from './advertised-hosts.ts'
import { protocolOptions } from './material.ts'

// With `--auto-tls` or `--peer-auto-tls`, a member creates its own certificate at startup.

/** The self-signed certificates for the client port and the peer port. Each is undefined without its flag. */
export function automaticCredentials(config: ServerConfig): {
  clients: ServerTls | undefined
  peers: PeerTls | undefined
} {
  const { name, autoTls } = config
  const forClients = clientHosts(config).map(({ host }) => host)
  const forPeers = peerHosts(config).map(({ host }) => host)

  // `autoTls.clients` and `autoTls.peers` are each port's TLS protocol settings, or undefined without the flag.
  //
  // Nobody can verify these certificates, so neither port checks the other side. For the same reason, `firstNames` is
  // empty: it would list the initial members' names, against which their certificates are checked.
  return {
    clients: autoTls.clients && { ...selfSigned(name, forClients, autoTls.clients), requiresCertificate: false },
    peers: autoTls.peers && { ...selfSigned(name, forPeers, autoTls.peers), firstNames: {}, trustsAnybody: true },
  }
}

const dayMs = 86_400_000

/** A certificate from a CA that exists only for this call. It encrypts connections, and proves nothing. */
function selfSigned(
  name: string,
  hosts: readonly string[],
  protocol: TlsProtocol,
): Pick<PeerTls, 'options' | 'context' | 'onRenewed' | 'refuses'> {
  // It is valid from yesterday, in case the other side's clock is behind, and for ten years, since it is never renewed.
  const from = new Date(Date.now() - dayMs)
  const to = new Date(Date.now() + 3650 * dayMs)
  const authority = createAuthority('Synod auto-tls', from, to)
  const { certificate: cert, key } = issue(
    { commonName: name, hosts, uris: [], purposes: ['server', 'client'], from, to },
    { certificate: new X509Certificate(authority.certificate), key: createPrivateKey(authority.key) },
  )

  const options = { cert, key, ...protocolOptions(protocol) }
  const context = createSecureContext(options)
  return {
    options: () => options,
    context: () => context,
    // The certificate is never renewed, so the listener is ignored, and the function that removes it does nothing.
    onRenewed: () => () => undefined,
    // This would return a reason to refuse the other side's certificate. There never is one.
    refuses: () => undefined,
  }
}
