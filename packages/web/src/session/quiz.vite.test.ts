import { random } from 'synod/internal/core'
import { Draws } from 'synod/internal/simulator'
import { expect, test } from 'vitest'
import { lessons, readLesson } from './course.ts'
import { Reading } from './reading.ts'

// A student who has not read the lessons must do no better than by guessing.

const all = await Promise.all(lessons.map(async ({ name }) => ({ name, lesson: await readLesson(name) })))

const lengths = all.map(({ name, lesson: { question } }) => {
  const wrong = question.answers.map((answer) => answer.replaceAll(/[{}*`]/g, '').length)
  const [right = 0] = wrong.splice(question.right, 1)
  return { name, right, wrong }
})

test.each([
  ['longest', 0],
  ['second longest', 1],
  ['third longest', 2],
])('the %s answer is right about as often as any other', (_, rank) => {
  const hits = lengths.filter(({ right, wrong }) => wrong.filter((length) => length > right).length === rank)
  const share = hits.length / lengths.length
  expect(Math.abs(share - 1 / 3), hits.map(({ name }) => name).join(' ')).toBeLessThan(0.12)
})

test('no right answer stands out by its length', () => {
  expect(lengths.filter(({ right, wrong }) => right > 1.3 * Math.max(...wrong))).toEqual([])
})

test('the right answer is equally likely in each position', () => {
  const stream = new Draws(1).for('quiz')
  for (const { name, lesson } of all) {
    const { answers, right } = lesson.question
    const orders = Array.from({ length: 500 }, () => new Reading(name, lesson, () => random(stream)).answerOrder)
    expect(orders[0]?.toSorted((a, b) => a - b)).toEqual([...answers.keys()])
    for (const position of answers.keys()) {
      const share = orders.filter((order) => order[position] === right).length / orders.length
      expect(Math.abs(share - 1 / answers.length), name).toBeLessThan(0.1)
    }
  }
})
