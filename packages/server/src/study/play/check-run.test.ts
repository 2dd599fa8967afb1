import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { writeArtefact, type Plan } from 'synod/internal/simulator'
import { expect, test } from 'vitest'
import { protocolNamed, protocols } from '../simulate/protocols.ts'
import { checkRun } from './check-run.ts'

// Goal: `checkRun`, which validates a replay file for `synod play`, is not so strict that it rejects Synod's own runs.
// A plan lists the nodes, faults and requests of a run, and `writeArtefact` makes the text of a replay file from one.

/** A lesson of the playground, or one of its variants, which overrides parts of the lesson's plan. */
interface Run {
  readonly plan?: Plan
  readonly variants?: Readonly<Record<string, Run>>
}

const lessons = join(import.meta.dirname, '../../../../web/scenarios')

test.each(readdirSync(lessons))('a run that is saved from the lesson %s is accepted', (file) => {
  const lesson = JSON.parse(readFileSync(join(lessons, file), 'utf8')) as Run
  const plans = [lesson, ...Object.values(lesson.variants ?? {})].flatMap(({ plan }) => plan ?? [])
  expect(plans).not.toEqual([])

  for (const plan of plans) {
    const text = writeArtefact({ plan: { ...lesson.plan, ...plan }, violation: undefined, trace: '' })
    expect(() => checkRun(file, text)).not.toThrow()
  }
})

test.each(protocols)('the sample settings of $name are accepted', (protocol) => {
  // Take a random plan, and replace its random settings with the protocol's sample settings, if it has any.
  const seed = 1
  const drawn = protocol.draw(seed, { duration: 1000 })
  const plan = { ...drawn, settings: protocol.settings ?? drawn.settings }

  expect(() => checkRun('run.json', writeArtefact({ plan, violation: undefined, trace: '' }))).not.toThrow()
})

test('a run that consists of a contest is refused, with the command that lists its events', () => {
  const drawn = protocolNamed('raft').draw(1, { duration: 1, without: 'all' })
  const plan = { ...drawn, contests: { first: 7, count: 1 } }
  const text = writeArtefact({ plan, violation: undefined, trace: '' })

  expect(() => checkRun('run.json', text)).toThrow('npx synod simulate --artefact run.json')
})
