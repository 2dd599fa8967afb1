import { expect, test } from 'vitest'
import { partsOf } from '../../test/fixtures/session/drawing.ts'
import { progressAt } from '../pictures/pbft/bands.ts'
import { clientAt } from '../pictures/pbft/client.tsx'
import { matches } from '../pictures/picture.ts'
import { openLesson } from '../../test/fixtures/session/student.ts'

// The PBFT picture draws what the lessons speak of. `progressAt` groups its messages into a column (a band) for each
// phase. `#s=NAME&step=N` opens a lesson at that step, which shows the moment `at` of a recorded run.

test('a pre-prepare has a label even if no replica accepts its request', async () => {
  const reading = await openLesson('#s=a-lying-primary&step=8')

  // `partsOf` draws the picture at a width in pixels, and returns each of its parts as a list of names. A label has the
  // names `label PHASE REPLICA`.
  const widthForTwoViews = 1400
  const labels = partsOf(reading, widthForTwoViews).filter((names) => matches('label pre-prepare', names))
  const labeledReplicas = labels.map((names) => names.at(-1))

  // A primary sends its pre-prepare to the other three replicas. The primary is a in view 0, and b in view 1.
  const receiversInView0 = ['b', 'c', 'd']
  const receiversInView1 = ['a', 'c', 'd']
  expect(labeledReplicas).toEqual([...receiversInView0, ...receiversInView1])
})

test('a relayed new-view message is not drawn if the primary’s has arrived', async () => {
  const { run, at } = await openLesson('#s=why-commit&step=7')

  const band = progressAt(run.record, at).bands.find(({ phase }) => phase === 'new-view')
  // Only the new primary, b, is drawn as a sender: once for each of the other three replicas.
  expect(band?.arrows.map(({ message }) => message.from)).toEqual(['b', 'b', 'b'])
})

test('the PBFT client has the replies that the lesson speaks of', async () => {
  // The replicas that have replied by each step. The client needs f + 1 = 2 replies.
  const repliesByStep = [
    { step: 6, replies: [] },
    { step: 8, replies: ['b'] },
    { step: 9, replies: ['b', 'd'] },
    // This step shows another run, in which d is faulty and sends nothing.
    { step: 10, replies: ['a', 'b', 'c'] },
  ]

  for (const { step, replies } of repliesByStep) {
    const { run, at } = await openLesson(`#s=three-phases&step=${step}`)

    const client = clientAt(run.record, at, progressAt(run.record, at))

    expect(client, `step ${step}`).toMatchObject({ replies, needed: 2 })
  }
})
