import { defaultEngine } from '../../assembly/names/index.ts'
import { hasMember } from '../../runtime/index.ts'
import { discardUnfinishedImport } from '../backup/import-once.ts'
import type { Decision } from '../joining/decision.ts'
import { waitInLobby } from '../joining/lobby.ts'
import type { ReplicateOptions } from '../options.ts'
import { startWaits, type LaunchSettings } from './launch-replica.ts'
import type { ParsedOptions } from './parsed-options.ts'

/**
 * The step before a member is launched: decides whether an empty directory founds a cluster or joins one, and lets the
 * caller fill it before it founds one. Returns undefined if the peers were not asked.
 */
export async function prepareDirectory(
  options: Pick<ReplicateOptions<unknown, unknown, unknown, unknown>, 'node' | 'data' | 'engine' | 'log' | 'signal'>,
  { join, urls, listen, tls }: ParsedOptions,
  settings: LaunchSettings,
): Promise<Decision | undefined> {
  if (join === true) return undefined

  const { node, data, engine = defaultEngine } = options
  const waits = startWaits(options, settings)
  await discardUnfinishedImport(data, waits)

  const beforeFounding = async (): Promise<void> => {
    if (!hasMember(data)) await settings.beforeFounding?.()
  }

  const hasPeers = Object.keys(urls).length > 1
  if (join === 'auto' && hasPeers) {
    const newcomer = { node, engine, urls, canRestore: settings.beforeFounding !== undefined }
    return waitInLobby({ newcomer, directory: data, listen, tls, waits, beforeFounding })
  }

  await beforeFounding()
  return undefined
}
