/**
 * A setup file for Jest, which has no exports. Add it to `setupFiles` if a state machine, or a library that it uses,
 * imports a random function by name, as in `import { randomUUID } from 'node:crypto'`. Under Jest, that function would
 * otherwise return a different value on each member.
 *
 * @module
 */
import { forwardRandomImports } from '../replicate/ambient/named-imports.ts'

await forwardRandomImports()
