import type { X509Certificate } from 'node:crypto'
import type { Logger } from 'synod/internal/core'
import type { TlsSettings } from '../config/tls/tls-settings.ts'
import { daysLeft, expiresSoon } from './certificates/reading.ts'
import { subjectText } from './certificates/subject.ts'
import type { Material } from './material.ts'

// Reports when the certificates of one port expire. A port depends on its own certificate, on the intermediates that
// follow it in the same file, and on the CAs in its CA file.
//
// `TlsSettings` names the two files, `certificate` and `authority`, each by its flag and its path. `Material` has the
// certificates that were read from them.

/** The log repeats once a day that a certificate has to be renewed. */
const reminderMs = 86_400_000

/** When the file that a flag names expires, in milliseconds since the epoch. */
export interface FileExpiry {
  flag: string
  time: number
}

/** Lists the certificate file, and then the CA file if there is one. Each expires with its earliest certificate. */
export function fileExpiries({ certificate, authority }: TlsSettings, material: Material): FileExpiry[] {
  const chain = { flag: certificate.flag, time: firstExpiry([material.certificate, ...material.intermediates]) }
  return authority === undefined ? [chain] : [chain, { flag: authority.flag, time: firstExpiry(material.authorities) }]
}

function firstExpiry(certificates: readonly X509Certificate[]): number {
  return Math.min(...certificates.map(({ validTo }) => Date.parse(validTo)))
}

/** Warns of each certificate in use that expires soon or has expired, and repeats that once a day. */
export class ExpiryWarnings {
  private readonly settings: TlsSettings
  private readonly log: Logger
  private warnedAt = Number.NEGATIVE_INFINITY

  constructor(settings: TlsSettings, log: Logger) {
    this.settings = settings
    this.log = log
  }

  /** Logs the warnings, unless that was done within the last day. */
  warnIfDue(material: Material): void {
    const now = Date.now()
    if (now - this.warnedAt < reminderMs) return

    const { certificate, authority } = this.settings
    const inUse = [
      { file: certificate, x509: material.certificate },
      ...material.intermediates.map((x509) => ({ file: certificate, x509 })),
      ...material.authorities.map((x509) => ({ file: authority ?? certificate, x509 })),
    ]

    for (const { file, x509 } of inUse) {
      if (!expiresSoon(x509, now)) continue
      const days = daysLeft(x509, now)

      this.warnedAt = now
      const when = `${days < 0 ? 'has expired' : `expires in ${days} days`} (${x509.validTo})`
      // An intermediate shares its file with the member's own certificate, so the message must say which one is meant.
      const which = material.intermediates.includes(x509) ? `the CA ${subjectText(x509.subject)} in ` : ''
      const message = `${which}${file.flag} ${file.path} ${when}`
      this.log.warn(`${message}: renew it; no restart is needed (docs/operate/tls.md)`)
    }
  }

  /** Checks newly loaded certificates at once, however recently the old ones had a warning. */
  warnAfterReload(material: Material): void {
    this.warnedAt = Number.NEGATIVE_INFINITY
    this.warnIfDue(material)
  }
}
