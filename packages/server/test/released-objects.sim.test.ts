import { expect, test } from 'vitest'
import { AccrualDetector, initialDetection, makeDetector, PerfectDetector } from 'synod/failure-detectors'
import { Journal } from 'synod/journal'
import { Member } from 'synod/member'
import { Pbft } from 'synod/pbft'
import { LyingPbft, MemberWorld, TallyCluster } from 'synod/testing'

// Goal: the objects that Synod creates still have their released classes and member names, including deprecated ones.
// Method: each test is a small program written against an earlier release, which must compile and run. `TallyCluster`
// is a simulated cluster.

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

test('`TallyCluster` has `agree`', () => {
  const cluster = new TallyCluster()
  cluster.startAll()
  cluster.puts(1, 3)

  expect(cluster.agree()).toBe(true)
  expect(cluster.members.map((id) => cluster.machines.get(id)?.operations.length)).toEqual([3, 3, 3])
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
