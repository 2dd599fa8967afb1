import { expect, test } from 'vitest'
import {
  chainOptions,
  headOf,
  scheduleOf,
  startProducers,
  turn,
  vote,
  type Producers,
} from '../../../test/fixtures/delegated-proof-of-stake/producers.ts'
import { ownSigner } from '../../chain/index.ts'
import { delegatedProofOfStakeBlocks } from './block.ts'
import { producerOf } from './branch.ts'
import { signReadiness, type Readiness } from './readiness.ts'

// Goal: the winners of a vote (the nominees) take over only after they have shown that they run, and finality continues
// until then. Each letter is a node. `vote(world, 'a', 'abcx')` votes with a's stake for a, b, c and x.

/** A chain with the producers a to d and 21 seats, in which a holds 34% of the stake. x and y exist, but are down. */
function chainWithVacantSeats(): Producers {
  const options = { ...chainOptions('abcd', { a: 34, b: 22, c: 22, d: 22 }), producers: 21 }
  const world = startProducers('abcdxy', options)
  for (const id of 'xy') world.crash(id)
  world.runFor(4.5 * turn)
  return world
}

/** Lets the turns pass, and returns the number of blocks that became irreversible. */
function decidedIn(world: Producers, turns: number): number {
  const before = world.node('b').state.decided.length
  world.runFor(turns * turn)
  return world.node('b').state.decided.length - before
}

test.each(['abcdx', 'abcdxy'])('finality continues after a vote for %s, with absent names', (names) => {
  const world = chainWithVacantSeats()

  vote(world, 'a', names)

  expect(decidedIn(world, 12)).toBe(12)
  expect(scheduleOf(world.node('b'))).toBe('abcd')
  expect(headOf(world.node('b')).nominated?.join('')).toBe(names)
})

test('the nominees take over once the last newcomer starts', () => {
  const world = chainWithVacantSeats()
  vote(world, 'a', 'abcdxy')

  world.start('x')
  world.runFor(10 * turn)
  expect(scheduleOf(world.node('b'))).toBe('abcd')

  world.start('y')
  world.runFor(10 * turn)
  expect(scheduleOf(world.node('b'))).toBe('abcdxy')
})

test('a node says which nominee it is waiting for', () => {
  const world = chainWithVacantSeats()
  world.start('x')

  vote(world, 'a', 'abcdxy')
  world.runFor(4 * turn)

  for (const id of 'bx') {
    const wait = world.node(id).currentWaits().at(-1)
    expect(wait?.message).toMatch(/^waits to elect a, b, c, d, x, y, .* no sign that y can produce/)
  }
})

test('a later vote replaces nominees that are waiting', () => {
  const world = chainWithVacantSeats()
  world.start('x')
  vote(world, 'a', 'abcdy')
  world.runFor(8 * turn)

  vote(world, 'a', 'abcdx')
  world.runFor(10 * turn)

  expect(scheduleOf(world.node('b'))).toBe('abcdx')
})

test('a newcomer that was ready once, and has stopped since, is not elected', () => {
  const world = chainWithVacantSeats()
  world.start('x')
  vote(world, 'a', 'abcdxy')
  world.runFor(4 * turn)
  expect(headOf(world.node('b')).block.readiness).toMatchObject([{ producer: 'x' }])

  // x's last proof expires after one round and eight slots.
  world.crash('x')
  world.runFor(11 * turn)
  world.start('y')

  expect(decidedIn(world, 12)).toBe(12)
  expect(scheduleOf(world.node('b'))).toBe('abcd')
})

test('a schedule does not shrink to producers of which a third have stopped', () => {
  const world = chainWithVacantSeats()
  world.crash('d')
  world.runFor(6 * turn)

  // c loses its seat only if no holder supports it, so d returns just to vote.
  world.start('d')
  vote(world, 'd', 'abd')
  world.deliverAll()
  world.crash('d')
  for (const holder of 'abc') vote(world, holder, 'abd')
  world.runFor(12 * turn)

  expect(headOf(world.node('b')).nominated).toEqual(['a', 'b', 'd'])
  expect(decidedIn(world, 8)).toBe(6)
})

test('a node that abstains does not claim to be ready', () => {
  const world = chainWithVacantSeats()
  world.start('x')
  world.node('x').abstain()

  vote(world, 'a', 'abcdx')
  world.runFor(12 * turn)

  expect(scheduleOf(world.node('b'))).toBe('abcd')
})

test('a proof reaches the producers through another node', () => {
  const world = chainWithVacantSeats()
  vote(world, 'a', 'abcdx')
  world.start('x')
  world.runFor(turn)
  const readiness = proofOf(world, 'x', world.node('b').chain.head)
  world.crash('x')

  world.ask('a', (node) => node.receive({ type: 'ready', readiness }, 'x'))
  world.deliverAll()

  expect(world.node('c').state.readiness).toEqual([readiness])
})

test('finality resumes when a producer returns that has stopped after its election', () => {
  const world = chainWithVacantSeats()
  for (const id of 'xy') world.start(id)
  vote(world, 'a', 'abcdxy')
  world.runFor(4 * turn)
  for (const id of 'xy') world.crash(id)
  world.runFor(4 * turn)
  for (const holder of 'abcd') vote(world, holder, 'abcd')
  expect(decidedIn(world, 12)).toBe(0)

  // Five of the six producers are a quorum, so the corrected vote can take effect.
  world.start('x')
  world.runFor(24 * turn)

  expect(scheduleOf(world.node('b'))).toBe('abcd')
})

function proofOf(world: Producers, signer: string, head: string): Readiness {
  const { state, env } = world.node(signer)
  return signReadiness(state.ledger.chain, signer, head, ownSigner(env))
}

/** A chain on which x and y have been nominated for 14 turns. They run now, but have not sent a proof yet. */
function chainWithNominees(): Producers {
  const world = chainWithVacantSeats()
  vote(world, 'a', 'abcdxy')
  world.runFor(14 * turn)
  for (const id of 'xy') world.start(id)
  return world
}

/** Whether b accepts a rival of its head that contains these proofs. */
function acceptsBlockWith(world: Producers, readiness: readonly Readiness[]): boolean {
  const { block } = headOf(world.node('b'))
  const { state, env } = world.node(block.producer)
  const rival = delegatedProofOfStakeBlocks.sign(state.ledger.chain, { ...block, readiness }, ownSigner(env))

  world.ask('b', (node) => void node.take(rival))
  return world.node('b').chain.tree.get(rival.id) !== undefined
}

/** The ID of the block that is this many slots older than b's head. */
function blockBefore(world: Producers, slots: number): string {
  const node = world.node('b')
  return node.chain.at(headOf(node).height - slots) ?? ''
}

test('a proof is valid for one round and eight slots', () => {
  const world = chainWithNominees()

  expect(acceptsBlockWith(world, [proofOf(world, 'x', blockBefore(world, 13))])).toBe(false)
  expect(acceptsBlockWith(world, [proofOf(world, 'x', blockBefore(world, 12))])).toBe(true)
})

test('a proof for a block of another branch is invalid', () => {
  const world = chainWithNominees()

  // The head is a sibling of the new block, and not an ancestor.
  expect(acceptsBlockWith(world, [proofOf(world, 'x', blockBefore(world, 0))])).toBe(false)
})

test('a proof is invalid if it is forged, moved to a later block, repeated, or not from a newcomer', () => {
  const world = chainWithNominees()
  const parent = blockBefore(world, 1)
  const valid = proofOf(world, 'x', parent)
  const forged = { ...valid, producer: 'y' }
  const moved = { ...proofOf(world, 'x', blockBefore(world, 13)), head: parent }

  for (const proofs of [[forged], [moved], [valid, valid], [proofOf(world, 'a', parent)]])
    expect(acceptsBlockWith(world, proofs)).toBe(false)

  // A node does not keep a forged proof either, because it would make the node's own block invalid.
  world.ask('c', (node) => node.receive({ type: 'ready', readiness: forged }, 'a'))
  expect(world.node('c').state.readiness).toBe(undefined)
})

test('a producer that omits the proofs delays the election by one turn', () => {
  const world = chainWithNominees()
  const head = headOf(world.node('b'))
  for (const id of 'xy') {
    const readiness = proofOf(world, id, head.block.id)
    world.ask('b', (node) => node.receive({ type: 'ready', readiness }, id))
  }
  world.deliverAll()

  // The next producer leaves out y's proof.
  const censor = world.node(producerOf(head.block.slot + 1, head) ?? '')
  censor.state.readiness = [proofOf(world, 'x', head.block.id)]
  world.runFor(2 * turn)

  expect(headOf(world.node('b')).next).toEqual({ height: head.height + 2, schedule: 'abcdxy'.split('') })
})
