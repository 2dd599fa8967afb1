import { createHash } from 'node:crypto'
import { relative } from 'node:path'
import { BaseSequencer, type TestSpecification } from 'vitest/node'

/** These take about twice as long as the other files of their projects, or more. */
const longest = new Set(['packages/server/src/study/play/play.chromium.test.ts', 'verify/manual/manual.system.test.ts'])

/**
 * Runs one project after another, because a worker keeps its loaded modules only within a project. Within each, the
 * longest files start first, so that they do not run alone at the end. The seed orders the others.
 */
export class ByProject extends BaseSequencer {
  override sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const { root, sequence } = this.ctx.config

    const ranked = files.map((file) => {
      const path = relative(root, file.moduleId)
      const draw = createHash('sha1').update(`${sequence.seed} ${path}`).digest().readUInt32BE()
      return { file, project: this.ctx.projects.indexOf(file.project), place: longest.has(path) ? -1 : draw }
    })

    const sorted = ranked.toSorted((a, b) => a.project - b.project || a.place - b.place)
    return Promise.resolve(sorted.map(({ file }) => file))
  }
}
