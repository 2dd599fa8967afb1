import { onTestFinished, vi, type MockInstance } from 'vitest'
import { LevelRaiser } from '../packages/synod/src/replicate/upgrade/level-raiser.ts'

/**
 * Makes members stop at cluster level 2 and serve there, as release 0.2.0 did, until the result is restored. That
 * gives a test the data of such a cluster.
 */
export function serveAtLevel2(): MockInstance {
  const raiser = LevelRaiser.prototype as unknown as { readonly automaticLevel: number }
  const automaticLevel = vi.spyOn(raiser, 'automaticLevel', 'get').mockReturnValue(2)
  onTestFinished(() => automaticLevel.mockRestore())
  return automaticLevel
}
