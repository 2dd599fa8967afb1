import { readFile } from 'node:fs/promises'
import { resolve } from 'node:path'
import { aString, checkOptions, checkValue, messageOf } from '../../core/index.ts'
import type { MemberTls, TlsFiles } from '../member-tls.ts'

// Checks and reads the three files that the option `tlsFiles` names: a certificate, its key and the CA.

const fileOptions = ['certFile', 'keyFile', 'caFile'] as const

/** Checks the option `tlsFiles`, and makes its paths absolute, because the process may change its directory later. */
export function checkedPaths(tls: TlsFiles): TlsFiles {
  // `checkOptions` rejects unknown fields and wrong types, and `checkValue` also rejects a field that is missing.
  checkOptions('tlsFiles', tls, { certFile: aString, keyFile: aString, caFile: aString })
  for (const name of fileOptions) checkValue(`tlsFiles.${name}`, tls[name], aString)
  return { certFile: resolve(tls.certFile), keyFile: resolve(tls.keyFile), caFile: resolve(tls.caFile) }
}

/**
 * Reads the files, one at a time. Returns a function that gives a file's contents, or throws the error with which
 * reading it failed. The errors are deferred so that `CertificateFiles.load` reports them like any other bad file.
 */
export async function readAll(paths: TlsFiles): Promise<(path: string) => string> {
  const results = new Map<string, PromiseSettledResult<string>>()
  for (const name of fileOptions) {
    const [result] = await Promise.allSettled([readFile(paths[name], 'utf8')])
    results.set(paths[name], result)
  }

  return (path) => {
    const result = results.get(path)
    if (result?.status === 'fulfilled') return result.value
    throw result?.reason
  }
}

/** Gets the three files' contents from `read`. Throws a `TypeError` if one is unreadable or not in PEM format. */
export function contentsOf(paths: TlsFiles, read: (path: string) => string): MemberTls {
  const contentOf = (name: (typeof fileOptions)[number]): string => {
    let text: string
    try {
      text = read(paths[name])
    } catch (error) {
      throw new TypeError(`tlsFiles.${name} cannot be read: ${messageOf(error)}`, { cause: error })
    }
    // This also rejects an empty CA file, with which Node.js would trust the public authorities.
    if (!text.includes('-----BEGIN')) throw new TypeError(`tlsFiles.${name}: ${paths[name]} is not in PEM format`)
    return text
  }
  return { cert: contentOf('certFile'), key: contentOf('keyFile'), ca: contentOf('caFile') }
}
