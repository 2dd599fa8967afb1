import { expect, test } from 'vitest'
import { present } from '../../core/index.ts'
import { loseRecords } from './durable.ts'
import { mustNotCampaign } from './recovery.ts'
import { initialState } from './state.ts'

test('a member under repair starts a recovery election only if it knows of no entries beyond its log', () => {
  const state = initialState()
  loseRecords(state)
  state.recovery = 'due'
  expect(mustNotCampaign(state)).toBe(false)

  state.repair = { ...present(state.repair, 'the member is under repair'), through: 5 }

  expect(mustNotCampaign(state)).toBe(true)
})
