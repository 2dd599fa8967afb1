/**
 * The steps of the transitions, as far as a member's state or the archive's store shows them.
 *
 * @module
 */
import type { Replica } from '../../../../../packages/synod/src/replicate/replica.ts'

type MemberStep =
  | 'a member starts'
  | 'a member begins to lead'
  | 'a member begins to serve'
  | 'a member gets the features for an archive'
  | 'a member learns the name of a lineage'

/** Each condition holds from a step on, or for as long as it lasts. */
export const memberSteps: Readonly<Record<MemberStep, (replica: Replica) => boolean>> = {
  'a member starts': ({ state }) => state.name !== 'serving',
  'a member begins to lead': ({ local }) => local.status.leading,
  'a member begins to serve': ({ state }) => state.name === 'serving',
  'a member gets the features for an archive': ({ machine }) => machine.state.rules.archiveLineages,
  'a member learns the name of a lineage': (replica) => (replica.archiver?.status.lineage ?? null) !== null,
}

export const storeSteps = [
  'the leader lists the archive',
  'the leader puts the record of a parent',
  'the leader puts a gap',
  'the leader puts a segment',
  'the leader puts a snapshot',
  'the leader puts the record of the end',
] as const

export type Step = MemberStep | (typeof storeSteps)[number]

export const steps: readonly Step[] = [...(Object.keys(memberSteps) as Step[]), ...storeSteps]
