import { foreignDataError } from '../../../snapshots/foreign-directory.ts'
import type { ForeignData } from 'synod/internal/runtime'
import type { ServerConfig } from '../../../config/server-config.ts'
import type { StartOptions } from '../../../config/start-settings.ts'
import { findEtcdFiles, readEtcdMembers } from '../../../snapshots/etcd-directory.ts'
import type { EtcdMember } from '../../../snapshots/etcd-directory.ts'
import { v2KeysWarning } from '../../../snapshots/etcd-v2-keys.ts'
import { SnapshotUnusable } from '../../../snapshots/snapshot-unusable.ts'
import { ok, unknown, warning } from '../finding.ts'
import type { Finding } from '../finding.ts'

/**
 * For `synod doctor --etcd`: reports how to import etcd's data. etcd reads `--initial-cluster` only at its first start,
 * so that list may be outdated, but the import must name the current members.
 */
export function checkEtcdData(data: ForeignData, config: ServerConfig, options: StartOptions): Finding[] {
  const importSteps = (settings: StartOptions): Finding => {
    // The error with which `synod start` refuses this directory lists the steps, after its first line.
    const [, ...lines] = foreignDataError(config.directory, data, settings).message.split('\n')
    return { ...ok('data', `${data.path} has etcd's data`), advice: lines.join('\n') }
  }

  let members: readonly EtcdMember[]
  try {
    members = readEtcdMembers(data.path)
  } catch (error) {
    if (!(error instanceof SnapshotUnusable)) throw error
    const advice = "the import's --initial-cluster must name all current members: compare it with etcdctl member list"
    return [warning('members', `etcd's members are unknown: ${error.message}`, advice), importSteps(options)]
  }

  const currentNames = namesOf(members)
  const configuredNames = namesOf(config.cluster.members)
  if (currentNames === configuredNames)
    return [ok('members', `--initial-cluster names etcd's members: ${currentNames}`), importSteps(options)]

  const initialClusterEntries = members.flatMap(({ name, peerUrls }) => peerUrls.map((url) => `${name}=${url}`))
  return [
    warning(
      'members',
      `etcd's members are ${currentNames}, but --initial-cluster names ${configuredNames}`,
      'import with the current members, as the command below does',
    ),
    importSteps({ ...options, initialCluster: initialClusterEntries.toSorted().join(',') }),
  ]
}

/** Warns if etcd has keys in its old v2 store. */
export function checkV2Keys(directory: string, { walDir }: StartOptions): Finding[] {
  try {
    const files = findEtcdFiles(directory, typeof walDir === 'string' ? walDir : undefined)
    const found = files && v2KeysWarning(files)
    return found === undefined ? [] : [warning('v2 keys', found, 'see docs/operate/migrate-from-etcd.md')]
  } catch (error) {
    if (!(error instanceof SnapshotUnusable)) throw error
    return [unknown('v2 keys', error.message)]
  }
}

function namesOf(members: readonly { readonly name: string }[]): string {
  const names = members.map(({ name }) => name)
  return names.toSorted().join(', ')
}
