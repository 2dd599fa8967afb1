/**
 * A setup file for Jest. It exports nothing: list it in Jest's `setupFiles`.
 *
 * Every member of a cluster runs the same state machine, and all must compute the same results. Synod therefore
 * replaces the random functions of `node:crypto` with versions that return the same values on every member. Under Jest,
 * a named import such as `import { randomUUID } from 'node:crypto'` would keep the original function, and the members
 * would diverge. This file makes such imports use the replacements. You need it if your state machine, or a library
 * that it uses, has such an import.
 *
 * @module
 */
import { forwardRandomImports } from '../replicate/ambient/named-imports.ts'

await forwardRandomImports()
