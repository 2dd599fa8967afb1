import { expect, test } from 'vitest'
import {
  inFlight,
  keyOf,
  loseAll,
  pbftWorld,
  prePrepareOf,
  propose,
  requestOf,
  tell,
  type PbftWorld,
} from '../../../test/fixtures/pbft/pbft-world.ts'
import { decidedOf } from './state.ts'
import { signedPhase } from './statements.ts'

// Tests of PBFT's normal case (Castro and Liskov 1999, §4.2). I1 and the others are numbers in verify/pitfalls.md.
//
// `pbftWorld('abcd')` creates four replicas. a is the primary of view 0, and one replica may be faulty. No time passes:
// messages stay in flight until `deliverAll` delivers those that match its filter, or `loseAll` drops them. A vote goes
// to all four replicas, including its sender, so it appears as four messages.
//
// - `tell(world, from, to, message)` hands a message straight to a replica.
// - `world.fire(id, timer)` expires one of a replica's timers.
// - `requestOf(world, origin, text)` is a client's request, signed by the replica that has received it.
// - `prePrepareOf(world, signer, view, sequence, request)` signs a pre-prepare in the name of the primary.
// - With disks that are synced 'by hand', a record becomes durable only at `world.sync`.

/** Makes b accept x for sequence number 1. It has received no prepare yet, not even its own. */
function acceptAtB(world: PbftWorld): ReturnType<typeof prePrepareOf> {
  const x = requestOf(world, 'd', 'x')
  const prePrepare = prePrepareOf(world, 'a', 0, 1, x)
  tell(world, 'd', 'b', x)
  tell(world, 'a', 'b', prePrepare)
  return prePrepare
}

test('pitfall I1: a replica sends a commit only after it has prepared the request', () => {
  const world = pbftWorld('abcd')
  const prePrepare = acceptAtB(world)

  world.deliverAll(({ from, to }) => from === 'b' && to === 'b')
  expect(inFlight(world, 'commit')).toEqual([])

  tell(world, 'c', 'b', signedPhase(keyOf(world, 'c'), 'prepare', prePrepare))
  expect(inFlight(world, 'commit')).toHaveLength(4)
})

test('pitfall I2: a second pre-prepare for the same view and sequence number is rejected', () => {
  const world = pbftWorld('abcd')
  acceptAtB(world)

  const y = requestOf(world, 'c', 'y')
  tell(world, 'c', 'b', y)
  tell(world, 'a', 'b', prePrepareOf(world, 'a', 0, 1, y))

  const preparedDigests = new Set(inFlight(world, 'prepare').map(({ digest }) => digest))
  expect(preparedDigests.size).toBe(1)
})

test('pitfall I4: a prepare from the primary is not counted', () => {
  const world = pbftWorld('abcd')
  const prePrepare = acceptAtB(world)
  world.deliverAll(({ from, to }) => from === 'b' && to === 'b')

  tell(world, 'a', 'b', signedPhase(keyOf(world, 'a'), 'prepare', prePrepare))

  expect(inFlight(world, 'commit')).toEqual([])
})

test('pitfall I15: messages outside the watermarks are not stored', () => {
  const world = pbftWorld('abcd')
  const x = requestOf(world, 'd', 'x')
  tell(world, 'd', 'b', x)

  // The window ends at 256.
  for (const sequence of [257, 2 ** 52]) {
    const far = prePrepareOf(world, 'a', 0, sequence, x)
    tell(world, 'a', 'b', far)
    tell(world, 'c', 'b', signedPhase(keyOf(world, 'c'), 'prepare', far), signedPhase(keyOf(world, 'c'), 'commit', far))
  }

  expect(world.node('b').state.slots).toEqual({})
})

test('only one vote per sequence number is stored for a faulty replica, however many it sends', () => {
  const world = pbftWorld('abcd')
  const x = prePrepareOf(world, 'a', 0, 1, requestOf(world, 'd', 'x'))

  for (let view = 0; view < 50; view++) {
    const prepare = signedPhase(keyOf(world, 'c'), 'prepare', { ...x, view })
    const commit = signedPhase(keyOf(world, 'c'), 'commit', { ...x, view })
    tell(world, 'c', 'b', prepare, commit)
  }

  const { prepares = {}, commits = {} } = world.node('b').state.slots[1] ?? {}
  expect(Object.keys(prepares)).toEqual(['c'])
  expect(Object.keys(commits)).toEqual(['c'])
})

test('pitfall I26: a vote is sent once it is durable, and survives a restart', () => {
  const world = pbftWorld('abcd', {}, 'by hand')
  acceptAtB(world)
  expect(inFlight(world, 'prepare')).toEqual([])

  world.sync('b')
  expect(inFlight(world, 'prepare')).toHaveLength(4)

  loseAll(world)
  world.crash('b')
  world.start('b')

  // After the restart, the primary offers another request for the same sequence number.
  const y = requestOf(world, 'c', 'y')
  tell(world, 'c', 'b', y)
  tell(world, 'a', 'b', prePrepareOf(world, 'a', 0, 1, y))
  world.sync('b')

  expect(inFlight(world, 'prepare')).toEqual([])
})

test('pitfall I26: a replica that may have forgotten a vote does not cast a different one', () => {
  const world = pbftWorld('abcd', { checkpointInterval: 4 }, 'by hand')
  acceptAtB(world)
  world.sync('b')
  world.deliverAll(({ from, to }) => from === 'b' && to === 'b')
  loseAll(world)

  /** The primary orders a request. Returns the number of prepares in flight. */
  const order = (sequence: number, text: string): number => {
    const request = requestOf(world, 'c', text, sequence)
    tell(world, 'c', 'b', request)
    tell(world, 'a', 'b', prePrepareOf(world, 'a', 0, sequence, request))
    return inFlight(world, 'prepare').length
  }

  // To save syncs, b has recorded with its first vote that it may vote on any sequence number up to 4, the checkpoint
  // interval. So this vote is sent without waiting for the disk, and the crash then loses it.
  expect(order(2, 'y')).toBe(4)

  loseAll(world)
  world.crash('b')
  world.start('b')
  // After the restart, b abstains up to sequence number 4, and votes again from 5 on.
  expect(order(2, 'z')).toBe(0)
  expect(order(4, 'z')).toBe(0)

  order(5, 'z')
  world.sync('b')
  expect(inFlight(world, 'prepare')).toHaveLength(4)
})

test('pitfall I27: a vote for another cluster, view or sequence number is not counted', () => {
  const world = pbftWorld('abcd')
  const prePrepare = acceptAtB(world)
  world.deliverAll(({ from, to }) => from === 'b' && to === 'b')

  // One more valid prepare would make b commit. Each of these was signed for something else, and then relabeled.
  const { signature } = signedPhase(keyOf(world, 'c', 'another cluster'), 'prepare', prePrepare)
  tell(world, 'c', 'b', { ...prePrepare, type: 'prepare', signature })
  const forOtherSequence = signedPhase(keyOf(world, 'c'), 'prepare', { ...prePrepare, sequence: 2 })
  tell(world, 'c', 'b', { ...forOtherSequence, sequence: 1 })
  const forLaterView = signedPhase(keyOf(world, 'c'), 'prepare', { ...prePrepare, view: 4 })
  tell(world, 'c', 'b', { ...forLaterView, view: 0 })
  const commit = signedPhase(keyOf(world, 'c'), 'commit', prePrepare)
  tell(world, 'c', 'b', { ...commit, type: 'prepare' })

  // A genuine prepare does not count either if it is for another view, even one in which a is the primary again.
  tell(world, 'c', 'b', forLaterView)

  expect(inFlight(world, 'commit')).toEqual([])
})

test('pitfall I3: repeated votes from one replica count only once', () => {
  const world = pbftWorld('abcd')
  const prePrepare = acceptAtB(world)

  // b has not received its own prepare yet.
  for (const phase of ['prepare', 'commit'] as const)
    for (let i = 0; i < 3; i++) tell(world, 'c', 'b', signedPhase(keyOf(world, 'c'), phase, prePrepare))

  expect(inFlight(world, 'commit')).toEqual([])
  expect(decidedOf(world.node('b').state)).toBe(0)
})

// Goal: a faulty primary cannot crash an honest replica. The model checker found an assertion that allowed this.
// Method: d learns from commits alone that x is decided. The primary then assigns the same sequence number to y.
test('a replica that has learned a decision from commits rejects a conflicting pre-prepare', () => {
  const world = pbftWorld('abcd')
  const x = requestOf(world, 'b', 'x')
  const y = requestOf(world, 'c', 'y')
  const prePrepare = prePrepareOf(world, 'a', 0, 1, x)
  tell(world, 'b', 'd', x)
  tell(world, 'c', 'd', y)

  for (const id of ['a', 'b', 'c']) tell(world, id, 'd', signedPhase(keyOf(world, id), 'commit', prePrepare))
  expect(decidedOf(world.node('d').state)).toBe(1)

  tell(world, 'a', 'd', prePrepareOf(world, 'a', 0, 1, y))
  expect(inFlight(world, 'prepare')).toEqual([])
})

test('pitfall I30: a concurrent decision and view change do not block each other', () => {
  const world = pbftWorld('abcd')
  const prePrepare = acceptAtB(world)

  // b asks for view 1, and then receives a quorum of commits from view 0.
  world.ask('b', (pbft) => pbft.resign())
  for (const id of ['a', 'c', 'd']) tell(world, id, 'b', signedPhase(keyOf(world, id), 'commit', prePrepare))

  const { state } = world.node('b')
  expect(decidedOf(state)).toBe(1)
  expect(state.changing?.view).toBe(1)
})

test('pitfall I14: messages that a lagging backup dropped are resent once its window has advanced', () => {
  const world = pbftWorld('abcd', { checkpointInterval: 1, window: 2 })
  // Without d, every decision needs c's votes. c misses the checkpoint messages for the first two requests.
  world.crash('d')

  for (const text of ['1', '2']) {
    propose(world, 'a', text)
    world.deliverAll(({ message, to }) => message.type !== 'checkpoint' || to !== 'c')
    loseAll(world)
  }

  propose(world, 'a', '3')
  world.deliverAll()
  // c does not know that the first checkpoints are stable, so sequence number 3 is above its window.
  expect(decidedOf(world.node('c').state)).toBe(2)

  // Status messages bring c the stable checkpoints, and make the others repeat their votes.
  for (let i = 0; i < 4; i++) {
    for (const id of ['a', 'b', 'c']) world.fire(id, 'status')
    world.deliverAll()
  }
  expect(['a', 'b', 'c'].map((id) => decidedOf(world.node(id).state))).toEqual([3, 3, 3])
})

// Goal: commits cost no extra frame if no client at the receiver is waiting for the decision.
// Method: d proposes, so only d and the primary, a, need the commits immediately.
test('delayed commits are sent with the next message, with a read response, or after commitDelay', () => {
  const world = pbftWorld('abcd', { commitDelay: 5 })
  // The number of decisions at a, b, c and d.
  const decided = (): number[] => world.ids.map((id) => decidedOf(world.node(id).state))

  propose(world, 'd', '1')
  world.deliverAll()
  expect(decided()).toEqual([1, 0, 0, 1])

  // The commits for the first request travel with the messages for the second.
  propose(world, 'd', '2')
  world.deliverAll()
  expect(decided()).toEqual([2, 1, 1, 2])

  // b gets the remaining commits with the responses to its read.
  world.ask('b', (pbft) => pbft.read(7))
  world.deliverAll()
  expect(decided()).toEqual([2, 2, 1, 2])
  expect(world.answered).toEqual([{ by: 'b', id: 7, index: 2 }])

  // c gets them when the delay ends.
  for (const id of ['a', 'b', 'd']) world.fire(id, 'commits')
  world.deliverAll()
  expect(decided()).toEqual([2, 2, 2, 2])
})

test('a decision needs no sync of its own: it is written with the next record, or after a status interval', () => {
  const world = pbftWorld('abcd')
  const written = (): number => world.disk('b').filter(({ type }) => type === 'decided').length

  propose(world, 'd', '1')
  world.deliverAll()
  expect(decidedOf(world.node('b').state)).toBe(1)
  expect(written()).toBe(0)

  propose(world, 'd', '2')
  world.deliverAll()
  expect(decidedOf(world.node('b').state)).toBe(2)
  expect(written()).toBe(1)

  world.fire('b', 'status')
  expect(written()).toBe(2)
})

test('a decision is reached again if all replicas lose power before writing it', () => {
  const world = pbftWorld('abcd')
  propose(world, 'd', '1')
  world.deliverAll()

  for (const id of world.ids) world.crash(id)
  for (const id of world.ids) world.start(id)
  expect(world.ids.map((id) => decidedOf(world.node(id).state))).toEqual([0, 0, 0, 0])

  for (let i = 0; i < 2; i++) {
    for (const id of world.ids) world.fire(id, 'status')
    world.deliverAll()
  }
  expect(world.ids.map((id) => decidedOf(world.node(id).state))).toEqual([1, 1, 1, 1])
})

test('a faulty primary cannot keep a replica from fetching decisions from an honest one', () => {
  const world = pbftWorld('abcd')
  // The faulty primary sends c a pre-prepare without its request, so c must fetch that request too. Then a and b both
  // claim to have a decision that c lacks, and c must eventually ask both.
  tell(world, 'a', 'c', prePrepareOf(world, 'a', 0, 2, requestOf(world, 'a', 'withheld')))

  const askedPeers = new Set<string>()
  for (let interval = 0; interval < 3; interval++) {
    for (const from of ['a', 'b'])
      tell(world, from, 'c', { type: 'status', view: 0, changing: false, decided: 1, stable: 0 })
    world.fire('c', 'status')
    for (const { to, message } of world.underWay) if (message.type === 'fetch') askedPeers.add(to)
  }

  expect(askedPeers).toEqual(new Set(['a', 'b']))
})

test('a lagging replica asks other peers even if a faulty one sends it one decision per interval', () => {
  const world = pbftWorld('abcd')
  for (let i = 0; i < 20; i++) {
    propose(world, 'b', `request ${i}`)
    world.deliverAll(({ to }) => to !== 'd')
  }
  loseAll(world)

  // The faulty c passes on one decision in each of four status intervals.
  for (const entry of world.node('c').state.log.slice(0, 4)) {
    tell(world, 'c', 'd', { type: 'entries', entries: [entry] })
    for (const id of ['a', 'b', 'd']) world.fire(id, 'status')
    world.deliverAll(({ to }) => to !== 'c')
  }

  expect(world.node('d').status.decided).toBe(20)
})
