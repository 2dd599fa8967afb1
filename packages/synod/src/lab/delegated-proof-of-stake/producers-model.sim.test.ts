import { expect, test } from 'vitest'
import { search } from '../../explorer/index.ts'
import { explorableProducers } from './producers-model.ts'

// Goal: honest producers stay on one branch if they confirm in two stages, never confirm a height twice, and hand over
// only after an irreversible election. Method: try every order of blocks. `synod explore delegated-proof-of-stake` runs
// more turns.

function violated(bounds: Readonly<Record<string, number>>): string[] {
  const space = explorableProducers.space(bounds)
  const invariants = space.properties.filter(({ kind }) => kind === 'always')

  const found = search(space).findings.map(({ property }) => property)
  return found.filter((property) => invariants.some(({ name }) => name === property))
}

test('pitfall N19: with both safeguards, only one branch becomes irreversible', () => {
  expect(violated({ missed: 0, turns: 7 })).toEqual([])
})

test.each([
  [1, 1, 6],
  [1, 0, 9],
  [2, 1, 10],
])('pitfall N19: stages: %d, repeats: %d: two branches are irreversible after %d turns', (stages, repeats, turns) => {
  expect(violated({ missed: 0, stages, repeats, turns: turns - 1 })).toEqual([])
  expect(violated({ missed: 0, stages, repeats, turns })).toEqual(['one branch is irreversible'])
})

test('an election is safe when turns are missed', () => {
  expect(violated({ missed: 1, turns: 6 })).toEqual([])
})

test('the earlier rules hand over too early when turns are missed', () => {
  expect(violated({ missed: 1, turns: 6, 'earlier-rules': 1 })).toEqual([
    'a schedule begins only once its election is irreversible',
  ])
})

test('a replay file without the bound `missed` gets the model that wrote it', () => {
  expect(search(explorableProducers.space({ producers: 4, turns: 6, stages: 2, repeats: 0 })).states).toBe(312)
})
