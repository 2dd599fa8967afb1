import { statSync } from 'node:fs'
import { join } from 'node:path'
import type { X509Certificate } from 'node:crypto'
import { certificatesIn } from 'synod/internal/runtime'
import { subjectText } from '../../tls/certificates/subject.ts'
import { namesIn } from '../../tls/certificates/names.ts'
import { daysLeft, pemOf, purposesOf } from '../../tls/certificates/reading.ts'
import { CommandError, exitCodes, messageOf } from '../../base/exit.ts'
import { readBytes } from '../../base/input.ts'
import { printJson, printLine, table } from '../../terminal/output.ts'

// `synod certificates show`.

/** Prints the contents of certificates. Exits with 1 if one of them is not valid now. */
export async function showCommand(
  files: readonly string[],
  { json = false }: { readonly json?: boolean },
): Promise<number> {
  const summaries = files.flatMap((path) => {
    if (statSync(path, { throwIfNoEntry: false })?.isDirectory() === true)
      throw new CommandError(`${path} is a directory: name the files, as in ${join(path, '*.crt')}`)
    const all = certificatesAt(path)
    if (all.length === 0) throw new CommandError(`${path} contains no certificate in PEM or DER format`)
    return all.map((certificate) => summaryOf(path, certificate))
  })

  if (json) printJson({ certificates: summaries })
  else {
    const rows = summaries.map((summary) => [
      summary.file,
      summary.kind,
      summary.subject,
      summary.issuer,
      summary.names.join(', ') || '-',
      datePart(summary.from),
      datePart(summary.to),
      `${summary.daysLeft}`,
    ])
    printLine(table([['FILE', 'KIND', 'SUBJECT', 'ISSUER', 'NAMES', 'FROM', 'TO', 'DAYS LEFT'], ...rows]))
  }

  return summaries.every(({ valid }) => valid) ? exitCodes.ok : exitCodes.failed
}

function certificatesAt(path: string): X509Certificate[] {
  const pem = pemOf(readBytes(path))
  try {
    return certificatesIn(pem)
  } catch (error) {
    throw new CommandError(`${path} has a certificate that cannot be read: ${messageOf(error)}`)
  }
}

function datePart(iso: string): string {
  return iso.slice(0, 'YYYY-MM-DD'.length)
}

function summaryOf(file: string, certificate: X509Certificate) {
  const { validFrom, validTo, issuer, serialNumber, fingerprint256 } = certificate
  const from = new Date(validFrom)
  const to = new Date(validTo)
  const now = new Date()
  const names = namesIn(certificate)
  return {
    file,
    kind: kindOf(certificate),
    subject: subjectText(certificate.subject),
    issuer: subjectText(issuer),
    names,
    from: from.toISOString(),
    to: to.toISOString(),
    daysLeft: daysLeft(certificate, now.getTime()),
    valid: from <= now && now < to,
    serialNumber,
    sha256: fingerprint256,
  }
}

function kindOf(certificate: X509Certificate): 'authority' | 'peer' | 'server' | 'client' | 'any' {
  if (certificate.ca) return 'authority'

  // A certificate may be restricted to the purposes "server" and "client". A peer plays both roles, so its certificate
  // has both. A certificate that lists no purpose may be used for any.
  const [purpose, secondPurpose] = purposesOf(certificate) ?? []
  if (secondPurpose !== undefined) return 'peer'
  return purpose ?? 'any'
}
