import { globSync } from 'node:fs'
import { ownModels, ownSubjects } from 'synod/internal/lab'
import { explorableFlp } from 'synod/internal/lab/flp'
import { paxosSubject } from 'synod/internal/lab/paxos'
import { drawPlan, simulate } from 'synod/internal/simulator'
import { expect, test } from 'vitest'
import { lastLookAt, storyText } from './recording/recording.ts'
import { genericRecord } from './registered.ts'

// A lens tells the playground how to show a protocol. A protocol without one gets the generic lens.

test('the generic lens shows the states and decisions of a run, and does not change it', async () => {
  const seed = 1
  const plan = drawPlan(paxosSubject, seed, { duration: 2000 })

  // A record is a simulated run, as the playground stores it for display.
  const startRecord = genericRecord('paxos')
  const record = startRecord(plan)
  await record.finish()

  expect(record.lens.title).toBe('paxos')
  // The trace is a hash of all events, so the recorded run is the same as one without the page.
  expect(record.trace).toBe(simulate(paxosSubject, plan).trace.hash)

  // The page says what a member has decided, and shows the fields of its Paxos state (its look).
  const id = plan.nodes.find((node) => storyText(record).includes(`${node} decided red`)) ?? 'nobody'
  expect(lastLookAt(record, id, record.now)?.fields).toHaveProperty('promised')
})

test('each lens has the name of a subject or a model, by which the page finds it', () => {
  // A subject is a protocol that the simulator runs, and a model is one that the model checker explores.
  const named = [...ownSubjects.map(({ subject }) => subject), ...ownModels, explorableFlp]
  const files = globSync('lenses/*.ts', { cwd: import.meta.dirname })

  expect(files).toContain('lenses/raft.ts')
  expect(named.map(({ name }) => `lenses/${name}.ts`)).toEqual(expect.arrayContaining(files))
})
