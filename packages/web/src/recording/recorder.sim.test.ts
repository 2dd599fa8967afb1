import { drawPlan } from 'synod/internal/simulator'
import { raftJudgedBy, raftSubject } from 'synod/internal/lab/raft'
import type { HistoryJudge } from 'synod/internal/lab'
import { expect, test } from 'vitest'
import { storeRecorder } from './recorder.ts'

type History = Parameters<HistoryJudge>[0]

/** The parts of a lens that recording uses. */
const blind = {
  look: () => undefined,
  read: () => ({ kind: 'other', text: '', isResponse: false }),
  narrate: () => [],
  describe: () => '',
} as unknown as Parameters<typeof storeRecorder>[1]

/** Makes every write report the same revision. */
function falsified(history: History): History {
  const events = history.events.map((event) =>
    event.type === 'ok' && event.result.type === 'put' ? { ...event, result: { ...event.result, revision: 2 } } : event,
  )
  return { ...history, events }
}

test.each([
  ['a valid history', (history: History) => history, undefined],
  ['a non-linearizable history', falsified, 'linearizability'],
])('the client history is checked at the end of a run: %s', async (_, seen, invariant) => {
  const subjectWith = (checker: HistoryJudge) => raftJudgedBy((history, stage) => checker(seen(history), stage))
  const plan = drawPlan(raftSubject, 3, { nodes: 3, duration: 3000, without: 'all' })
  const record = storeRecorder(subjectWith, blind)({ ...plan, patience: 0 })
  await record.finish()
  expect(record.violation?.invariant).toBe(invariant)
})
