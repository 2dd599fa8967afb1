import { randomBytes } from 'node:crypto'
import type { MemberIdentity } from '../../assembly/index.ts'
import type { EngineName } from '../../assembly/names/index.ts'
import { encodeUtf8, sha256, simpleMembership, type Membership, type NodeId, type Ports } from '../../core/index.ts'
import { readContact, writeContact } from '../../member/index.ts'
import { resolveIdentity, type JoinFailure, type PeerSecurity } from '../../runtime/index.ts'
import { loneId, loneName, nameIn } from '../base/names.ts'
import type { Decision } from '../joining/decision.ts'
import { withMark } from '../joining/founding-mark.ts'
import { missingConsent } from './consent.ts'
import { loneAddresses, loneUrl } from './lone-member.ts'
import { idWithKey } from './signing.ts'

interface IdentityOptions {
  /** This member's name. */
  readonly node: string
  /** The data directory. */
  readonly data: string
  readonly engine: EngineName
  /** True if an operator has added this member to an existing cluster. */
  readonly join: boolean | 'auto'
  /** What an empty directory has learned from its peers under `join: 'auto'`. */
  readonly decision: Decision | undefined
  /** Whether the member may begin a new, empty history. */
  readonly hasConsent: boolean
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
  const { node, engine, urls, tls } = options
  const { [node]: peerUrl = '', ...others } = urls
  // The seeds are the peers that a joining member asks.
  const seeds = Object.values(others)

  const identity = await resolveIdentity(ports, {
    engine,
    peerUrl,
    seeds,
    tls,
    initial: identityIfUnused(options, ports),
    // A decision has taken the consent into account.
    hasConsent: options.hasConsent || options.decision !== undefined,
    isSelf: (id) => nameIn(id) === node,
    checkJoin: (self) => {
      if (nameIn(self) !== node) throw new TypeError(`node: this member was added as ${nameIn(self)}, not as ${node}`)
      checkKey(self, options)
    },
    explain: (failure) => {
      if (failure.code === 'no-consent') return missingConsent(options.data)

      const error = new TypeError(explain(failure, options, seeds.length))
      // An initial member that has lost its directory stops with this code too.
      return failure.code === 'other-disk' ? Object.assign(error, { code: 'lost-disk' }) : error
    },
  })

  // `checkJoin` runs only when a member joins. An identity that was read from the directory needs the same checks.
  if (identity.self !== loneId) checkOwner(nameIn(identity.self), options)
  checkKey(identity.self, options)
  return identity
}

/** The identity for a directory that has never been used. Undefined keeps the stored one, or else asks the peers. */
function identityIfUnused(options: IdentityOptions, ports: Ports): MemberIdentity | undefined {
  const { join, decision, urls } = options
  if (decision?.type === 'join') return decision.identity
  if (join === true || decision?.type === 'resume') return undefined

  const identity = initialIdentity(options)
  const cluster = needsRandomId(join, urls) ? randomClusterId(ports) : withMark(identity.cluster, decision?.mark)
  return { ...identity, cluster }
}

/**
 * A list of one has nobody to ask, although others may have joined its former self. With the same cluster ID, it would
 * accept their leader's entries into its new log.
 */
export function needsRandomId(join: IdentityOptions['join'], urls: IdentityOptions['urls']): boolean {
  return join === 'auto' && Object.keys(urls).length === 1
}

function randomClusterId(ports: Ports): string {
  return Array.from({ length: 16 }, () => Math.floor(16 * ports.random()).toString(16)).join('')
}

/**
 * A lone member takes the name with which it is first given an address. This throws if it has already taken another.
 * Its ID does not show that, so the check must wait until the membership has been read.
 */
export function checkNamedOwner(self: NodeId, { contacts }: Membership, options: IdentityOptions): void {
  if (self !== loneId) return

  const { name, peerUrls } = readContact(contacts[self])
  if (!peerUrls.includes(loneUrl)) checkOwner(name, options)
}

function checkOwner(owner: string, { node, data, urls }: IdentityOptions): void {
  const problem = `data: ${data} belongs to member ${owner}`
  // Users do not choose the name of a lone member, so it would not help them.
  if (urls === loneAddresses.urls) throw new TypeError(`${problem} of a cluster: pass \`node\` and \`members\``)
  if (owner !== node) throw new TypeError(`${problem}, not to ${node}: correct \`data\` or \`node\``)
}

/**
 * Returns the identity of a member of a new cluster. The cluster's ID is a hash of the options that all initial members
 * share, so they all compute the same ID without communicating. Founders that have asked each other replace half of
 * it with their mark.
 */
export function initialIdentity({
  node,
  engine,
  urls,
  publicKeys,
}: Pick<IdentityOptions, 'node' | 'engine' | 'urls' | 'publicKeys'>): MemberIdentity {
  if (urls === loneAddresses.urls) return loneIdentity()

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

/** No peer must compute a lone member's cluster ID, so it is random. Two such members thus never pass for one cluster. */
function loneIdentity(): MemberIdentity {
  const contact = writeContact({ name: loneName, peerUrls: [loneUrl] })
  const membership = simpleMembership([loneId], { [loneId]: contact })
  return { cluster: randomBytes(8).toString('hex'), self: loneId, membership }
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
function explain(
  failure: Exclude<JoinFailure, { code: 'no-consent' }>,
  { node, data, engine, urls }: IdentityOptions,
  seedCount: number,
): string {
  const orAuto = engine === 'pbft' ? '' : ", or start all members with `join: 'auto'`"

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
      return `join: the cluster has no member at ${urls[node]}: call \`addMember\` on an existing member first${orAuto}`
    case 'other-engine':
      return `engine: the other members run ${failure.protocol}, but this one is set to ${engine}`
    case 'other-disk':
      return (
        `data: ${data} is empty, but member ${node} has already run with another directory. If that directory is lost, call ` +
        `\`removeMember\` and \`addMember\` on another member first${orAuto}`
      )
  }
}
