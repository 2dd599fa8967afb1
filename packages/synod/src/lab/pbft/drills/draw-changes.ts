import type { MembershipChange, Milliseconds, NodeId, RandomState } from '../../../core/index.ts'
import { replicasMin } from '../../../protocols/pbft/options.ts'
import { chance, pick, within, type AdminOperation, type Plan } from '../../../simulator/index.ts'
import type { RequestedChange } from '../administration.ts'

/** More voters would make a drill slow, because the messages grow with their square. */
const votersMax = 5

/** The membership that a drill has if all its changes so far have been made. */
interface Expected {
  voters: NodeId[]
  learners: NodeId[]
  readonly former: NodeId[]
  /** The number of machines that were added. */
  added: number
}

/**
 * Draws a drill's membership changes. They follow each other so closely that a member which is briefly away misses
 * several, and they keep the cluster near its minimum size, where every vote counts.
 */
export function drawChanges(
  stream: RandomState,
  { nodes, duration }: Plan,
  { endsWithNewVoter = false }: { readonly endsWithNewVoter?: boolean } = {},
): AdminOperation[] {
  const expected: Expected = { voters: [...nodes], learners: [], former: [], added: 0 }
  const operations: AdminOperation[] = []

  // The last change leaves time for its new machine to start.
  const times: Milliseconds[] = []
  for (let at = within(stream, 300, 1000); at < duration - 300; at += within(stream, 150, 1200)) times.push(at)

  for (const at of times) {
    const addsLastVoter = endsWithNewVoter && at === times.at(-1)
    const change = addsLastVoter ? addition('addVoter', nextId(expected)) : drawChange(stream, expected)
    const isNewMachine = change.id === nextId(expected)
    const newcomers = isNewMachine ? [{ id: change.id, after: drawStartDelay(stream, change) }] : []
    if (isNewMachine) expected.added++

    const isOneShort = !addsLastVoter && chance(stream, 0.15)
    if (!isOneShort) apply(expected, change)

    const operation: RequestedChange = { change, few: false, ...(isOneShort && { isOneShort }) }
    operations.push({ at, nodes, type: change.type, newcomers, operation })
  }
  return operations
}

function nextId({ added }: Expected): NodeId {
  return `n${added + 1}`
}

function addition(type: 'addVoter' | 'addLearner', id: NodeId): MembershipChange {
  // `contact` is a member's metadata. This one has only its format version.
  return { type, id, contact: '{"v":1}' }
}

function drawChange(stream: RandomState, expected: Expected): MembershipChange {
  const { voters, learners, former } = expected
  const newId = nextId(expected)

  const choices: MembershipChange[] = []
  if (voters.length < votersMax) choices.push(addition('addVoter', newId))
  if (voters.length > replicasMin) choices.push({ type: 'remove', id: pick(stream, voters) })
  // Changes of voters are listed twice, which makes them more likely than the rest.
  choices.push(...choices)

  if (learners.length === 0) choices.push(addition('addLearner', newId))
  for (const id of learners) choices.push({ type: 'remove', id }, { type: 'promote', id })
  // The cluster must refuse this one.
  if (former.length > 0) choices.push(addition('addLearner', pick(stream, former)))
  return pick(stream, choices)
}

/** Returns null for a machine that never starts. */
function drawStartDelay(stream: RandomState, { type }: MembershipChange): Milliseconds | null {
  return chance(stream, type === 'addLearner' ? 0.4 : 0.05) ? null : within(stream, 0, 300)
}

function apply(expected: Expected, { type, id }: MembershipChange): void {
  if (expected.former.includes(id)) return

  expected.voters = expected.voters.filter((other) => other !== id)
  expected.learners = expected.learners.filter((other) => other !== id)
  if (type === 'remove') expected.former.push(id)
  else if (type === 'addLearner') expected.learners.push(id)
  else expected.voters.push(id)
}
