import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { present } from 'synod/internal/core'
import { describe, expect, test } from 'vitest'
import { partsOf, phoneWidth } from '../../test/fixtures/session/drawing.ts'
import { matches } from '../pictures/picture.ts'
import { plain } from '../recording/phrase.ts'
import { lookAt, type Recorded } from '../recording/recording.ts'
import { groupsOf } from '../view/quorums.tsx'
import { statusText } from '../view/status-text.ts'
import { actions } from './actions.ts'
import { openLesson, openRun } from '../../test/fixtures/session/student.ts'
import { chapters, lessons, readLesson } from './course.ts'
import type { Shown } from './reading.ts'

// @module-tag slow
// Its quicker twin is lessons-rules.vite.test.ts.

// Plays each lesson (a JSON file in `scenarios/`) without a browser, so that a change to a protocol cannot silently
// make its texts untrue. Each step lists the facts that it expects, and the parts of the picture that it highlights.
// A lesson ends with a _challenge_, in which the student makes moves, such as crashing a member, to reach a goal.
//
// A run's `record` holds each member's visible states (looks), and the sentences that describe the run (the story).

/** A longer text pushes the picture off a phone's screen. */
const textMax = 260

const desktopWidth = 970
const protocolsFolder = join(import.meta.dirname, '../../../synod/src/protocols')

/**
 * The facts of a run at this time, as texts. They are each member's state (`a: leader, term 1`), each member's store,
 * the sentences of the story so far, and `violation: INVARIANT` if an invariant has been violated by then.
 */
function factsAt(record: Recorded, at: number): string[] {
  const { members, story, violation } = record
  return [
    ...members.map((id) => `${id}: ${statusText(record, id, at)}`),
    ...members.flatMap((id) => {
      const store = lookAt(record, id, at)?.fields?.['store']
      return store === undefined ? [] : `${id}’s store: ${store}.`
    }),
    ...story.filter((event) => event.at <= at).map(({ phrase }) => plain(phrase)),
    ...(violation !== undefined && violation.at <= at ? [`violation: ${violation.invariant}`] : []),
  ]
}

/** Checks what one picture of a step shows. `title` names the step in error messages. */
function expectScene(title: string, shown: Shown, expected: readonly string[]): void {
  expectFacts(title, shown, expected)
  expectHighlightsExist(title, shown)
}

/**
 * Each expected text must be the beginning of a fact. A group of members that the picture outlines is a fact too, such
 * as `voted for a: a, b.` No such group may be empty.
 */
function expectFacts(title: string, shown: Shown, expected: readonly string[]): void {
  const { record } = shown.run
  const groups = groupsOf({ record, at: shown.at, scene: shown.scene })
  const facts = [
    ...groups.map(({ label, members }) => `${label}: ${members.join(', ')}.`),
    ...factsAt(record, shown.at),
  ]

  // Every expected fact holds, and there is no unexpected violation.
  const missing = expected.filter((start) => !facts.some((fact) => fact.startsWith(start)))
  expect(missing, `${title}: the facts are\n${facts.join('\n')}\n`).toEqual([])
  const isViolation = (fact: string): boolean => fact.startsWith('violation: ')
  expect(facts.some(isViolation), `${title}: ${facts.at(-1)}`).toBe(expected.some(isViolation))

  for (const { label, members } of groups) expect(members, `${title}: ${label}`).not.toEqual([])
}

/** The parts that a step highlights (`focus`) must exist on a phone and on a wide screen, and so must its clients. */
function expectHighlightsExist(title: string, shown: Shown): void {
  const { record } = shown.run
  const { focus = [], clients = [] } = shown.scene

  for (const parts of [partsOf(shown, phoneWidth), partsOf(shown, desktopWidth)]) {
    const absent = focus.filter((each) => !parts.some((names) => matches(each, names)))
    expect(absent, `${title}: the parts are ${parts.map((names) => names.join(' ')).join(', ')}`).toEqual([])
  }

  for (const index of clients) expect(record.calls[index], `${title}: client ${index}`).toBeDefined()
}

const allLessons = await Promise.all(lessons.map(async ({ name }) => [name, await readLesson(name)] as const))

describe.each(allLessons)('%s', (name, lesson) => {
  const { listing, steps, question, challenge, paper, source } = lesson

  test('each step shows what it expects, and the picture has the parts that it highlights', async () => {
    const reading = await openLesson(`#s=${name}`)

    for (const [page, { title, text, beside, expect: expected }] of steps.entries()) {
      reading.turnTo(page)
      const { record } = reading.run
      expectScene(title, reading, expected)
      // A step may show a second run beside the first.
      if (beside !== undefined) expectScene(title, present(reading.beside, 'the second run is shown'), beside.expect)

      // `{a}` in a text names a member.
      for (const [, member] of `${title} ${text}`.matchAll(/\{(.*?)\}/g)) expect(record.members).toContain(member)
      expect(text.length, title).toBeLessThanOrEqual(textMax)
    }
  })

  test('has a chapter, a question, a paper and a source file', () => {
    expect(Object.keys(chapters)).toContain(listing.chapter)
    expect(question.answers[question.right]).toBeDefined()
    expect(paper.url).toMatch(/^https:/)

    // The source is given as `FILE.ts#NAME`.
    expect(source).toMatch(/\.ts#\w+$/)
    expect(existsSync(join(protocolsFolder, source.replace(/#.*/, ''))), source).toBe(true)
  })

  test('its challenge has an explanation, and allows only moves that exist', () => {
    // A move's first word is its action, as in `crash a`.
    const actionNames = ['drop', 'delay', 'without', ...actions.map((action) => action.name)]
    for (const move of challenge.allowed) expect(actionNames).toContain(move.split(' ')[0])

    const oneLineOf40To320Characters = /^.{40,320}$/
    expect(challenge.explanation).toMatch(oneLineOf40To320Characters)
  })

  test('waiting does not solve its challenge, and its solution reaches the goal and highlights it', async () => {
    const { session, player } = await openRun(`#s=${name}&challenge`)
    expect(session.notice).toBe('')

    // Let four seconds pass without a move. `goalTime` is when the run reaches the goal, and undefined if it does not.
    await player.goTo(challenge.at + 4000)
    expect(player.goalTime).toBe(undefined)

    await session.restartChallenge(/* withSolution */ true)

    // The goal must be reached, but not before the solution's last move. The default of -1 makes the check fail.
    const { record, picture, goalTime = -1 } = present(session.player, 'the solution is shown')
    const lastMove = Math.max(...challenge.solution.map(([at]) => at))
    expect(goalTime, factsAt(record, record.now).join('\n')).toBeGreaterThanOrEqual(lastMove)

    expect(challenge.focus).not.toEqual([])
    expectHighlightsExist('The result', { run: { record, picture }, scene: challenge, at: goalTime, since: 0 })
  })
})

// In that lesson, the member applies entries without hearing from a leader, which it cannot do in the Raft paper.
test('the lesson on log replication says that keeping the commit index in a restart is an extension of Raft', async () => {
  const { steps } = await readLesson('log-replication')

  const restart = steps.find(({ text }) => text.includes('{c} restarts'))

  expect(restart?.text).toMatch(/`commitIndex`.*extension/)
})
