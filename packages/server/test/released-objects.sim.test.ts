// Goal: the objects that Synod creates still have their released classes and member names, including deprecated ones.
// Method: each test is a small program written against an earlier release, which must compile and run.
// `TallyCluster` is a simulated cluster, and its `present(id)` returns a running member.
import { expect, test } from 'vitest'
import { AccrualDetector, initialDetection, makeDetector, PerfectDetector } from 'synod/failure-detectors'
import { Journal } from 'synod/journal'
import { Member } from 'synod/member'
import { MultiPaxos } from 'synod/multi-paxos'
import { Pbft } from 'synod/pbft'
import { Raft } from 'synod/raft'
import { drawPlan, simulate, type Subject } from 'synod/simulator'
import type { StoreContext } from 'synod/store'
import { LyingPbft, MemberWorld, multiPaxosModel, multiPaxosSubject, pbftSubject } from 'synod/testing'
import { raftModel, raftSubject, TallyCluster, type MultiPaxosBounds, type RaftBounds } from 'synod/testing'

const nothing = (): void => undefined

test('`makeDetector` returns an instance of its class, and of no other', () => {
  class Subclass extends PerfectDetector {}
  const timers = { setTimer: nothing, clearTimer: nothing, now: () => 0 }
  const env = { self: 'a', send: nothing, sendAhead: nothing, choose: () => 0, ...timers }
  const options = { kind: 'perfect', intervalMin: 1, intervalMax: 2, delayMax: 3 } as const
  const state = initialDetection('perfect')

  const made = makeDetector(env, ['a'], options, () => state)
  const ofSubclass = new Subclass(env, ['a'], options, () => state.output)

  expect(made).toBeInstanceOf(PerfectDetector)
  expect(made).not.toBeInstanceOf(Subclass)
  expect(made).not.toBeInstanceOf(AccrualDetector)

  expect(ofSubclass).toBeInstanceOf(PerfectDetector)
  expect(ofSubclass).toBeInstanceOf(Subclass)
  expect(ofSubclass).not.toBeInstanceOf(AccrualDetector)
})

test('worlds, journals and faulty replicas are instances of the exported classes', () => {
  const cluster = new TallyCluster()
  cluster.start('a')

  expect(cluster).toBeInstanceOf(MemberWorld)
  expect(cluster.present('a').journal).toBeInstanceOf(Journal)
  expect(LyingPbft.prototype).toBeInstanceOf(Pbft)
})

/**
 * Runs a short simulation without faults, and returns its member `a`. A subject is a system that the simulator can
 * test. Its `play` receives the simulated world, which the wrapper below keeps.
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
    // The values are those of a healthy member. What matters is that the old names can still be read.
    expect(member?.standing.stranded).toBe(false)
    expect(member?.departing).toBe(false)
    expect(member?.hasRoom()).toBe(true)
    expect(member?.applyLoop.applied).toBeGreaterThan(0)
  }

  expect(raft?.engine.standing.parting).toEqual([])
  expect(multiPaxos?.engine.standing.parting).toEqual([])
  // `witnesses` is f + 1, and four replicas tolerate one fault.
  expect(pbft?.engine.distrust?.witnesses).toBe(2)
})

test('the engines of a model have their released names', () => {
  // The engines are only constructed, so incomplete bounds and a stub of their environment are enough.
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

test('a subclass of `Member` may read `isStopping`', () => {
  // The field is protected. A static method of a subclass may read it from any member.
  class Subclass<Message, Durable, Context> extends Member<Message, Durable, Context> {
    static isStopping(member: object): boolean {
      return (member as Subclass<unknown, unknown, unknown>).isStopping
    }
  }

  const cluster = new TallyCluster()
  cluster.startAll()

  cluster.present('a').stop(nothing)

  expect(Subclass.isStopping(cluster.present('a'))).toBe(true)
  expect(Subclass.isStopping(cluster.present('b'))).toBe(false)
})
