import { join, posix } from 'node:path'
import { expect, test } from 'vitest'
import { filesOf, type SourceFile } from './tidy.ts'

// Goal: code that only keeps released APIs working stays in api/legacy. Method: read the imports and the deprecation
// tags of all other source files.

/**
 * A deprecated field or method normally lives in an adapter: a subclass in api/legacy that an entry point exports in
 * place of the current class. No adapter can add the members below, for the reasons given.
 */
const exceptions = [
  // The simulator creates these objects itself, and passes them to a user's subject.
  'synod/src/core/ports.ts: estrange',
  'synod/src/simulator/virtual/virtual-link.ts: impose',
  'synod/src/simulator/virtual/virtual-link.ts: lift',
  'synod/src/simulator/world.ts: visit',
  // The member creates this object, and passes it to a user's storage.
  'synod/src/machine/contract/storage.ts: isFinalized',
  // Fields of plain data, which a user passes in and the command line loads.
  'synod/src/simulator/subject.ts: withFastFailover',
  'synod/src/simulator/swarm.ts: fastFailover',
  // A protected getter that users inherit through each of our own subprotocols.
  'synod/src/core/subprotocol.ts: own',
  // `replicate` and the simulated replicas create these handles.
  'synod/src/replicate/replicated.ts: advance',
  'synod/src/replicate/replicated.ts: halted',
  'synod/src/replicate/replicated.ts: stopped',
  // `ReplicatedStore` creates its own store.
  'synod/src/store/store.ts: isUpgraded',
  // The store creates these objects.
  'synod/src/store/mvcc/keys.ts: last',
  'synod/src/store/mvcc/revisions.ts: changedSince',
]

const isSource = (path: string): boolean => /^\w+\/src\/.*\.tsx?$/.test(path) && !path.includes('.test.')

/** All source files outside api/legacy. Their paths begin with the package's folder, as in `synod/src/core/ports.ts`. */
const sources = filesOf(join(import.meta.dirname, '..', 'packages')).filter(
  ({ path }) => isSource(path) && !path.includes('/api/legacy/'),
)

/** Lists the deprecated declarations of a file, as `path: name`. */
function deprecatedIn({ path, text }: SourceFile): string[] {
  // After the tag, skip the rest of the comment and modifiers such as `readonly`, and capture the name.
  const names = text.matchAll(/@deprecated[^]*?\*\/\s*(?:\w+ (?=\w))*(\w*)/g)
  return Array.from(names, ([, name]) => `${path}: ${name}`)
}

/** The specifiers that lead to an entry point of one of our packages. */
const entryPointSpecifiers = [
  /^synod(\/[\w-]+)?$/, // synod, synod/raft
  /\/internal\/api\b/,
  /^@synod\/client\/(cluster|messages)$/,
]

/** Whether the file at `path` loads legacy code with this import. An entry point counts too: it loads its adapters. */
function loadsLegacyCode(path: string, specifier: string): boolean {
  const isRelative = specifier.startsWith('.')
  if (isRelative) return posix.join(path, '..', specifier).includes('/src/api/')

  return entryPointSpecifiers.some((pattern) => pattern.test(specifier))
}

/** Lists the imports of a file that load legacy code, as `path: specifier`. Only an entry point may have any. */
function legacyImportsIn({ path, text }: SourceFile): string[] {
  const isEntryPoint = /^\w+\/src\/api\/[^/]+$/.test(path)
  if (isEntryPoint) return []

  // Matches `… from 'x'`, `import 'x'` and `import('x')`.
  const imports = text.matchAll(/(?:^(?:import|export|\}).* from |^import |\bimport\()'([^']+)'/gm)
  const specifiers = Array.from(imports, ([, from = '']) => from)

  return specifiers.filter((from) => loadsLegacyCode(path, from)).map((from) => `${path}: ${from}`)
}

test('only the entry points import api/legacy', () => {
  expect(sources.flatMap(legacyImportsIn)).toEqual([])
})

test('deprecated members are declared in api/legacy', () => {
  expect(sources.flatMap(deprecatedIn).toSorted()).toEqual(exceptions.toSorted())
})

test.each([
  ["import type { Standing } from '../api/legacy/adapters/engine.ts'", 1],
  ["import {\n  Raft,\n} from 'synod/raft'", 1],
  ["await import('../api/member.ts')", 1],
  ["import { Member } from 'synod/internal/member'", 0],
])('%j has %i legacy imports', (text, count) => {
  expect(legacyImportsIn({ path: 'synod/src/member/a.ts', text })).toHaveLength(count)
})
