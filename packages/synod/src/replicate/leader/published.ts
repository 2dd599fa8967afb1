/**
 * What members publish in their metadata for the leader's work: the commands that their code declares, where those run,
 * and their `keyRetention`. Each is a _feature_, which is a short text such as `key-retention:86400000`.
 *
 * @module
 */
import { membersOf, type Membership, type NodeId } from '../../core/index.ts'
import { handlersOf, hashOf, type MachineCode } from '../../machine/index.ts'
import { readContact } from '../../member/index.ts'

/** A member publishes this if its machine has `execution: 'leader'`. */
export const leaderExecutionFeature = 'execution:leader'

const retentionPrefix = 'key-retention:'

export function retentionFeature(keyRetention: number): string {
  return retentionPrefix + String(keyRetention)
}

/** Returns undefined if no member has published its setting. */
export function longestRetention(membership: Membership): number | undefined {
  const settings = membersOf(membership)
    .flatMap((member) => readContact(membership.contacts[member]).features)
    .filter((feature) => feature.startsWith(retentionPrefix))
    .map((feature) => Number(feature.slice(retentionPrefix.length)))
    .filter((setting) => Number.isSafeInteger(setting) && setting >= 0)
  return settings.length === 0 ? undefined : Math.max(...settings)
}

/** The feature with a checksum of the names of a version's commands. A version with an `apply` has no names. */
export function commandsFeature(code: MachineCode, version: number): string {
  const names = handlersOf(code.machine)?.at(version)?.commands.keys() ?? []
  const sum = hashOf(0, JSON.stringify([...names].toSorted())) >>> 0
  return `commands:${version}:${sum}`
}

/** Returns the members that have started with other commands for this version than `code` has. */
export function membersWithOtherCommands(membership: Membership, code: MachineCode, version: number): NodeId[] {
  const own = commandsFeature(code, version)
  return membersOf(membership).filter((member) => {
    const { disk, features } = readContact(membership.contacts[member])
    // A member publishes the ID of its disk when it first starts.
    return disk !== undefined && !features.includes(own)
  })
}
