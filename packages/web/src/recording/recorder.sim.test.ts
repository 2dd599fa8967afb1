import { drawPlan } from 'synod/internal/simulator'
import { raftJudgedBy, raftSubject } from 'synod/internal/lab/raft'
import type { HistoryJudge } from 'synod/internal/lab'
import { expect, test } from 'vitest'
import { storeRecorder } from './recorder.ts'

// The playground loads the linearizability checker only when a run ends. To show that it is then really used, this test
// records a Raft run, and falsifies the clients' history on its way to the checker.

type History = Parameters<HistoryJudge>[0]

/** A lens tells the playground how to show a protocol. This one shows nothing, and has only what a recording calls. */
const emptyLens = {
  look: () => undefined,
  read: () => ({ kind: 'other', text: '', isResponse: false }),
  narrate: () => [],
  describe: () => '',
} as unknown as Parameters<typeof storeRecorder>[1]

/** Makes every write report the same revision. No order of the writes can explain that. */
function falsified(history: History): History {
  const events = history.events.map((event) =>
    event.type === 'ok' && event.result.type === 'put' ? { ...event, result: { ...event.result, revision: 2 } } : event,
  )
  return { ...history, events }
}

test.each([
  { name: 'a valid history', alter: (history: History) => history, invariant: undefined },
  { name: 'a non-linearizable history', alter: falsified, invariant: 'linearizability' },
])('the client history is checked at the end of a run: $name', async ({ alter, invariant }) => {
  // The recorder passes its checker to this function, and gets the protocol to simulate (the subject). That is Raft,
  // whose history goes through `alter` before it is checked.
  const subjectWith = (checker: HistoryJudge) => {
    const checkAltered: HistoryJudge = (history, stage) => checker(alter(history), stage)
    return raftJudgedBy(checkAltered)
  }

  // A random run without faults, which does not wait for the cluster to recover at its end (`patience`).
  const seed = 3
  const plan = { ...drawPlan(raftSubject, seed, { nodes: 3, duration: 3000, without: 'all' }), patience: 0 }
  const startRecording = storeRecorder(subjectWith, emptyLens)
  const record = startRecording(plan)

  await record.finish()

  expect(record.violation?.invariant).toBe(invariant)
})
