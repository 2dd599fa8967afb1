import type { MemberIdentity } from '../assembly/index.ts'
import type { EngineName } from '../assembly/names/index.ts'
import { encodeUtf8, sha256, simpleMembership, type NodeId, type Ports } from '../core/index.ts'
import { writeContact } from '../member/index.ts'
import { resolveIdentity, type JoinFailure, type PeerTls } from '../runtime/index.ts'
import { nameIn } from './names.ts'
import { idWithKey } from './signing.ts'

interface ReplicaOptions {
  readonly node: string
  readonly data: string
  readonly engine: EngineName
  readonly join: boolean
  readonly urls: Readonly<Record<string, string>>
  /** Set if members sign their messages. The keys are part of the cluster's identity. */
  readonly publicKeys: Readonly<Record<string, string>> | undefined
  readonly tls: PeerTls | undefined
}

/**
 * Finds out at startup which member of which cluster this is: from the data directory, from the options of a new cluster,
 * or from the peers of a joining member. Throws a `TypeError` that names the option to change.
 */
export async function identify(options: ReplicaOptions, ports: Ports): Promise<MemberIdentity> {
  const { node, data, engine, join, urls, tls } = options
  const { [node]: peerUrl = '', ...others } = urls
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
    explain: (failure) => new TypeError(explain(failure, options, seeds.length)),
  })

  if (nameIn(identity.self) !== node)
    throw new TypeError(`data: ${data} belongs to member ${nameIn(identity.self)}, not to ${node}`)
  checkKey(identity.self, options)
  return identity
}

/** All initial members compute the same cluster ID and membership. */
export function initialIdentity({
  node,
  engine,
  urls,
  publicKeys,
}: Pick<ReplicaOptions, 'node' | 'engine' | 'urls' | 'publicKeys'>): MemberIdentity {
  const names = Object.keys(urls).toSorted()
  const contacts = names.map((name) => [name, writeContact({ name, peerUrls: [urls[name] ?? ''] })])

  const keys = publicKeys === undefined ? [] : [names.map((name) => publicKeys[name]?.trim())]
  const description = JSON.stringify(['synod replicate', engine, names.map((name) => [name, urls[name]]), ...keys])
  const cluster = sha256(encodeUtf8(description)).slice(0, 16)

  const membership = simpleMembership(names, Object.fromEntries(contacts) as Record<NodeId, string>)
  return { cluster, self: node, membership }
}

/**
 * Throws unless this member has the key with which it was added, since its peers would ignore anything signed with
 * another. An added member's ID is derived from that key. An initial member's ID is its name, and is not checked.
 */
function checkKey(self: NodeId, { node, publicKeys }: ReplicaOptions): void {
  const key = publicKeys?.[node]
  if (key !== undefined && self !== node && self !== idWithKey(node, key))
    throw new TypeError(`signing.key: member ${node} was added with a different key: use that key`)
}

/** Returns the message for a failed start. `seeds` is the number of other members that were asked. */
function explain(failure: JoinFailure, { node, data, engine, urls }: ReplicaOptions, seeds: number): string {
  switch (failure.code) {
    case 'no-seeds':
      return 'join: no other member responds'
    case 'no-agreement': {
      const { failures, witnesses } = failure
      const problem =
        failures.length === seeds
          ? 'no other member responds'
          : `fewer than ${witnesses} members report the same membership`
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
