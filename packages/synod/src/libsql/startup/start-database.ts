import { existsSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { isError, messageOf, type Logger, type NodeId } from '../../core/index.ts'
import { importOnce } from '../../replicate/backup/import-once.ts'
import { repairFromPeers } from '../../replicate/backup/offline.ts'
import { restoredMarker } from '../../replicate/base/lineage.ts'
import { nameIn } from '../../replicate/base/names.ts'
import { replicaOf, type Replicated } from '../../replicate/replicated.ts'
import { startReplicated } from '../../replicate/start.ts'
import { startWaits, type LaunchSettings } from '../../replicate/startup/launch-replica.ts'
import { hasMember } from '../../runtime/index.ts'
import { databaseName } from '../../sqlite/database-name.ts'
import type { SqlState } from '../sql/contract.ts'
import { ChangedOutside } from '../pages/state/recovery.ts'
import type { MemberConfig, Settings } from './config.ts'
import { hasUnfinishedExchange } from '../conversion/exchange.ts'
import { holdsStatements } from '../conversion/old-directory.ts'
import type { HttpSettings } from '../hrana/http-options.ts'
import { fingerprintOf, hasChangedSinceImport, recordFingerprint, type Fingerprint } from './imported-file.ts'
import { refuseRepeatedImport, writeReceipt } from './import-receipt.ts'
import { recoverAtStart } from './recover-at-start.ts'
import { hasPageFiles } from '../../sqlite/files/page-files.ts'

const repairAttemptsMax = 10
const repairPauseMs = 1000

/** Starts a client's member. If another program has changed its database, it gets that of its peers instead. */
export async function startDatabase(
  settings: Settings,
  log: Logger,
  given: LaunchSettings,
): Promise<Replicated<SqlState, never, unknown>> {
  const { member, http } = settings
  const beforeOpening = async (): Promise<void> => recoverAtStart(member.data, startWaits(member, given))
  const launch = { ...given, beforeOpening, hasProtectedUrl: http !== undefined && isProtected(http) }

  if (holdsStatements(member.data) || hasUnfinishedExchange(member.data)) {
    const { convertAtStart } = await import('../conversion/convert.ts')
    await convertAtStart(member.data, hasPeers(member), startWaits(member, launch))
  }

  try {
    return await importAndStart(await withReader(settings), log, launch)
  } catch (error) {
    const change = outsideChangeIn(error)
    if (change === undefined || !hasPeers(member)) throw error

    const oldState = await repairOncePeersAreUp(member, launch.signal).catch((cause: unknown) => {
      log.error(`cannot get the database from the other members: ${messageOf(cause)}`, { error: cause })
      throw error
    })
    log.warn('this member gets the database from its peers, because its own cannot be used', {
      reason: change.message,
      oldState,
    })

    return importAndStart(await withReader(settings), log, launch)
  }
}

/** A URL beyond loopback always has a token. */
function isProtected({ tokens, readOnlyTokens, migrationTokens, tlsFiles }: HttpSettings): boolean {
  return tokens.length + readOnlyTokens.length + migrationTokens.length > 0 || tlsFiles !== undefined
}

/** The peers must form a quorum without this member, and may be starting too. Otherwise its files stay as they are. */
async function repairOncePeersAreUp(member: MemberConfig, signal: AbortSignal | undefined): Promise<string> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await repairFromPeers(member)
    } catch (error) {
      if (attempt === repairAttemptsMax || signal?.aborted === true) throw error
    }
    await sleep(repairPauseMs)
  }
}

function hasPeers({ members }: MemberConfig): boolean {
  return Object.keys(members).length > 1
}

/** Returns the settings with a machine that can read whatever history the member may get. */
async function withReader(settings: Settings): Promise<Settings> {
  const { member, statementOptions } = settings
  const path = join(member.data, databaseName)

  // A member without pages may join a cluster whose log begins with statements, or restore such an archive.
  const hasHistory = hasPeers(member) || member.archive !== undefined || hasMember(member.data) || existsSync(path)
  if (hasPageFiles(path) || !hasHistory) return settings

  const { convertingMachine } = await import('../conversion/converting-machine.ts')
  return { ...settings, member: { ...member, machine: convertingMachine(statementOptions) } }
}

/** Searches the error and its causes. The outer errors add advice for a repair by hand. */
function outsideChangeIn(error: unknown): ChangedOutside | undefined {
  if (error instanceof ChangedOutside) return error
  return isError(error) ? outsideChangeIn(error.cause) : undefined
}

/** If the member founds a cluster, it first imports the file in `url`. */
async function importAndStart(
  { member, importedFile: file, build }: Settings,
  log: Logger,
  launch: LaunchSettings,
): Promise<Replicated<SqlState, never, unknown>> {
  const ownLaunch = { ...launch, fitsLogToVolume: true }
  if (file === undefined) return startReplicated(member, ownLaunch)

  let fingerprint: Fingerprint | undefined
  const writeBackup = async (backup: string): Promise<string> => {
    const stats = statSync(file, { throwIfNoEntry: false })
    if (stats === undefined) throw missingFile(file, member.data)

    log.info('importing the database', { file })
    if (stats.isFile()) fingerprint = await fingerprintOf(file)

    const { backupFromSource } = await import('./import-source.ts')
    const { signal } = startWaits(member, launch)
    const warn = (message: string): void => log.warn(message, { file })
    return backupFromSource({ source: file, build, hasPeers: hasPeers(member), warn, signal }, backup)
  }
  const files = ['', '-wal', '-shm', '-journal'].map((suffix) => file + suffix)

  let wasImported = false
  const beforeFounding: LaunchSettings['beforeFounding'] = async (foundingMark) => {
    refuseRepeatedImport(file, member)
    wasImported = await importOnce(member, { files, writeBackup, foundingMark }, startWaits(member, launch))
    if (fingerprint !== undefined) await recordFingerprint(member.data, fingerprint)
    if (wasImported) log.info('imported the database: the file is no longer used', { file })
  }

  // Half of the cluster's ID is a hash of the members and of the imported data.
  const clusterMismatchAdvice =
    'they have imported different data from `url`, or were started with different `members`. If the cluster has ' +
    `served before, delete only ${member.data}, and start this member again. If it never has, ` +
    'stop all members, delete their data directories, and give each a copy of the same file, and the same build of SQLite'

  await warnIfChanged(file, member.data, log)
  const replicated = await startReplicated(member, { ...ownLaunch, beforeFounding, clusterMismatchAdvice })
  try {
    if (!wasImported) checkIgnored(file, member.data, replicaOf(replicated).local.self, log)
  } catch (error) {
    await replicated.close()
    throw error
  }

  tryToWriteReceipt(file, member.node, log)
  return replicated
}

function tryToWriteReceipt(file: string, node: string, log: Logger): void {
  try {
    writeReceipt(file, node)
  } catch (error) {
    // The member does not need the file.
    log.warn(`cannot record that the file in \`url\` has been imported: ${messageOf(error)}. Remove \`url\``, { file })
  }
}

async function warnIfChanged(file: string, data: string, log: Logger): Promise<void> {
  try {
    if (!(await hasChangedSinceImport(file, data))) return
  } catch (error) {
    // The member does not need the file.
    return log.warn(`cannot check whether the file in \`url\` has changed: ${messageOf(error)}`, { file })
  }

  log.warn(
    'the file in `url` has changed since it was imported, so a tool or a library still opens it. Whatever that writes ' +
      'does not reach the database. Stop it, and remove `url`',
    { file },
  )
}

/** Throws if the directory was first started without `url`, because the user expects the file's data in it. */
function checkIgnored(file: string, data: string, self: NodeId, log: Logger): void {
  const hasJoined = nameIn(self) !== self
  if (hasJoined) return log.info('ignoring `url`, because this member has its data from its peers', { file })

  const wasImported = existsSync(join(data, restoredMarker))
  if (wasImported) return log.info('ignoring `url`, because the data directory already has a database', { file })

  const advice = 'remove `url`, or to start from the file, stop all members and move their directories away'
  const problem = `url: ${data} has a database that was not imported from ${file}`
  throw Object.assign(new Error(`${problem}: ${advice}`), { code: 'import' })
}

function missingFile(file: string, data: string): Error {
  return new Error(
    `url: ${file} is missing, and ${data} has no database yet: correct the path. To start with an empty database, remove ` +
      `\`url\`, and delete ${join(data, '.import')}. ` +
      'If only one member has the file, start that one without `members` first',
  )
}
