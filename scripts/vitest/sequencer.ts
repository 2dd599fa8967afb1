import { createHash } from 'node:crypto'
import { relative } from 'node:path'
import { BaseSequencer, type TestSpecification } from 'vitest/node'

/** These tests start members or processes, and wait for them. */
const waiting = /^(?:packages\/(?:server|client|synod\/\w+\/(?:replicate|runtime|sqlite))|examples|verify\/manual)\//

/** In a thorough run, each of these takes more than twice as long as any other file. */
const longest = new Set(['verify/manual/manual.test.ts', 'packages/synod/src/simulator/outage.test.ts'])

function rankOf(path: string): number {
  if (longest.has(path)) return 0
  return waiting.test(path) ? 1 : 2
}

/**
 * Orders files by the seed, but starts the longest ones and those that wait most first, so that none of them runs alone
 * at the end. A worker also forks faster before simulations have filled its memory.
 */
export class WaitingFirst extends BaseSequencer {
  override sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const { root, sequence } = this.ctx.config
    const keyed = files.map((file) => {
      const path = relative(root, file.moduleId)
      const draw = createHash('sha1').update(`${sequence.seed} ${path}`).digest('hex')
      return { file, key: `${rankOf(path)} ${draw}` }
    })
    return Promise.resolve(keyed.toSorted((a, b) => (a.key < b.key ? -1 : 1)).map(({ file }) => file))
  }
}
