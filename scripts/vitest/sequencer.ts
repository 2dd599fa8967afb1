import { createHash } from 'node:crypto'
import { relative } from 'node:path'
import { BaseSequencer, type TestSpecification } from 'vitest/node'

/** Packages whose tests start processes and wait for them. */
const waiting = /^(?:packages\/server|examples)\//

/**
 * Orders files by the seed, but starts those first that wait most: other files compute meanwhile, and the longest one
 * does not run alone at the end.
 */
export class WaitingFirst extends BaseSequencer {
  override sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const { root, sequence } = this.ctx.config
    const keyed = files.map((file) => {
      const path = relative(root, file.moduleId)
      const draw = createHash('sha1').update(`${sequence.seed} ${path}`).digest('hex')
      return { file, key: `${waiting.test(path) ? 0 : 1} ${draw}` }
    })
    return Promise.resolve(keyed.toSorted((a, b) => (a.key < b.key ? -1 : 1)).map(({ file }) => file))
  }
}
