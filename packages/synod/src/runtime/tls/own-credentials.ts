import type { X509Certificate } from 'node:crypto'
import { readFileSync } from 'node:fs'
import type { SecureContext, SecureContextOptions } from 'node:tls'
import { messageOf, type Logger } from '../../core/index.ts'
import { secureContextOf } from '../../platform/tls.ts'
import { namesFiles, type MemberTls, type TlsFiles } from '../member-tls.ts'
import { memberNamesIn } from '../transport/certificate-names.ts'
import { CertificateFiles } from './certificate-files.ts'
import { CertificatePoller } from './certificate-poller.ts'
import { certificatesIn, dateProblem, isOf } from './certificates.ts'
import { checkedPaths, contentsOf, readAll } from './credential-files.ts'

/** A certificate, its key and the CA, parsed for use. A reload replaces all of them together. */
interface Material {
  readonly options: SecureContextOptions
  readonly context: SecureContext
  readonly certificate: X509Certificate
}

/**
 * This process's certificate, key and CA, from the option `tls` or `tlsFiles` of `replicate`, `connect` or
 * `runParticipant`. Files are reloaded between `watch` and `close`.
 */
export class OwnCredentials {
  private readonly log: Logger
  private readonly member: string | undefined
  /** Where the credentials are reloaded from. Undefined if the options had the contents instead of paths. */
  private readonly source: { readonly paths: TlsFiles; readonly files: CertificateFiles } | undefined
  private readonly listeners = new Set<() => void>()
  private material: Material
  private poller: CertificatePoller | undefined

  /**
   * Throws a `TypeError` that says what to change. If `member` is given, a renewed certificate is accepted only if it
   * was issued to the member with that name.
   */
  constructor(tls: MemberTls | TlsFiles, log: Logger, member?: string) {
    this.log = log
    this.member = member

    if (namesFiles(tls)) {
      const paths = checkedPaths(tls)
      this.source = { paths, files: new CertificateFiles(Object.values(paths), log) }
      this.material = materialOf(contentsOf(paths, (path) => readFileSync(path, 'utf8')))
    } else {
      this.material = materialOf(tls)
    }
  }

  get certificate(): X509Certificate {
    return this.material.certificate
  }

  get isReloadable(): boolean {
    return this.source !== undefined
  }

  // The next three are arrow functions, so that callers can pass them on without this object.

  readonly options = (): SecureContextOptions => this.material.options

  readonly context = (): SecureContext => this.material.context

  /** Calls `listener` after each reload. The returned function removes the listener. */
  readonly onRenewed = (listener: () => void): (() => void) => {
    this.listeners.add(listener)
    return () => this.listeners.delete(listener)
  }

  /** Checks the files periodically until `close`. This does not keep the process alive. */
  watch(): void {
    if (!this.isReloadable) return
    const failed = (error: unknown): void => this.log.error('cannot apply the new certificates', { error })
    this.poller = new CertificatePoller([this], this.log, failed)
  }

  close(): void {
    this.poller?.stop()
  }

  /** Reloads the files if they have changed, or if the check `isForced`. Files that cannot be used are only logged. */
  async check(isForced = false): Promise<void> {
    if (this.source === undefined) return

    const { paths, files } = this.source
    const change = await files.check(isForced)
    if (change === undefined) return

    const read = await readAll(paths)
    const parse = (): Material => this.parseRenewal(paths, contentsOf(paths, read))

    // `load` runs `parse`. If that throws, it logs the reason with the old certificate's expiry, and returns undefined.
    const renewed = files.load(change, this.certificate.validTo, parse)
    if (renewed === undefined) return

    this.material = renewed
    const { validTo, serialNumber } = renewed.certificate
    this.log.info(`certificates reloaded (${paths.certFile})`, { until: validTo, serialNumber })
    for (const listener of this.listeners) listener()
  }

  /**
   * Parses reloaded files. Throws if peers would refuse them, because it is then better to keep the old ones. The
   * constructor does not make these checks, since it has no older files to fall back on.
   */
  private parseRenewal(paths: TlsFiles, contents: MemberTls): Material {
    // OpenSSL would silently ignore a CA certificate that is cut off, as in a file that is still being written.
    if (!isComplete(contents.ca)) throw new Error(`${paths.caFile} ends in the middle of a certificate`)

    const material = materialOf(contents)
    const { certificate } = material
    const { createPrivateKey } = process.getBuiltinModule('node:crypto')
    if (!certificate.checkPrivateKey(createPrivateKey(contents.key)))
      throw new Error(`${paths.keyFile} is not the key of ${paths.certFile}`)

    const problem = dateProblem(certificate)
    if (problem !== undefined) throw new Error(`${paths.certFile} ${problem}`)
    if (this.member !== undefined && !memberNamesIn(certificate).includes(this.member))
      throw new Error(`${paths.certFile} was not issued to member ${this.member}`)

    // The certificate file may hold a chain with intermediate certificates. A trusted CA must have issued some link.
    const authorities = certificatesIn(contents.ca)
    const chain = certificatesIn(contents.cert)
    const isTrusted = chain.some((link) => authorities.some((authority) => isOf(link, authority)))
    if (!isTrusted) throw new Error(`${paths.certFile} is not signed by a CA in ${paths.caFile}`)
    return material
  }
}

/** Whether every certificate that begins in the text also ends. */
function isComplete(pem: string): boolean {
  const begun = pem.split('-----BEGIN CERTIFICATE').length - 1
  return begun === certificatesIn(pem).length
}

function materialOf(contents: MemberTls): Material {
  const options = { ...contents, minVersion: 'TLSv1.3' } as const
  const crypto = process.getBuiltinModule('node:crypto')
  try {
    return { options, context: secureContextOf(options), certificate: new crypto.X509Certificate(contents.cert) }
  } catch (error) {
    throw new TypeError(`tls: cert, key and ca must be valid and in PEM format: ${messageOf(error)}`, { cause: error })
  }
}
