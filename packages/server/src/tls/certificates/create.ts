import { randomBytes, X509Certificate } from 'node:crypto'
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { memberUri } from 'synod/internal/runtime'
import { CommandError, exitCodes, UsageError } from '../../base/exit.ts'
import { createAuthority, issue, type Authority } from './certificate.ts'
import { CertificateFolder } from './folder.ts'
import { hostsIn } from './names.ts'
import { createSigningKeys } from './signing-keys.ts'

/** Which certificates to create. */
export interface CertificateOrder {
  readonly directory: string
  /** Each member's host names and addresses. The first is the advertised one. */
  readonly members: ReadonlyMap<string, readonly string[]>
  /** The names of the clients. */
  readonly clients: readonly string[]
  /** For how many days the new certificates are valid. */
  readonly days: number
  /** For how many days the CA is valid, if one has to be created. */
  readonly authorityDays: number
  /** Replaces existing certificates; if none are named, all of them. */
  readonly renew: boolean
}

export interface CreatedCertificates {
  readonly folder: CertificateFolder
  /** Whether the CA was created too. */
  readonly newAuthority: boolean
  readonly members: ReadonlyMap<string, readonly string[]>
  readonly clients: readonly string[]
  /** When the new certificates expire. */
  readonly to: Date
  /** Whether the validity was shortened because the CA expires earlier. */
  readonly shortened: boolean
}

const dayMs = 86_400_000
/** Certificates are backdated by this much, because another machine's clock may be behind. */
const toleranceMs = 300_000
/** Always in the server certificate, for clients on the member's own machine. */
const localHosts = ['localhost', '127.0.0.1', '::1']

/**
 * Carries out `synod certificates create`: creates the missing certificates, with the directory's CA or a new one.
 * Validates the order before it writes anything, and throws a `CommandError` if it is invalid.
 */
export function createCertificates(order: CertificateOrder): CreatedCertificates {
  const folder = new CertificateFolder(order.directory)
  const existingAuthority = folder.readAuthority()
  const { members, clients } = resolveOrder(order, folder, existingAuthority !== undefined)
  if (!order.renew) refuseOverwriting(folder, members, clients)

  const now = Date.now()
  const from = new Date(now - toleranceMs)
  const authority = existingAuthority ?? createAuthorityIn(folder, from, new Date(now + order.authorityDays * dayMs))

  // A certificate is of no use after its CA has expired, so it ends no later than that.
  const requestedEnd = new Date(now + order.days * dayMs)
  const authorityEnd = new Date(authority.certificate.validTo)
  const to = authorityEnd < requestedEnd ? authorityEnd : requestedEnd

  for (const [name, hosts] of members) {
    const common = { commonName: name, from, to, hosts }
    const serverHosts = [...new Set([...hosts, ...localHosts])]
    folder.writeFor('members', name, {
      server: issue({ ...common, hosts: serverHosts, purposes: ['server'], uris: [] }, authority),
      // A member is both client and server in peer connections. The URI carries the member's name.
      peer: issue({ ...common, purposes: ['server', 'client'], uris: [memberUri(name)] }, authority),
    })
  }

  for (const name of clients) {
    const client = { commonName: name, from, to, purposes: ['client'], hosts: [], uris: [] } as const
    folder.writeFor('clients', name, { client: issue(client, authority) })
  }

  // Every member also gets a key for PBFT, because this command does not know which engine the cluster will use.
  createSigningKeys(folder)
  return {
    folder,
    newAuthority: existingAuthority === undefined,
    members,
    clients,
    to,
    shortened: authorityEnd < requestedEnd,
  }
}

/** Decides which members and clients get certificates. Throws if the order does not fit the state of the directory. */
function resolveOrder(order: CertificateOrder, folder: CertificateFolder, hasAuthority: boolean): Recipients {
  const { members, clients, renew, directory } = order
  const namesNobody = members.size + clients.length === 0

  // Renewal: replace the named certificates, or else all of them.
  if (renew) {
    if (!hasAuthority) throw new CommandError(`${directory} has no CA (ca.crt): there is nothing to renew`)
    return namesNobody ? existingRecipients(folder) : { members, clients }
  }

  // A directory that is in use: add the named certificates.
  if (hasAuthority) {
    if (namesNobody)
      throw new UsageError(
        `${directory} already has a CA: add certificates with --members or --client, or replace them with --renew`,
      )
    return { members, clients }
  }

  // A new directory: it needs members, and gets one client by default.
  if (members.size === 0)
    throw new UsageError('--members is missing: list the members and their hosts, as in a=10.0.0.1,b=10.0.0.2')
  return { members, clients: clients.length > 0 ? clients : ['client'] }
}

type Recipients = Pick<CreatedCertificates, 'members' | 'clients'>

function existingRecipients(folder: CertificateFolder): Recipients {
  const members = new Map(folder.existing('members').map((name) => [name, hostsOf(folder, name)]))
  return { members, clients: folder.existing('clients') }
}

/** The hosts in a member's existing peer certificate. */
function hostsOf(folder: CertificateFolder, name: string): readonly string[] {
  const file = join(folder.place('members', name), 'peer.crt')
  try {
    return hostsIn(new X509Certificate(readFileSync(file)))
  } catch (error) {
    const message = `${file} cannot be read, so its hosts are unknown: specify them with --members`
    throw new CommandError(message, exitCodes.failed, { cause: error })
  }
}

function refuseOverwriting(
  folder: CertificateFolder,
  members: ReadonlyMap<string, unknown>,
  clients: readonly string[],
): void {
  const directories = [
    ...Array.from(members.keys(), (name) => folder.place('members', name)),
    ...clients.map((name) => folder.place('clients', name)),
  ]
  const taken = directories.filter((directory) => existsSync(directory))
  if (taken.length === 0) return
  throw new CommandError(
    `${taken.join(', ')}: certificates already exist: omit these names, or replace the certificates with --renew`,
  )
}

function createAuthorityIn(folder: CertificateFolder, from: Date, to: Date): Authority {
  // The name is made unique, because two CAs with the same name could be confused while both are trusted during a
  // rotation.
  const dateAndRandom = `${from.toISOString().slice(0, 10)} ${randomBytes(4).toString('hex')}`
  folder.writeAuthority(createAuthority(`Synod authority ${dateAndRandom}`, from, to))

  // Reading the files back gives the parsed certificate and key, which signing needs.
  const made = folder.readAuthority()
  if (made === undefined) throw new CommandError(`${folder.authorityFile} disappeared after it was created`)
  return made
}
