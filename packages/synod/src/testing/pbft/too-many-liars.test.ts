import { expect, test } from 'vitest'
import { emptyViewChange, keyOf, pbftWorld, prePrepareOf, requestOf, tell } from './pbft-world.ts'
import { drawPlan, simulate } from '../../simulator/index.ts'
import { newViewStatement, signedPhase } from '../../protocols/pbft/statements.ts'
import type { Attack } from './attacks.ts'
import { pbftSubject } from './pbft-subject.ts'
import { thorough } from '../../../../../scripts/thorough.ts'

// Goal: f is the limit. Two liars of four do what one of them cannot. Method: quiet worlds, in which nothing else goes wrong; and the
// worst moment for those that need one.

function brokenBy(attack: Attack, liars: readonly string[], seed: number): string | undefined {
  const plan = drawPlan(pbftSubject, seed, { nodes: 4, without: 'all', duration: 1000, load: 20 })
  const pbft = { checkpointInterval: 4, window: 8, viewChangeTimeout: 400, statusInterval: 40 }
  const settings = { pbft, liars: Object.fromEntries(liars.map((id) => [id, attack])) }
  return simulate(pbftSubject, { ...plan, settings, patience: 6000 }).violation?.invariant
}

// Whether two of them succeed depends on the order of events, and so on the seed.
const attacks: readonly [Attack, number, string][] = [
  ['equivocate', 1, 'assertion: a replica has the state of a stable checkpoint'],
  ['silent', 2, 'progress'],
  ['huge', 2, 'no honest replica is more than one view ahead of f + 1 honest ones'],
]

for (const [attack, seed, invariant] of attacks)
  thorough(`${attack}: one liar is harmless, two break: ${invariant}`, () => {
    expect([brokenBy(attack, ['a'], seed), brokenBy(attack, ['a', 'b'], seed)]).toEqual([undefined, invariant])
  })

test('two liars that hide what they have prepared undo a decision', () => {
  const world = pbftWorld('abcd')
  const [x, y] = [requestOf(world, 'c', 'x'), requestOf(world, 'd', 'y')]
  const first = prePrepareOf(world, 'a', 0, 1, x)
  const vote = (by: string, to: string, type: 'prepare' | 'commit', what: typeof first): void =>
    tell(world, by, to, signedPhase(keyOf(world, by), type, what))
  // a and b vote for x, and c decides it.
  tell(world, 'a', 'c', x, first)
  vote('b', 'c', 'prepare', first)
  world.deliverAll(({ from, to }) => from === 'c' && to === 'c')
  for (const id of ['a', 'b']) vote(id, 'c', 'commit', first)
  // Then they begin view 1 as if nothing had been, and d decides y.
  const viewChanges = ['a', 'b', 'd'].map((signer) => emptyViewChange(world, signer, 1))
  const signature = keyOf(world, 'b').env.sign(newViewStatement('', { view: 1, viewChanges }))
  const second = prePrepareOf(world, 'b', 1, 1, y)
  tell(world, 'b', 'd', { type: 'newView', view: 1, viewChanges, prePrepares: [], signature }, y, second)
  vote('a', 'd', 'prepare', second)
  world.deliverAll(({ from, to }) => from === 'd' && to === 'd')
  for (const id of ['a', 'b']) vote(id, 'd', 'commit', second)
  expect(world.decided.map(({ id, index, command }) => [id, index, command?.origin])).toEqual([
    ['c', 1, 'c'],
    ['d', 1, 'd'],
  ])
})
