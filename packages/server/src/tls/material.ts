import { constants } from 'node:crypto'
import type { X509Certificate } from 'node:crypto'
import type { SecureContext, SecureContextOptions } from 'node:tls'
import { dateProblem, isOf, isSameKey, secureContextOf } from 'synod/internal/runtime'
import { CommandError, messageOf } from '../base/exit.ts'
import type { Purpose } from './certificates/certificate.ts'
import { pemOf, purposesOf } from './certificates/reading.ts'
import type { NamedFile, TlsProtocol, TlsSettings } from '../config/tls/tls-settings.ts'
import type { CertificateCheck } from './name-checks.ts'
import {
  fileError,
  keyIn,
  parseCertificateFile,
  readAuthorities,
  readNamedFile,
  readRevoked,
  type ReadFile,
} from './parse-files.ts'
import type { Revocations } from './revocation-lists.ts'

/** The checked contents of one port's certificate, key, CA and revocation files. */
export interface Material {
  /** This member's own certificate, which is the first in its file. */
  readonly certificate: X509Certificate
  /** The other certificates in that file that link it to a trusted CA. */
  readonly intermediates: readonly X509Certificate[]
  /** The CAs that this port trusts. */
  readonly authorities: readonly X509Certificate[]
  readonly revoked: Revocations
  /** The certificate, key, CAs and protocol settings, in the form that Node.js's TLS functions take. */
  readonly options: SecureContextOptions
  /** The context that was created from `options`. */
  readonly context: SecureContext
}

interface ReadOptions {
  /** By default, the files are read synchronously. */
  readonly read?: ReadFile
  /** Receives the error for a certificate that has expired or is not valid yet. By default, it is thrown. */
  readonly onOutOfDate?: (error: CommandError) => void
}

/**
 * Reads and checks a port's TLS files, at startup and at each reload. `purposes` lists the required extended key
 * usages. Throws a `CommandError` that names the flag and the file.
 */
export function readMaterial(
  settings: TlsSettings,
  purposes: readonly Purpose[],
  checkCertificate: CertificateCheck,
  { read = readNamedFile, onOutOfDate = throwError }: ReadOptions = {},
): Material {
  const checkDates = (file: NamedFile, certificate: X509Certificate): void => {
    const problem = dateProblem(certificate)
    if (problem !== undefined) onOutOfDate(fileError(file, problem))
  }

  // Read and check the member's own certificate. `cert`, `key` and `ca` are PEM texts, named as Node.js wants them.
  const { certificate: certificateFile, key: keyFile, authority: authorityFile } = settings
  const { cert, key, chain } = readKeyPair(certificateFile, keyFile, read)
  const [certificate] = chain
  checkDates(certificateFile, certificate)
  checkPurposes(certificateFile, certificate, purposes)
  const problem = checkCertificate(certificate)
  if (problem !== undefined) throw fileError(certificateFile, problem)

  // Read the CAs that the port trusts, if it has a CA file.
  let ca: string | undefined
  let authorities: X509Certificate[] = []
  if (authorityFile !== undefined) {
    ca = pemOf(read(authorityFile))
    authorities = readAuthorities(ca, authorityFile, checkDates)
    if (isPeerPort(settings, purposes)) checkTrustedByPeers(certificateFile, chain, authorityFile, authorities)
  }

  const options = { cert, key, ...(ca === undefined ? {} : { ca }), ...protocolOptions(settings) }
  const revoked = readRevoked(settings.revocations, read)
  const intermediates = intermediatesOf(certificate, chain, authorities)
  try {
    return { certificate, intermediates, authorities, revoked, options, context: secureContextOf(options) }
  } catch (error) {
    throw fileError(certificateFile, `cannot be used: ${messageOf(error)}`)
  }
}

/**
 * Reads a certificate file and its key file, and throws unless they match. Returns both as PEM, and the certificates in
 * the file as `chain`, which begins with the member's own.
 */
function readKeyPair(
  certificateFile: NamedFile,
  keyFile: NamedFile,
  read: ReadFile,
): { cert: string; key: string; chain: [X509Certificate, ...X509Certificate[]] } {
  const cert = pemOf(read(certificateFile))
  const chain = parseCertificateFile(certificateFile, cert)
  const key = pemOf(read(keyFile))
  if (!chain[0].checkPrivateKey(keyIn(key, keyFile)))
    throw new CommandError(
      `${keyFile.flag} ${keyFile.path} is not the key of ${certificateFile.flag} ${certificateFile.path}: use the key that was created with the certificate`,
    )
  return { cert, key, chain }
}

/**
 * Only the peer port also makes outgoing connections. It uses either its own certificate for them, which then needs the
 * purpose `client`, or a separate one in `settings.outgoing`.
 */
function isPeerPort(settings: TlsSettings, purposes: readonly Purpose[]): boolean {
  return purposes.includes('client') || settings.outgoing !== undefined
}

/**
 * Throws if the other members would refuse this member's certificate. They trust the same CAs as this member, so it can
 * check that itself. There is no such check for the client port, because clients may trust other CAs.
 */
function checkTrustedByPeers(
  certificateFile: NamedFile,
  chain: readonly X509Certificate[],
  authorityFile: NamedFile,
  authorities: readonly X509Certificate[],
): void {
  // `isOf(a, b)` is true if `a` was issued by `b`, or is `b` itself.
  const isTrusted = (link: X509Certificate): boolean => authorities.some((authority) => isOf(link, authority))
  if (chain.some(isTrusted)) return

  throw fileError(
    certificateFile,
    `is not signed by a CA in ${authorityFile.flag} ${authorityFile.path}: the other members, which trust the same CAs, would refuse it`,
  )
}

function checkPurposes(file: NamedFile, certificate: X509Certificate, purposes: readonly Purpose[]): void {
  // For a certificate that lists no extended key usages, `purposesOf` gives undefined. It is valid for all of them.
  const missing = purposes.find((purpose) => purposesOf(certificate)?.includes(purpose) === false)
  if (missing !== undefined)
    throw fileError(file, `is not valid for ${missing}s (extended key usage ${missing}Auth): see docs/operate/tls.md`)
}

/**
 * Returns the certificates in `chain` that lead from `certificate` up to a trusted CA. Of several copies of an issuer,
 * the one that expires last counts.
 */
function intermediatesOf(
  certificate: X509Certificate,
  chain: readonly X509Certificate[],
  authorities: readonly X509Certificate[],
): X509Certificate[] {
  if (authorities.some((authority) => isOf(certificate, authority))) return []

  // Leave out this certificate and its copies, so that it is not taken for its own issuer, and the recursion ends.
  const others = chain.filter((link) => !isSameKey(link.publicKey, certificate.publicKey))
  const latestFirst = others.toSorted((a, b) => Date.parse(b.validTo) - Date.parse(a.validTo))
  const issuer = latestFirst.find((link) => isOf(certificate, link))
  return issuer === undefined ? [] : [issuer, ...intermediatesOf(issuer, others, authorities)]
}

/** Converts the settings for TLS versions, ciphers and curves to the options of Node.js. */
export function protocolOptions({ minVersion, maxVersion, ciphers, curves }: TlsProtocol): SecureContextOptions {
  return {
    minVersion,
    // In TLS 1.2, a client could request renegotiation repeatedly, which costs the server far more than the client.
    secureOptions: constants.SSL_OP_NO_RENEGOTIATION,
    ...(maxVersion === undefined ? {} : { maxVersion }),
    ...(ciphers === undefined ? {} : { ciphers }),
    ...(curves === undefined ? {} : { ecdhCurve: curves }),
  }
}

function throwError(error: CommandError): never {
  throw error
}
