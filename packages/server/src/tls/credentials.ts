import type { SecureContext, SecureContextOptions } from 'node:tls'
import type { X509Certificate } from 'node:crypto'
import type { Logger } from 'synod/internal/core'
import { CertificateFiles, type FileStates } from 'synod/internal/runtime'
import type { Purpose } from './certificates/certificate.ts'
import { isOpenToAll } from '../base/file-modes.ts'
import { ExpiryWarnings, fileExpiries, type FileExpiry } from './expiry.ts'
import { readMaterial, type Material } from './material.ts'
import { allowListProblem, type CertificateCheck } from './name-checks.ts'
import type { ReadFile } from './parse-files.ts'
import { revocationProblem } from './revocations.ts'
import { filesOf, readFiles } from './tls-files.ts'
import type { TlsSettings } from '../config/tls/tls-settings.ts'

/**
 * The certificate, key and CA of one port, reloaded when their files change. If the new files cannot be used, the old
 * ones stay in effect, so clients can still connect while the operator fixes the problem.
 */
export class Credentials {
  readonly settings: TlsSettings
  private readonly log: Logger
  /**
   * Parses and checks the files for a reload. `readFile` supplies contents that have already been read. Without it, the
   * files are read from disk synchronously.
   */
  private readonly parseFiles: (readFile: ReadFile | undefined) => Material
  /** The parsed and checked contents of the files in use: the certificate, its key, the CAs and any revocations. */
  private material: Material
  private readonly listeners = new Set<() => void>()
  /** Detects changes to the files by their metadata (`FileStates`), and logs reloads that fail. */
  private readonly files: CertificateFiles
  private readonly expiryWarnings: ExpiryWarnings

  /**
   * Reads the files, and throws a `CommandError` that names the flag and the file if they cannot be used. The
   * certificate must be valid for `purposes` (TLS server, client or both), and pass `checkCertificate`.
   *
   * `isRestart` says that the member has run before. A certificate that has expired or is not valid yet is then only
   * logged: had the member kept running, it would still be using that certificate, and the quorum may depend on it.
   */
  constructor(
    settings: TlsSettings,
    purposes: readonly Purpose[],
    checkCertificate: CertificateCheck,
    log: Logger,
    isRestart: boolean = false,
  ) {
    this.settings = settings
    this.log = log
    this.expiryWarnings = new ExpiryWarnings(settings, log)
    this.parseFiles = (readFile) =>
      readMaterial(settings, purposes, checkCertificate, readFile === undefined ? {} : { read: readFile })

    const paths = filesOf(settings).map(({ path }) => path)
    this.files = new CertificateFiles(paths, log)

    // This first read differs from `parseFiles` only in that it may accept a certificate that is out of date.
    const onOutOfDate = ({ message }: Error): void => log.error(`${message}. Until then, TLS connections may fail`)
    this.material = readMaterial(settings, purposes, checkCertificate, isRestart ? { onOutOfDate } : {})
    this.warnIfKeyIsExposed(this.files.initial)
    this.expiryWarnings.warnIfDue(this.material)
  }

  get certificate(): X509Certificate {
    return this.material.certificate
  }

  get authorities(): readonly X509Certificate[] {
    return this.material.authorities
  }

  // The next four are arrow functions, because they are passed to the servers as callbacks.
  readonly options = (): SecureContextOptions => this.material.options

  readonly context = (): SecureContext => this.material.context

  /** Returns the reason if the other side's certificate is refused although its CA is trusted. */
  readonly refuses = (certificate: X509Certificate): string | undefined =>
    revocationProblem(certificate, this.material.authorities, this.material.revoked) ??
    allowListProblem(certificate, this.settings)

  /** Calls `listener` after each reload. Returns a function that removes the listener. */
  readonly onRenewed = (listener: () => void): (() => void) => {
    this.listeners.add(listener)
    return () => this.listeners.delete(listener)
  }

  /**
   * Called periodically. Reloads the files if they have changed, or in any case with `isForced`, and warns of an
   * approaching expiry. It reads the files without blocking the main thread.
   */
  async check(isForced: boolean = false): Promise<void> {
    // The result is the files' current metadata if they are to be reloaded, and otherwise undefined.
    const states = await this.files.check(isForced)
    if (states !== undefined) this.switchIfUsable(states, await readFiles(this.settings))
    this.expiryWarnings.warnIfDue(this.material)
  }

  /** Reloads the files synchronously, whether or not they have changed. */
  reload(): void {
    this.switchIfUsable(this.files.examineSync())
  }

  /** Switches to the files' current contents. If those cannot be used, `files.load` logs why, and nothing changes. */
  private switchIfUsable(states: FileStates, readFile?: ReadFile): void {
    const renewed = this.files.load(states, this.certificate.validTo, () => this.parseFiles(readFile))
    if (renewed === undefined) return

    this.material = renewed
    const { certificate } = this.settings
    const { validTo, serialNumber } = this.material.certificate
    this.log.info(`certificates reloaded (${certificate.flag} ${certificate.path})`, {
      until: validTo,
      serialNumber,
    })

    this.warnIfKeyIsExposed(states)
    this.expiryWarnings.warnAfterReload(this.material)
    for (const listener of this.listeners) listener()
  }

  /** When the certificate file and the CA file expire. */
  expiries(): FileExpiry[] {
    return fileExpiries(this.settings, this.material)
  }

  /** Warns if all users of the machine have access to the key file. */
  private warnIfKeyIsExposed({ stats }: FileStates): void {
    // `stats` is in the order of `filesOf`, which puts the key first. A file that could not be examined has a string.
    const [keyStats] = stats
    const isKeyOpenToAll = typeof keyStats === 'object' && isOpenToAll(keyStats)
    const { flag, path } = this.settings.key
    if (isKeyOpenToAll) this.log.warn(`${flag} ${path} is accessible to all users of this machine: chmod 600 ${path}`)
  }
}
