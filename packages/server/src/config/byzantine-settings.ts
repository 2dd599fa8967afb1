import { faultModels, type EngineName } from 'synod/internal/assembly/names'
import { budgetLimits, txnOperationsMax } from 'synod/internal/store'
import { UsageError } from '../base/exit.ts'
import type { ClusterIdentity } from '../base/identity.ts'
import { isYes } from './options.ts'
import { resolveSigners, type SigningSettings } from './signers.ts'
import type { StartOptions } from './start-settings.ts'

// With `--engine pbft`, a cluster tolerates Byzantine faults: members that lie, and do not only crash. Such a cluster
// needs signing keys, and rules out or limits some other settings. The checks for that are here. Each throws a
// `UsageError` that names the flag.

/** The largest `--max-request-bytes` that a Byzantine engine allows. */
const requestBytesMax = 12 * 1024 * 1024

/**
 * Returns the signing keys for a Byzantine engine, after checking that the cluster has a suitable number of members
 * and authenticated peer connections. Returns undefined for the other engines, whose members sign nothing.
 */
export function resolveSigning(options: StartOptions, cluster: ClusterIdentity): SigningSettings | undefined {
  const { engine, signingKeyFile, signersFile, insecurePeers } = options
  const { isByzantine, initialMembers } = faultModels[engine]
  if (!isByzantine) {
    if (signingKeyFile === undefined && signersFile === undefined) return undefined
    throw new UsageError('--signing-key-file and --signers-file are only for --engine pbft: remove them')
  }

  const memberCount = cluster.members.length
  const { min, max } = initialMembers
  // The minimum applies only to a new cluster. `--force-new-cluster` reduces a cluster to one member, and the others
  // then join that existing cluster one at a time, so it is too small for a while.
  const mayBeSmaller = options.initialClusterState === 'existing' || isYes(options.forceNewCluster)
  const fewestMembers = mayBeSmaller ? 1 : min
  if (memberCount < fewestMembers || memberCount > max)
    throw new UsageError(
      `--engine ${engine} needs ${min} to ${max} members, but --initial-cluster names ${memberCount}. Four members tolerate one Byzantine fault, and seven tolerate two`,
    )

  if (isYes(insecurePeers))
    throw new UsageError(
      '--insecure-peers cannot be used with --engine pbft, which needs authenticated peer connections',
    )

  return resolveSigners(options, cluster)
}

/**
 * `--accept-reverted-majority` is for a cluster in which most members' disks were put back to an earlier state. It lets
 * the cluster continue from the most complete log that is left, so it relies on each member's word about its log.
 */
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

/**
 * With a Byzantine engine, the store has a fixed size limit (`budgetLimits.storeBytes`). Throws if the operator's quota
 * is above that limit.
 */
export function checkQuota(quotaBytes: number, engine: EngineName): void {
  const { storeBytes } = budgetLimits
  if (!faultModels[engine].isByzantine || quotaBytes <= storeBytes) return
  throw new UsageError(
    `--quota-backend-bytes ${quotaBytes}: with --engine ${engine} the store has at most ${storeBytes} bytes, so that no Byzantine ` +
      'member can fill the memory of the others: omit the flag, or use a smaller value',
  )
}

/**
 * With a Byzantine engine, every member enforces fixed limits on the requests that the others pass on. This member's
 * own limits for clients therefore cannot be higher.
 */
export function checkRequestLimits({ engine, maxRequestBytes, maxTxnOps = 0 }: StartOptions): void {
  if (!faultModels[engine].isByzantine) return

  const limits = [
    ['--max-request-bytes', maxRequestBytes, requestBytesMax],
    ['--max-txn-ops', maxTxnOps, txnOperationsMax],
  ] as const
  for (const [flag, value, limit] of limits)
    if (value > limit) throw new UsageError(`${flag} ${value}: with --engine ${engine}, the limit is at most ${limit}`)
}
