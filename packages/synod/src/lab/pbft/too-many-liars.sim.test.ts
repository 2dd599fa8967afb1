import { expect, test } from 'vitest'
import {
  emptyViewChange,
  keyOf,
  loseAll,
  pbftWorld,
  prePrepareOf,
  propose,
  requestOf,
  tell,
  type PbftWorld,
} from '../../../test/fixtures/pbft/pbft-world.ts'
import { decidedOf, type Message } from '../../protocols/pbft/index.ts'
import { drawPlan, simulate, type Outcome } from '../../simulator/index.ts'
import { newViewStatement, signedPhase } from '../../protocols/pbft/statements.ts'
import { attacks, distorted, type Attack } from './attacks.ts'
import { proposeAt, twinsWorld } from '../../../test/fixtures/pbft/twins-world.ts'
import { pbftSubject } from './index.ts'

// Goal: f, the number of Byzantine replicas that PBFT tolerates, is the limit. Two faulty replicas of four can do
// damage that one cannot. A title begins with the name of its attack: see attacks.ts.
// Method: runs without any other faults, with worst-case timing for the attacks that need it. In the scripted runs, a
// string such as 'ab' lists replicas, and a is the first primary. `tell(world, from, to, ...messages)` hands messages
// to a replica as if `from` had sent them.

/** Simulates a cluster of this size, whose only faults are these Byzantine replicas with their attacks. */
function quietRun(nodes: number, liars: Readonly<Record<string, Attack>>, seed: number): Outcome {
  const plan = drawPlan(pbftSubject, seed, { nodes, without: 'all', duration: 1000, load: 20 })
  const pbft = { checkpointInterval: 4, window: 8, viewChangeTimeout: 400, statusInterval: 40 }
  return simulate(pbftSubject, { ...plan, settings: { pbft, liars }, patience: 6000 })
}

/** Returns the invariant that is violated when these replicas of four use this attack, if any. */
function brokenBy(attack: Attack, liars: readonly string[], seed: number): string | undefined {
  return quietRun(4, Object.fromEntries(liars.map((id) => [id, attack])), seed).violation?.invariant
}

/** Expects no violation, a progress check that covers all honest members, and successful client requests. */
function expectHarmless(nodes: number, liars: Readonly<Record<string, Attack>>): void {
  const { violation, judged, progress, answers } = quietRun(nodes, liars, 1)
  // `judged` means that the run reached its final checks. `core` lists the nodes that had to make progress in them.
  expect({ violation, judged }).toEqual({ violation: undefined, judged: true })
  expect(progress?.core.filter((id) => liars[id] === undefined)).toHaveLength(nodes - Object.keys(liars).length)
  expect(answers.ok).toBeGreaterThan(0)
}

test('three faulty replicas of ten are harmless', () =>
  expectHarmless(10, { a: 'equivocate', b: 'stale', c: 'wrong-state' }))

test('four faulty replicas of thirteen are harmless', () =>
  expectHarmless(13, { a: 'twins', b: 'selective', c: 'huge', d: 'silent' }))

// Each attack with the invariant that two attackers can violate. Whether they succeed depends on the order of events,
// and therefore on the seed.
const breaches: readonly [Attack, string][] = [
  ['equivocate', 'assertion: the local checkpoint must match the stable checkpoint'],
  ['silent', 'progress'],
  ['huge', 'no honest replica is more than one view ahead of f + 1 honest ones'],
]

for (const [attack, invariant] of breaches)
  test(`${attack}: one faulty replica is harmless, two violate: ${invariant}`, () => {
    const seeds = Array.from({ length: 20 }, (_, i) => i + 1)

    const seed = seeds.find((candidate) => brokenBy(attack, ['a', 'b'], candidate) === invariant)

    expect(seed).toBeDefined()
    expect(brokenBy(attack, ['a'], seed ?? 0)).toBeUndefined()
  })

// The remaining attacks. Again, the attacker is the first primary.
const remainingAttacks = attacks.filter((attack) => !breaches.some(([breaking]) => breaking === attack))
for (const attack of remainingAttacks)
  test(`${attack}: one faulty replica of four is harmless`, () => expectHarmless(4, { a: attack }))

test('two faulty replicas that hide their certificates undo a decision', () => {
  const world = pbftWorld('abcd')
  const x = requestOf(world, 'c', 'x')
  const y = requestOf(world, 'd', 'y')
  const sequence = 1
  const oldView = 0
  const newView = 1
  const first = prePrepareOf(world, 'a', oldView, sequence, x)
  const vote = (by: string, to: string, type: 'prepare' | 'commit', proposal: typeof first): void =>
    tell(world, by, to, signedPhase(keyOf(world, by), type, proposal))

  // a and b vote for x, and c decides it. A replica's own vote reaches it as a message, which must be delivered too.
  tell(world, 'a', 'c', x, first)
  vote('b', 'c', 'prepare', first)
  world.deliverAll(({ from, to }) => from === 'c' && to === 'c')
  for (const id of ['a', 'b']) vote(id, 'c', 'commit', first)

  // Then they start view 1 as if nothing had happened, and d decides y.
  const viewChanges = ['a', 'b', 'd'].map((signer) => emptyViewChange(world, signer, newView))
  const signature = keyOf(world, 'b').env.sign(newViewStatement('', { view: newView, viewChanges }))
  const second = prePrepareOf(world, 'b', newView, sequence, y)
  tell(world, 'b', 'd', { type: 'newView', view: newView, viewChanges, prePrepares: [], signature }, y, second)
  vote('a', 'd', 'prepare', second)
  world.deliverAll(({ from, to }) => from === 'd' && to === 'd')
  for (const id of ['a', 'b']) vote(id, 'd', 'commit', second)

  // c and d have each decided their own request at the same index.
  expect(world.decided.map(({ id, index, command }) => [id, index, command?.origin])).toEqual([
    ['c', 1, 'c'],
    ['d', 1, 'd'],
  ])
})

test('twins: two faulty replicas cause conflicting decisions, but one cannot', () => {
  /** Each side is a group that can communicate. A capital letter is the twin of a faulty replica. */
  const decidedWith = (liars: string, sides: readonly string[]): readonly string[] => {
    const world = twinsWorld('abcd', liars)
    for (const id of 'cd') proposeAt(world, id, id)
    world.deliverAll(({ from, to }) => sides.some((side) => side.includes(from) && side.includes(to)))
    const honest = world.decided.filter(({ id }) => world.honest.includes(id))
    return honest.map(({ id, index, command }) => `${id}: ${index} is of ${command?.origin}`).toSorted()
  }

  // "b: 1 is of c" means that b has decided the request of c at index 1.
  expect(decidedWith('a', ['abc', 'Ad'])).toEqual(['b: 1 is of c', 'c: 1 is of c'])
  expect(decidedWith('ab', ['abc', 'ABd'])).toEqual(['c: 1 is of c', 'd: 1 is of d'])
})

/**
 * Delivers all messages, but first lets the attack distort those that faulty replicas send to others. In this world, an
 * attack's random choices are always 0. Returns a function for each message that the attack delayed, to deliver it.
 */
function deliverUnder(world: PbftWorld, attack: Attack, liars: string): (() => void)[] {
  const delayed: (() => void)[] = []
  for (let next = world.underWay[0]; next !== undefined; next = world.underWay[0]) {
    const { from, to, message } = next
    if (from === to || !liars.includes(from)) {
      world.deliver(next)
      continue
    }

    world.lose(next)
    const { env, options } = world.node(from)
    const later = (_: number, id: string, late: Message): void => {
      delayed.push(() => tell(world, from, id, late))
    }
    const attacker = { env, options, replicas: world.ids, received: [], lastExecuted: 0, later }
    const parts = message.type === 'bundle' ? message.messages : [message]
    for (const part of parts) tell(world, from, to, ...distorted(attacker, attack, to, part))
  }
  return delayed
}

test('wrong-state: two faulty replicas make a lagging one install a forged snapshot, but one cannot', () => {
  /** The digest of the true snapshot. */
  const digest = '1'.repeat(64)
  /** Returns the snapshot that d installs, after the others have decided two requests and compacted their logs. */
  const installedWith = (liars: string): unknown => {
    const world = pbftWorld('abcd', { checkpointInterval: 2, window: 8, snapshotInterval: 2 })
    for (const text of 'xy') {
      propose(world, 'a', text)
      world.deliverAll(({ to }) => to !== 'd')
    }
    for (const id of 'abc')
      world.ask(id, (pbft) => pbft.compact({ index: 2, term: 0, membership: pbft.state.membership, digest }, 2))
    world.deliverAll(({ to }) => to !== 'd')
    loseAll(world)

    for (let interval = 0; interval < 3; interval++) {
      for (const id of world.ids) world.fire(id, 'status')
      deliverUnder(world, 'wrong-state', liars)
    }

    const { snapshot } = world.node('d').state
    return { index: snapshot?.id.index, isTrue: snapshot?.id.digest === digest }
  }

  expect(installedWith('a')).toEqual({ index: 2, isTrue: true })
  expect(installedWith('ab')).toEqual({ index: 2, isTrue: false })
})

// Here an attacker always sends to the same half of the replicas: a and c. In the simulator, it picks a half anew for
// each message, and so does no more harm than a lossy link.
test('selective: two faulty replicas that each talk to a fixed half block progress, but one cannot', () => {
  /** Returns how many requests b and d have decided after eight view-change timeouts. */
  const decidedWith = (liars: string): readonly number[] => {
    const world = pbftWorld('abcd')
    propose(world, 'b', 'x')

    for (let timeout = 0; timeout < 8; timeout++) {
      for (let interval = 0; interval < 5; interval++) {
        for (const id of world.ids) world.fire(id, 'status')
        deliverUnder(world, 'selective', liars)
      }
      for (const id of world.ids) if (world.timers(id).includes('viewChange')) world.fire(id, 'viewChange')
    }

    return ['b', 'd'].map((id) => decidedOf(world.node(id).state))
  }

  expect(decidedWith('a')).toEqual([1, 1])
  expect(decidedWith('ac')).toEqual([0, 0])
})

test('slow: one faulty replica delays decisions while it is the primary, and two delay them under every primary', () => {
  /** Returns how many of the attackers' delays pass before d decides a request in this view. */
  const delaysWith = (liars: string, view: number): number => {
    const world = pbftWorld('abcd')
    for (let skipped = 0; skipped < view; skipped++) {
      for (const id of world.ids) world.ask(id, (pbft) => pbft.resign())
      world.deliverAll()
    }

    propose(world, 'd', 'x')
    let delays = 0
    for (; delays < 10; delays++) {
      const delayed = deliverUnder(world, 'slow', liars)
      if (decidedOf(world.node('d').state) === 1) break
      for (const deliver of delayed) deliver()
    }
    return delays
  }

  // The primaries of views 0 to 3 are a, b, c and d. With two attackers, every quorum of three includes one of them.
  expect([0, 1, 2, 3].map((view) => delaysWith('a', view))).toEqual([1, 0, 0, 0])
  expect([0, 1, 2, 3].map((view) => delaysWith('ab', view))).toEqual([2, 2, 1, 1])
})

// These attackers also send all regular messages. A replayed message adds nothing: it has already been counted, or is
// not signed by its sender.
test('replay: two faulty replicas are harmless', () => expectHarmless(4, { a: 'replay', b: 'replay' }))
