import { expect, test } from 'vitest'
import { present } from '../../../packages/synod/src/core/index.ts'
import { Draw } from '../draw.ts'
import { formatTargets } from './formats.ts'

test('a part with a page number of more than 32 bits is refused', () => {
  const target = present(formatTargets['page-parts'], 'parts have a target')
  const sampleNumber = '00'
  const header = '000100000000000000'
  const unchangedPage = '808080804000'
  const input = Buffer.from(sampleNumber + header + unchangedPage, 'hex')

  const isAccepted = target.run(input, new Draw(1, 0))

  expect(isAccepted).toBe(false)
})
