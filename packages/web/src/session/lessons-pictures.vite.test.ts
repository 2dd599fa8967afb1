import { ownSubjects } from 'synod/internal/lab'
import { drawPlan, writeArtefact } from 'synod/internal/simulator'
import { expect, test } from 'vitest'
import { drawnProps, phoneWidth } from '../../test/fixtures/session/drawing.ts'
import type { Card } from '../view/ring/card-mark.tsx'
import type { Dot } from '../view/ring/messages.tsx'
import { openLesson } from '../../test/fixtures/session/student.ts'
import { beginArtefact } from './runs.ts'

// Draws the playground's pictures without a browser. `drawnProps` calls all components of a picture, and returns the
// props of its elements. `part` would highlight an element for a lesson, and highlights nothing here.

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
        drawnProps(picture({ record, at, since: 0, width: phoneWidth, height: 500, part: () => '' })),
      ).not.toThrow()
  },
)

/** The cards (tallies and clients) and the dots (messages) that the ring of members draws at a lesson's step. */
async function ringOnPhone(name: string, step: number): Promise<{ cards: Card[]; dots: Dot[] }> {
  const { run, at, since, scene } = await openLesson(`#s=${name}&step=${step}`)
  const props = { record: run.record, at, since, scene, width: phoneWidth, height: 530, isPhone: true, part: () => '' }
  const drawn: { card?: Card; dot?: Dot }[] = drawnProps(run.picture(props))
  return { cards: drawn.flatMap(({ card }) => card ?? []), dots: drawn.flatMap(({ dot }) => dot ?? []) }
}

test.each([
  { lesson: 'a-leader-is-lost', step: 4 },
  { lesson: 'split-vote', step: 6 },
])('on a phone, no message covers a card in $lesson, step $step', async ({ lesson, step }) => {
  const { cards, dots } = await ringOnPhone(lesson, step)

  // The distance from each dot's center to the edge of each card. A card's `box.x` and `box.y` are its center.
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
  expect(cards.map(({ lines, classes }) => ({ result: lines[1], style: classes.trim() }))).toEqual([
    { result: 'told: ok', style: 'is-ok' },
    { result: 'told: x = 1', style: 'is-failed' },
  ])
})
