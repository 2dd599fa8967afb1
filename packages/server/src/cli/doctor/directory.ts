// The checks of `synod doctor` for a member's data directory. They only read, so the member may be running. Each result
// is a finding, built as `ok`, `unknown`, `warning` or `problem` from the check's name, what was found, and any advice.

import { statSync } from 'node:fs'
import { join } from 'node:path'
import { isError } from 'synod/internal/core'
import { Directory } from 'synod/internal/member'
import type { Identity } from 'synod/internal/member'
import { nativeChecksum, ReadOnlyDisk } from 'synod/internal/runtime'
import { hasFileModes, isOpenToOthers } from '../../base/file-modes.ts'
import { findEtcdRun, findUnfinishedRestore } from '../../snapshots/directory-markers.ts'
import { ok, problem, unknown, warning } from './finding.ts'
import type { Finding } from './finding.ts'
import { pathExists, type DataDirectory } from './inspect-directory.ts'
import { checkStoredData } from './stored-data.ts'
import { findLibraryData } from '../../snapshots/library-directory.ts'

/** Reports which user owns the directory, and whether others have access. */
export function checkPermissions({ path, exists }: DataDirectory): Finding {
  const check = 'directory'
  if (!exists) return ok(check, `${path} does not exist: the first start creates it with mode 0700`)
  const stats = statSync(path)
  if (!stats.isDirectory()) return problem(check, `${path} is not a directory`, 'specify a directory with --data-dir')
  // Windows has access control lists instead of file modes.
  if (!hasFileModes()) return unknown(check, `the access control list of ${path} was not checked`)

  const mode = (stats.mode & 0o777).toString(8).padStart(4, '0')
  const user = process.getuid?.() ?? stats.uid
  const found = `${path} belongs to user ${stats.uid}, mode ${mode}`
  const isRoot = user === 0
  if (!isRoot && stats.uid !== user) {
    const advice = `run the member as its owner, or chown -R ${user} ${path}`
    return problem(check, `${found}, but this is user ${user}`, advice)
  }
  if ((stats.mode & 0o700) !== 0o700) return problem(check, found, `its owner cannot use it: chmod 0700 ${path}`)
  if (isOpenToOthers(stats)) return warning(check, `${found}: other users have access`, `chmod 0700 ${path}`)
  return ok(check, found)
}

/**
 * Reports which member the directory belongs to, according to its file `identity`, and whether its data is intact.
 * `engine` is the consensus protocol that the settings ask for, which must be the one that wrote the directory.
 */
export async function checkContents(directory: DataDirectory, engine: string): Promise<Finding[]> {
  if (!directory.exists) return []
  const unfinished = findUnfinishedRestore(directory.path)
  if (unfinished !== undefined) return [problem('identity', unfinished.found, unfinished.advice)]
  const ofLibrary = findLibraryData(directory.path)
  if (ofLibrary !== undefined) return [problem('identity', ofLibrary.found, ofLibrary.advice)]

  const files = new Directory(new ReadOnlyDisk(directory.path), nativeChecksum)
  const identity = await new Promise<Identity | Error | undefined>((done) => files.readIdentity(done))
  if (isError(identity)) return [problem('identity', identity.message, 'follow the advice in this message')]
  if (identity === undefined) return [checkMissingIdentity(directory.path)]

  const { cluster, self, protocol } = identity
  const found = `member ${self} of cluster ${cluster}, engine ${protocol}`

  // A member that learns of its removal from the cluster records that in its directory.
  const removal = await new Promise<{ readonly reason: string } | Error | undefined>((done) => files.readRemoved(done))
  if (removal !== undefined) {
    const why = isError(removal) ? removal.message : removal.reason
    const advice = 'it is no longer a member: delete the directory, and add the member again'
    return [problem('identity', `${found}; ${why}`, advice)]
  }

  const identityFinding =
    protocol === engine
      ? ok('identity', found)
      : problem('identity', `${found}, not ${engine}`, `start it with --engine=${protocol}`)
  // Warn if etcd has also left files in this directory.
  const etcdRun = findEtcdRun(directory.path)
  const etcdWarnings = etcdRun === undefined ? [] : [warning('data', etcdRun.found, etcdRun.advice)]
  return [identityFinding, ...etcdWarnings, ...(await checkStoredData(directory, protocol))]
}

/** A directory without the file `identity` is either new, which is fine, or has lost that file. */
function checkMissingIdentity(path: string): Finding {
  // A member counts its starts in `openings`. It writes that file only after `identity`.
  const hadIdentity = pathExists(join(path, 'openings'))
  // `--force-new-cluster` replaces the identity. Its marker file `new-cluster` shows that the absence is temporary.
  const isLost = hadIdentity && !pathExists(join(path, 'new-cluster'))
  if (!isLost) return ok('identity', 'the directory holds no member data yet')

  const advice = 'restore that file from a copy, or remove the member and add it again with an empty directory'
  return problem('identity', 'the directory has data but no "identity" file', advice)
}
