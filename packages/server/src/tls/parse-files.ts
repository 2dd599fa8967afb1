import { createPrivateKey } from 'node:crypto'
import type { KeyObject, X509Certificate } from 'node:crypto'
import { certificatesIn } from 'synod/internal/runtime'
import { CommandError, messageOf } from '../base/exit.ts'
import { subjectText } from './certificates/subject.ts'
import { readTlsFile } from './certificates/reading.ts'
import type { NamedFile, TlsSettings } from '../config/tls/tls-settings.ts'
import { readRevocations, type Revocations } from './revocation-lists.ts'

// Reads and parses single TLS files. Each error is a `CommandError` that names the flag and the file.

/** Returns the contents of a file. Throws a `CommandError` that names the flag and the file. */
export type ReadFile = (file: NamedFile) => Buffer

/** Reads a certificate revocation list. Without a file, nothing is revoked. */
export function readRevoked(file: NamedFile | undefined, read: ReadFile): Revocations {
  if (file === undefined) return new Map()
  const bytes = read(file)
  try {
    return readRevocations(bytes)
  } catch (error) {
    throw fileError(file, `cannot be read as a certificate revocation list in PEM or DER: ${messageOf(error)}`)
  }
}

/**
 * Parses the CA file, whose contents are `text`, and checks that it has a usable CA. `checkDates` reports a certificate
 * that is out of date. The caller decides whether it throws.
 */
export function readAuthorities(
  text: string,
  file: NamedFile,
  checkDates: (file: NamedFile, certificate: X509Certificate) => void,
): X509Certificate[] {
  const all = parseCertificateFile(file, text)
  const unexpired = all.filter((authority) => new Date(authority.validTo) > new Date())

  // During a rotation, the old CA may stay in the file. So an expired CA is a problem only if all have expired, and
  // then the first one is reported.
  if (unexpired.length === 0) checkDates(file, all[0])

  // The file needs a CA certificate, or a self-signed one, which can be trusted by itself. If it has neither, the
  // operator has probably named the wrong file.
  if (!all.some((authority) => authority.ca || authority.subject === authority.issuer))
    throw fileError(file, `contains the certificate of ${subjectText(all[0].subject)}, which is not a CA certificate`)
  return all
}

/**
 * Checks that the ports' certificate, key and CA files can be read. Throws a `CommandError` that lists all unreadable
 * files at once, because they often share one wrong directory.
 */
export function mustBeReadable(ports: readonly (TlsSettings | undefined)[]): void {
  const files = ports.flatMap((port) => [
    port?.certificate,
    port?.key,
    port?.authority,
    port?.outgoing?.certificate,
    port?.outgoing?.key,
  ])
  const faults = files.flatMap((file) => {
    try {
      if (file !== undefined) readNamedFile(file)
      return []
    } catch (error) {
      return [messageOf(error)]
    }
  })
  if (faults.length > 0) throw new CommandError(faults.join('\n'))
}

export function readNamedFile({ flag, path }: NamedFile): Buffer {
  return readTlsFile(path, `${flag} ${path}`)
}

/** Returns the certificates in the file's PEM `text`, of which there must be at least one. */
export function parseCertificateFile(file: NamedFile, text: string): [X509Certificate, ...X509Certificate[]] {
  let all: X509Certificate[]
  try {
    all = certificatesIn(text)
  } catch (error) {
    throw fileError(file, `has a certificate that cannot be read: ${messageOf(error)}`)
  }

  const [first, ...others] = all
  if (first === undefined) throw fileError(file, 'has no certificate in PEM or DER')
  return [first, ...others]
}

/** Parses the private key in the file's PEM `text`. */
export function keyIn(text: string, file: NamedFile): KeyObject {
  if (/ENCRYPTED/.test(text))
    throw fileError(file, 'is encrypted, but a server cannot ask for a password: store it unencrypted, with mode 0600')
  try {
    return createPrivateKey(text)
  } catch {
    // OpenSSL's message (DECODER routines::unsupported) does not help, and may quote the key.
    throw fileError(file, 'has no private key in PEM or DER')
  }
}

export function fileError({ flag, path }: NamedFile, what: string): CommandError {
  return new CommandError(`${flag} ${path} ${what}`)
}
