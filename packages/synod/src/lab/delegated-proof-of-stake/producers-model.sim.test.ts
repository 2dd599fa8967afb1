import { expect, test } from 'vitest'
import { search } from '../../explorer/index.ts'
import { explorableProducers } from './producers-model.ts'

// Goal: honest producers never make two conflicting branches irreversible, and a newly elected schedule of producers
// begins only once its election is irreversible. Method: try every order of blocks, within these bounds:
//
// - `turns` is the number of blocks produced. `synod explore delegated-proof-of-stake` runs more turns.
// - With `missed: 1`, a producer may miss its turn, and there is an election. With `missed: 0`, neither happens.
// - `stages` and `repeats` can each remove one of the two safeguards. With `stages: 1`, a block needs one stage of
//   confirmations instead of two. With `repeats: 1`, a producer may confirm the same height on two branches.

/** Returns the names of the invariants that some run within the bounds violates. */
function violated(bounds: Readonly<Record<string, number>>): string[] {
  const space = explorableProducers.space(bounds)
  const invariants = space.properties.filter(({ kind }) => kind === 'always')

  // The findings also include the examples of properties that only some run has to satisfy.
  const found = search(space).findings.map(({ property }) => property)
  return found.filter((property) => invariants.some(({ name }) => name === property))
}

test('pitfall N19: with both safeguards, only one branch becomes irreversible', () => {
  expect(violated({ missed: 0, turns: 7 })).toEqual([])
})

// `turns` is the fewest turns that lead to a violation.
test.each([
  { stages: 1, repeats: 1, turns: 6 },
  { stages: 1, repeats: 0, turns: 9 },
  { stages: 2, repeats: 1, turns: 10 },
])(
  'pitfall N19: stages: $stages, repeats: $repeats: two branches are irreversible after $turns turns',
  ({ stages, repeats, turns }) => {
    expect(violated({ missed: 0, stages, repeats, turns: turns - 1 })).toEqual([])
    expect(violated({ missed: 0, stages, repeats, turns })).toEqual(['one branch is irreversible'])
  },
)

test('an election is safe when turns are missed', () => {
  expect(violated({ missed: 1, turns: 6 })).toEqual([])
})

test('the earlier rules hand over too early when turns are missed', () => {
  // These are the election rules of the releases before 0.2.0.
  expect(violated({ missed: 1, turns: 6, 'earlier-rules': 1 })).toEqual([
    'a schedule begins only once its election is irreversible',
  ])
})

test('a replay file without the bound `missed` gets the model that wrote it', () => {
  // Such a file was recorded without missed turns. That model has 312 states within these bounds.
  expect(search(explorableProducers.space({ producers: 4, turns: 6, stages: 2, repeats: 0 })).states).toBe(312)
})
