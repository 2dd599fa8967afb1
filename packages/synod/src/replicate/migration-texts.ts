import type { Membership, NodeId } from '../core/index.ts'
import type { ReplicatedMachine } from '../machine/index.ts'
import { readContact } from '../member/index.ts'
import { nameIn } from './names.ts'

type Machine = Pick<ReplicatedMachine<unknown, unknown, unknown>, 'migrations' | 'kinds' | 'version'>

/** A member's metadata has a size limit, and a cluster rarely skips a version. */
const advertisedMax = 16

/** The features with which a member advertises its newest migrations, such as `migration:sqlite:2:3735928559`. */
export function migrationFeatures({ migrations, kinds }: Machine): string[] {
  return [...migrations]
    .slice(-advertisedMax)
    .map(([version, sum]) => `migration:${kinds.get(version)}:${version}:${sum}`)
}

/**
 * Names the voters that have another text for a migration up to `target`, if any. Earlier releases advertise none, and a
 * voter with another kind of machine stops at the switch.
 */
export function migrationConflict(
  { voters, contacts }: Membership,
  self: NodeId,
  machine: Machine,
  target: number,
): string | undefined {
  for (const [version, sum] of machine.migrations) {
    if (version <= machine.version || version > target) continue
    const prefix = `migration:${machine.kinds.get(version)}:${version}:`
    const isOther = (feature: string): boolean => feature.startsWith(prefix) && feature !== `${prefix}${sum}`
    const others = voters.filter((voter) => voter !== self && readContact(contacts[voter]).features.some(isOther))
    if (others.length === 0) continue
    const names = others.map(nameIn).join(', ')
    return `the migration to version ${version} differs between ${nameIn(self)} and ${names}: deploy the same build to all members`
  }
  return undefined
}
