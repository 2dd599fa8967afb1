import { expect, test } from 'vitest'
import { openLesson } from '../../test/fixtures/session/student.ts'

// A `Reading` is a student's place in a lesson. Each step of the lesson is a page, which shows the run at one simulated
// time (`at`). `#s=NAME` opens a lesson.

test('a lesson waits at each step, and animates only the way to the next one', async () => {
  // Steps in a URL count from 1, and pages from 0, so this opens page 1.
  const reading = await openLesson('#s=figure-8&step=2')
  const timeOfPage = reading.lesson.steps.map(({ at }) => at)
  expect(reading).toMatchObject({ at: timeOfPage[1], isMoving: false })

  // Going forward starts an animation, which a minute of real time is enough to finish.
  reading.turnTo(2, /* isAnimated */ true)
  expect(reading).toMatchObject({ at: timeOfPage[1], isMoving: true })
  reading.tick(60_000)
  expect(reading).toMatchObject({ page: 2, at: timeOfPage[2] })

  // Going back is a jump, even if an animation is asked for.
  reading.turnTo(1, /* isAnimated */ true)
  expect(reading).toMatchObject({ at: timeOfPage[1], isMoving: false })
})

test("a lesson's last page shows where its challenge starts", async () => {
  const reading = await openLesson('#s=figure-8')

  reading.turnTo(reading.lastPage)

  expect(reading.at).toBe(reading.lesson.challenge.at)
  expect(reading.at).not.toBe(reading.step.at)
})
