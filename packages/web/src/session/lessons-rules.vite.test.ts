import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { rulesOff } from '../recording/rule-switch.ts'
import { lessons, readLesson } from './course.ts'
import { rules } from './rules.ts'
import { beginLessonRun } from './runs.ts'

// A student can switch off the `rules` of a protocol. For each rule, the playground quotes its line of source, and a
// lesson shows the damage that follows without it. The story is the list of sentences that describe a run.

const protocolsFolder = join(import.meta.dirname, '../../../synod/src/protocols')

const allLessons = await Promise.all(lessons.map(async ({ name }) => [name, await readLesson(name)] as const))

test.each([...rules])('the line that the page quotes for the rule %s is in the source', (_, { line }) => {
  const sourceLines = readFileSync(join(protocolsFolder, line.module), 'utf8').split('\n')

  // `on` is the part of the line that changes when the rule is switched off.
  expect(sourceLines[line.number - 1]?.trim()).toBe(line.before + line.on + line.after)
})

/**
 * Every run that a lesson shows, with the time of its last step and the rules that are off in it. `run` is undefined
 * for a lesson's own plan. Otherwise it names a variant, which overrides parts of that plan.
 */
const shownRuns = allLessons.flatMap(([, lesson]) => {
  // Of several steps with the same run, the map keeps the last.
  const lastStepTimes = new Map(lesson.steps.map(({ run, at }) => [run, at]))
  return [...lastStepTimes].map(([run, lastStepAt]) => {
    const plan = { ...lesson.plan, ...lesson.variants?.[run ?? '']?.plan }
    return { lesson, run, lastStepAt, off: rulesOff(plan) }
  })
})

test.each([...rules])('a lesson shows what happens without the rule %s', async (rule, { extension }) => {
  const runsWithoutRule = shownRuns.filter(({ off }) => off.includes(rule))
  expect(runsWithoutRule).not.toEqual([])

  // A rule that only extends the basic protocol is not needed for safety, so there may be no damage to show.
  if (extension !== undefined) return

  const showsAllDamage: boolean[] = []
  for (const { lesson, run, lastStepAt } of runsWithoutRule) {
    const { record } = await beginLessonRun(lesson, run)
    // Simulate past the step, to see whether more damage follows it.
    record.advance(lastStepAt + 500)
    const lastDamageAt = record.story.findLast(({ isDamage }) => isDamage === true)?.at ?? Infinity
    showsAllDamage.push(lastDamageAt <= lastStepAt)
  }

  expect(showsAllDamage, 'a step shows all of the damage').toContain(true)
})
