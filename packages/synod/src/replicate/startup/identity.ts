import type { MemberIdentity } from '../../assembly/index.ts'
import type { EngineName } from '../../assembly/names/index.ts'
import { encodeUtf8, sha256, simpleMembership, type NodeId, type Ports } from '../../core/index.ts'
import { writeContact } from '../../member/index.ts'
import { resolveIdentity, type JoinFailure, type PeerSecurity } from '../../runtime/index.ts'
import { nameIn } from '../base/names.ts'
import { loneAddresses, loneMember } from './lone-member.ts'
import { idWithKey } from './signing.ts'

interface IdentityOptions {
  /** This member's name. */
  readonly node: string
  /** The data directory. */
  readonly data: string
  readonly engine: EngineName
  /** Whether this member joins an existing cluster. */
  readonly join: boolean
  /** The URL of each member, by name. */
  readonly urls: Readonly<Record<string, string>>
  /** Set if members sign their messages. The keys are part of the cluster's identity. */
  readonly publicKeys: Readonly<Record<string, string>> | undefined
  readonly tls: PeerSecurity | undefined
}

/**
 * Finds out at startup which member of which cluster this is. A member that has run before reads that from its data
 * directory. A member of a new cluster computes it from the options, and a joining member asks its peers.
 *
 * The result's `self` is the member's ID. An initial member's ID is its name, and an added member's is its name with a
 * suffix. Throws a `TypeError` that names the option to change.
 */
export async function identify(options: IdentityOptions, ports: Ports): Promise<MemberIdentity> {
  const { node, data, engine, join, urls, tls } = options
  const { [node]: peerUrl = '', ...others } = urls
  // The seeds are the peers that a joining member asks.
  const seeds = Object.values(others)

  const identity = await resolveIdentity(ports, {
    engine,
    peerUrl,
    seeds,
    tls,
    initial: join ? undefined : initialIdentity(options),
    isSelf: (id) => nameIn(id) === node,
    checkJoin: (self) => {
      if (nameIn(self) !== node) throw new TypeError(`node: this member was added as ${nameIn(self)}, not as ${node}`)
      checkKey(self, options)
    },
    explain: (failure) => {
      const error = new TypeError(explain(failure, options, seeds.length))
      // An initial member that has lost its directory stops with this code too.
      return failure.code === 'other-disk' ? Object.assign(error, { code: 'lost-disk' }) : error
    },
  })

  // `checkJoin` runs only when a member joins. An identity that was read from the directory needs the same checks.
  const owner = nameIn(identity.self)
  if (owner !== node) throw new TypeError(`data: ${data} belongs to member ${owner}${wrongOwnerAdvice(owner, options)}`)
  checkKey(identity.self, options)
  return identity
}

/** Users do not choose the name of a lone member, so it would not help them by itself. */
function wrongOwnerAdvice(owner: string, { node, urls }: IdentityOptions): string {
  if (urls === loneAddresses.urls) return ' of a cluster: pass `node` and `members`'
  if (owner !== loneMember.node) return `, not to ${node}`

  return (
    `, not to ${node}. If it was created without \`members\`, back it up with \`backupFromDirectory\`, and give each ` +
    'member an empty directory and that backup with `restoreFromBackup`'
  )
}

/**
 * Returns the identity of a member of a new cluster. The cluster's ID is a hash of the options that all initial members
 * share, so they all compute the same ID without communicating.
 */
export function initialIdentity({
  node,
  engine,
  urls,
  publicKeys,
}: Pick<IdentityOptions, 'node' | 'engine' | 'urls' | 'publicKeys'>): MemberIdentity {
  const names = Object.keys(urls).toSorted()
  // A contact is a member's metadata in the membership: here, its name and its address.
  const contacts = names.map((name) => [name, writeContact({ name, peerUrls: [urls[name] ?? ''] })])

  const identifying: unknown[] = ['synod replicate', engine, names.map((name) => [name, urls[name]])]
  if (publicKeys !== undefined) identifying.push(names.map((name) => publicKeys[name]?.trim()))
  const description = JSON.stringify(identifying)
  const cluster = sha256(encodeUtf8(description)).slice(0, 16)

  const membership = simpleMembership(names, Object.fromEntries(contacts) as Record<NodeId, string>)
  return { cluster, self: node, membership }
}

/**
 * Throws if an added member has a different signing key than it was added with, because its peers would ignore all its
 * messages. The check is possible because such a member's ID is derived from its key.
 */
function checkKey(self: NodeId, { node, publicKeys }: IdentityOptions): void {
  const key = publicKeys?.[node]
  const wasAdded = self !== node
  if (key !== undefined && wasAdded && self !== idWithKey(node, key))
    throw new TypeError(`signing.key: member ${node} was added with a different key: use that key`)
}

/** Returns the message for a failed start. `seedCount` is the number of other members that were asked. */
function explain(failure: JoinFailure, { node, data, engine, urls }: IdentityOptions, seedCount: number): string {
  switch (failure.code) {
    case 'no-seeds':
      return 'join: no other member responds'
    case 'no-agreement': {
      // `failures` has a message for each member that gave no usable response.
      const { failures, witnesses: agreeingMin } = failure
      const problem =
        failures.length === seedCount
          ? 'no other member responds'
          : `fewer than ${agreeingMin} members report the same membership`
      return [`join: ${problem}`, ...failures].join('; ')
    }
    case 'several-clusters':
      return `join: the other members belong to different clusters (${failure.seeds.join('; ')}): stop those that are left over from before a recovery`
    case 'not-added':
      return `join: the cluster has no member at ${urls[node]}: call \`addMember\` on an existing member first`
    case 'other-engine':
      return `engine: the other members run ${failure.protocol}, but this one is set to ${engine}`
    case 'other-disk':
      return (
        `data: ${data} is empty, but member ${node} has already run with another directory. If that directory is lost, call ` +
        '`removeMember` and `addMember` on another member first'
      )
  }
}
