/** Vitest runs this before each test file if SYNOD_MUTANT is set: to a mutant's name, to JSON, or empty for a control run. */
import fc from 'fast-check'
import { resolveSourceDirectly } from './direct-resolve.ts'
import { loadInstrumented, recordCoverage, type Instrumented } from './instrumented.ts'
import { mutantNamed, mutate, type Mutation } from './mutant.ts'

resolveSourceDirectly()

const value = process.env['SYNOD_MUTANT'] ?? ''
if (value !== '') {
  const mutant = value.startsWith('{') ? (JSON.parse(value) as Mutation | Instrumented) : mutantNamed(value)
  if ('sources' in mutant) {
    loadInstrumented(mutant)
    if (mutant.active === undefined) recordCoverage()
  } else mutate(mutant)
}

// With random inputs, a property test could catch a mutant in one run and miss it in the next.
fc.configureGlobal({ seed: 1 })
