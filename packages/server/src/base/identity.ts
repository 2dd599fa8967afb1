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
  /** The member's ID, as etcd's API reports it. */
  readonly id: bigint
  /** The same ID as 16 hexadecimal digits. This form is used between members, on disk and in log messages. */
  readonly node: NodeId
}

export function peerUrlsOf({ peerUrl, otherPeerUrls = [] }: Pick<FirstMember, 'peerUrl' | 'otherPeerUrls'>): string[] {
  return [peerUrl, ...otherPeerUrls]
}

/** The initial members and their IDs. Every initial member computes the same result. */
export interface ClusterIdentity {
  readonly id: bigint
  /** The same ID as 16 hexadecimal digits. Members exchange it when they connect, and reject other clusters. */
  readonly text: string
  /** In the order of their ids. */
  readonly members: readonly FirstMember[]
}

/**
 * Derives the IDs of the initial members and of the cluster. The order of `members` does not affect them, and the
 * members' names are not hashed. `token` is `--initial-cluster-token`.
 *
 * - A member's ID depends on its peer URLs and the token. Clusters with different tokens therefore share no ID, even on
 *   the same addresses.
 * - The cluster ID depends on the token and the member IDs. It also depends on the engine, unless that is the default
 *   (Raft), so that members with different engines reject each other. If members sign their messages, it depends on
 *   their public keys too, which `signers` has by member name.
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
 * Derives the ID of a member that is added to a running PBFT cluster from its public key. Several members must each
 * consent to the addition, and this way they all arrive at the same ID. The ID is unique because a key is never reused.
 */
export function memberWithKey(publicKey: string): NodeId {
  return hexadecimal(digest('synod signer', publicKey))
}

/** The ID of a restored cluster keeps this many leading digits of the ID that `identify` gives its initial members. */
const digitsFromMembers = 8

/**
 * Derives the ID of a cluster that is restored from a backup. The first half comes from its initial members. The second
 * half comes from the strings in `state`, which identify the restored data (for example, a snapshot's digest). The
 * cluster therefore rejects members that were restored from another file or not at all, and those of the original one.
 */
export function restoredCluster({ text }: ClusterIdentity, ...state: readonly string[]): string {
  return text.slice(0, digitsFromMembers) + hexadecimal(digest('synod restored', ...state)).slice(digitsFromMembers)
}

/** Whether both cluster IDs can come from the same initial members. */
export function hasSameMembers(cluster: string, other: string): boolean {
  return cluster.slice(0, digitsFromMembers) === other.slice(0, digitsFromMembers)
}

/** Derives an ID from the first 64 bits of a SHA-256. Zero means "no member" in the API, so it is replaced by 1. */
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
