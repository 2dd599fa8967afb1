import { expect, test } from 'vitest'
import { Member } from 'synod/member'
import { MultiPaxos } from 'synod/multi-paxos'
import { Raft } from 'synod/raft'
import { drawPlan, simulate, type Subject } from 'synod/simulator'
import type { StoreContext } from 'synod/store'
import { multiPaxosModel, multiPaxosSubject, pbftSubject } from 'synod/testing'
import { raftModel, raftSubject, type MultiPaxosBounds, type RaftBounds } from 'synod/testing'

// Synod exports ready-made tests of its protocols: _subjects_ for the simulator, and _models_ for the model checker. A
// program can add checks of its own, which read the members and engines that these tests create.
//
// Goal: those objects still have the names of earlier releases, such as `standing` for today's `status`. Method: small
// programs written against an earlier release, which must compile and run.

/**
 * Runs a short simulation without faults, and returns its member `a`. A subject's `play` receives the simulated world,
 * which the wrapper below keeps.
 */
function memberOf<Message, Durable, Node>(
  subject: Subject<Member<Message, Durable, StoreContext>, Node>,
): Member<Message, Durable, StoreContext> | undefined {
  let context: Parameters<typeof subject.play>[1] | undefined
  const spyingSubject: typeof subject = {
    ...subject,
    play: (plan, given) => {
      context = given
      return subject.play(plan, given)
    },
  }

  const drawn = drawPlan(spyingSubject, 1, { nodes: 4, duration: 500, without: 'all' })
  expect(simulate(spyingSubject, drawn).violation).toBeUndefined()

  return context?.world.node('a').member
}

test('the members of a subject have their released names', () => {
  const raft = memberOf(raftSubject)
  const multiPaxos = memberOf(multiPaxosSubject)
  const pbft = memberOf(pbftSubject)

  for (const member of [raft, multiPaxos, pbft]) {
    expect(member).toBeInstanceOf(Member)
    // The values are those of a healthy member. What matters is that the old names can still be read. Today,
    // `stranded` is called `unrepairable`, `departing` is `isRemoved`, and `hasRoom` is `hasSpace`.
    expect(member?.standing.stranded).toBe(false)
    expect(member?.departing).toBe(false)
    expect(member?.hasRoom()).toBe(true)
    expect(member?.applyLoop.applied).toBeGreaterThan(0)
  }

  // Today, `parting` is called `removedPeers`.
  expect(raft?.engine.standing.parting).toEqual([])
  expect(multiPaxos?.engine.standing.parting).toEqual([])
  // `witnesses` is f + 1, and four replicas tolerate one fault.
  expect(pbft?.engine.distrust?.witnesses).toBe(2)
})

test('the engines of a model have their released names', () => {
  // Bounds limit the model checker's search. Nothing is searched here, and the engines are only constructed. So
  // arbitrary, incomplete bounds and a stub of the environment are enough.
  const bounds = { servers: 3, rounds: 1, alpha: 2, proposals: 1, reads: 0, change: 0, begin: 0 }
  const env = { self: 'a' } as never

  const raft: Raft = raftModel(bounds as unknown as RaftBounds).make(env, 'a')
  const paxos: MultiPaxos = multiPaxosModel(bounds as unknown as MultiPaxosBounds).make(env, 'a')

  expect(raft).toBeInstanceOf(Raft)
  expect(paxos).toBeInstanceOf(MultiPaxos)
  for (const engine of [raft, paxos]) {
    expect(engine.standing.stranded).toBe(false)
    expect(engine.state.heard).toBe(false)
  }
})
