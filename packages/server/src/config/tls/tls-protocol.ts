import { createSecureContext } from 'node:tls'
import { UsageError } from '../../base/exit.ts'
import type { SettingChecks } from '../setting-lines.ts'
import { cipherList } from './cipher-suites.ts'
import { versions, type TlsOptions, type TlsProtocol } from './tls-settings.ts'

// Parses the flags for TLS versions, cipher suites and key exchange groups.

const defaultProtocol = { minVersion: 'TLSv1.2', maxVersion: undefined, ciphers: undefined, curves: undefined } as const

/**
 * Parses the flags for TLS versions and algorithms. If they are invalid, adds the error to `checks` and returns the
 * defaults, so that the remaining settings can still be checked.
 */
export function protocolOrDefault(options: TlsOptions, checks: SettingChecks): TlsProtocol {
  return checks.run(() => protocolOf(options)) ?? defaultProtocol
}

/** Both ports use the same versions and algorithms. Throws a `UsageError` if their flags are invalid. */
function protocolOf(options: TlsOptions): TlsProtocol {
  // A flag that is not given matches no version.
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

  const chosen = names.flatMap((name) => groups[name] ?? []).filter(isSupportedGroup)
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
