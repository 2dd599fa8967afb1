import { randomUUID } from 'node:crypto'
import { existsSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { isError, simpleMembership } from 'synod/internal/core'
import type { Logger } from 'synod/internal/core'
import { syncDirectory } from 'synod/internal/runtime'
import { isForCmd, quoted } from '../base/shell.ts'
import { CommandError, messageOf } from '../base/exit.ts'
import { restoredCluster } from '../base/identity.ts'
import type { ServerConfig } from '../config/server-config.ts'
import { defaultRevisionBump } from '../config/start-settings.ts'
import { initialMemberIdentity } from './member-identity.ts'
import { readSnapshot } from '../snapshots/read-snapshot.ts'
import { restoreDirectory } from '../snapshots/restore-directory.ts'
import { describeSalvaged, memberOnDisk, salvageDirectory } from '../snapshots/salvage-directory.ts'
import type { SalvagedData } from '../snapshots/salvage-directory.ts'
import { writeSnapshot } from '../snapshots/write-snapshot.ts'
import { completeName, incompleteName, replaceFiles } from './new-cluster-files.ts'

// `--force-new-cluster` turns a surviving member into the only member of a new cluster, after the old one has lost its
// quorum for good. This file decides whether the flag applies, and writes the new cluster's files to a subdirectory of
// the data directory. `replaceFiles` then swaps them with the old files, in a way that survives a crash.

/**
 * This file exists from a forced start until the next start without the flag. It holds the value of `--bump-revision`.
 */
const markerName = 'forced'
const alreadyApplied = '--force-new-cluster was already applied to this directory'

/**
 * Carries out `--force-new-cluster`, or finishes one that was interrupted. The caller holds the lock on the directory,
 * and has not opened any file in it. Returns true if the flag is ignored because it was already applied.
 */
export async function forceNewClusterIfAsked(config: ServerConfig, log: Logger): Promise<boolean> {
  const { directory } = config
  try {
    // An earlier start may have been interrupted after the new files were complete. If so, finish its work.
    await replaceFiles(directory, log)

    if (!config.forceNewCluster) {
      forgetForcedStart(directory)
      return false
    }

    // The flag takes effect only once. An operator may forget it in a unit file, and then add members. If it took
    // effect again at the next restart, this member would split off from them.
    if (existsSync(join(directory, markerName))) {
      checkSameBump(config)
      log.warn(`${alreadyApplied}, and is ignored: remove the flag. ${howToRepeat(directory)}`)
      return true
    }

    await writeNewCluster(config, log)
    await replaceFiles(directory, log)
    return false
  } catch (error) {
    // Errors of the file system, such as a full disk, are for the operator to fix.
    if (!isError(error) || !('syscall' in error)) throw error
    throw new CommandError(
      `--force-new-cluster: ${messageOf(error)}. No data was lost: fix the cause, and start the member again`,
    )
  }
}

/** Throws if `--bump-revision` asks for a bump that the earlier forced start did not make. */
function checkSameBump({ directory, bumpRevision }: ServerConfig): void {
  if (bumpRevision === undefined) return

  const appliedBump = readFileSync(join(directory, markerName), 'utf8')
  if (appliedBump !== String(bumpRevision))
    throw new CommandError(`${alreadyApplied}, but not with --bump-revision ${bumpRevision}. ${howToRepeat(directory)}`)
}

/**
 * The error for a member that has ignored the flag because it was already applied, and then finds no quorum. The
 * cluster may have been lost a second time. Or all members may merely be restarting after a power failure, and forcing
 * would then split the cluster. Only the operator can tell.
 */
export function forcedWithoutQuorum(directory: string): CommandError {
  return new CommandError(
    `${alreadyApplied}, and the cluster has no quorum. If the other members will come back, remove the flag. ${howToRepeat(directory)}`,
  )
}

function howToRepeat(directory: string): string {
  const remove = isForCmd() ? 'del' : 'rm'
  return `To force another new cluster, run \`${remove} ${quoted(join(directory, markerName))}\` and start the member again`
}

/** Removes the marker file, so that the next `--force-new-cluster` takes effect. */
export function forgetForcedStart(directory: string): void {
  if (!existsSync(join(directory, markerName))) return

  rmSync(join(directory, markerName))
  syncDirectory(directory)
}

/** Reads the data that the member has on disk. Throws if it is damaged, or does not match the settings. */
async function salvageOwnData(config: ServerConfig): Promise<SalvagedData> {
  const { directory, engine } = config

  const member = await memberOnDisk(directory)
  const { protocol, self } = member
  if (protocol !== engine)
    throw new CommandError(`--data-dir ${directory} was written by ${protocol}: add --engine ${protocol}`)

  const owner = config.cluster.members.find(({ node }) => node === self)
  if (owner !== undefined && owner.name !== config.name) {
    throw new CommandError(
      `--data-dir ${directory} has the data of member ${owner.name}, but --name is ${config.name}: use the settings of ${owner.name}`,
    )
  }

  const data = await salvageDirectory(directory, member)
  if (data.damage.length > 0) {
    throw new CommandError(
      `--data-dir ${directory} is damaged: ${data.damage.join('; ')}. Use another member's directory, or save what is ` +
        `left with \`synod snapshot save FILE --data-dir ${quoted(directory)} --skip-damaged\` and restore that file`,
    )
  }
  return data
}

/** Writes the new cluster's files to a subdirectory, which is renamed when complete. `replaceFiles` installs them. */
async function writeNewCluster(config: ServerConfig, log: Logger): Promise<void> {
  const { directory, engine, bumpRevision = defaultRevisionBump } = config
  const data = await salvageOwnData(config)

  // The new cluster has only this member. Its ID is partly random, so that the old members reject its messages.
  const { self, membership } = initialMemberIdentity(config)
  const alone = simpleMembership([self], { [self]: membership.contacts[self] ?? '' })
  const cluster = restoredCluster(config.cluster, randomUUID())

  const incomplete = join(directory, incompleteName)
  rmSync(incomplete, { recursive: true, force: true })
  const backup = join(directory, 'snapshot-aside')
  try {
    // Write the data to a backup file, and restore it from there. A backup leaves out what belongs only to the old
    // cluster: its alarms, and the record of which leader may expire leases.
    writeSnapshot(data.machine.store, backup)
    const { machine } = await readSnapshot(backup, { skipHashCheck: false, bumpRevision })
    await restoreDirectory({ directory: incomplete, engine, cluster, self, membership: alone, state: machine })

    writeFileSync(join(incomplete, markerName), String(bumpRevision), { mode: 0o600, flush: true })
    syncDirectory(incomplete)
    renameSync(incomplete, join(directory, completeName))
  } finally {
    rmSync(backup, { force: true })
    rmSync(incomplete, { recursive: true, force: true })
  }
  syncDirectory(directory)

  const bumped = bumpRevision === 0 ? [] : [`The revision was raised to ${data.machine.store.revision + bumpRevision}.`]
  log.warn(
    `--force-new-cluster: this member is now the only member of the new cluster ${cluster}. ` +
      `${[...describeSalvaged(data), ...bumped].join(' ')} Remove the flag, and add members with \`synod member add\``,
  )
}
