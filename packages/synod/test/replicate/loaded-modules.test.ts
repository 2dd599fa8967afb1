import { readFileSync } from 'node:fs'
import { join, posix } from 'node:path'
import { expect, test } from 'vitest'

// Goal: a user's tests do not wait for code that they never run, such as the blockchains and the model checker.
// Method: follow the static imports of the entry point, except those that the compiler erases.

const source = join(import.meta.dirname, '../../src')

/** Matches an `import` or `export` of a relative path, and captures the path. It skips `import type` and `export type`. */
const relativeImport = /^(?:import|export) (?!type )(?:[\w\s{},*]+ from )?'(\.[^']+)'/gm

/** Returns the first part of a file's path, or the first two for a file in `protocols` or `api`. */
function moduleOf(file: string): string | undefined {
  return /^(protocols\/|api\/)?[^/]+/.exec(file)?.[0]
}

/** Returns the entry and every file that it loads. The loop also visits the files that are added while it runs. */
function filesLoadedBy(entry: string): string[] {
  const files = new Set([entry])
  for (const file of files) {
    const text = readFileSync(join(source, file), 'utf8')
    for (const [, path = ''] of text.matchAll(relativeImport)) files.add(posix.join(file, '..', path))
  }
  return [...files]
}

test('synod/simulate-replicas loads only the replica, its engines and the simulator', () => {
  const modules = filesLoadedBy('api/simulate-replicas.ts').map(moduleOf)

  expect(new Set(modules)).toEqual(
    new Set([
      'api/simulate-replicas.ts',
      'assembly',
      'core',
      'history',
      'journal',
      'machine',
      'member',
      'participant',
      'platform',
      'protocols/multi-paxos',
      'protocols/pbft',
      'protocols/raft',
      'replicate',
      'simulator',
      'testing',
    ]),
  )
})
