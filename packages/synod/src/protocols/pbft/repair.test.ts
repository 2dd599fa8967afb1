import { expect, test } from 'vitest'
import type { NodeId } from '../../core/index.ts'
import {
  loseAll,
  pbftWorld,
  prePrepareOf,
  propose,
  requestOf,
  said,
  tell,
  type PbftWorld,
} from '../../../test/fixtures/pbft/pbft-world.ts'
import type { Snapshot } from './messages.ts'
import { decidedOf, executedOf, initialState } from './state.ts'

// Goal: a replica that has lost its records never contradicts anything that it may have signed.
// Method: K = 2, L = 4, and a is the primary of view 0. The tests inspect everything that the damaged replica sends.

const options = { checkpointInterval: 2, window: 4, commitDelay: 0 }
const votes = ['prePrepare', 'prepare', 'commit', 'checkpoint', 'viewChange', 'newView', 'tellCommitted']

function lose(world: PbftWorld, id: NodeId): void {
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
    if (from === id) for (const { type } of message.type === 'bundle' ? message.messages : [message]) seen.add(type)
    return true
  })
  return votes.filter((type) => seen.has(type))
}

test('a replica that has lost records abstains until a checkpoint one window after its own request is stable', () => {
  const world = pbftWorld('abcd', options)
  lose(world, 'd')
  // Its first request gets sequence number 1, so it may have voted up to 5.
  for (let sequence = 1; sequence <= 5; sequence++) {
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
  lose(world, 'd')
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
  world.crash('a')
  propose(world, 'b', 'y')
  world.ask('c', (pbft) => pbft.resign())
  expect(votesOf(world, 'd')).toContain('commit')
  expect(['b', 'c', 'd'].map((id) => decidedOf(world.node(id).state))).toEqual([8, 8, 8])
})

test("a request signed before the loss does not set the repair's bound", () => {
  const world = pbftWorld('abcd', options)
  propose(world, 'd', 'old')
  world.deliverAll(({ message }) => message.type === 'request')
  lose(world, 'd')
  world.deliverAll()
  for (let i = 0; i < 9; i++) {
    propose(world, 'b', 'x')
    world.deliverAll()
  }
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
  lose(world, 'a')
  propose(world, 'c', 'y')
  expect(votesOf(world, 'a')).toEqual([])
  expect(world.node('a').status.leading).toBe(false)
})

test('a restart neither ends a repair nor resumes a finished one', () => {
  const world = pbftWorld('abcd', options)
  lose(world, 'd')
  world.crash('d')
  world.start('d')
  const x = requestOf(world, 'b', 'x')
  tell(world, 'a', 'd', x, prePrepareOf(world, 'a', 0, 1, x))
  expect([world.node('d').status.repairing, said(world, 'prepare')]).toEqual([true, []])
  const later = repaired()
  later.crash('d')
  later.start('d')
  expect(later.node('d').status).toMatchObject({ repairing: false, decided: 6, term: 1 })
})

test('a repair trusts the newest voters on disk, even after the gap, and rejects snapshots from earlier ones', () => {
  const world = pbftWorld('abcde', options)
  const snapshotOf = (voters: string, configuration: number): Snapshot => {
    const executed = { ...executedOf(initialState(voters.split(''))), configuration }
    return { id: { index: 8, term: 0, membership: executed.membership }, executed, vouchers: [] }
  }
  const [old, present] = [snapshotOf('abcde', 0), snapshotOf('abcd', 1)]
  world.ask('d', (pbft) => {
    pbft.lost()
    pbft.restore({ type: 'snapshot', snapshot: present, through: 8 })
    pbft.start()
  })
  const decidedAfter = (snapshot: Snapshot, from: string): number => {
    for (const id of from) tell(world, id, 'd', { type: 'offer', snapshot }, { type: 'offer', snapshot })
    return world.node('d').status.decided
  }
  expect([decidedAfter(old, 'ab'), decidedAfter(present, 'ae'), decidedAfter(present, 'b')]).toEqual([0, 0, 8])
})

test('a repair takes the initial membership from a segment head after the gap, and replays from the first request', () => {
  const world = pbftWorld('abcd', options)
  world.node('d').state.first = initialState(world.ids).membership
  propose(world, 'b', 'x')
  world.deliverAll()
  const head = world.node('d').checkpoint()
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
  world.ask('d', (pbft) => {
    pbft.state.membership = initialState(world.ids).membership
    pbft.lost()
    pbft.restore(head)
    pbft.start()
  })
  const contactOfB = (): string | undefined => world.node('d').status.membership.contacts['b']
  expect([decidedOf(state), contactOfB()]).toEqual([0, 'moved'])
  world.ask('b', (pbft) => pbft.publishContact('moved again', 2))
  propose(world, 'd', '')
  for (let round = 0; round < 3; round++) {
    for (const id of world.ids) world.fire(id, 'status')
    world.deliverAll()
  }
  expect([world.node('d').status.repairing, contactOfB()]).toEqual([true, 'moved again'])
})

test('a segment that starts during a repair records the repair', () => {
  const world = pbftWorld('abcd', options)
  lose(world, 'd')
  const head = world.node('d').checkpoint()
  const reader = pbftWorld('abcd', options).node('d')
  reader.state = initialState([])
  reader.restore(head)
  expect(reader.status).toMatchObject({ repairing: true, unrepairable: false })
})
