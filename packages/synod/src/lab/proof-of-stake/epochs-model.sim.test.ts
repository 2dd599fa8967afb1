import { expect, test } from 'vitest'
import { search } from '../../explorer/index.ts'
import { explorableProofOfStake } from './epochs-model.ts'

// Goal: only a Byzantine third can make two branches final. Method: model-check the voting rules on two branches.

/** The properties that the search has found. `one branch is final` is an invariant, so finding it means a violation. */
function findingsOf(bounds: Readonly<Record<'participants' | 'liars' | 'epochs', number>>): string[] {
  const { findings } = search(explorableProofOfStake.space(bounds))
  return findings.map(({ property }) => property)
}

test('honest validators that change sides finalize only one branch', () => {
  expect(findingsOf({ participants: 3, liars: 0, epochs: 4 })).toEqual(['a checkpoint is final'])
})

test('a Byzantine third can finalize both branches', () => {
  expect(findingsOf({ participants: 3, liars: 1, epochs: 2 })).toEqual(['a checkpoint is final', 'one branch is final'])
})
