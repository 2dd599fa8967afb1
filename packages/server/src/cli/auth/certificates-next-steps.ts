import { join } from 'node:path'
import type { CreatedCertificates } from '../../tls/certificates/create.ts'
import { certificateFlags } from '../../config/certificate-flags.ts'
import { printLine } from '../../terminal/output.ts'
import { continuedLines, invocation, isForCmd, quoted } from '../../base/shell.ts'

// The instructions that `synod certificates create` prints: how to start members and connect clients with the new
// files. `folder.place(kind, name)` is the subdirectory with the files of one member or client.

/** etcd's standard ports. */
const clientPort = 2379
const peerPort = 2380

/** Prints how to use the new certificates. */
export function printNextSteps(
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
  printLine('\nWith synod/libsql or replicate(), pass the paths of peer.crt, peer.key and ca.crt as `tlsFiles`.')
}

function printClientExample(clientFolder: string): void {
  printLine(`\nClients use the certificate in ${clientFolder}:`)
  printLine(
    `\n  ${invocation()} put greeting hello --endpoints https://HOST:2379 --cacert ${quoted(join(clientFolder, 'ca.crt'))} ` +
      `--cert ${quoted(join(clientFolder, 'client.crt'))} --key ${quoted(join(clientFolder, 'client.key'))}`,
  )
}

/** The command that starts each member, by name. Members on the same host get different ports. */
export function startCommands({ folder, members }: CreatedCertificates): ReadonlyMap<string, string> {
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
