// The part of the conformance suite for log engines that covers membership changes. Each claim is proved in a fresh
// `World`, which is a small simulated cluster. `commit(world, n)` has all running members apply the command number n.
//
// Most engines change their membership when the leader is asked to. An engine that does not trust its leader uses
// "consent" instead: each member publishes its approval through the log. That uses up command numbers, which must keep
// increasing. This is why the numbers below jump ahead after each change, as from 1 to 10.

import { assert, membersOf, present, type MembershipChange, type NodeId } from '../../src/core/index.ts'
import { electionTimeout } from './engine-world.ts'
import {
  appliedCommands,
  assertEventually,
  awaitLeader,
  commit,
  newNodeId,
  others,
  publish,
  range,
  requestChange,
  type Claim,
  type World,
} from './suite-world.ts'

/** Returns the claims about membership changes. `startWorld` creates a running cluster. */
export function membershipClaims(startWorld: () => World): readonly Claim[] {
  return [
    {
      name: 'a member is added as a learner, and votes once it has caught up',
      prove: () => proveAddition(startWorld()),
    },
    { name: 'a member is removed, and the others go on without it', prove: () => proveRemoval(startWorld()) },
    { name: 'a leader that is removed hands over', prove: () => proveLeaderRemoval(startWorld()) },
    {
      name: 'changes that make no sense are refused, and say why',
      prove: () => proveInvalidChangesRejected(startWorld()),
    },
  ]
}

/** Returns the committed voters. While a change of voters is in transition (a joint membership), it returns none. */
function voters(world: World): readonly NodeId[] {
  const { committedMembership } = world.engine(awaitLeader(world)).status
  return committedMembership.outgoing.length > 0 ? [] : committedMembership.voters
}

function proveAddition(world: World): void {
  for (const sequence of range(1, 10)) commit(world, sequence)

  const joining = newNodeId(world)
  world.add(joining)
  requestChange(world, 'addVoter', joining)
  world.run(5 * electionTimeout)
  assert(!voters(world).includes(joining), 'a member that has not started must not become a voter')

  commit(world, 20)
  world.start(joining)
  // With consent, the leader is not trusted to report that the new member has caught up either. The member shows that
  // itself, by publishing its metadata, which may be empty.
  if (world.suite.consentTo !== undefined) publish(world, [joining], '')
  assertEventually(world, `${joining} must become a voter`, () => voters(world).includes(joining))

  commit(world, 30)
  assert(appliedCommands(world, joining) === appliedCommands(world, 'a'), 'the new member must have all commands')

  // Show that the new member really votes. Crash an old follower, after which the smallest cluster needs the new member
  // for a quorum.
  const leader = awaitLeader(world)
  const other = others(world, leader).find((id) => id !== joining)
  world.crash(present(other, 'a member'))
  commit(world, 31)
}

function hasOneVoterLess(world: World): boolean {
  return voters(world).length === world.options.members.length - 1
}

function proveRemoval(world: World): void {
  commit(world, 1)
  const leaving = present(others(world, awaitLeader(world))[0], 'a follower')

  requestChange(world, 'remove', leaving)
  assertEventually(world, 'the removal must be committed', () => hasOneVoterLess(world))

  world.run(5 * electionTimeout)
  assert(
    !membersOf(world.engine(leaving).status.committedMembership).includes(leaving),
    'the member must learn of its removal',
  )

  world.crash(leaving)
  commit(world, 10)
}

function proveLeaderRemoval(world: World): void {
  commit(world, 1)
  const leaving = awaitLeader(world)

  requestChange(world, 'remove', leaving)
  const hasNewLeader = (): boolean =>
    world.leader() !== undefined && world.leader() !== leaving && hasOneVoterLess(world)
  assertEventually(world, 'another member must take over', hasNewLeader)

  assertEventually(
    world,
    'the old leader must learn of its removal',
    () => !membersOf(world.engine(leaving).status.committedMembership).includes(leaving),
  )

  world.crash(leaving)
  commit(world, 10)
}

function proveInvalidChangesRejected(world: World): void {
  commit(world, 1)
  const leader = awaitLeader(world)
  const follower = present(others(world, leader)[0], 'a follower')

  const rejectionCode = (id: NodeId, ...changes: MembershipChange[]): string | undefined => {
    const outcome = world.change(id, ...changes)
    return 'code' in outcome ? outcome.code : undefined
  }
  const assertRefused = (expected: string, id: NodeId, ...changes: MembershipChange[]): void => {
    const code = rejectionCode(id, ...changes)
    assert(code === expected, `${code} instead of ${expected}`)
  }

  assertRefused('not-leader', follower, { type: 'remove', id: leader })
  assertRefused('exists', leader, { type: 'addVoter', id: follower, contact: '' })
  assertRefused('unknown-member', leader, { type: 'remove', id: 'z' })
  assertRefused('not-learner', leader, { type: 'promote', id: follower })
  const removeAll = world.options.members.map((id) => ({ type: 'remove', id }) as const)
  assertRefused('no-voters', leader, ...removeAll)

  // Only one change may be pending at a time. To keep the first one pending, crash the followers, so that it cannot be
  // committed. After half an election timeout, the leader has not stepped down yet.
  for (const id of others(world, leader)) world.crash(id)
  world.run(electionTimeout / 2)
  const first = rejectionCode(leader, { type: 'addLearner', id: newNodeId(world), contact: '' })
  assert(first === undefined, 'adding a learner must be accepted')

  const second = rejectionCode(leader, { type: 'addLearner', id: newNodeId(world, 1), contact: '' })
  assert(second === 'pending', 'a second concurrent change must be rejected')
}
