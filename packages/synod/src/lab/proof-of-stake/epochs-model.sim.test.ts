import { expect, test } from 'vitest'
import { search } from '../../explorer/index.ts'
import { explorableProofOfStake } from './epochs-model.ts'

function findingsOf(participants: number, liars: number, epochs: number): string[] {
  const { findings } = search(explorableProofOfStake.space({ participants, liars, epochs }))
  return findings.map(({ property }) => property)
}

test('honest validators that change sides finalize only one branch', () => {
  expect(findingsOf(3, 0, 4)).toEqual(['a checkpoint is final'])
})

test('a Byzantine third can finalize both branches', () => {
  expect(findingsOf(3, 1, 2)).toEqual(['a checkpoint is final', 'one branch is final'])
})
