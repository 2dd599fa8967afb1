import { join } from 'node:path'
import { artefactVersion, drawPlan, readArtefact, simulate, writeArtefact } from 'synod/internal/simulator'
import { expect, test } from 'vitest'
import { subjectOfFile } from '../simulate/protocol-file.ts'
import { checkRun } from './check-run.ts'
import { withTape, type Tape } from './tape-format.ts'
import { recordTape } from './tape.ts'

// Goal: a recording lets the playground show a run of a user's protocol without its module. The code calls a recording
// a tape. `withTape` adds one to the text of a replay file, and `checkRun` throws if the playground could not show a
// file.

// This protocol has the name of a built-in one, but different settings, so the built-in one must not stand in for it.
const subject = await subjectOfFile(join(import.meta.dirname, '../../../../../examples/paxos.ts'))
const seed = 1
// `without: 'all'` leaves out every kind of fault.
const plan = drawPlan(subject, seed, { nodes: 3, duration: 2000, without: 'all' })
const trace = simulate(subject, plan).trace.hash
const withoutRecording = writeArtefact({ plan, violation: undefined, trace })
const noSizeLimit = Infinity
const tape = recordTape(subject, plan, noSizeLimit)

test('a replay file with a recording is accepted without its module, and still holds the plan', () => {
  expect(tape?.trace).toBe(trace)
  expect(() => checkRun('run.json', withoutRecording)).toThrow('--protocol')
  expect(() => checkRun('run.json', withTape(withoutRecording, tape))).not.toThrow()
  expect(readArtefact(withTape(withoutRecording, tape))).toMatchObject({ version: artefactVersion, plan, trace })
})

test('a run that is too long to record needs its module', () => {
  const bytesMax = 100
  const file = withTape(withoutRecording, recordTape(subject, plan, bytesMax))

  expect(() => checkRun('run.json', file)).toThrow(/too long.*--protocol/)
})

test.each([
  { damage: { end: -1 }, message: 'run.json: recording.end: expected a time' },
  { damage: { changes: [{ at: 0, id: 'z' }] }, message: 'run.json: recording.changes[0].id: expected one of a, b, c' },
  { damage: { messages: undefined }, message: 'run.json: recording.messages is missing' },
])('a recording with $damage is rejected', ({ damage, message }) => {
  expect(() => checkRun('run.json', withTape(withoutRecording, { ...tape, ...damage } as Tape))).toThrow(message)
})

test('a restarted node is not shown with the state that it lost', () => {
  const withCrash = { ...plan, faults: [{ type: 'crash', at: 1500, node: 'a', for: 100 } as const] }

  const recording = recordTape(subject, withCrash, noSizeLimit)

  // While a node is down, its state is undefined. The first state after that must not be the last one before it.
  const states = recording?.changes.filter(({ id }) => id === 'a').map(({ node }) => node?.state) ?? []
  const whileDown = states.indexOf(undefined)
  expect(whileDown).toBeGreaterThan(0)
  expect(states[whileDown + 1]).not.toEqual(states[whileDown - 1])
})
