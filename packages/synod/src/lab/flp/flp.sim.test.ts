import { readFileSync, writeFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { present } from '../../core/index.ts'
import { replay, writeExploration } from '../../explorer/index.ts'
import { exhibitFlp, type ToldStep } from './exhibit.ts'
import { firstDetour } from '../../../test/fixtures/flp/valence-tree.ts'
import { flpSpace, termination } from './flp-model.ts'
import { pictureOf } from '../../../test/fixtures/flp/picture.ts'
import { FlpScheduler, type SchedulerChoice } from './scheduler.ts'

// Goal: the impossibility result of Fischer, Lynch and Paterson (FLP) can be demonstrated on this library's Paxos.
// Method: search for a short run, and replay the results with the production class.
//
// Each process has 0 or 1 as its input. A configuration (a state of the whole system) is _bivalent_ if both values can
// still be decided. Otherwise it is _univalent_: 0-valent or 1-valent. The proof builds an endless run in _stages_.
// Each ends with the event that has waited longest. If that event would make the configuration univalent, the stage
// makes a _detour_: other events come first.

const participants = 3
const steps = 120
/**
 * The evidence for the proof. `inputs` are those of a bivalent initial configuration, and the two `witnesses` lead from
 * there to the decisions 0 and 1. `path` has the events of `run`, which never decides.
 */
const found = exhibitFlp(participants, steps)

/**
 * Replays a path of events, and returns the names of the model checker's properties that its last state triggers.
 * `0 is decided` and `1 is decided` are triggered by those decisions, and `termination` by the lack of any.
 */
function propertiesAfter(path: readonly ToldStep[]): string[] {
  const space = flpSpace(found.inputs)
  const firstInitialState = 0
  const { state, at: failedStep } = replay(space, firstInitialState, path)
  if (state === undefined) throw new Error('there is no initial state')
  expect(failedStep).toBe(undefined)

  // `judge` takes and returns a mask with one bit for each property.
  const allProperties = -1
  const triggered = space.judge(state, allProperties)
  return space.properties.filter((_, i) => (triggered & (1 << i)) !== 0).map(({ name }) => name)
}

test('Lemma 2: mixed inputs give a bivalent initial configuration, and equal inputs a univalent one', () => {
  const valences = Object.fromEntries(found.initial.map(({ inputs, valence }) => [inputs, valence]))
  expect(valences).toMatchObject({ '000': '0-valent', '001': 'bivalent', '011': 'bivalent', '111': '1-valent' })
  expect(propertiesAfter(found.witnesses['0'])).toEqual(['0 is decided'])
  expect(propertiesAfter(found.witnesses['1'])).toEqual(['1 is decided'])
})

test('in both witness schedules, one process takes no steps and could have crashed', () => {
  for (const schedule of Object.values(found.witnesses)) {
    // An event's text begins with the one-letter name of its process.
    const actors = new Set(schedule.map(({ event }) => event.slice(0, 1)))
    expect(actors.size).toBeLessThan(participants)
  }
})

test('Lemma 3: each of the nine pending messages and three timers can lead to a bivalent configuration', () => {
  // At the start, each of the three processes has sent three messages, and has set one timer. `kept` lists those of the
  // 12 events for which a schedule was found that includes the event, and ends in a bivalent configuration.
  expect(found.kept).toHaveLength(12)
})

test('a replay file with a thousand steps fits into 64 kB', () => {
  // A real run of this length has the same messages with later rounds, so repeating the short run gives its size.
  const path = Array.from({ length: 1000 }, (_, i) => present(found.path[i % steps], 'the run has this many steps'))
  const bounds = { participants, steps: 1000 }

  const text = writeExploration({ model: 'flp', bounds, property: termination, text: '', start: 0, path })

  expect(text.length).toBeLessThanOrEqual(64_000)
})

test('a run in which each message is delivered soon, and no process decides', () => {
  expect(found.path.length).toBeGreaterThanOrEqual(steps)
  expect(found.run.detours).toBeGreaterThan(0)
  // The run is fair: it does not avoid a decision by holding a message back for good.
  expect(found.run.longestWait).toBeLessThan(40)
  expect(propertiesAfter(found.path)).toEqual([termination])
})

/** Returns the scheduler's choice after this many steps. `consider` is a generator, which returns it at its end. */
function choiceAt(scheduler: FlpScheduler, step: number): SchedulerChoice | undefined {
  const search = scheduler.consider(step)
  for (;;) {
    const { done, value } = search.next()
    if (done === true) return value
  }
}

const univalent = /^[01]-valent$/

test('the scheduler delivers the oldest message, unless the result would be univalent', () => {
  const path = found.path.slice(0, 30)
  const scheduler = new FlpScheduler(flpSpace(found.inputs), path)

  const choices = path.map((_, step) => choiceAt(scheduler, step))

  // A choice has the `oldest` pending event, the `valence` that this event would lead to, and the `next` event taken.
  const delayed = choices.filter((choice) => choice?.next !== choice?.oldest)
  const delivered = choices.filter((choice) => choice?.next === choice?.oldest)
  // The search is deterministic, and delays the oldest event at three of these 30 steps.
  expect(delayed).toHaveLength(3)
  for (const choice of delayed) expect(choice?.valence).toMatch(univalent)
  for (const choice of delivered) expect(choice?.valence).toBe('bivalent')
})

test('docs/images/flp.svg shows a stage whose oldest event must be delayed', () => {
  const tree = firstDetour(found.inputs)

  // The tree has one step for each configuration of the stage, with a branch for each event that is possible there.
  // `waiting` is the oldest event. Taking it at once would lose bivalence, while every branch that is taken keeps it.
  const branchWithoutDetour = tree.steps[0]?.branches.find(({ event }) => event === tree.waiting)
  expect(branchWithoutDetour?.valence).toMatch(univalent)
  for (const { branches } of tree.steps)
    expect(branches.find(({ isTaken }) => isTaken)).toMatchObject({ valence: 'bivalent' })

  const file = new URL('../../../../../docs/images/flp.svg', import.meta.url)
  if (process.env['UPDATE'] === '1') writeFileSync(file, pictureOf(tree))
  expect(readFileSync(file, 'utf8'), 'run with UPDATE=1 to redraw the image').toBe(pictureOf(tree))
})
