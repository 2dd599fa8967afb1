import { settingTable, type ValuesOf } from '../setting-table.ts'
import type { TlsVersion } from './cipher-suites.ts'

// The TLS flags of the client and peer ports, and the settings that resolve-tls.ts derives from them.

/** A file, and the flag that names it. */
export interface NamedFile {
  readonly flag: string
  readonly path: string
}

/** A member's own certificate, and which certificates it accepts from the other side. */
export interface TlsSettings {
  readonly certificate: NamedFile
  readonly key: NamedFile
  /** For the peer port: a separate certificate for outgoing connections. */
  readonly outgoing?: Pick<TlsSettings, 'certificate' | 'key'> | undefined
  /** The CA for the other side's certificate, or undefined if none is required. */
  readonly authority: NamedFile | undefined
  /** The common names that the other side's certificate may have. If undefined, any name is accepted. */
  readonly allowedNames: readonly string[] | undefined
  /** The other side's certificate must be valid for one of these hosts. If undefined, any host is accepted. */
  readonly allowedHosts: readonly string[] | undefined
  /** Certificate revocation lists for the other side's certificate. */
  readonly revocations?: NamedFile | undefined
  readonly minVersion: TlsVersion
  readonly maxVersion: TlsVersion | undefined
  /** The cipher suites, in OpenSSL's form. */
  readonly ciphers: string | undefined
  /** The key exchange groups, in OpenSSL's form. */
  readonly curves?: string | undefined
}

/** Maps the values of `--tls-min-version` and `--tls-max-version` to the names that Node.js uses. */
export const versions: Readonly<Record<string, TlsVersion>> = { 'TLS1.2': 'TLSv1.2', 'TLS1.3': 'TLSv1.3' }

/** The TLS flags. They have the same names as in etcd. */
export const tlsSettings = settingTable([
  {
    flag: '--cert-file',
    argument: 'file',
    description: 'Server certificate (PEM) for the HTTPS URLs in --listen-client-urls and --listen-metrics-urls',
  },
  { flag: '--key-file', argument: 'file', description: 'Private key for --cert-file' },
  {
    flag: '--client-cert-auth',
    description:
      "Require client certificates that are signed by --trusted-ca-file (mTLS). With authentication enabled, a certificate's common name identifies the user",
  },
  {
    flag: '--trusted-ca-file',
    argument: 'file',
    description:
      'Certificate authorities (PEM) for client certificates. Setting this makes client certificates required',
  },
  {
    flag: '--client-cert-allowed-hostname',
    argument: 'names',
    description: 'Accept only client certificates for one of these comma-separated host names',
  },
  {
    flag: '--client-cert-allowed-cn',
    argument: 'names',
    description: 'Accept only client certificates with one of these comma-separated common names',
  },
  {
    flag: '--peer-cert-file',
    argument: 'file',
    description: 'Certificate (PEM) to present to other members. It must name the host of the peer URL',
  },
  { flag: '--peer-key-file', argument: 'file', description: 'Private key for --peer-cert-file' },
  {
    flag: '--peer-client-cert-file',
    argument: 'file',
    description:
      'Certificate (PEM) for connections to other members. It must name the host of the peer URL, and --peer-cert-file then serves only incoming connections (default: --peer-cert-file)',
  },
  { flag: '--peer-client-key-file', argument: 'file', description: 'Private key for --peer-client-cert-file' },
  {
    flag: '--peer-trusted-ca-file',
    argument: 'file',
    description: "Certificate authorities (PEM) for other members' certificates",
  },
  { flag: '--peer-client-cert-auth', description: 'Accepted for compatibility with etcd. Peer TLS is always mutual' },
  {
    flag: '--peer-cert-allowed-hostname',
    argument: 'names',
    description: 'Accept only peer certificates for one of these comma-separated host names',
  },
  {
    flag: '--peer-cert-allowed-cn',
    argument: 'names',
    description: 'Accept only peer certificates with one of these comma-separated common names',
  },
  {
    flag: '--tls-min-version',
    argument: 'version',
    fallback: 'TLS1.2',
    choices: Object.keys(versions),
    description: 'Minimum TLS version',
  },
  {
    flag: '--tls-max-version',
    argument: 'version',
    choices: Object.keys(versions),
    description: 'Maximum TLS version',
  },
  {
    flag: '--cipher-suites',
    argument: 'names',
    description:
      'Comma-separated cipher suites to allow, such as TLS_AES_128_GCM_SHA256 (default: all supported suites)',
  },
  {
    flag: '--listen-curve-preferences',
    argument: 'names',
    description: 'Comma-separated key exchange groups to allow, such as X25519 (default: chosen by Node.js)',
  },
  {
    flag: '--auto-tls',
    description:
      'Without --cert-file, create a self-signed certificate for clients at each start. It encrypts, but clients cannot verify it',
  },
  {
    flag: '--peer-auto-tls',
    description:
      'Without --peer-cert-file, encrypt peer connections with self-signed certificates. Peers are not authenticated, so addresses beyond loopback need --insecure-peers',
  },
  {
    flag: '--client-crl-file',
    argument: 'file',
    description:
      'Certificate revocation lists (PEM or DER). New connections with a listed serial number are refused. The file is reloaded when it changes, and its signature and dates are not checked',
  },
  { flag: '--peer-crl-file', argument: 'file', description: 'Like --client-crl-file, for peer certificates' },
])

/** The values of those flags, under their names in camelCase. */
export type TlsOptions = Partial<ValuesOf<typeof tlsSettings>>

/** The TLS versions and algorithms of a port. */
export type TlsProtocol = Pick<TlsSettings, 'minVersion' | 'maxVersion' | 'ciphers' | 'curves'>

/** For each port that creates a self-signed certificate, its versions and algorithms. Undefined for any other port. */
export interface AutoTls {
  readonly clients: TlsProtocol | undefined
  readonly peers: TlsProtocol | undefined
}
