import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { replay, writeExploration } from '../../explorer/index.ts'
import { exhibitFlp, firstDetour, type ToldStep } from './exhibit.ts'
import { flpSpace, termination } from './flp-model.ts'
import { pictureOf } from './picture.ts'
import { FlpScheduler, type SchedulerChoice } from './scheduler.ts'

// Goal: the impossibility result of Fischer, Lynch and Paterson (FLP) can be demonstrated on this library's Paxos.
// Method: search for a short run, and replay the results with the production class. A configuration is bivalent if both
// 0 and 1 can still be decided, and 0-valent or 1-valent otherwise.

const steps = 120
const found = exhibitFlp(3, steps)

/** Replays a path, and returns the properties that its last state triggers: a decision, or the lack of one. */
function propertiesAfter(path: readonly ToldStep[]): string[] {
  const space = flpSpace(found.inputs)
  const { state, at } = replay(space, 0, path)
  if (state === undefined) throw new Error('there is no initial state')
  expect(at).toBe(undefined)

  // The result has one bit for each property, and −1 asks for all of them.
  const decided = space.judge(state, -1)
  return space.properties.filter((_, i) => (decided & (1 << i)) !== 0).map(({ name }) => name)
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
    expect(actors.size).toBeLessThan(3)
  }
})

test('Lemma 3: each of the nine pending messages and three timers can lead to a bivalent configuration', () => {
  expect(found.kept).toHaveLength(12)
})

test('a replay file with a thousand steps fits into 64 kB', () => {
  // The messages repeat, with later rounds.
  const path = Array.from({ length: 1000 }, (_, i) => found.path[i % steps] ?? { event: '', alternative: 0 })
  const bounds = { participants: 3, steps: 1000 }

  const text = writeExploration({ model: 'flp', bounds, property: termination, text: '', start: 0, path })

  expect(text.length).toBeLessThanOrEqual(64_000)
})

test('a run in which each message is delivered soon, and no process decides', () => {
  expect(found.path.length).toBeGreaterThanOrEqual(steps)
  expect(found.run.detours).toBeGreaterThan(0)
  expect(found.run.longestWait).toBeLessThan(40)
  expect(propertiesAfter(found.path)).toEqual([termination])
})

test('the scheduler delivers the oldest message, unless the result would be univalent', () => {
  const scheduler = new FlpScheduler(flpSpace(found.inputs), found.path.slice(0, 30))

  const choices = Array.from({ length: 30 }, (_, step) => {
    const search = scheduler.consider(step)
    for (;;) {
      const { done, value } = search.next()
      if (done === true) return value
    }
  })

  const isDelayed = (choice: SchedulerChoice | undefined): boolean => choice?.next !== choice?.oldest
  expect(choices.filter(isDelayed)).toHaveLength(3)
  for (const choice of choices) expect(choice?.valence).toMatch(isDelayed(choice) ? /^[01]-valent$/ : /^bivalent$/)
})

test('docs/images/flp.svg shows a stage whose oldest event must be delayed', () => {
  const tree = firstDetour(found.inputs)

  const waiting = tree.steps[0]?.branches.find(({ event }) => event === tree.waiting)
  expect(waiting?.valence).toMatch(/^[01]-valent$/)
  for (const { branches } of tree.steps)
    expect(branches.find(({ isTaken }) => isTaken)).toMatchObject({ valence: 'bivalent' })

  const file = new URL('../../../../../docs/images/flp.svg', import.meta.url)
  if (process.env['UPDATE'] === '1') writeFileSync(file, pictureOf(tree))
  expect(existsSync(file) && readFileSync(file, 'utf8') === pictureOf(tree)).toBe(true)
})
