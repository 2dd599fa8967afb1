import { expect, test } from 'vitest'
import { search } from '../../explorer/index.ts'
import { explorableProducers } from './producers-model.ts'

// Goal: honest producers stay on one branch if they confirm in two stages and never confirm a height twice. Neither
// rule suffices alone. Method: try every order in which blocks can arrive. `synod explore delegated-proof-of-stake`
// runs more turns.

function violated(stages: number, repeats: number, turns: number): string[] {
  return search(explorableProducers.space({ producers: 4, turns, stages, repeats }))
    .findings.map(({ property }) => property)
    .filter((property) => property !== 'a block is irreversible')
}

test('pitfall N19: with both safeguards, only one branch becomes irreversible', () => {
  expect(violated(2, 0, 7)).toEqual([])
})

const splits: [number, number, number][] = [
  [1, 1, 6],
  [1, 0, 9],
  [2, 1, 10],
]

test.each(splits)(
  'pitfall N19: stages: %d, repeats: %d: two branches are irreversible after %d turns',
  (stages, repeats, turns) => {
    expect(violated(stages, repeats, turns - 1)).toEqual([])
    expect(violated(stages, repeats, turns)).toEqual(['one branch is irreversible'])
  },
)
