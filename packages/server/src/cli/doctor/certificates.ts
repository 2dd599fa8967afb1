// The checks of `synod doctor` for TLS files: certificates, private keys and revocation lists. Each result is a
// finding, built as `ok`, `unknown`, `warning` or `problem` from the check's name, what was found, and any advice.

import type { X509Certificate } from 'node:crypto'
import { statSync } from 'node:fs'
import { certificatesIn } from 'synod/internal/runtime'
import { subjectText } from '../../tls/certificates/subject.ts'
import { pemOf, daysLeft, expiresSoon, readTlsFile } from '../../tls/certificates/reading.ts'
import { hasFileModes, isOpenToAll } from '../../base/file-modes.ts'
import { CommandError, messageOf } from '../../base/exit.ts'
import { quoted } from '../../base/shell.ts'
import type { TlsSettings } from '../../config/tls/tls-settings.ts'
import { readMaterial } from '../../tls/material.ts'
import { revocationProblem } from '../../tls/revocations.ts'
import { ok, problem, unknown, warning } from './finding.ts'
import type { Finding } from './finding.ts'

/** Reports the names and expiry date of every certificate in a file. `flag` is the setting that names the file. */
export function checkCertificates(flag: string, file: string, now: number): Finding[] {
  const checkName = `certificate ${flag}`
  let certificates: X509Certificate[]
  try {
    const nameInErrors = file
    certificates = certificatesIn(pemOf(readTlsFile(file, nameInErrors)))
  } catch (error) {
    // The message of a `CommandError` already names the file.
    const found = error instanceof CommandError ? error.message : `${file} cannot be read: ${messageOf(error)}`
    return [problem(checkName, found, 'specify a PEM file that this user can read')]
  }
  if (certificates.length === 0) {
    return [problem(checkName, `${file} contains no certificate`, 'specify a file with -----BEGIN CERTIFICATE-----')]
  }

  return certificates.map((certificate) => checkValidity(checkName, file, certificate, now))
}

/** Reports which users can read a private key. Its contents are checked where it is used. */
export function checkKey(flag: string, file: string): Finding {
  const checkName = `key ${flag}`
  let mode: number
  try {
    mode = statSync(file).mode
  } catch (error) {
    return problem(
      checkName,
      `${file} cannot be accessed: ${messageOf(error)}`,
      'specify a file that this user can read',
    )
  }
  // Windows has access control lists instead of file modes.
  if (!hasFileModes()) return unknown(checkName, `the access control list of ${file} was not checked`)

  const permissions = `mode 0${(mode & 0o777).toString(8)}`
  if (!isOpenToAll({ mode })) return ok(checkName, `${file} is not world-readable (${permissions})`)
  const found = `${file} is accessible to all users (${permissions}): anyone who reads it can impersonate its owner`
  return warning(
    checkName,
    found,
    `chmod 600 ${quoted(file)}, and renew the certificate if others may have read the key`,
  )
}

/**
 * Reports a peer certificate that is on the member's own revocation list. The member would start with it, but peers
 * with the same list would refuse it. `peers` is undefined if the peer port has no TLS.
 */
export function checkPeerRevocation(peers: TlsSettings | undefined): Finding[] {
  if (peers?.revocations === undefined) return []

  const advice = `replace the certificate, or correct ${peers.revocations.flag} ${peers.revocations.path}`
  // The member may have a separate certificate and key for its outgoing connections.
  const settingsToCheck = peers.outgoing === undefined ? [peers] : [peers, { ...peers, ...peers.outgoing }]

  // `readMaterial` can also validate what it reads. Other checks do that, so here it only has to load the files.
  const noRequiredPurposes = [] as const
  const noFurtherCheck = (): undefined => undefined
  return settingsToCheck.flatMap((settings) => {
    const { certificate, intermediates, authorities, revoked } = readMaterial(
      settings,
      noRequiredPurposes,
      noFurtherCheck,
    )
    const reason = revocationProblem(certificate, [...intermediates, ...authorities], revoked)
    const checkName = `certificate ${settings.certificate.flag}`
    return reason === undefined ? [] : problem(checkName, `peers would refuse this member, because ${reason}`, advice)
  })
}

function checkValidity(checkName: string, file: string, certificate: X509Certificate, now: number): Finding {
  const validFrom = Date.parse(certificate.validFrom)
  const validTo = Date.parse(certificate.validTo)
  const days = daysLeft(certificate, now)
  const names = certificate.subjectAltName ?? subjectText(certificate.subject)
  const subject = `${file} (${names})`
  const renewAdvice = 'renew it; changed files are reloaded without a restart (docs/operate/tls.md)'

  if (now < validFrom) {
    const found = `${subject} is not valid before ${certificate.validFrom}`
    return problem(checkName, found, 'check the clock of this machine and of the one that issued the certificate')
  }
  if (now > validTo) return problem(checkName, `${subject} expired on ${certificate.validTo}`, renewAdvice)
  if (expiresSoon(certificate, now))
    return warning(checkName, `${subject} expires in ${days} days, on ${certificate.validTo}`, renewAdvice)
  return ok(checkName, `${subject} is valid for ${days} days, until ${certificate.validTo}`)
}
