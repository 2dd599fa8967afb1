import { expect, test } from 'vitest'
import { search } from '../../explorer/index.ts'
import { explorableProofOfStake } from './epochs-model.ts'

// Goal: only a Byzantine third can make two branches final. Method: model-check the voting rules on two branches.

/**
 * Tries every way in which the validators (`participants`), of which `liars` are Byzantine, can divide their votes
 * between the branches for this many voting periods (`epochs`). Returns the names of the findings:
 *
 * - 'a checkpoint is final' is a goal. It is listed if some block can become final, so the search was not trivial.
 * - 'one branch is final' is an invariant. It is listed if it is violated, that is, if both branches can become final.
 */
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
