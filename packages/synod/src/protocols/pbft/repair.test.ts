import { expect, test } from 'vitest'
import type { NodeId } from '../../core/index.ts'
import {
  inFlight,
  loseAll,
  pbftWorld,
  prePrepareOf,
  propose,
  requestOf,
  tell,
  type PbftWorld,
} from '../../../test/fixtures/pbft/pbft-world.ts'
import type { Snapshot } from './messages.ts'
import { decidedOf, executedOf, initialState } from './state.ts'

// Goal: a replica that has lost its records never contradicts anything that it may have signed.
//
// Such a replica "repairs" itself: it follows the others without voting, and signs a new request. If that request gets
// sequence number s, no lost vote is above s + `window`. The repair ends once a checkpoint at or above that bound is
// stable. Method: checkpoints are 2 apart, and the window is 4. The tests inspect what the damaged replica sends.
//
// `pbftWorld('abcd')` creates four replicas, of which a is the first primary. Their messages stay in flight until
// `deliverAll` delivers those that match its filter, or `loseAll` drops them. `tell(world, from, to, message)` hands a
// message straight to a replica, and `world.fire(id, timer)` expires one of its timers.
//
// At a restart, a replica replays its journal: `restore` passes it a record, and `lost` reports a gap, where records
// are missing. `checkpoint()` returns the first record of a new journal segment, its "head". `state.first` is the
// initial membership.

const options = { checkpointInterval: 2, window: 4, commitDelay: 0 }
const voteTypes = ['prePrepare', 'prepare', 'commit', 'checkpoint', 'viewChange', 'newView', 'tellCommitted']

/** Restarts the replica as if its journal was damaged. It remembers only the initial membership. */
function loseRecords(world: PbftWorld, id: NodeId): void {
  world.ask(id, (pbft) => {
    pbft.state.first = initialState(world.ids).membership
    pbft.lost()
    pbft.start()
  })
}

/** Delivers everything, and returns the kinds of votes that this replica has sent. */
function votesOf(world: PbftWorld, id: NodeId): string[] {
  const seen = new Set<string>()
  world.deliverAll(({ from, message }) => {
    const messages = message.type === 'bundle' ? message.messages : [message]
    if (from === id) for (const { type } of messages) seen.add(type)
    return true
  })
  return voteTypes.filter((type) => seen.has(type))
}

test('a replica that has lost records abstains until a checkpoint one window after its own request is stable', () => {
  const world = pbftWorld('abcd', options)
  loseRecords(world, 'd')

  // Its first request gets sequence number 1, so it may have voted up to 5. The next checkpoint is at 6.
  for (let sequence = 1; sequence <= 5; sequence++) {
    // Each of these events would normally make it vote.
    propose(world, 'd', '')
    world.ask('b', (pbft) => pbft.read(sequence))
    world.ask('d', (pbft) => pbft.resign())
    world.fire('d', 'status')

    expect(votesOf(world, 'd')).toEqual([])
    expect(world.node('d').status).toMatchObject({ decided: sequence, repairing: true })
  }

  propose(world, 'd', '')
  world.deliverAll()
  expect(world.node('d').status.repairing).toBe(false)
})

/** d has lost its records and completed the repair. */
function repaired(): PbftWorld {
  const world = pbftWorld('abcd', options)
  loseRecords(world, 'd')
  while (world.node('d').status.repairing) {
    propose(world, 'd', '')
    world.deliverAll()
  }
  return world
}

test('a repaired replica abstains in the view of its repair, and votes in the next one', () => {
  const world = repaired()

  propose(world, 'b', 'x')
  expect(votesOf(world, 'd')).not.toContain('prepare')

  // Without a, the next view needs d.
  world.crash('a')
  propose(world, 'b', 'y')
  world.ask('c', (pbft) => pbft.resign())
  expect(votesOf(world, 'd')).toContain('commit')
  // Six requests were decided during the repair, followed by x and y.
  expect(['b', 'c', 'd'].map((id) => decidedOf(world.node(id).state))).toEqual([8, 8, 8])
})

test("a request signed before the loss does not set the repair's bound", () => {
  const world = pbftWorld('abcd', options)
  propose(world, 'd', 'old')
  world.deliverAll(({ message }) => message.type === 'request')

  loseRecords(world, 'd')
  world.deliverAll()

  // Nine more requests are decided, which is well beyond one window.
  for (let i = 0; i < 9; i++) {
    propose(world, 'b', 'x')
    world.deliverAll()
  }

  // The replicas exchange their status, from which d catches up.
  for (const id of world.ids) world.fire(id, 'status')
  world.deliverAll()
  world.fire('d', 'status')
  world.deliverAll()

  expect(world.node('d').status).toMatchObject({ decided: 10, repairing: true })
})

test('a primary that has lost records orders nothing, and does not report itself as the leader', () => {
  const world = pbftWorld('abcd', options)
  propose(world, 'b', 'x')
  world.deliverAll(({ to }) => to === 'a')
  loseAll(world)

  loseRecords(world, 'a')
  propose(world, 'c', 'y')

  expect(votesOf(world, 'a')).toEqual([])
  expect(world.node('a').status.leading).toBe(false)
})

test('a restart does not end a repair', () => {
  const world = pbftWorld('abcd', options)
  loseRecords(world, 'd')

  world.crash('d')
  world.start('d')

  const x = requestOf(world, 'b', 'x')
  tell(world, 'a', 'd', x, prePrepareOf(world, 'a', 0, 1, x))

  expect(world.node('d').status.repairing).toBe(true)
  expect(inFlight(world, 'prepare')).toEqual([])
})

test('a restart does not resume a finished repair', () => {
  const world = repaired()

  world.crash('d')
  world.start('d')

  // The repair took six requests, and ended with a request for view 1, which the status calls the term.
  expect(world.node('d').status).toMatchObject({ repairing: false, decided: 6, term: 1 })
})

test('a repair trusts the newest voters on disk, even after the gap, and rejects snapshots from earlier ones', () => {
  const world = pbftWorld('abcde', options)
  // A snapshot at index 8. `configuration` counts the membership changes before it.
  const snapshotOf = (voters: string, configuration: number): Snapshot => {
    const executed = { ...executedOf(initialState(voters.split(''))), configuration }
    return { id: { index: 8, term: 0, membership: executed.membership }, executed, vouchers: [] }
  }
  const beforeRemoval = snapshotOf('abcde', 0)
  const afterRemoval = snapshotOf('abcd', 1)

  // After the gap, d's journal has a record of a snapshot without e.
  world.ask('d', (pbft) => {
    pbft.lost()
    pbft.restore({ type: 'snapshot', snapshot: afterRemoval, through: 8 })
    pbft.start()
  })

  // Each letter of `from` is a replica that offers the snapshot to d. It offers twice, because d first needs offers
  // from f + 1 = 2 voters to trust the snapshot, and installs it only at a further offer.
  const decidedAfterOffers = (snapshot: Snapshot, from: string): number => {
    for (const id of from) tell(world, id, 'd', { type: 'offer', snapshot }, { type: 'offer', snapshot })
    return world.node('d').status.decided
  }

  // A snapshot from the earlier configuration is rejected.
  expect(decidedAfterOffers(beforeRemoval, 'ab')).toBe(0)
  // The removed e does not count, so the second voter is b.
  expect(decidedAfterOffers(afterRemoval, 'ae')).toBe(0)
  expect(decidedAfterOffers(afterRemoval, 'b')).toBe(8)
})

test('a repair takes the initial membership from a segment head after the gap, and replays from the first request', () => {
  const world = pbftWorld('abcd', options)
  world.node('d').state.first = initialState(world.ids).membership
  propose(world, 'b', 'x')
  world.deliverAll()
  const head = world.node('d').checkpoint()

  // d loses everything, and then finds a segment head after the gap.
  world.ask('d', (pbft) => {
    pbft.state.first = undefined
    pbft.lost()
    pbft.restore(head)
    pbft.start()
  })

  for (const id of world.ids) world.fire(id, 'status')
  world.deliverAll()
  world.fire('d', 'status')
  world.deliverAll()

  expect(world.node('d').status).toMatchObject({ decided: 1, repairing: true })
})

test('a repair uses the newest peer addresses on disk until execution has caught up with them', () => {
  const world = pbftWorld('abcd', options)
  const { state } = world.node('d')
  state.first = initialState(world.ids).membership
  world.ask('b', (pbft) => pbft.publishContact('moved', 1))
  world.deliverAll()
  const head = world.node('d').checkpoint()

  // d starts over, and only the segment head after the gap has b's new address.
  world.ask('d', (pbft) => {
    pbft.state.membership = initialState(world.ids).membership
    pbft.lost()
    pbft.restore(head)
    pbft.start()
  })

  const contactOfB = (): string | undefined => world.node('d').status.membership.contacts['b']
  expect(decidedOf(state)).toBe(0)
  expect(contactOfB()).toBe('moved')

  // Once d has executed a later change of address, that one replaces the address from the head.
  world.ask('b', (pbft) => pbft.publishContact('moved again', 2))
  propose(world, 'd', '')
  for (let round = 0; round < 3; round++) {
    for (const id of world.ids) world.fire(id, 'status')
    world.deliverAll()
  }
  expect(world.node('d').status.repairing).toBe(true)
  expect(contactOfB()).toBe('moved again')
})

test('a segment that starts during a repair records the repair', () => {
  const world = pbftWorld('abcd', options)
  loseRecords(world, 'd')

  const head = world.node('d').checkpoint()
  // Replay only this head, into a replica that knows nothing.
  const reader = pbftWorld('abcd', options).node('d')
  reader.state = initialState([])
  reader.restore(head)

  expect(reader.status).toMatchObject({ repairing: true, unrepairable: false })
})
