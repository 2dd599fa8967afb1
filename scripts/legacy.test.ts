import { join, posix } from 'node:path'
import { expect, test } from 'vitest'
import { filesOf, type SourceFile } from './tidy.ts'

// Goal: compatibility stays in api/legacy. Method: read the imports and the deprecation tags of all other source files.

/** The deprecated members that no adapter can add. */
const exceptions = [
  // The simulator creates these objects itself, and passes them to a user's subject.
  'synod/src/core/ports.ts: estrange',
  'synod/src/simulator/virtual/virtual-link.ts: impose',
  'synod/src/simulator/virtual/virtual-link.ts: lift',
  'synod/src/simulator/world.ts: visit',
  // The member creates this object, and passes it to a user's storage.
  'synod/src/machine/storage.ts: isFinalized',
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

const sources = filesOf(join(import.meta.dirname, '..', 'packages')).filter(
  ({ path }) => /^\w+\/src\/.*\.tsx?$/.test(path) && !/\/api\/legacy\/|\.test\./.test(path),
)

function deprecatedIn({ path, text }: SourceFile): string[] {
  const names = text.matchAll(/@deprecated[^]*?\*\/\s*(?:\w+ (?=\w))*(\w*)/g)
  return Array.from(names, ([, name]) => `${path}: ${name}`)
}

/** An entry point loads its adapters, so importing one counts too. */
function legacyImportsIn({ path, text }: SourceFile): string[] {
  if (/^\w+\/src\/api\/[^/]+$/.test(path)) return []

  const imports = text.matchAll(/(?:^(?:import|export|\}).* from |^import |\bimport\()'([^']+)'/gm)
  const specifiers = Array.from(imports, ([, from = '']) => from)
  const isEntryPoint = (from: string): boolean =>
    from.startsWith('.')
      ? posix.join(path, '..', from).includes('/src/api/')
      : /^synod(\/[\w-]+)?$|\/internal\/api\b|^@synod\/client\/(cluster|messages)$/.test(from)

  return specifiers.filter(isEntryPoint).map((from) => `${path}: ${from}`)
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
