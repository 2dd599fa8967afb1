// `synod certificates create` and `synod certificates show`. The certificates are made in tls/certificates. This file
// reads the options, and prints the result with the commands that the user needs next.

import { statSync } from 'node:fs'
import { join } from 'node:path'
import type { X509Certificate } from 'node:crypto'
import { certificatesIn } from 'synod/internal/runtime'
import { subjectText } from '../../tls/certificates/certificate.ts'
import { createCertificates, parseMembers, type CreatedCertificates } from '../../tls/certificates/create.ts'
import { namesIn } from '../../tls/certificates/names.ts'
import { pemOf, daysLeft, purposesOf } from '../../tls/certificates/reading.ts'
import { certificateFlags } from '../../config/certificate-flags.ts'
import { CommandError, exitCodes, messageOf } from '../../base/exit.ts'
import { readBytes } from '../../base/input.ts'
import { checkName } from '../../config/initial-members.ts'
import { printJson, printLine, table } from '../../terminal/output.ts'
import { continuedLines, invocation, isForCmd, quoted } from '../../base/shell.ts'

/** etcd's standard ports. */
const clientPort = 2379
const peerPort = 2380

export interface CreateOptions {
  readonly directory: string
  readonly members?: string
  readonly client?: string
  /** For how long the certificates of members and clients are valid. */
  readonly days: number
  /** For how long a new certificate authority (CA) is valid. */
  readonly authorityDays: number
  readonly renew?: boolean
  readonly json?: boolean
}

/** Creates certificates, and prints the files and how to start members with them. */
export async function createCommand(options: CreateOptions): Promise<number> {
  const clients = options.client?.split(',').map((name) => name.trim()) ?? []
  for (const name of clients) checkName(name, '--client')
  const members = options.members === undefined ? new Map<string, readonly string[]>() : parseMembers(options.members)

  const { directory, days, authorityDays, renew = false } = options
  const created = createCertificates({ directory, members, clients, days, authorityDays, renew })
  const startCommandByMember = startCommands(created)

  if (options.json === true) {
    printJson({
      authority: { file: created.folder.authorityFile, new: created.newAuthority },
      members: Object.fromEntries(created.members),
      clients: created.clients,
      validTo: created.to.toISOString(),
      start: Object.fromEntries(startCommandByMember),
    })
    return exitCodes.ok
  }

  printCreatedFiles(created)
  printNextSteps(created, startCommandByMember, renew)
  return exitCodes.ok
}

/** `folder.place(kind, name)` is the subdirectory with the files of one member or client. `to` is the expiry date. */
function printCreatedFiles({ folder, newAuthority, members, clients, to, shortened }: CreatedCertificates): void {
  const caKeyFile = join(folder.path, 'ca.key')
  if (newAuthority) {
    printLine(
      `Created a certificate authority (CA): ${folder.authorityFile}. Anyone with its key, ${caKeyFile}, can join and read the cluster.`,
    )
    printLine('Do not keep that key on a member. You need it only to create or renew certificates.\n')
  } else {
    printLine(`Signed by the CA in ${folder.authorityFile}.\n`)
  }

  const memberRows = Array.from(members, ([name, hosts]) => [
    `  ${folder.place('members', name)}/`,
    `member ${name}`,
    hosts.join(', '),
  ])
  const clientRows = clients.map((name) => [`  ${folder.place('clients', name)}/`, `client ${name}`, ''])
  printLine(table([...memberRows, ...clientRows]))

  // `shortened` means that the certificates are valid for fewer days than requested, so as not to outlive their CA.
  const expiryReason = shortened ? ', when the CA expires' : ''
  printLine(
    `\nValid until ${datePart(to.toISOString())}${expiryReason}. To renew: ${invocation()} certificates create --directory ${quoted(folder.path)} --renew`,
  )
  if (folder.isOpen)
    printLine(`${folder.path} is accessible to other users on this machine. Run: chmod 700 ${quoted(folder.path)}`)
}

/** Prints how to use the new certificates. */
function printNextSteps(
  created: CreatedCertificates,
  startCommandByMember: ReadonlyMap<string, string>,
  renew: boolean,
): void {
  if (renew) {
    printLine('\nCopy them over the files in use. Members reload them automatically, without a restart.')
    return
  }

  if (created.members.size > 0) printMemberSteps(created, startCommandByMember)
  const [firstClient] = created.clients
  if (firstClient !== undefined) printClientExample(created.folder.place('clients', firstClient))
}

function printMemberSteps(
  { folder, newAuthority, members }: CreatedCertificates,
  startCommandByMember: ReadonlyMap<string, string>,
): void {
  // If the CA existed before, its cluster probably does too, so first explain how to join that cluster.
  if (!newAuthority) {
    printLine(
      '\nTo join a running cluster, add each member. This prints a start command to run in a copy of the member’s directory:\n',
    )
    for (const [name, [firstHost = '']] of members)
      printLine(`  ${invocation()} member add ${quoted(name)} --peer-urls https://${urlHost(firstHost)}:${peerPort} …`)
  }

  const sentenceStart = newAuthority ? 'Copy' : 'To form a new cluster of only these members, copy'
  printLine(
    `\n${sentenceStart} each member’s directory to its machine, and start it there with these flags (adjust the paths if they differ):`,
  )
  // Windows' cmd.exe has its own syntax for comments.
  const commentMarker = isForCmd() ? 'rem' : '#'
  for (const [name, command] of startCommandByMember) printLine(`\n  ${commentMarker} ${name}\n  ${command}`)

  const memberFolder = folder.place('members', 'NAME')
  printLine(
    '\nFor Byzantine fault tolerance (docs/operate/pbft.md), add these flags. `member add` also needs the last one:\n\n' +
      `  --engine pbft --signing-key-file ${quoted(join(memberFolder, 'signing.key'))} --signers-file ${quoted(join(memberFolder, 'signers'))}`,
  )
  printLine('\nWith replicate(), pass the paths of peer.crt, peer.key and ca.crt as the option `tlsFiles`.')
}

function printClientExample(clientFolder: string): void {
  printLine(`\nClients use the certificate in ${clientFolder}:`)
  printLine(
    `\n  ${invocation()} put greeting hello --endpoints https://HOST:2379 --cacert ${quoted(join(clientFolder, 'ca.crt'))} ` +
      `--cert ${quoted(join(clientFolder, 'client.crt'))} --key ${quoted(join(clientFolder, 'client.key'))}`,
  )
}

/** The command that starts each member, by name. Members on the same host get different ports. */
function startCommands({ folder, members }: CreatedCertificates): ReadonlyMap<string, string> {
  const membersOnHost = new Map<string, number>()
  // A member may have several host names. Its URLs use the first.
  const memberUrls = Array.from(members, ([name, [host = '']]) => {
    const earlierOnHost = membersOnHost.get(host) ?? 0
    membersOnHost.set(host, earlierOnHost + 1)

    // Each member takes two adjacent ports.
    const portOffset = 2 * earlierOnHost
    const origin = `https://${urlHost(host)}`
    return { name, client: `${origin}:${clientPort + portOffset}`, peer: `${origin}:${peerPort + portOffset}` }
  })

  const initialCluster = memberUrls.map(({ name, peer }) => `${name}=${peer}`).join(',')
  return new Map(
    memberUrls.map(({ name, client }) => [
      name,
      continuedLines([
        `${invocation()} start`,
        `--name ${quoted(name)}`,
        `--initial-cluster ${quoted(initialCluster)}`,
        `--listen-client-urls ${client}`,
        ...certificateFlags(folder.place('members', name)).map((flag) => flag.map(quoted).join(' ')),
      ]),
    ]),
  )
}

/** In a URL, an IPv6 address needs brackets. */
function urlHost(host: string): string {
  return host.includes(':') ? `[${host}]` : host
}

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
