import { X509Certificate } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { createSecureContext, type SecureContextOptions, type Server } from 'node:tls'
import { messageOf, type Logger } from '../../core/index.ts'
import { CertificateFiles } from '../../runtime/tls/certificate-files.ts'
import { CertificatePoller } from '../../runtime/tls/certificate-poller.ts'
import type { HttpTlsFiles } from './http-options.ts'

interface Material {
  readonly options: SecureContextOptions
  readonly expiry: string
}

/** The certificate of the URL. Unlike a member's own, any authority may have issued it, and clients present none. */
export class UrlCertificate {
  private readonly paths: HttpTlsFiles
  private readonly files: CertificateFiles
  private readonly log: Logger
  private material: Material

  /** Throws a `TypeError` if the files cannot be used. */
  constructor(paths: HttpTlsFiles, log: Logger) {
    this.paths = paths
    this.files = new CertificateFiles([paths.certFile, paths.keyFile], log)
    this.log = log
    this.material = this.read()
  }

  get options(): SecureContextOptions {
    return this.material.options
  }

  private read(): Material {
    const { certFile, keyFile } = this.paths

    try {
      const options = { cert: readFileSync(certFile), key: readFileSync(keyFile) }
      // This throws if the key is not the certificate's.
      createSecureContext(options)
      return { options, expiry: new X509Certificate(options.cert).validTo }
    } catch (cause) {
      const expected = `${certFile} and ${keyFile} must be a certificate and its key, in PEM format`
      throw new TypeError(`http.tlsFiles: ${expected}: ${messageOf(cause)}`, { cause })
    }
  }

  /** Gives the server each renewed certificate, until it closes. */
  watchFor(server: Server): void {
    const check = async (isForced: boolean): Promise<void> => {
      const change = await this.files.check(isForced)
      const renewed = change && this.files.load(change, this.material.expiry, () => this.read())
      if (renewed === undefined) return

      this.material = renewed
      server.setSecureContext(renewed.options)
      this.log.info(`certificates reloaded (${this.paths.certFile})`, { until: renewed.expiry })
    }

    const failed = (error: unknown): void => this.log.error('cannot apply the new certificates', { error })
    const poller = new CertificatePoller([{ check }], this.log, failed)
    server.once('close', () => poller.stop())
  }
}
