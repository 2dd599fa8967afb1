import { expect, test } from 'vitest'
import { Signal } from '../../replicate/base/signals.ts'
import { ReadPacing, type PacingParts } from './read-pacing.ts'

test('the reads that wait go on when the state changes, because a member that stops has no further tick', async () => {
  const changed = new Signal()
  const member = { enter: (work: () => void) => work(), requestTick: () => undefined } as PacingParts['member']
  const pacing = new ReadPacing({
    member,
    state: { changed },
    signals: { ticked: new Signal() },
    isLockInUse: () => true,
  })
  const delays = Array.from({ length: 20 }, () => pacing.delay())
  const ended: number[] = []
  for (const [read, delay] of delays.entries()) void delay?.then(() => ended.push(read))

  changed.emit()
  await Promise.resolve()

  expect(ended).toHaveLength(16)
})
