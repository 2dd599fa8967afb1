import { defaultEngine } from '../../assembly/names/index.ts'
import type { Logger } from '../../core/index.ts'
import { hasMember } from '../../runtime/index.ts'
import type { ArchiveOptions } from '../archive/options.ts'
import { awaitsArchiveCheck } from '../backup/archive-check.ts'
import { discardUnfinishedImport, refuseUnfinishedImport } from '../backup/import-once.ts'
import type { Decision } from '../joining/decision.ts'
import type { FoundingMark } from '../joining/founding-mark.ts'
import { waitInLobby } from '../joining/lobby.ts'
import type { ReplicateOptions } from '../options.ts'
import { missingConsent } from '../setup/consent.ts'
import { refuseServerDirectory } from '../setup/kind-marker.ts'
import { startWaits, type LaunchSettings } from './launch-replica.ts'
import { failingWithCode } from './start-errors.ts'
import { isLone } from '../setup/lone-member.ts'
import type { ParsedOptions } from '../setup/parsed-options.ts'

/**
 * The step before a member is launched: decides whether an empty directory founds a cluster or joins one, and lets the
 * caller fill it before it founds one. Returns undefined if the peers were not asked.
 */
export async function prepareDirectory<State, Command, Result, Piece, Effect>(
  options: ReplicateOptions<State, Command, Result, Piece, Effect>,
  { join, hasConsent, urls, listen, tls }: ParsedOptions,
  settings: LaunchSettings,
): Promise<Decision | undefined> {
  refuseServerDirectory(options.data, options.node)

  const { node, data, archive, engine = defaultEngine } = options
  const waits = startWaits(options, settings)
  if (join === true) {
    reportIgnoredRestore(archive, 'this member joins a cluster that exists', waits.log)
    return undefined
  }

  const canRestore = settings.beforeFounding !== undefined || Boolean(archive?.restore)
  await discardUnfinishedImport(data, waits)
  if (!canRestore) refuseUnfinishedImport(data)

  const hadMember = hasMember(data)
  if (hadMember) reportIgnoredRestore(archive, `${data} already has data`, waits.log)

  // This cannot wait for `beforeFounding`, which the lobby does not call for a directory that has data.
  if (archive !== undefined && awaitsArchiveCheck(data)) {
    const { checkFilledDirectory } = await import('./start-over.ts')
    await failingWithCode('archive', waits.signal, async () => checkFilledDirectory(data, archive, waits))
  }

  /** Returns whether the directory has its data now. Throws if the archive forbids the start. */
  const consultArchive = async (foundingMark?: FoundingMark): Promise<boolean> => {
    if (archive === undefined) return hasMember(data)

    const { startOverArchive } = await import('./start-over.ts')
    return hasMember(data) || startOverArchive(options, archive, waits, foundingMark)
  }

  const beforeFounding = async (foundingMark?: FoundingMark): Promise<void> => {
    // The archive has newer data than anything that the caller could import, so it comes first.
    const isFilled = await failingWithCode('archive', waits.signal, async () => consultArchive(foundingMark))
    if (!isFilled) await failingWithCode('import', waits.signal, async () => settings.beforeFounding?.(foundingMark))

    // The archive may have been empty.
    refuseUnfinishedImport(data)
  }

  // A lone member has no port, so it can neither ask a peer nor be dialed by one.
  if (join === 'auto' && !isLone(options)) {
    const newcomer = { node, engine, urls, canRestore, hasConsent, hasArchive: archive !== undefined }
    const decision = await waitInLobby({ newcomer, directory: data, listen, tls, waits, beforeFounding })
    if (decision?.type === 'found' && decision.needsData === true && !hasMember(data)) throw missingConsent(data)

    const getsDataFromPeers = decision?.type === 'join' && !hadMember
    if (getsDataFromPeers) reportIgnoredRestore(archive, 'the other members have a cluster', waits.log)
    return decision
  }

  await beforeFounding()
  return undefined
}

/** Without this message, an operator would believe that the cluster has gone back in time. */
function reportIgnoredRestore(archive: ArchiveOptions | undefined, reason: string, log: Logger): void {
  const restore = archive?.restore ?? false
  if (restore === false) return

  // `true` is meant to stay set, so it deserves no warning at every start.
  const message = `ignoring \`archive.restore\`, because ${reason}: nothing is restored`
  if (restore === true) return log.info(message)

  log.warn(`${message}. To restore the archive, stop all members, and move their directories away. Otherwise remove it`)
}
