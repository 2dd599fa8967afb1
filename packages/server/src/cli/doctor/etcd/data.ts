import { foreignDataError } from '../../../snapshots/foreign-directory.ts'
import type { ForeignData } from 'synod/internal/runtime'
import type { ServerConfig } from '../../../config/server-config.ts'
import type { StartOptions } from '../../../config/start-settings.ts'
import { readEtcdMembers } from '../../../snapshots/etcd-bookkeeping.ts'
import { findEtcdFiles } from '../../../snapshots/etcd-directory.ts'
import type { EtcdMember } from '../../../snapshots/etcd-bookkeeping.ts'
import { v2KeysWarning } from '../../../snapshots/etcd-v2-keys.ts'
import { SnapshotUnusable } from '../../../snapshots/snapshot-unusable.ts'
import { ok, unknown, warning } from '../finding.ts'
import type { Finding } from '../finding.ts'

/**
 * For `synod doctor --etcd`: checks the list of members with which etcd's data would be imported into Synod, and says
 * how to import it. `data` is etcd's data directory. `options` are the member's settings, and `config` their resolved
 * form.
 *
 * The import must name the current members. But etcd reads `--initial-cluster` only at its first start, so that flag
 * may be outdated. It is therefore compared with the members that are stored in etcd's data.
 */
export function checkEtcdData(data: ForeignData, config: ServerConfig, options: StartOptions): Finding[] {
  const importSteps = (settings: StartOptions): Finding => importFinding(data, config.directory, settings)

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

/**
 * Says how to import the data with these settings. `synod start` gives the same instructions when it refuses a
 * directory with etcd's data, so they are taken from that error, after its first line.
 */
function importFinding(data: ForeignData, directory: string, settings: StartOptions): Finding {
  const [_refusal, ...steps] = foreignDataError(directory, data, settings).message.split('\n')
  return { ...ok('data', `${data.path} has etcd's data`), advice: steps.join('\n') }
}

/** Warns if etcd has keys in its old v2 store. `walDir` is etcd's `--wal-dir`, if its log is in another directory. */
export function checkV2Keys(directory: string, { walDir }: StartOptions): Finding[] {
  try {
    const files = findEtcdFiles(directory, typeof walDir === 'string' ? walDir : undefined)
    const found = files === undefined ? undefined : v2KeysWarning(files)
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
