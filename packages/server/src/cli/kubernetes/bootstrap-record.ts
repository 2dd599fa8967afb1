import { randomUUID } from 'node:crypto'
import { CommandError } from '../../base/exit.ts'
import type { ConfigMapData } from './api-server.ts'
import { firstOrdinals } from './pod.ts'
import type { Pod } from './pod.ts'

// The "bootstrap record" is a ConfigMap that the pods of a StatefulSet share. A pod with an empty volume that reaches
// no cluster cannot tell a first start from a data loss, but the record can, because it outlives the volumes. Its
// entries:
//
// - `volume-N`: the ID of the only volume with which pod N may be an initial member. It is written before the member
//   starts, so the volumes can never be lost without a trace.
// - `members` and `token`: the ordinals of the initial members and the cluster's token. They are set once, by the pod
//   that finds a majority of the replicas registered. The other pods join later, so a pending pod blocks nothing.
// - `size`: used by Synod releases from before `members`. They made the first `size` pods initial members, and stored
//   each volume's ID under its pod's name. It is now always 0, so that a pod of such a release creates no cluster.
// - `cluster`: the ID of the cluster once it has had a quorum. No pod may be an initial member from then on.
// - `replaced`: the IDs of clusters that a restore or `--force-new-cluster` has replaced. Their members must not run.
// - `restore`, `restore-revision` and `restore-bump`: the last `Restore`.

/** A restore that `synod kubernetes restore` has committed. */
export interface Restore {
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
  const { replaced, restore: cluster, ...rest } = await pod.api.configMap(recordName(pod))
  const revision = Number(rest['restore-revision'])
  const bump = Number(rest['restore-bump'])
  return { replaced: splitList(replaced), restore: cluster === undefined ? undefined : { cluster, revision, bump } }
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
  const { name } = pod.options
  const key = `volume-${pod.ordinal}`
  const majority = Math.floor(replicas / 2) + 1
  const record = await pod.api.extendConfigMap(recordName(pod), (entries) => {
    // Return the entries to add. An empty object leaves the record as it is.
    if ('cluster' in entries) return {}
    if ('token' in entries) {
      // The initial members are already chosen. If they were chosen by `size`, they still register by pod name.
      const mustRegister = pod.ordinal < Number(entries['size']) && !(name in entries)
      return mustRegister ? { [name]: volumeId } : {}
    }

    const isRegistered = (ordinal: number): boolean => ordinal === pod.ordinal || `volume-${ordinal}` in entries
    const registered = firstOrdinals(replicas).filter(isRegistered)
    if (registered.length < majority) return { size: '0', [key]: volumeId }
    return { size: '0', [key]: volumeId, members: registered.join(','), token: randomUUID() }
  })

  const { cluster, token, members, size } = record
  if (cluster !== undefined) return undefined
  if (token === undefined) {
    throw new CommandError(
      `a new cluster needs ${majority} of its ${replicas} pods. If the others are pending for lack of nodes, ` +
        'run helm upgrade with replicas=1 or antiAffinity=preferred',
    )
  }

  const ordinals = members === undefined ? firstOrdinals(Number(size)) : splitList(members).map(Number)
  if (!ordinals.includes(pod.ordinal)) {
    const names = ordinals.map((ordinal) => pod.nameOf(ordinal)).join(', ')
    throw new CommandError(
      `no other pod has confirmed a quorum yet. ConfigMap ${recordName(pod)} shows that ${names} are creating the cluster`,
    )
  }

  const registeredVolume = record[key] ?? record[name]
  return registeredVolume === volumeId ? { ordinals, token } : undefined
}

/**
 * Records the cluster in which this pod's member has a quorum. `forcedFrom` lists the clusters from whose data it was
 * created with `--force-new-cluster`, and those are recorded as replaced.
 */
export async function recordCluster(pod: Pod, cluster: string, forcedFrom: readonly string[]): Promise<void> {
  await pod.api.extendConfigMap(recordName(pod), (entries) => {
    if (splitList(entries['replaced']).includes(cluster)) return {}
    // Never record a cluster as replacing itself, as could happen if an operator has moved its old files back.
    const older = forcedFrom.filter((other) => other !== cluster)
    return older.length === 0 ? { cluster } : { cluster, replaced: withReplaced(entries, older) }
  })
}

/** Commits a restore, which replaces the recorded cluster and `others`. */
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
