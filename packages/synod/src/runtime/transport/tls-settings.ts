import type { X509Certificate } from 'node:crypto'
import type { SecureContext, SecureContextOptions } from 'node:tls'
import type { NodeId } from '../../core/index.ts'
import type { PresharedKeys } from '../tls/secrets.ts'

/** How peers authenticate each other: with certificates, or with the keys of a shared secret. */
export type PeerSecurity = PeerTls | PresharedKeys

/** The mTLS settings for peers. Both sides of every connection present a certificate issued by the cluster's CA. */
export interface PeerTls {
  /** Returns the current certificate, key and CA. They may be replaced while the member runs. */
  readonly options: () => SecureContextOptions
  /** The TLS context for outgoing connections. It has the certificate of `options`, or a separate one for dialing. */
  readonly context: () => SecureContext
  /** Calls `listener` when the certificates have been replaced. The returned function removes the listener. */
  readonly onRenewed: (listener: () => void) => () => void
  /** The names of the initial members, by ID. Such a name is used until the member has published its own. */
  readonly firstNames: Readonly<Record<NodeId, string>>
  /**
   * A certificate normally contains the name of its member. etcd's certificates contain only hosts, and this option
   * accepts such a certificate for any member at one of those hosts. Never set it if members may be Byzantine, because
   * members on the same host can then act as each other.
   */
  readonly identifiesByHost?: boolean
  /**
   * A certificate without a member's name must normally be valid both for servers and for clients, which tells it from
   * a mere client's. This option drops that rule. Set it only if something else keeps clients out, such as a separate
   * CA.
   */
  readonly acceptsOneUsage?: boolean
  /** Connections are only encrypted. No certificate is verified, so every process that can connect is trusted. */
  readonly trustsAnybody?: boolean
  /** Returns why a certificate is refused although the CA issued it, or undefined to accept it. */
  readonly refuses: (certificate: X509Certificate) => string | undefined
}
