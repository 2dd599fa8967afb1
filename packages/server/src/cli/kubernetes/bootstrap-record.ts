import { randomUUID } from 'node:crypto'
import { CommandError } from '../../base/exit.ts'
import type { ConfigMapData } from './api-server.ts'
import { firstOrdinals } from './pod.ts'
import type { Pod } from './pod.ts'

// A pod that has an empty volume and finds no running cluster faces a question: is this the first start, so that it
// should create a cluster, or has a cluster lost its data? The "bootstrap record" answers that. It is a ConfigMap that
// the pods of a StatefulSet share, so it outlives their volumes. A pod's "ordinal" is the number at the end of its
// name.
//
// A cluster is created in three steps, which leave these entries:
//
// 1. Each pod N registers the random ID of its volume as `volume-N`, before its member starts. If the pod comes back
//    with another volume, it can thus tell that it has lost data.
// 2. The pod that finds a majority of the replicas registered chooses those as the initial members. It writes their
//    ordinals as `members`, and a random cluster token as `token`. Later pods join, so a pending pod blocks nothing.
// 3. Once the cluster has had a quorum, its ID is written as `cluster`. From then on, no pod may create a cluster.
//
// Disaster recovery adds these:
//
// - `replaced`: the IDs of clusters that a restore or `--force-new-cluster` has replaced. Their members must not run.
// - `restore`: the ID of the cluster that the last restore has created. `restore-revision` and `restore-bump` are the
//   other two fields of that `Restore`.
//
// For example, after pods 0 and 2 of three have created a cluster, the record reads:
//
//     { "volume-0": UUID, "volume-2": UUID, "size": "0", "members": "0,2", "token": UUID, "cluster": ID }
//
// `size` belongs to an older format, which `olderFormatRegistration` describes.

/** A restore that `synod kubernetes restore` has committed. */
export interface Restore {
  /** The ID of the new cluster. */
  readonly cluster: string
  /** The new cluster's first revision, which is the snapshot's plus `bump`. */
  readonly revision: number
  readonly bump: number
}

export interface BootstrapRecord {
  readonly replaced: readonly string[]
  readonly restore: Restore | undefined
}

export function recordName({ statefulSet }: Pod): string {
  return `${statefulSet}-bootstrap`
}

export async function readRecord(pod: Pod): Promise<BootstrapRecord> {
  const entries = await pod.api.configMap(recordName(pod))
  const cluster = entries['restore']
  const revision = Number(entries['restore-revision'])
  const bump = Number(entries['restore-bump'])
  const restore = cluster === undefined ? undefined : { cluster, revision, bump }
  return { replaced: splitList(entries['replaced']), restore }
}

/**
 * Registers this pod's volume in the record. Returns the settings of the new cluster if this pod, with this volume, is
 * one of its initial members, and undefined if the pod must join instead. Rejects with a `CommandError` while too few
 * pods have registered, or while other pods create the cluster.
 */
export async function claimInitialMember(
  pod: Pod,
  replicas: number,
  volumeId: string,
): Promise<{ readonly ordinals: readonly number[]; readonly token: string } | undefined> {
  const record = await pod.api.extendConfigMap(recordName(pod), (entries) =>
    registrationEntries(entries, pod, replicas, volumeId),
  )

  const { cluster, token, members, size } = record
  if (cluster !== undefined) return undefined
  if (token === undefined) {
    const majority = majorityOf(replicas)
    throw new CommandError(
      `a new cluster needs ${majority} of its ${replicas} pods. If the others are pending for lack of nodes, ` +
        'run helm upgrade with replicas=1 or antiAffinity=preferred',
    )
  }

  // Without `members`, the record is in the older format.
  const ordinals = members === undefined ? firstOrdinals(Number(size)) : splitList(members).map(Number)
  if (!ordinals.includes(pod.ordinal)) {
    const names = ordinals.map((ordinal) => pod.nameOf(ordinal)).join(', ')
    throw new CommandError(
      `no other pod has confirmed a quorum yet. ConfigMap ${recordName(pod)} shows that ${names} are creating the cluster`,
    )
  }

  // If this is not the volume that the pod has registered, its member may have voted already and then lost its data.
  // The pod must then join instead.
  const olderFormatKey = pod.options.name
  const registeredVolume = record[volumeKey(pod.ordinal)] ?? record[olderFormatKey]
  return registeredVolume === volumeId ? { ordinals, token } : undefined
}

/** Returns the entries that this pod must add to the record in steps 1 and 2. An empty object adds nothing. */
function registrationEntries(entries: ConfigMapData, pod: Pod, replicas: number, volumeId: string): ConfigMapData {
  if ('cluster' in entries) return {}

  const areMembersChosen = 'token' in entries
  if (areMembersChosen) return olderFormatRegistration(entries, pod, volumeId)

  // Until the members are chosen, this replaces any volume that the pod has registered before.
  const registration = { size: '0', [volumeKey(pod.ordinal)]: volumeId }
  const isRegistered = (ordinal: number): boolean => ordinal === pod.ordinal || volumeKey(ordinal) in entries
  const registered = firstOrdinals(replicas).filter(isRegistered)
  if (registered.length < majorityOf(replicas)) return registration
  return { ...registration, members: registered.join(','), token: randomUUID() }
}

/**
 * Older Synod releases wrote the record in another format, which must still work. There, steps 1 and 2 are reversed:
 *
 * 1. A pod writes `token`, and `size` instead of `members`. The first `size` pods are the initial members.
 * 2. Each of those registers its volume, under the pod's name instead of `volume-N`. This function returns that entry.
 *
 * The current format sets `size` to 0. So this returns no entry for it, and a pod of an older release never considers
 * itself an initial member.
 */
function olderFormatRegistration(entries: ConfigMapData, pod: Pod, volumeId: string): ConfigMapData {
  const { name } = pod.options
  const mustRegister = pod.ordinal < Number(entries['size']) && !(name in entries)
  return mustRegister ? { [name]: volumeId } : {}
}

function volumeKey(ordinal: number): string {
  return `volume-${ordinal}`
}

function majorityOf(replicas: number): number {
  return Math.floor(replicas / 2) + 1
}

/**
 * Records the cluster in which this pod's member has a quorum. `forcedFrom` lists the clusters from whose data it was
 * created with `--force-new-cluster`, and those are recorded as replaced.
 */
export async function recordCluster(pod: Pod, cluster: string, forcedFrom: readonly string[]): Promise<void> {
  await pod.api.extendConfigMap(recordName(pod), (entries) => {
    // A replaced cluster may still have a quorum for a moment. It must not overwrite the ID of its successor.
    if (splitList(entries['replaced']).includes(cluster)) return {}
    // Never record a cluster as replacing itself, as could happen if an operator has moved its old files back.
    const older = forcedFrom.filter((other) => other !== cluster)
    return older.length === 0 ? { cluster } : { cluster, replaced: withReplaced(entries, older) }
  })
}

/** Commits a restore. It replaces the recorded cluster, the cluster of any earlier restore, and those in `others`. */
export async function recordRestore(
  pod: Pod,
  { cluster, revision, bump }: Restore,
  others: readonly string[],
): Promise<void> {
  await pod.api.extendConfigMap(recordName(pod), (entries) => ({
    cluster,
    replaced: withReplaced(entries, [...splitList(entries['cluster']), ...splitList(entries['restore']), ...others]),
    restore: cluster,
    'restore-revision': String(revision),
    'restore-bump': String(bump),
  }))
}

/** The entry `replaced`, with these clusters added. */
function withReplaced({ replaced }: ConfigMapData, clusters: readonly string[]): string {
  return [...new Set([...splitList(replaced), ...clusters])].join(',')
}

function splitList(entry: string | undefined): string[] {
  return entry?.split(',').filter((item) => item !== '') ?? []
}
