import { randomUUID } from 'node:crypto'
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { isError, simpleMembership } from 'synod/internal/core'
import type { Logger } from 'synod/internal/core'
import { syncDirectory } from 'synod/internal/runtime'
import { isForCmd, quoted } from '../base/shell.ts'
import { CommandError, messageOf } from '../base/exit.ts'
import { restoredCluster } from '../base/identity.ts'
import type { ServerConfig } from '../config/server-config.ts'
import { initialMemberIdentity } from './member-identity.ts'
import { readSnapshot } from '../snapshots/read-snapshot.ts'
import { restoreDirectory } from '../snapshots/restore-directory.ts'
import { describeSalvaged, memberOnDisk, salvageDirectory } from '../snapshots/salvage-directory.ts'
import type { SalvagedData } from '../snapshots/salvage-directory.ts'
import { writeSnapshot } from '../snapshots/write-snapshot.ts'

// `--force-new-cluster` turns a surviving member into the only member of a new cluster, after the old one has lost its
// quorum for good. The data directory may be a mount point, so everything happens inside it:
//
// 1. The files of the new cluster are written to `new-cluster.tmp`.
// 2. That directory is renamed to `new-cluster`. From here on, any start finishes the remaining steps.
// 3. The old files move to `old-cluster-ID`, and `identity` moves last.
// 4. The new files move up, and `identity` moves first. So step 3 is complete once `new-cluster` has no `identity`.

const stagingName = 'new-cluster.tmp'
const stagedName = 'new-cluster'
const identityName = 'identity'
/** Exists from a forced start until the next start without the flag. It holds the revision bump. */
const markerName = 'forced'
const alreadyApplied = '--force-new-cluster was already applied to this directory'

/**
 * Carries out `--force-new-cluster`, or finishes one that was interrupted. The caller holds the lock on the directory,
 * and has not opened any file in it. Returns true if the flag is ignored because it was already applied.
 */
export async function forceNewClusterIfAsked(config: ServerConfig, log: Logger): Promise<boolean> {
  const { directory } = config
  try {
    // An earlier start may have been interrupted after step 2.
    await replaceFiles(directory, log)

    if (!config.forceNewCluster) {
      forgetForcedStart(directory)
      return false
    }

    // If the flag took effect again, leaving it in a unit file would split the new cluster at each restart.
    if (existsSync(join(directory, markerName))) {
      checkSameBump(config)
      log.warn(`${alreadyApplied}, and is ignored: remove the flag. ${howToRepeat(directory)}`)
      return true
    }

    await writeNewCluster(config, log)
    await replaceFiles(directory, log)
    return false
  } catch (error) {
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
 * The error for a member that has ignored the flag and finds no quorum. Only the operator knows whether this is a second
 * disaster, or a power failure with the flag left on. In the latter case, forcing would split the cluster.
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

/** Lets the next `--force-new-cluster` take effect. */
export function forgetForcedStart(directory: string): void {
  if (!existsSync(join(directory, markerName))) return

  rmSync(join(directory, markerName))
  syncDirectory(directory)
}

/** Reads the data that the member has on disk. Throws if it is damaged, or does not match the settings. */
async function salvageOwnData(config: ServerConfig): Promise<SalvagedData> {
  const { directory, engine } = config

  const old = await memberOnDisk(directory)
  if (old.protocol !== engine)
    throw new CommandError(`--data-dir ${directory} was written by ${old.protocol}: add --engine ${old.protocol}`)

  const owner = config.cluster.members.find(({ node }) => node === old.self)
  if (owner !== undefined && owner.name !== config.name) {
    throw new CommandError(
      `--data-dir ${directory} has the data of member ${owner.name}, but --name is ${config.name}: use the settings of ${owner.name}`,
    )
  }

  const data = await salvageDirectory(directory, engine)
  if (data.damage.length > 0) {
    throw new CommandError(
      `--data-dir ${directory} is damaged: ${data.damage.join('; ')}. Use another member's directory, or save what is ` +
        `left with \`synod snapshot save FILE --data-dir ${quoted(directory)} --skip-damaged\` and restore that file`,
    )
  }
  return data
}

/** Steps 1 and 2. */
async function writeNewCluster(config: ServerConfig, log: Logger): Promise<void> {
  const { directory, engine, bumpRevision = 0 } = config
  const data = await salvageOwnData(config)

  // The new cluster has only this member, and an ID with a random half, so that the old members reject it.
  const { self, membership } = initialMemberIdentity(config)
  const alone = simpleMembership([self], { [self]: membership.contacts[self] ?? '' })
  const cluster = restoredCluster(config.cluster, randomUUID())

  const staging = join(directory, stagingName)
  rmSync(staging, { recursive: true, force: true })
  const backup = join(directory, 'snapshot-aside')
  try {
    // Pass the data through a backup file. That leaves out what belongs only to the old cluster: its alarms, and the
    // term of the leader that may expire leases.
    writeSnapshot(data.machine.store, backup)
    const { machine } = await readSnapshot(backup, {
      skipHashCheck: false,
      bumpRevision,
      markCompacted: bumpRevision > 0,
    })
    await restoreDirectory({ directory: staging, engine, cluster, self, membership: alone, state: machine })

    writeFileSync(join(staging, markerName), String(bumpRevision), { mode: 0o600, flush: true })
    syncDirectory(staging)
    renameSync(staging, join(directory, stagedName))
  } finally {
    rmSync(backup, { force: true })
    rmSync(staging, { recursive: true, force: true })
  }
  syncDirectory(directory)

  const bumped = bumpRevision === 0 ? [] : [`The revision was raised to ${data.machine.store.revision + bumpRevision}.`]
  log.warn(
    `--force-new-cluster: this member is now the only member of the new cluster ${cluster}. ` +
      `${[...describeSalvaged(data), ...bumped].join(' ')} Remove the flag, and add members with \`synod member add\``,
  )
}

/** Steps 3 and 4. Each rename is atomic, and they can be resumed after a crash. */
async function replaceFiles(directory: string, log: Logger): Promise<void> {
  const staged = join(directory, stagedName)
  if (!existsSync(staged)) return

  const isStep3Unfinished = existsSync(join(staged, identityName))
  if (isStep3Unfinished) {
    if (existsSync(join(directory, identityName))) await setOldFilesAside(directory, log)
    move(staged, directory, [identityName])
  }

  move(staged, directory, filesIn(staged))
  rmSync(staged, { recursive: true })
  syncDirectory(directory)
}

/** Step 3. */
async function setOldFilesAside(directory: string, log: Logger): Promise<void> {
  const { cluster } = await memberOnDisk(directory)
  const kept = join(directory, `old-cluster-${cluster}`)
  mkdirSync(kept, { recursive: true, mode: 0o700 })
  syncDirectory(directory)

  move(directory, kept, filesIn(directory))
  move(directory, kept, [identityName])
  log.info(`the files of the old cluster are kept in ${kept}; delete that directory when you no longer need it`)
}

/** The files of a member, except for its identity and its lock. Other files are the operator's, and stay. */
function filesIn(directory: string): string[] {
  const memberFile =
    /^(?:peers|openings|watermarks|removed|forced|diverged|journal-\d+|(?:snapshot|increment)(?:-\d+)+)$/
  return readdirSync(directory).filter((name) => memberFile.test(name))
}

function move(from: string, to: string, names: readonly string[]): void {
  for (const name of names) renameSync(join(from, name), join(to, name))
  syncDirectory(to)
  syncDirectory(from)
}
