import { readFileSync } from 'node:fs'
import { matchesGlob, relative } from 'node:path'
import { inject, test, TestRunner, type RunnerTestCase, type TestContext } from 'vitest'
import { isThorough } from '../thorough.ts'

declare module 'vitest' {
  interface TaskMeta {
    /** Set if the test is skipped because the other test command runs it. */
    isLeftOut?: boolean
  }
  interface ProvidedContext {
    /** Globs of the test files that this run cannot load. Each file counts as one skipped test. */
    readonly unloadable: readonly string[]
  }
}

const isOnlySlow = process.env['THOROUGH'] === 'only'
const slowPaths = readFileSync(new URL('../slow-tests.txt', import.meta.url), 'utf8')
  .trim()
  .split('\n')

function isLeftOut({ file, tags = [] }: RunnerTestCase): boolean {
  if (tags.includes('slow') || slowPaths.some((path) => file.name.startsWith(path))) return !isThorough
  // In a file that uses `isThorough`, any test may do more than it did in `npm test`.
  return isOnlySlow && !readFileSync(file.filepath, 'utf8').includes('isThorough')
}

/** Runs the quick tests by default, all tests with `THOROUGH=1`, and the slow ones with `THOROUGH=only`. */
export default class QuickOrSlow extends TestRunner {
  override importFile(path: string, source: 'collect' | 'setup'): unknown {
    const name = relative(this.config.root, path)
    if (!inject('unloadable').some((glob) => matchesGlob(name, glob))) return super.importFile(path, source)
    // oxlint-disable-next-line vitest/no-disabled-tests -- it stands for the tests that cannot be loaded
    return test.skip('the tests of this file', () => undefined)
  }

  override extendTaskContext(context: TestContext): TestContext {
    const task: RunnerTestCase = context.task
    if (isLeftOut(task)) {
      task.mode = 'skip'
      task.meta.isLeftOut = true
    }
    return super.extendTaskContext(context)
  }
}
