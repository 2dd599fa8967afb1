import { present } from 'synod/internal/core'
import { UsageError } from '../../base/exit.ts'

export type TlsVersion = 'TLSv1.2' | 'TLSv1.3'

/** Maps IANA's names, which etcd's flag takes, to OpenSSL's. Only suites with forward secrecy are listed. */
const suites: Readonly<Record<TlsVersion, Readonly<Record<string, string>>>> = {
  'TLSv1.2': {
    TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256: 'ECDHE-ECDSA-AES128-GCM-SHA256',
    TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384: 'ECDHE-ECDSA-AES256-GCM-SHA384',
    TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256: 'ECDHE-ECDSA-CHACHA20-POLY1305',
    TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256: 'ECDHE-RSA-AES128-GCM-SHA256',
    TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384: 'ECDHE-RSA-AES256-GCM-SHA384',
    TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256: 'ECDHE-RSA-CHACHA20-POLY1305',
  },
  'TLSv1.3': {
    TLS_AES_128_GCM_SHA256: 'TLS_AES_128_GCM_SHA256',
    TLS_AES_256_GCM_SHA384: 'TLS_AES_256_GCM_SHA384',
    TLS_CHACHA20_POLY1305_SHA256: 'TLS_CHACHA20_POLY1305_SHA256',
  },
}

/**
 * etcd is written in Go, which also accepts the two ChaCha20 suites of TLS 1.2 by older names. Those lack the ending
 * `_SHA256` of IANA's names.
 */
const shortGoName = /^TLS_ECDHE_(ECDSA|RSA)_WITH_CHACHA20_POLY1305$/

/**
 * Converts the value of `--cipher-suites` to a cipher list for OpenSSL. `min` and `max` are the allowed TLS versions.
 * Throws a `UsageError` for an unknown name, or if no named suite belongs to an allowed version.
 */
export function cipherList(text: string, min: TlsVersion, max: TlsVersion | undefined): string {
  const known = { ...suites['TLSv1.2'], ...suites['TLSv1.3'] }
  const names = text.split(',').map((name) => name.trim().replace(shortGoName, '$&_SHA256'))
  for (const name of names) {
    if (!Object.hasOwn(known, name))
      throw new UsageError(
        `--cipher-suites: ${JSON.stringify(name)} is not supported: expected ${Object.keys(known).join(', ')}`,
      )
  }

  // The names of the versions sort from old to new, so they can be compared as strings.
  const isAllowed = (version: TlsVersion): boolean => min <= version && (max === undefined || version <= max)
  const allowedVersions = (['TLSv1.2', 'TLSv1.3'] as const).filter(isAllowed)
  const hasUsableSuite = names.some((name) => allowedVersions.some((version) => Object.hasOwn(suites[version], name)))
  if (!hasUsableSuite)
    throw new UsageError(
      `--cipher-suites: none of ${names.join(', ')} belongs to an allowed TLS version: ${allowedVersions.join(', ')}`,
    )

  // Node.js takes the suites of both versions in one list.
  return [...openSslNames('TLSv1.3', names), ...openSslNames('TLSv1.2', names)].join(':')
}

/**
 * OpenSSL's names for those of the named suites that belong to one TLS version. As in etcd, a version for which no
 * suite is named keeps all of its suites.
 */
function openSslNames(version: TlsVersion, ianaNames: readonly string[]): string[] {
  const named = ianaNames.filter((name) => Object.hasOwn(suites[version], name))
  if (named.length === 0) return Object.values(suites[version])
  return named.map((name) => present(suites[version][name], 'the name is a suite of this version'))
}
