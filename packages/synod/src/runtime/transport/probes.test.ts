import { expect, test, vi } from 'vitest'
import { Probes } from './probes.ts'

test('the shortest round trip ignores delayed probes, but follows a link that stays slow', () => {
  using now = vi.spyOn(performance, 'now')
  const probes = new Probes()
  const shortest = [180, 1, 90, 80, 80, 80, 80, 80, 80, 80].map((took, i) => {
    now.mockReturnValue(1000 * i)
    probes.sent(i)
    now.mockReturnValue(1000 * i + took)
    probes.acknowledged(i)
    return probes.shortest
  })
  expect(shortest).toEqual([180, 1, 1, 1, 1, 1, 1, 1, 1, 80])
})
