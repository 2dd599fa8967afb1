import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { isValidElement } from 'preact'
import { present } from 'synod/internal/core'
import { ownSubjects } from 'synod/internal/lab'
import { drawPlan, writeArtefact } from 'synod/internal/simulator'
import { describe, expect, test } from 'vitest'
import { progressAt } from '../pictures/pbft/bands.ts'
import { clientAt } from '../pictures/pbft/client.tsx'
import { matches } from '../pictures/picture.ts'
import { plain } from '../recording/phrase.ts'
import { lookAt, type Recorded } from '../recording/recording.ts'
import { rulesOff } from '../recording/rule-switch.ts'
import { groupsOf } from '../view/quorums.tsx'
import type { Card } from '../view/ring/cards.tsx'
import type { Dot } from '../view/ring/messages.tsx'
import { statusText } from '../view/status-text.ts'
import { actions } from './actions.ts'
import { chapters, lessons, readLesson } from './course.ts'
import type { Shown } from './reading.ts'
import { rules } from './rules.ts'
import { beginArtefact, beginLessonRun } from './runs.ts'
import { Session } from './session.ts'

// Plays each lesson (a JSON file in `scenarios/`) without a browser, so that a change to a protocol cannot silently
// make its texts untrue. Each step lists the facts that it expects, and the parts of the picture that it highlights.
// A run's `record` holds each member's visible states (looks), and the sentences that describe the run (the story).
// `session.reading` is an open lesson. Its pages count from 0, and the `step` in a URL counts from 1.

/** A longer text pushes the picture off a phone's screen. */
const textMax = 260
const phoneWidth = 358
const desktopWidth = 970
const protocols = join(import.meta.dirname, '../../../synod/src/protocols')

async function openSession(hash: string): Promise<Session> {
  const session = new Session()
  await session.open(hash, () => Promise.reject(new Error('no file is served')))
  expect(session.notice).toBe('')
  return session
}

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

/** Calls every component in a tree of elements, and returns the props of all elements. */
function draw(node: unknown): object[] {
  if (Array.isArray(node)) return node.flatMap(draw)
  if (!isValidElement(node)) return []
  const { type, props } = node
  return [props, ...draw(typeof type === 'function' ? (type as (given: unknown) => unknown)(props) : props.children)]
}

/** The names of each part that the picture draws at the current step. */
function partsOf({ run: { picture, record }, at, since, scene }: Shown, width: number): (readonly string[])[] {
  const parts: (readonly string[])[] = []
  const part = (...names: readonly string[]): string => {
    parts.push(names)
    return ''
  }
  draw(picture({ record, at, since, scene, width, height: 500, part }))
  return parts
}

/**
 * Checks one step against its run. Each expected text must be the beginning of a fact. A group of members that the
 * picture outlines is a fact too, such as `voted for a: a, b.`
 */
function expectScene(title: string, shown: Shown, expected: readonly string[]): void {
  const { record } = shown.run
  const { focus = [], clients = [] } = shown.scene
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

  // The highlighted parts exist, both on a phone and on a wide screen.
  for (const parts of [partsOf(shown, phoneWidth), partsOf(shown, desktopWidth)]) {
    const absent = focus.filter((each) => !parts.some((names) => matches(each, names)))
    expect(absent, `${title}: the parts are ${parts.map((names) => names.join(' ')).join(', ')}`).toEqual([])
  }

  for (const { label, members } of groups) expect(members, `${title}: ${label}`).not.toEqual([])
  for (const index of clients) expect(record.calls[index], `${title}: client ${index}`).toBeDefined()
}

const allLessons = await Promise.all(lessons.map(async ({ name }) => [name, await readLesson(name)] as const))

describe.each(allLessons)('%s', (name, lesson) => {
  const { listing, steps, question, challenge, paper, source } = lesson

  test('each step shows what it expects, and the picture has the parts that it highlights', async () => {
    const reading = present((await openSession(`#s=${name}`)).reading, 'the lesson is open')

    for (const [page, { title, text, beside, expect: expected }] of steps.entries()) {
      reading.turnTo(page)
      const { record } = reading.run
      expectScene(title, reading, expected)
      if (beside !== undefined) expectScene(title, present(reading.beside, 'the second run is shown'), beside.expect)

      // `{a}` in a text names a member.
      for (const [, member] of `${title} ${text}`.matchAll(/\{(.*?)\}/g)) expect(record.members).toContain(member)
      expect(text.length, title).toBeLessThanOrEqual(textMax)
    }
  })

  test('has a chapter, a question, a paper and a source file', () => {
    expect(Object.keys(chapters)).toContain(listing.chapter)
    expect(question.answers[question.right]).toBeDefined()
    expect(source).toMatch(/\.ts#\w+$/)
    expect(paper.url).toMatch(/^https:/)
    expect(existsSync(join(protocols, source.replace(/#.*/, ''))), source).toBe(true)
  })

  test('its challenge has an explanation, and allows only moves that exist', () => {
    const names = ['drop', 'delay', 'without', ...actions.map((action) => action.name)]
    for (const move of challenge.allowed) expect(names).toContain(move.split(' ')[0])
    expect(challenge.explanation).toMatch(/^.{40,320}$/)
  })

  test('waiting does not solve its challenge, and its solution reaches the goal', async () => {
    const session = await openSession(`#s=${name}&challenge`)
    const player = present(session.player, 'the challenge is open')
    await player.goTo(challenge.at + 4000)
    expect(player.goalTime).toBe(undefined)

    await session.restartChallenge(/* withSolution */ true)

    const { record, goalTime = -1 } = present(session.player, 'the solution is shown')
    const lastMove = Math.max(...challenge.solution.map(([at]) => at))
    expect(goalTime, factsAt(record, record.now).join('\n')).toBeGreaterThanOrEqual(lastMove)
  })
})

test('a pre-prepare has a label even if no replica accepts its request', async () => {
  const reading = present((await openSession('#s=a-lying-primary')).reading, 'the lesson is open')
  reading.turnTo(7)

  // The picture is drawn wide enough to show two views. Each part's last name is the replica.
  const labeled = partsOf(reading, 1400).filter((names) => matches('label pre-prepare', names))
  // The receivers in view 0, and then in view 1.
  expect(labeled.map((names) => names.at(-1))).toEqual(['b', 'c', 'd', 'a', 'c', 'd'])
})

test('a relayed new-view message is not drawn if the primary’s has arrived', async () => {
  const { run, at } = present((await openSession('#s=why-commit&step=7')).reading, 'the lesson is open')

  const band = progressAt(run.record, at).bands.find(({ phase }) => phase === 'new-view')
  // Only the new primary, b, is drawn as a sender: once for each of the other three replicas.
  expect(band?.arrows.map(({ message }) => message.from)).toEqual(['b', 'b', 'b'])
})

test('the PBFT client has the replies that the lesson speaks of', async () => {
  const reading = present((await openSession('#s=three-phases')).reading, 'the lesson is open')

  const repliesByPage = [
    { page: 5, replies: [] },
    { page: 7, replies: ['b'] },
    { page: 8, replies: ['b', 'd'] },
    { page: 9, replies: ['a', 'b', 'c'] },
  ]

  for (const { page, replies } of repliesByPage) {
    reading.turnTo(page)
    const { run, at } = reading

    const client = clientAt(run.record, at, progressAt(run.record, at))

    expect(client, `page ${page}`).toMatchObject({ replies, needed: 2 })
  }
})

// Replay files bring runs that no lesson has, with any faults and any number of members.
test.each(ownSubjects.map(({ subject }) => [subject.name, subject] as const))(
  'the picture of %s draws a random run',
  async (_, subject) => {
    const seed = 5
    const plan = drawPlan(subject, seed)
    const { record, picture } = await beginArtefact(writeArtefact({ plan, violation: undefined, trace: '' }))
    record.advance(1500)

    for (const at of [0, 1, 300, 1500])
      expect(() =>
        draw(picture({ record, at, since: 0, width: phoneWidth, height: 500, part: () => '' })),
      ).not.toThrow()
  },
)

test.each([...rules])('a lesson shows what happens without the rule %s', async (rule, { extension, line }) => {
  // The line that the page quotes for the rule is really in the source.
  const source = readFileSync(join(protocols, line.module), 'utf8').split('\n')
  expect(source[line.number - 1]?.trim()).toBe(line.before + line.on + line.after)

  // A lesson may have several runs. Find those in which the rule is off, each with the time of its last step.
  const lastSteps = allLessons.flatMap(([, lesson]) => {
    const lastStepTimes = new Map(lesson.steps.map(({ run, at }) => [run, at]))
    return [...lastStepTimes]
      .filter(([run = '']) => rulesOff({ ...lesson.plan, ...lesson.variants?.[run]?.plan }).includes(rule))
      .map(([run, at]) => ({ lesson, run, at }))
  })
  expect(lastSteps).not.toEqual([])

  // A rule that only extends the basic protocol is not needed for safety, so there may be no damage to show.
  if (extension !== undefined) return

  const showsAllDamage: boolean[] = []
  for (const { lesson, run, at } of lastSteps) {
    const { record } = await beginLessonRun(lesson, run)
    // Simulate past the step, to see whether more damage follows it.
    record.advance(at + 500)
    const lastDamageAt = record.story.findLast(({ isDamage }) => isDamage === true)?.at ?? Infinity
    showsAllDamage.push(lastDamageAt <= at)
  }

  expect(showsAllDamage, 'a step shows all of the damage').toContain(true)
})

/** The cards (tallies and clients) and the dots (messages) that the ring of members draws at a lesson's step. */
async function ringOnPhone(name: string, step: number): Promise<{ cards: Card[]; dots: Dot[] }> {
  const { run, at, since, scene } = present(
    (await openSession(`#s=${name}&step=${step}`)).reading,
    'the lesson is open',
  )
  const props = { record: run.record, at, since, scene, width: phoneWidth, height: 530, isPhone: true, part: () => '' }
  const drawn: { card?: Card; dot?: Dot }[] = draw(run.picture(props))
  return { cards: drawn.flatMap(({ card }) => card ?? []), dots: drawn.flatMap(({ dot }) => dot ?? []) }
}

test.each([
  ['a-leader-is-lost', 4],
  ['split-vote', 6],
])('on a phone, no message covers a card in %s, step %i', async (name, step) => {
  const { cards, dots } = await ringOnPhone(name, step)

  // The distance from each dot's center to the edge of each card.
  const gaps = cards.flatMap(({ box }) =>
    dots.map(({ place: { x, y } }) =>
      Math.max(Math.abs(x - box.x) - box.width / 2, Math.abs(y - box.y) - box.height / 2),
    ),
  )

  expect(gaps).not.toEqual([])
  const dotRadius = 6
  expect(Math.min(...gaps)).toBeGreaterThan(dotRadius)
})

test('a stale read is drawn as a failure', async () => {
  const { cards } = await ringOnPhone('stale-read', 4)

  // Each card's last line and CSS class: first the write, and then the read that missed it.
  expect(cards.map(({ lines, classes }) => `${lines[1]} ${classes.trim()}`)).toEqual([
    'told: ok is-ok',
    'told: x = 1 is-failed',
  ])
})

test('the lesson in which a restarted member applies entries on its own calls that an extension of Raft', async () => {
  const { steps } = await readLesson('log-replication')

  const restart = steps.find(({ text }) => text.includes('{c} restarts'))

  expect(restart?.text).toMatch(/`commitIndex`.*extension/)
})
