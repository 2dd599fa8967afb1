import { registerHooks, type ModuleHooks } from 'node:module'

let hooks: ModuleHooks | undefined

/**
 * Resolves relative imports of TypeScript files without Node.js's file lookups, and without the message that Vitest sends
 * for each import to support watch mode. Every trial loads the source again, so these costs add up.
 */
export function resolveSourceDirectly(): void {
  hooks ??= registerHooks({
    resolve: (specifier, context, nextResolve) =>
      specifier.startsWith('.') && specifier.endsWith('.ts')
        ? { url: new URL(specifier, context.parentURL).href, format: 'module-typescript', shortCircuit: true }
        : nextResolve(specifier, context),
  })
}
