import { createHash } from 'node:crypto'
import { defaultEngine, type EngineName } from 'synod/internal/assembly/names'
import type { NodeId } from 'synod/internal/core'

// Derives the IDs of a cluster and of its initial members from the settings. Every member computes the same IDs by
// itself, so a new cluster needs no discovery service.

/** One of a cluster's initial members. */
export interface FirstMember {
  readonly name: string
  /** The first of its peer URLs, in sorted order. */
  readonly peerUrl: string
  /** The others, if it has several. */
  readonly otherPeerUrls?: readonly string[]
  /** The id in the API. */
  readonly id: bigint
  /** The id for peers, journal and logs: the same number as 16 hexadecimal digits. */
  readonly node: NodeId
}

export function peerUrlsOf({ peerUrl, otherPeerUrls = [] }: Pick<FirstMember, 'peerUrl' | 'otherPeerUrls'>): string[] {
  return [peerUrl, ...otherPeerUrls]
}

/** The initial members and their IDs. Every initial member computes the same result. */
export interface ClusterIdentity {
  readonly id: bigint
  /** The same ID as 16 hexadecimal digits. Members send it to each other when they connect (`Hello.cluster`). */
  readonly text: string
  /** In the order of their ids. */
  readonly members: readonly FirstMember[]
}

/**
 * Derives the IDs from `--initial-cluster` and `--initial-cluster-token`, regardless of the list's order and the
 * members' names. A member's ID depends on its peer URLs and the token, so clusters with different tokens share no ID
 * even on the same addresses. The cluster ID depends on the member IDs, on the public keys if members sign messages,
 * and on the engine unless it is Raft, so that members with different engines reject each other. `signers` has the
 * public keys by member name.
 */
export function identify(
  members: readonly Omit<FirstMember, 'id' | 'node'>[],
  token: string,
  engine: EngineName = defaultEngine,
  signers: ReadonlyMap<string, string> = new Map(),
): ClusterIdentity {
  const identified = members.map((member) => {
    const id = digest('synod member', token, ...peerUrlsOf(member))
    return { ...member, id, node: hexadecimal(id) }
  })
  const sorted = identified.toSorted((a, b) => (a.id < b.id ? -1 : 1))

  const memberIds = sorted.map(({ node }) => node)
  const otherEngine = engine === defaultEngine ? [] : [engine]
  const publicKeys = sorted.flatMap(({ name }) => signers.get(name) ?? [])
  const id = digest('synod cluster', token, ...memberIds, ...otherEngine, ...publicKeys)
  return { id, text: hexadecimal(id), members: sorted }
}

/**
 * Derives the ID of a member that is added to a PBFT cluster. All consenting members must arrive at the same ID, and a
 * key is never used twice.
 */
export function memberWithKey(publicKey: string): NodeId {
  return hexadecimal(digest('synod signer', publicKey))
}

/** The number of leading digits of a cluster ID that identify its initial members. A restore does not change them. */
const digitsOfMembers = 8

/**
 * Derives the ID of a restored cluster. The first half identifies its members, as in `identify`, and the second half
 * the restored data, which the strings in `state` describe (for example, a snapshot's digest). The cluster therefore
 * rejects members that were restored from another file or not at all, and members of the original cluster.
 */
export function restoredCluster({ text }: ClusterIdentity, ...state: readonly string[]): string {
  return text.slice(0, digitsOfMembers) + hexadecimal(digest('synod restored', ...state)).slice(digitsOfMembers)
}

/** Whether both cluster IDs can come from the same initial members. */
export function hasSameMembers(cluster: string, other: string): boolean {
  return cluster.slice(0, digitsOfMembers) === other.slice(0, digitsOfMembers)
}

/** The first 64 bits of SHA-256. Zero means "no member" in the API, so no member gets it. */
function digest(...parts: readonly string[]): bigint {
  const hash = createHash('sha256')
  // Each part is hashed with its length, so that two different lists never give the same bytes.
  for (const part of parts) hash.update(`${Buffer.byteLength(part)}:${part}`)
  return hash.digest().readBigUInt64BE() || 1n
}

/** An id as etcd's tools print it, but always with 16 digits. */
export function hexadecimal(id: bigint): string {
  return BigInt.asUintN(64, id).toString(16).padStart(16, '0')
}
