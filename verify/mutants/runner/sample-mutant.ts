import type { Mutant } from './mutant.ts'

// Makes mutants for the tests of the runner.

/** The file for a module's mutants. Each protocol, each other folder of the library, and each other package has one. */
export function fileFor(module: string): string {
  // The storage that replicates pages has a safety argument of its own.
  if (module.startsWith('packages/synod/src/libsql/pages/')) return 'verify/mutants/pages.txt'
  // The forwarding of writes spans two folders.
  if (/\/(?:transactions\/(?:forwarding|guests)|client\/portable-writes)\.ts$/.test(module))
    return 'verify/mutants/forwarding.txt'
  if (module.startsWith('verify/')) return 'verify/mutants/verify.txt'

  const [, owner] = /^packages\/(?:synod\/src\/(?:protocols\/)?)?([^/]+)\//.exec(module) ?? []
  return `verify/mutants/${owner}.txt`
}

/** A made-up mutant of `module`, which the test file `test` is to catch. */
export function mutant(name: string, module = 'packages/synod/src/core/quorum.ts', test = module): Mutant {
  return {
    name,
    file: fileFor(module),
    description: 'it is wrong',
    module,
    test,
    old: 'a',
    new: 'b',
  }
}
