import { expect, test } from 'vitest'
import { withResolvers } from '../../../platform/index.ts'
import { CallQueue } from './call-queue.ts'

test('a call that hangs keeps its place after an abort, and aborted calls behind it never start', async () => {
  const queue = new CallQueue()
  const controller = new AbortController()
  const hang = withResolvers<void>()
  const started: string[] = []
  const call = (name: string, end?: Promise<void>) => async (): Promise<void> => {
    started.push(name)
    await end
  }
  const aborted = [
    queue.run(call('hanging', hang.promise), controller.signal),
    queue.run(call('dropped'), controller.signal),
  ]

  controller.abort('closing')
  expect(await Promise.allSettled(aborted)).toMatchObject([{ reason: 'closing' }, { reason: 'closing' }])
  const later = queue.run(call('later'))
  expect(started).toEqual(['hanging'])

  hang.resolve()
  await later
  expect(started).toEqual(['hanging', 'later'])
})
