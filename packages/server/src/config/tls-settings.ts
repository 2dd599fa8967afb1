import { createSecureContext } from 'node:tls'
import { UsageError } from '../base/exit.ts'
import { isYes } from './options.ts'
import { settingTable, type ValuesOf } from './setting-table.ts'
import type { SettingChecks } from './setting-lines.ts'
import { cipherList } from './cipher-suites.ts'
import type { TlsVersion } from './cipher-suites.ts'

// The TLS flags of the client and peer ports, and the checks that they fit together. No file is read here: see tls/.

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
const versions: Readonly<Record<string, TlsVersion>> = { 'TLS1.2': 'TLSv1.2', 'TLS1.3': 'TLSv1.3' }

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

/**
 * Returns the TLS settings for the client port, or undefined without a certificate. An error that leaves no usable
 * result is thrown as a `UsageError`. Others are added to `checks`, so that one start reports as many as possible.
 */
export function clientTls(options: TlsOptions, checks: SettingChecks): TlsSettings | undefined {
  const { certFile, keyFile, clientCertAuth, trustedCaFile, clientCertAllowedCn, clientCertAllowedHostname } = options
  if (isYes(clientCertAuth) && trustedCaFile === undefined)
    checks.add('--client-cert-auth needs --trusted-ca-file to verify client certificates')

  const certificateAndKey = bothOrNone(['--cert-file', certFile], ['--key-file', keyFile])

  // These flags restrict the certificates of clients. Clients present a certificate only if there is a CA to verify it.
  const { clientCrlFile } = options
  const flagsThatNeedCa = {
    '--client-cert-allowed-cn': clientCertAllowedCn,
    '--client-cert-allowed-hostname': clientCertAllowedHostname,
    '--client-crl-file': clientCrlFile,
  }

  // Without a certificate of its own, the port has no TLS, and even a CA would be of no use.
  if (certificateAndKey === undefined) {
    refuseWithout('--cert-file and --key-file', { '--trusted-ca-file': trustedCaFile, ...flagsThatNeedCa })
    return undefined
  }
  if (trustedCaFile === undefined) refuseWithout('--trusted-ca-file', flagsThatNeedCa)

  return {
    ...certificateAndKey,
    revocations: clientCrlFile === undefined ? undefined : namedFile('--client-crl-file', clientCrlFile),
    authority: trustedCaFile === undefined ? undefined : namedFile('--trusted-ca-file', trustedCaFile),
    ...allowLists(
      ['--client-cert-allowed-cn', clientCertAllowedCn],
      ['--client-cert-allowed-hostname', clientCertAllowedHostname],
    ),
    ...protocolOrDefault(options, checks),
  }
}

/** Like `clientTls`, for the peer port. Here a CA is required, because peers always verify each other. */
export function peerTls(options: TlsOptions, checks: SettingChecks): TlsSettings | undefined {
  const { peerCertFile, peerKeyFile, peerTrustedCaFile, peerCertAllowedCn, peerCertAllowedHostname } = options
  const { peerCrlFile, peerClientCertFile, peerClientKeyFile } = options

  const outgoing = bothOrNone(
    ['--peer-client-cert-file', peerClientCertFile],
    ['--peer-client-key-file', peerClientKeyFile],
  )
  const certificateAndKey = bothOrNone(['--peer-cert-file', peerCertFile], ['--peer-key-file', peerKeyFile])

  if (certificateAndKey === undefined) {
    refuseWithout('--peer-cert-file and --peer-key-file', {
      '--peer-trusted-ca-file': peerTrustedCaFile,
      '--peer-client-cert-auth': isYes(options.peerClientCertAuth) ? 'true' : undefined,
      '--peer-cert-allowed-cn': peerCertAllowedCn,
      '--peer-cert-allowed-hostname': peerCertAllowedHostname,
      '--peer-crl-file': peerCrlFile,
      '--peer-client-cert-file': peerClientCertFile,
    })
    return undefined
  }

  if (peerTrustedCaFile === undefined) {
    throw new UsageError(
      '--peer-cert-file needs --peer-trusted-ca-file: peer TLS is always mutual, so this member must verify the certificates of its peers',
    )
  }

  return {
    ...certificateAndKey,
    outgoing,
    revocations: peerCrlFile === undefined ? undefined : namedFile('--peer-crl-file', peerCrlFile),
    authority: namedFile('--peer-trusted-ca-file', peerTrustedCaFile),
    ...allowLists(
      ['--peer-cert-allowed-cn', peerCertAllowedCn],
      ['--peer-cert-allowed-hostname', peerCertAllowedHostname],
    ),
    ...protocolOrDefault(options, checks),
  }
}

/** The values of some flags, by flag. The value of a flag that was not given is undefined. */
type Flags = Readonly<Record<string, string | undefined>>

/** The TLS versions and algorithms of a port. */
export type TlsProtocol = Pick<TlsSettings, 'minVersion' | 'maxVersion' | 'ciphers' | 'curves'>

/** For each port that creates a self-signed certificate, its versions and algorithms. Undefined for any other port. */
export interface AutoTls {
  readonly clients: TlsProtocol | undefined
  readonly peers: TlsProtocol | undefined
}

/**
 * Finds the ports for which `--auto-tls` or `--peer-auto-tls` applies. As in etcd, a certificate file takes precedence.
 */
export function autoTlsOf(options: TlsOptions, checks: SettingChecks, warnings: string[]): AutoTls {
  const protocolFor = (flag: string, isOn: boolean, certificateFile: string | undefined): TlsProtocol | undefined => {
    if (!isOn) return undefined
    if (certificateFile === undefined) return protocolOrDefault(options, checks)

    warnings.push(`${flag} has no effect: the certificate ${certificateFile} is used`)
    return undefined
  }
  return {
    clients: protocolFor('--auto-tls', isYes(options.autoTls), options.certFile),
    peers: protocolFor('--peer-auto-tls', isYes(options.peerAutoTls), options.peerCertFile),
  }
}

/** A flag, and its value if the flag was given. */
type FlagAndValue = readonly [flag: string, value: string | undefined]

/** Returns a certificate with its key, or undefined if neither is given. Throws if only one of them is. */
function bothOrNone(
  [certificateFlag, certificate]: FlagAndValue,
  [keyFlag, key]: FlagAndValue,
): Pick<TlsSettings, 'certificate' | 'key'> | undefined {
  if (certificate === undefined && key === undefined) return undefined
  if (certificate === undefined) throw new UsageError(`${keyFlag} is given without ${certificateFlag}: both are needed`)
  if (key === undefined) throw new UsageError(`${certificateFlag} is given without ${keyFlag}: both are needed`)
  return { certificate: namedFile(certificateFlag, certificate), key: namedFile(keyFlag, key) }
}

function namedFile(flag: string, path: string): NamedFile {
  if (path === '') throw new UsageError(`${flag} is empty: expected a file`)
  return { flag, path }
}

/**
 * Called when the flags named in `missing` are absent. Throws if any of `flags`, which depend on them, is given.
 * Incomplete TLS settings are an error, so that a member never runs unprotected by mistake.
 */
function refuseWithout(missing: string, flags: Flags): void {
  const given = Object.keys(flags).find((flag) => flags[flag] !== undefined)
  if (given !== undefined) throw new UsageError(`${given} is given without ${missing}, and would protect nothing`)
}

/**
 * Parses the common names or the host names that the other side's certificate may have. Only one of the two lists may
 * be given.
 */
function allowLists(
  [namesFlag, names]: FlagAndValue,
  [hostsFlag, hosts]: FlagAndValue,
): Pick<TlsSettings, 'allowedNames' | 'allowedHosts'> {
  if (names !== undefined && hosts !== undefined)
    throw new UsageError(`${namesFlag} and ${hostsFlag} are both given: use only one of them`)
  return { allowedNames: splitList(names), allowedHosts: splitList(hosts) }
}

function splitList(text: string | undefined): readonly string[] | undefined {
  return text?.split(',').map((name) => name.trim())
}

const defaultProtocol = { minVersion: 'TLSv1.2', maxVersion: undefined, ciphers: undefined, curves: undefined } as const

/**
 * Parses the flags for TLS versions and algorithms. If they are invalid, adds the error to `checks` and returns the
 * defaults, so that the remaining settings can still be checked.
 */
function protocolOrDefault(options: TlsOptions, checks: SettingChecks): TlsProtocol {
  return checks.run(() => protocolOf(options)) ?? defaultProtocol
}

/** Both ports use the same versions and algorithms. Throws a `UsageError` if their flags are invalid. */
function protocolOf(options: TlsOptions): TlsProtocol {
  const minVersion = versions[options.tlsMinVersion ?? ''] ?? 'TLSv1.2'
  const maxVersion = versions[options.tlsMaxVersion ?? '']
  // The names of the versions sort from old to new, so they can be compared as strings.
  if (maxVersion !== undefined && maxVersion < minVersion)
    throw new UsageError(
      `--tls-max-version ${options.tlsMaxVersion} is older than --tls-min-version ${options.tlsMinVersion}`,
    )

  const { cipherSuites, listenCurvePreferences: curves } = options
  return {
    minVersion,
    maxVersion,
    ciphers: cipherSuites === undefined ? undefined : cipherList(cipherSuites, minVersion, maxVersion),
    curves: curves === undefined ? undefined : curveList(curves),
  }
}

/** The key exchange groups, which the flag calls curves. Maps Go's names, which etcd's flag takes, to OpenSSL's. */
const groups: Readonly<Record<string, string>> = {
  X25519MLKEM768: 'X25519MLKEM768',
  SecP256r1MLKEM768: 'SecP256r1MLKEM768',
  SecP384r1MLKEM1024: 'SecP384r1MLKEM1024',
  MLKEM1024: 'MLKEM1024',
  X25519: 'X25519',
  CurveP256: 'P-256',
  CurveP384: 'P-384',
  CurveP521: 'P-521',
}

/** Returns the group list for OpenSSL, without groups that this Node.js does not support. Throws a `UsageError`. */
function curveList(text: string): string {
  const names = text.split(',').map((name) => name.trim())
  const unknown = names.find((name) => !Object.hasOwn(groups, name))
  if (unknown !== undefined)
    throw new UsageError(
      `--listen-curve-preferences: ${JSON.stringify(unknown)} is not supported: expected ${Object.keys(groups).join(', ')}`,
    )

  const chosen = names.map((name) => groups[name] ?? '').filter(isSupportedGroup)
  if (chosen.length === 0)
    throw new UsageError(
      `--listen-curve-preferences: this Node.js, with OpenSSL ${process.versions.openssl}, has none of ${names.join(', ')}`,
    )
  return chosen.join(':')
}

function isSupportedGroup(group: string): boolean {
  try {
    createSecureContext({ ecdhCurve: group })
    return true
  } catch {
    return false
  }
}
