import { createHash } from 'node:crypto'
import { relative } from 'node:path'
import { BaseSequencer, type TestSpecification } from 'vitest/node'

/** These tests start members or processes, and wait for them. */
const waiting = /^(?:packages\/(?:server|client|synod\/\w+\/(?:replicate|runtime|sqlite))|examples|verify\/manual)\//

/**
 * Orders files by the seed, but starts those first that wait most: other files compute meanwhile, and the longest one
 * does not run alone at the end. A worker also forks faster before simulations have filled its memory.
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
