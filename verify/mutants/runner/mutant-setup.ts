import fc from 'fast-check'
import { mutantNamed, mutate, type Mutation } from './mutant.ts'

// Vitest runs this before a test file if SYNOD_MUTANT is set, to a mutant's name or to a mutation as JSON.
const value = process.env['SYNOD_MUTANT'] ?? ''
mutate(value.startsWith('{') ? (JSON.parse(value) as Mutation) : mutantNamed(value))

// With random inputs, a property test could catch a mutant in one run and miss it in the next.
fc.configureGlobal({ seed: 1 })
