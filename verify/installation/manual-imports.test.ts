import { expect, test } from 'vitest'
import { importsIn } from './manual-imports.ts'

// `importsIn` finds what a page of the manual imports from Synod.

/** Lists the imported names, or the module's specifier for an import that has no names. */
function found(text: string): string[] {
  const imports = importsIn({ path: 'page.md', text })
  return imports.flatMap(({ specifier, names }) => (names.length === 0 ? specifier : names))
}

test('an import has the names that the module exports, also over several lines', () => {
  const text = "import {\n  connect as open,\n  type Client,\n} from '@synod/client'"

  // The quoted specifier also counts as a use of the whole module.
  expect(found(text)).toEqual(['connect', 'Client', '@synod/client'])
})

test.each([
  "import 'synod/raft'",
  'import * as raft from "synod/raft"',
  "await import('synod/raft')",
  "require('synod/raft')",
  '# `synod/raft`',
])('%s uses the whole module', (text) => {
  expect(found(text)).toEqual(['synod/raft'])
})

test('other packages and commands are not imports from Synod', () => {
  expect(found("import { z } from 'zod'\n# `synod put`")).toEqual([])
})
