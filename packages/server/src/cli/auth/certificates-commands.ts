// `synod certificates create`. The certificates are made in tls/certificates. This file reads the options, and prints
// the result.

import { join } from 'node:path'
import { createCertificates, type CreatedCertificates } from '../../tls/certificates/create.ts'
import { parseMembers } from '../../tls/certificates/members-flag.ts'
import { exitCodes } from '../../base/exit.ts'
import { checkName } from '../../config/initial-members.ts'
import { printJson, printLine, table } from '../../terminal/output.ts'
import { invocation, quoted } from '../../base/shell.ts'
import { printNextSteps, startCommands } from './certificates-next-steps.ts'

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
  const expiryDate = to.toISOString().slice(0, 'YYYY-MM-DD'.length)
  printLine(
    `\nValid until ${expiryDate}${expiryReason}. To renew: ${invocation()} certificates create --directory ${quoted(folder.path)} --renew`,
  )
  if (folder.isOpen)
    printLine(`${folder.path} is accessible to other users on this machine. Run: chmod 700 ${quoted(folder.path)}`)
}
