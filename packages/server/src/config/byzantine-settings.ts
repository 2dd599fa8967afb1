import { faultModels, type EngineName } from 'synod/internal/assembly/names'
import { budgetLimits, txnOperationsMax } from 'synod/internal/store'
import { UsageError } from '../base/exit.ts'
import type { ClusterIdentity } from '../base/identity.ts'
import { isYes } from './options.ts'
import { resolveSigners, type SigningSettings } from './signers.ts'
import type { StartOptions } from './start-settings.ts'

// An engine that tolerates Byzantine faults needs signing keys, and rules out or limits some other settings. Each check
// throws a `UsageError` that names the flag.

/**
 * Checks the settings for an engine whose members sign their messages: the number of members, authenticated peer
 * connections, and the keys. Returns undefined for the other engines.
 */
export function resolveSigning(options: StartOptions, cluster: ClusterIdentity): SigningSettings | undefined {
  const { engine, signingKeyFile, signersFile, insecurePeers } = options
  const { isByzantine, initialMembers } = faultModels[engine]
  if (!isByzantine) {
    if (signingKeyFile === undefined && signersFile === undefined) return undefined
    throw new UsageError('--signing-key-file and --signers-file are only for --engine pbft: remove them')
  }

  const { length } = cluster.members
  const { min, max } = initialMembers
  // A cluster that `--force-new-cluster` has reduced to one member grows back one member at a time.
  const mayBeSmaller = options.initialClusterState === 'existing' || isYes(options.forceNewCluster)
  const least = mayBeSmaller ? 1 : min
  if (length < least || length > max)
    throw new UsageError(
      `--engine ${engine} needs ${min} to ${max} members, but --initial-cluster names ${length}. Four members tolerate one Byzantine fault, and seven tolerate two`,
    )

  if (isYes(insecurePeers))
    throw new UsageError(
      '--insecure-peers cannot be used with --engine pbft, which needs authenticated peer connections',
    )

  return resolveSigners(options, cluster)
}

export function checkRevertedMajority({ acceptRevertedMajority, engine }: StartOptions): void {
  if (!isYes(acceptRevertedMajority) || !faultModels[engine].isByzantine) return
  throw new UsageError(
    `--accept-reverted-majority cannot be used with --engine ${engine}, which cannot trust a member's claim to the best log: remove the setting, and see docs/operate/disaster-recovery.md`,
  )
}

export function checkLeaderPriority({ leaderPriority = 0, engine }: StartOptions): void {
  if (leaderPriority === 0 || !faultModels[engine].isByzantine) return
  throw new UsageError(
    `--leader-priority cannot be used with --engine ${engine}, which rotates leadership so that a faulty member cannot claim it: remove the setting`,
  )
}

/** In Byzantine mode, the store has a fixed size limit (its "budget"). Throws if the quota is above it. */
export function mustFitBudget(quotaBytes: number, engine: EngineName): void {
  const { storeBytes } = budgetLimits
  if (!faultModels[engine].isByzantine || quotaBytes <= storeBytes) return
  throw new UsageError(
    `--quota-backend-bytes ${quotaBytes}: with --engine ${engine} the store has at most ${storeBytes} bytes, so that no Byzantine ` +
      'member can fill the memory of the others: omit the flag, or use a smaller value',
  )
}

/** In Byzantine mode, every member enforces fixed limits on the requests of the others. */
export function checkRequestLimits({ engine, maxRequestBytes, maxTxnOps = 0 }: StartOptions): void {
  if (!faultModels[engine].isByzantine) return

  const limits = [
    ['--max-request-bytes', maxRequestBytes, 12 * 1024 * 1024],
    ['--max-txn-ops', maxTxnOps, txnOperationsMax],
  ] as const
  for (const [flag, value, limit] of limits)
    if (value > limit) throw new UsageError(`${flag} ${value}: with --engine ${engine}, the limit is at most ${limit}`)
}
