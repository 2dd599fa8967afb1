/**
 * Each member publishes facts about itself in the cluster's membership, as short texts called _features_, such as
 * `key-retention:86400000`. This module writes and reads the features that the leader needs for its work:
 *
 * - whether a member's commands are meant to run only on the leader
 * - for how long a member wants idempotency keys to be kept (its option `keyRetention`)
 * - which commands a member's code declares
 *
 * @module
 */
import { membersOf, type Membership, type NodeId } from '../../core/index.ts'
import { handlersOf, hashOf, type MachineCode } from '../../machine/index.ts'
import { readContact } from '../../member/index.ts'

/** A member publishes this if its machine has `execution: 'leader'`. */
export const leaderExecutionFeature = 'execution:leader'
/**
 * A member publishes this if its machine lacks the option, and can run commands on the leader. Members of earlier
 * releases ignore it, and the others follow it only under the rule `leaderByDefault`.
 */
export const defaultExecutionFeature = 'execution:default'

const retentionPrefix = 'key-retention:'

export function retentionFeature(keyRetention: number): string {
  return retentionPrefix + String(keyRetention)
}

/** Returns the longest `keyRetention` of any member, or undefined if no member has published its setting. */
export function longestRetention(membership: Membership): number | undefined {
  const settings = membersOf(membership)
    .flatMap((member) => readContact(membership.contacts[member]).features)
    .filter((feature) => feature.startsWith(retentionPrefix))
    .map((feature) => Number(feature.slice(retentionPrefix.length)))
    .filter((setting) => Number.isSafeInteger(setting) && setting >= 0)
  return settings.length === 0 ? undefined : Math.max(...settings)
}

/**
 * Returns the feature that tells which commands the code declares for one version of the machine, as
 * `commands:VERSION:CHECKSUM`. The checksum covers the list of the commands' names. That list is empty for a version
 * that has a single `apply` function instead of named commands.
 */
export function commandsFeature(code: MachineCode, version: number): string {
  const names = handlersOf(code.machine)?.at(version)?.commands.keys() ?? []
  const sortedNames = JSON.stringify([...names].toSorted())

  // The hash starts from 0, and `>>> 0` makes the result unsigned.
  const checksum = hashOf(0, sortedNames) >>> 0
  return `commands:${version}:${checksum}`
}

/** Returns the members whose commands for this version differ from those of `code`, or are not published. */
export function membersWithOtherCommands(membership: Membership, code: MachineCode, version: number): NodeId[] {
  const own = commandsFeature(code, version)
  return membersOf(membership).filter((member) => {
    const { disk, features } = readContact(membership.contacts[member])

    // Nothing is known about a member that has never started. It has not even published the ID of its disk.
    const hasStarted = disk !== undefined
    return hasStarted && !features.includes(own)
  })
}
