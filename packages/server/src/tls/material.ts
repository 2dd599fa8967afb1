import { constants, createPrivateKey } from 'node:crypto'
import type { KeyObject, X509Certificate } from 'node:crypto'
import type { SecureContext, SecureContextOptions } from 'node:tls'
import { certificatesIn, dateProblem, isOf, lastCommonName, namesHost, secureContextOf } from 'synod/internal/runtime'
import { CommandError, messageOf } from '../base/exit.ts'
import { commonNameOf, subjectText, type Purpose } from './certificates/certificate.ts'
import { namesIn } from './certificates/names.ts'
import { pemOf, purposesOf, readTlsFile } from './certificates/reading.ts'
import type { NamedFile, TlsProtocol, TlsSettings } from '../config/tls/tls-settings.ts'
import { readRevocations, type Revocations } from './revocations.ts'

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

/** An additional check of a valid certificate. Returns the reason if it is the wrong one. */
export type CertificateCheck = (certificate: X509Certificate) => string | undefined

/** Returns the contents of a file. Throws a `CommandError` that names the flag and the file. */
export type ReadFile = (file: NamedFile) => Buffer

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

  // Read the member's own certificate and key. `cert`, `key` and `ca` are PEM texts, named as Node.js wants them.
  const { certificate: certificateFile, key: keyFile, authority: authorityFile } = settings
  const cert = pemOf(read(certificateFile))
  const chain = parseCertificateFile(certificateFile, cert)
  const [certificate] = chain
  const key = pemOf(read(keyFile))
  if (!certificate.checkPrivateKey(keyIn(key, keyFile)))
    throw new CommandError(
      `${keyFile.flag} ${keyFile.path} is not the key of ${certificateFile.flag} ${certificateFile.path}: use the key that was created with the certificate`,
    )

  checkDates(certificateFile, certificate)
  checkPurposes(certificateFile, certificate, purposes)
  const problem = checkCertificate(certificate)
  if (problem !== undefined) throw fileError(certificateFile, problem)

  // Read the CAs that the port trusts.
  const ca = authorityFile === undefined ? undefined : pemOf(read(authorityFile))
  const authorities =
    authorityFile === undefined || ca === undefined ? [] : readAuthorities(ca, authorityFile, checkDates)

  if (isPeerPort(settings, purposes) && authorityFile !== undefined)
    checkTrustedByPeers(certificateFile, chain, authorityFile, authorities)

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
  const others = chain.filter((link) => !link.publicKey.equals(certificate.publicKey))
  const latestFirst = others.toSorted((a, b) => Date.parse(b.validTo) - Date.parse(a.validTo))
  const issuer = latestFirst.find((link) => isOf(certificate, link))
  return issuer === undefined ? [] : [issuer, ...intermediatesOf(issuer, others, authorities)]
}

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

function readRevoked(file: NamedFile | undefined, read: ReadFile): Revocations {
  if (file === undefined) return new Map()
  const bytes = read(file)
  try {
    return readRevocations(bytes)
  } catch (error) {
    throw fileError(file, `cannot be read as a certificate revocation list in PEM or DER: ${messageOf(error)}`)
  }
}

/** Parses the CA file, whose contents are `text`, and checks that it has a usable CA. */
function readAuthorities(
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

function throwError(error: CommandError): never {
  throw error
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

function readNamedFile({ flag, path }: NamedFile): Buffer {
  return readTlsFile(path, `${flag} ${path}`)
}

function parseCertificateFile(file: NamedFile, text: string): [X509Certificate, ...X509Certificate[]] {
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

function keyIn(text: string, file: NamedFile): KeyObject {
  if (/ENCRYPTED/.test(text))
    throw fileError(file, 'is encrypted, but a server cannot ask for a password: store it unencrypted, with mode 0600')
  try {
    return createPrivateKey(text)
  } catch {
    // OpenSSL's message (DECODER routines::unsupported) does not help, and may quote the key.
    throw fileError(file, 'has no private key in PEM or DER')
  }
}

function fileError({ flag, path }: NamedFile, what: string): CommandError {
  return new CommandError(`${flag} ${path} ${what}`)
}

/**
 * Checks the other side's certificate against the allowed common names and host names, if the operator has listed any.
 * Returns the reason if it is refused.
 */
export function allowListProblem(
  certificate: X509Certificate,
  { allowedNames, allowedHosts }: TlsSettings,
): string | undefined {
  if (allowedNames !== undefined) {
    // A certificate may have several common names. etcd compares the last one, and earlier releases of Synod compared
    // the first (`commonNameOf`). Either is accepted, so that certificates which worked with one of them keep working.
    const name = lastCommonName(certificate.toLegacyObject())
    const isAllowed = allowedNames.some((allowed) => allowed === name || allowed === commonNameOf(certificate.subject))
    if (!isAllowed && name === undefined) return 'its certificate has no common name'
    if (!isAllowed)
      return `the common name of its certificate is ${JSON.stringify(name)}, not ${allowedNames.join(' or ')}`
  }

  if (allowedHosts !== undefined && !allowedHosts.some((host) => namesHost(certificate, host)))
    return `its certificate does not name ${allowedHosts.join(' or ')}`
  return undefined
}

/**
 * Returns a check that a certificate is valid for each of the hosts. Each host comes with the flag that advertises it.
 */
export function hostCheck(hosts: readonly { readonly host: string; readonly flag: string }[]): CertificateCheck {
  return (certificate) => {
    const missing = hosts.find(({ host }) => !namesHost(certificate, host))
    if (missing === undefined) return undefined
    const names = namesIn(certificate).join(', ') || 'none'
    return `does not name ${missing.host} (${missing.flag}), so clients that connect there would refuse it. Its names are: ${names}`
  }
}
