import { random } from 'synod/internal/core'
import { Draws } from 'synod/internal/simulator'
import { expect, test } from 'vitest'
import { lessons, readLesson } from './course.ts'
import { Reading } from './reading.ts'

// Each lesson ends with a multiple-choice question. A student who has not read the lessons must do no better than by
// guessing, so neither the length nor the position of an answer may give it away.

const allLessons = await Promise.all(lessons.map(async ({ name }) => ({ name, lesson: await readLesson(name) })))

/** For each question, the lengths of its right answer and its wrong ones, without markup. */
const lengths = allLessons.map(({ name, lesson: { question } }) => {
  const answers = question.answers.map((answer) => answer.replaceAll(/[{}*`]/g, '').length)
  const right = answers[question.right] ?? 0
  const wrong = answers.filter((_, i) => i !== question.right)
  return { name, right, wrong }
})

// An answer's rank is the number of answers that are longer. With three answers, each rank should be right in about a
// third of the lessons.
test.each([
  { length: 'longest', rank: 0 },
  { length: 'second longest', rank: 1 },
  { length: 'third longest', rank: 2 },
])('the $length answer is right about as often as any other', ({ rank }) => {
  const hits = lengths.filter(({ right, wrong }) => wrong.filter((length) => length > right).length === rank)
  const share = hits.length / lengths.length

  expect(Math.abs(share - 1 / 3), hits.map(({ name }) => name).join(' ')).toBeLessThan(0.12)
})

test('no right answer stands out by its length', () => {
  expect(lengths.filter(({ right, wrong }) => right > 1.3 * Math.max(...wrong))).toEqual([])
})

test('the right answer is equally likely in each position', () => {
  const stream = new Draws(1).for('quiz')

  for (const { name, lesson } of allLessons) {
    const { answers, right } = lesson.question
    // Opening a lesson (a `Reading`) shuffles its answers. `answerOrder` lists their indexes as they are shown.
    const orders = Array.from({ length: 500 }, () => new Reading(name, lesson, () => random(stream)).answerOrder)

    expect(orders[0]?.toSorted((a, b) => a - b)).toEqual([...answers.keys()])
    for (const position of answers.keys()) {
      const share = orders.filter((order) => order[position] === right).length / orders.length
      expect(Math.abs(share - 1 / answers.length), name).toBeLessThan(0.1)
    }
  }
})
