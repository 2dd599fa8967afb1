import { expect, test } from 'vitest'
import { present, recoveryTermAfter, simpleMembership } from '../../core/index.ts'
import { loseRecords } from './durable.ts'
import { electionResult, mustNotCampaign } from './recovery.ts'
import { initialState } from './state.ts'

test('a member under repair starts a recovery election only if it knows of no entries beyond its log', () => {
  const state = initialState()
  loseRecords(state)
  state.recovery = 'due'
  expect(mustNotCampaign(state)).toBe(false)

  state.repair = { ...present(state.repair, 'the member is under repair'), through: 5 }

  expect(mustNotCampaign(state)).toBe(true)
})

test('a recovery election needs the vote of every voter', () => {
  const state = initialState()
  state.memberships = [{ index: 0, membership: simpleMembership(['a', 'b', 'c']) }]
  const term = recoveryTermAfter(state.currentTerm)

  state.votes = { a: true, b: true }
  expect(electionResult(state, term)).toBe('pending')

  state.votes = { a: true, b: true, c: true }
  expect(electionResult(state, term)).toBe('won')
})
