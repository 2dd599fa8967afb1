import { describe, expect, test } from 'vitest'
import { multiPaxos, raft } from '../../../../test/fixtures/log-engine/strike-runs.ts'
import { drawPlan, simulate } from '../../../simulator/index.ts'

// Each kind of restore passes on correct code, and gets as far as its checks. The rest of the plan is empty.

describe.each([raft, multiPaxos])('$name', (subject) => {
  test.each([
    { seed: 171_700_965, loss: 'copies', check: 'a recovery keeps a prefix of the history' },
    { seed: 128_211_946, loss: 'snapshots', check: 'damaged voters elect no stale one' },
    { seed: 653_617_080, loss: 'fork', check: 'no member mixes forked histories' },
    { seed: 10, loss: 'fork', check: 'only a forked member halts as forked' },
  ] as const)('$check', ({ seed, loss, check }) => {
    const empty = drawPlan(subject, 1, { nodes: 1, duration: 1, without: 'all' })
    const restores = [{ seed, loss, change: 'none' }] as const

    const { violation, checks } = simulate(subject, { ...empty, patience: 0, restores })

    expect(violation).toBeUndefined()
    expect(checks?.get(check)).toBe(true)
  })
})

test('a restored member of Multi-Paxos may halt as forked if the recovery chooses the old branch', () => {
  const empty = drawPlan(multiPaxos, 1_799_523_821, { nodes: 1, duration: 1, without: 'all' })
  const restores = [{ seed: 234_294_447, loss: 'fork', change: 'removal' }] as const

  const { violation } = simulate(multiPaxos, { ...empty, patience: 0, restores })

  expect(violation).toBeUndefined()
})
