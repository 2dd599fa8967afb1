/** Runs source that Stryker has instrumented, in a test's thread. */
import { readFileSync } from 'node:fs'
import { beforeEach } from 'vitest'
import { rewriteOnLoad } from './mutant.ts'

export interface Instrumented {
  /** A JSON file with the instrumented text of each module. */
  readonly sources: string
  /** The ID of the mutation to switch on. Without one, each test records its coverage. */
  readonly active?: string
}

declare module 'vitest' {
  interface TaskMeta {
    /** The IDs of the mutations that the test reached, and of those reached since the previous test, as by an import. */
    coverage?: { readonly during: string[]; readonly before: string[]; readonly cpuSeconds: number }
  }
}

/** The instrumented code counts in `static`, because no current test is set. */
const mutantCoverage = { static: {}, perTest: {} }

/** Makes this thread load the instrumented text of each module, with the `active` mutation switched on. */
export function loadInstrumented({ sources, active }: Instrumented): void {
  Object.assign(globalThis, { __stryker__: { activeMutant: active, mutantCoverage } })
  const texts = JSON.parse(readFileSync(sources, 'utf8')) as Record<string, string>
  for (const [module, text] of Object.entries(texts)) rewriteOnLoad(module, () => text)
}

/** Stores in each test's metadata which mutations it reached, so that random.ts can choose the tests for each. */
export function recordCoverage(): void {
  beforeEach(({ task }) => {
    const before = takeReached()
    const began = process.cpuUsage()
    return () => {
      const { user, system } = process.cpuUsage(began)
      task.meta.coverage = { before, during: takeReached(), cpuSeconds: (user + system) / 1e6 }
    }
  })
}

function takeReached(): string[] {
  const ids = Object.keys(mutantCoverage.static)
  mutantCoverage.static = {}
  return ids
}
