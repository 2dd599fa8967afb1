/** Vitest runs this before each test file if SYNOD_MUTANT is set: to a mutant's name, or empty if the runner provides one. */
import fc from 'fast-check'
import { expect, inject } from 'vitest'
import { resolveSourceDirectly } from './direct-resolve.ts'
import { loadInstrumented, recordCoverage } from './instrumented.ts'
import { mutantNamed, mutate } from './mutant.ts'
import { prepareSwitch } from './switches.ts'
import type { Job } from './test-pool.ts'

declare module 'vitest' {
  interface ProvidedContext {
    readonly mutant: Job['mutant']
  }
}

resolveSourceDirectly()

const name = process.env['SYNOD_MUTANT'] ?? ''
const mutant = name === '' ? inject('mutant') : mutantNamed(name)
// The three kinds of job: a mutant behind a switch, source that Stryker has instrumented, and a plain text replacement.
if ('texts' in mutant) prepareSwitch(mutant, expect.getState().testPath ?? '')
else if ('sources' in mutant) {
  loadInstrumented(mutant)
  if (mutant.active === undefined) recordCoverage()
} else mutate(mutant)

// With random inputs, a property test could catch a mutant in one run and miss it in the next. Nobody reads the failing
// input, so it is not shrunk.
fc.configureGlobal({ seed: 1, endOnFailure: true })
