import { UsageError } from '../../base/exit.ts'
import { isYes } from '../options.ts'
import type { SettingChecks } from '../setting-lines.ts'
import { protocolOrDefault } from './tls-protocol.ts'
import type { AutoTls, NamedFile, TlsOptions, TlsProtocol, TlsSettings } from './tls-settings.ts'

// Derives each port's TLS settings from the flags, and checks that they fit together. No file is read here.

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
